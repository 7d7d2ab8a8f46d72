package io.queztl.runner.pool;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShutdownHook;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The folder with the disk of a {@link StandbyVm}. It is deleted when this process ends. */
final class StandbyDisk implements AutoCloseable {
    private final VmStore store;
    private final StoredVm vm;
    private final VmLock lock;
    private final ShutdownHook hook;

    StandbyDisk(Home home) {
        store = VmStore.of(home);
        vm = store.draft();
        lock = VmLock.take(vm);
        hook = ShutdownHook.add("queztl-draft", this::delete);
    }

    /** Returns the folder that holds the disk. */
    Path folder() {
        return vm.folder();
    }

    /**
     * Whether the disk can become that of a stored VM.
     *
     * @param id of that VM; null for a transient one, which any disk fits
     */
    boolean fits(@Nullable String id) throws IOException {
        StoredVm other = id == null ? null : store.find(id);
        return id == null
                || other != null
                        && other.run() == null
                        && RootDisk.sameImage(vm.folder(), other.folder())
                        && ImageMetadata.fits(
                                other.folder(),
                                ImageMetadata.digest(ImageMetadata.ofVm(vm.folder())));
    }

    /** Gives the disk to a stored VM that this process has locked. */
    void giveTo(StoredVm other) {
        if (other.run() != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "VM '%s' has run meanwhile; start it again.".formatted(other.title()));
        }
        try {
            ImageStore.copyMetadata(vm.folder(), other.folder());
            RootDisk.share(vm.folder(), other.folder());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot store the disk of VM '%s': %s.".formatted(other.title(), Reasons.of(e)),
                    e);
        }
    }

    private void delete() {
        FileTrees.deleteQuietly(vm.folder());
    }

    @Override
    public void close() {
        hook.close();
        delete();
        lock.close();
    }
}
