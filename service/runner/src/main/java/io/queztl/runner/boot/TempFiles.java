package io.queztl.runner.boot;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The files of one run, which are deleted once the VM has opened them, and its root disk. */
final class TempFiles implements AutoCloseable {
    private final CacheFolder cache;
    private final @Nullable Path vmFolder;
    private @Nullable Path folder;

    /**
     * @param cache holds the temporary folder
     * @param vmFolder the folder for the root disk; null if the disk is deleted with the VM
     */
    TempFiles(CacheFolder cache, @Nullable Path vmFolder) {
        this.cache = cache;
        this.vmFolder = vmFolder;
    }

    /** The folder for the root disk; null if the disk is deleted with the VM. */
    @Nullable Path vmFolder() {
        return vmFolder;
    }

    /** Whether the VM has a root disk from an earlier run. */
    boolean hasRootDisk() {
        return vmFolder != null && RootDisk.hasDisk(vmFolder);
    }

    /**
     * Returns the root disk, an overlay that is either temporary or the VM's own.
     *
     * @param image the overlay's base
     */
    DiskConfig rootDisk(Path image) throws IOException {
        return vmFolder == null
                ? RootDisk.forOneRun(image, RootDisk.formatOf(image), folder())
                : RootDisk.ofVm(image, RootDisk.formatOf(image), vmFolder);
    }

    /**
     * Returns a root disk with the content of a saved VM's.
     *
     * @param image the base of the saved disk
     */
    DiskConfig rootDisk(Path image, SavedMachine saved) throws IOException {
        Path written = saved.diskFile(0);
        return vmFolder == null
                ? RootDisk.forOneRun(written, ImageFormat.QCOW2, folder())
                : RootDisk.ofVm(image, RootDisk.formatOf(image), written, vmFolder);
    }

    /** Returns the temporary folder, which the first call creates. */
    Path folder() throws IOException {
        Path made = folder;
        if (made == null) {
            made = WorkFolder.make(cache.folder("runs"), "run-");
            folder = made;
        }
        return made;
    }

    /** Deletes the temporary folder. */
    @Override
    public void close() {
        Path made = folder;
        if (made != null) {
            FileTrees.deleteQuietly(made);
            folder = null;
        }
    }
}
