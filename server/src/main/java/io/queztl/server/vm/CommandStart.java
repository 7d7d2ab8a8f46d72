package io.queztl.server.vm;

import io.queztl.server.CommandException;
import io.queztl.server.detached.StoredVm;
import io.queztl.server.detached.VmHold;
import io.queztl.server.guest.CacheFolder;
import io.queztl.server.image.ImageReference;
import io.queztl.server.image.ImageStore;
import io.queztl.server.image.RootDisk;
import io.queztl.server.process.HostIo;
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
final class CommandStart {
    /** The VM without what only this run wants of it. */
    private final VmSpec plain;

    private final Guest.Image image;
    private final WarmStart start;
    private final @Nullable Path home;
    private boolean found;

    private CommandStart(VmSpec plain, Guest.Image image, WarmStart start, @Nullable Path home) {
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
    static @Nullable CommandStart of(
            VmSpec spec, Attachment attachment, @Nullable VmHold hold, String accelerator)
            throws IOException {
        if (!(spec.guest() instanceof Guest.Image image)
                || PoolKinds.kind(spec) == null
                || !attachment.piped()
                || !spec.devices(ShareConfig.class).isEmpty()
                || hold != null && !isNew(hold.vm(), image)) {
            return null;
        }
        VmSpec plain =
                PoolKinds.vm(image.image(), spec.cpus(), spec.memoryBytes(), List.of(), Map.of());
        WarmStart start = WarmStart.ofCommand(plain, accelerator, CacheFolder.of(System.getenv()));
        Path home = hold == null ? null : hold.vm().folder();
        return start == null ? null : new CommandStart(plain, image, start, home);
    }

    /** Whether the disk of a VM is still that of its image. */
    private static boolean isNew(StoredVm vm, Guest.Image image) throws IOException {
        if (!RootDisk.hasDisk(vm.folder())) {
            return true;
        }
        try {
            ImageStore images =
                    new ImageStore(CacheFolder.of(System.getenv()), System.getenv(), line -> {});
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
    ReadyVm make(HostIo io, Consumer<String> progress) throws IOException, InterruptedException {
        if (image.pull() != Guest.Pull.NEVER) {
            CacheFolder cache = CacheFolder.of(System.getenv());
            ImageStore.Image _ =
                    new ImageStore(cache, System.getenv(), progress)
                            .obtain(ImageReference.parse(image.image()));
        }
        if (home != null) {
            RootDisk.leaveUnnamed(home);
        }
        SavedMachine kept = start.find();
        ReadyVm there =
                kept == null ? null : VmMaker.of(plain, io, progress).atCommand(home, kept, start);
        found = there != null;
        return there == null ? VmMaker.of(plain, io, progress).atCommand(home, 0) : there;
    }

    /** Where the guest that was made can be kept for later runs; null if it comes from there. */
    @Nullable WarmStart keep() {
        return found ? null : start;
    }
}
