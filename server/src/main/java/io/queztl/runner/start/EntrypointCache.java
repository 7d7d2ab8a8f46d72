package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.runner.console.StdioMode;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The start of an image's guest where its command begins, for commands that have pipes. The first
 * run comes there as any does, and keeps the guest for later ones.
 */
public final class EntrypointCache {
    /** The VM without what only this run wants of it. */
    private final VmSpec plain;

    private final Guest.Image image;
    private final BootCache start;
    private final @Nullable Path home;
    private boolean found;

    private EntrypointCache(VmSpec plain, Guest.Image image, BootCache start, @Nullable Path home) {
        this.plain = plain;
        this.image = image;
        this.start = start;
        this.home = home;
    }

    /**
     * That of a run; null if it has to begin earlier.
     *
     * @param hold of a VM that is there also when it does not run, or null
     * @param accelerator name of the one that runs it
     */
    public static @Nullable EntrypointCache of(
            VmSpec spec, StdioMode attachment, @Nullable VmLock hold, String accelerator)
            throws IOException {
        if (!(spec.guest() instanceof Guest.Image image)
                || PoolKey.kind(spec) == null
                || !attachment.piped()
                || !spec.devices(ShareConfig.class).isEmpty()
                || hold != null && !isNew(hold.vm(), image)) {
            return null;
        }
        VmSpec plain =
                PoolKey.vm(image.image(), spec.cpus(), spec.memoryBytes(), List.of(), Map.of());
        BootCache start = BootCache.ofCommand(plain, accelerator, CacheFolder.of(Home.current()));
        Path home = hold == null ? null : hold.vm().folder();
        return start == null ? null : new EntrypointCache(plain, image, start, home);
    }

    /** Whether the disk of a VM is still that of its image. */
    private static boolean isNew(StoredVm vm, Guest.Image image) throws IOException {
        if (!RootDisk.hasDisk(vm.folder())) {
            return true;
        }
        try {
            ImageStore images =
                    new ImageStore(CacheFolder.of(Home.current()), Home.current(), line -> {});
            Path disk = images.stored(ImageReference.parse(image.image())).disk();
            return vm.run() == null && RootDisk.isOf(disk, vm.folder());
        } catch (CommandException e) {
            // The image was deleted, and its VM has it still.
            return false;
        }
    }

    /**
     * Makes the VM, its guest at that place.
     *
     * @param io streams of the run
     * @param progress told what takes long, a line each
     */
    public ReadyVm make(HostIo io, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (image.pull() != Guest.Pull.NEVER) {
            CacheFolder cache = CacheFolder.of(Home.current());
            ImageStore.Image _ =
                    new ImageStore(cache, Home.current(), progress)
                            .obtain(ImageReference.parse(image.image()));
        }
        if (home != null) {
            RootDisk.leaveUnnamed(home);
        }
        SavedMachine kept = start.find();
        ReadyVm there =
                kept == null
                        ? null
                        : VmFactory.of(plain, io, progress).atCommand(home, kept, start);
        found = there != null;
        return there == null ? VmFactory.of(plain, io, progress).atCommand(home, 0) : there;
    }

    /** Where the guest that was made can be kept for later runs; null if it comes from there. */
    public @Nullable BootCache keep() {
        return found ? null : start;
    }
}
