package io.queztl.runner.boot;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Files of one run, which are deleted once the VM has them; and the folder of what is kept. */
final class TempFiles implements AutoCloseable {
    private final CacheFolder cache;
    private final @Nullable Path vmFolder;
    private @Nullable Path folder;

    /**
     * @param cache where their folder is to be
     * @param vmFolder the folder of a VM that is there also when it does not run; null for others
     */
    TempFiles(CacheFolder cache, @Nullable Path vmFolder) {
        this.cache = cache;
        this.vmFolder = vmFolder;
    }

    /** Where the VM has what it keeps; null if it keeps nothing. */
    @Nullable Path vmFolder() {
        return vmFolder;
    }

    /** Whether the VM has a disk of its own from an earlier run. */
    boolean hasRootDisk() {
        return vmFolder != null && RootDisk.hasDisk(vmFolder);
    }

    /**
     * The disk that a guest of ours begins on: it ends with the run, or is the VM's own.
     *
     * @param image what it reads as until it is written
     */
    DiskConfig rootDisk(Path image) throws IOException {
        return vmFolder == null
                ? RootDisk.forOneRun(image, ImageFormat.RAW, folder())
                : RootDisk.ofVm(image, ImageFormat.RAW, vmFolder);
    }

    /**
     * The same disk as a VM had that was saved.
     *
     * @param image what it was made of
     */
    DiskConfig rootDisk(Path image, SavedMachine saved) throws IOException {
        Path written = saved.diskFile(0);
        return vmFolder == null
                ? RootDisk.forOneRun(written, ImageFormat.QCOW2, folder())
                : RootDisk.ofVm(image, ImageFormat.RAW, written, vmFolder);
    }

    /** A folder for this run alone, made when it is asked for. */
    Path folder() throws IOException {
        Path made = folder;
        if (made == null) {
            made = WorkFolder.make(cache.folder("runs"), "run-");
            folder = made;
        }
        return made;
    }

    /** Deletes all of them. */
    @Override
    public void close() {
        Path made = folder;
        if (made != null) {
            CacheFolder.delete(made);
            folder = null;
        }
    }
}
