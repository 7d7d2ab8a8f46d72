package io.queztl.runner.pool;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShutdownHook;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The folder with the disk of a VM that waits for who takes it. It goes with this process. */
final class StandbyDisk implements AutoCloseable {
    private final VmStore store = VmStore.of(Home.current());
    private final StoredVm vm = store.draft();
    private final VmLock hold = VmLock.take(vm);
    private final ShutdownHook hook = ShutdownHook.add("queztl-draft", this::delete);

    /** Where its disk is. */
    Path folder() {
        return vm.folder();
    }

    /**
     * Whether its disk can be that of a VM that is there already.
     *
     * @param id of that one; null for none, which is as good
     */
    boolean fits(@Nullable String id) throws IOException {
        StoredVm other = id == null ? null : store.find(id);
        return id == null
                || other != null
                        && other.run() == null
                        && RootDisk.sameImage(vm.folder(), other.folder());
    }

    /** Gives its disk to such a VM, which this process holds. */
    void give(StoredVm other) {
        if (other.run() != null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the VM '%s' has run meanwhile; start it again.".formatted(other.title()));
        }
        try {
            ImageStore.keep(vm.folder(), other.folder());
            RootDisk.share(vm.folder(), other.folder());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the disk of the VM '%s' cannot be kept: %s."
                            .formatted(other.title(), CacheFolder.reason(e)),
                    e);
        }
    }

    private void delete() {
        CacheFolder.delete(vm.folder());
    }

    @Override
    public void close() {
        hook.close();
        delete();
        hold.close();
    }
}
