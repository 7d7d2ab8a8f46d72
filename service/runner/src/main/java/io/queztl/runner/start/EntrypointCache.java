package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.RootDisk;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Starts an image's guest at its entrypoint, for commands that have pipes. The first run boots the
 * guest up to there and caches it, with what it has written to its disk; later runs restore it.
 */
public final class EntrypointCache implements VmSource {
    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException, InterruptedException {
        VmSpec spec = context.spec();
        if (!(spec.guest() instanceof Guest.Image image) || !applies(context, image)) {
            return null;
        }
        Home home = context.home();
        SelectedAccelerator accelerator = context.factory().accelerator();
        // The VM without anything that is specific to this run.
        VmSpec generic =
                PoolKey.vm(image.image(), spec.cpus(), spec.memoryBytes(), List.of(), Map.of())
                        .toBuilder()
                        .maximum(spec.maximum())
                        .build();
        BootCache cache = BootCache.atEntrypoint(home, generic, accelerator.cpuKey());
        if (cache == null) {
            return null;
        }
        context.reserveName();
        if (image.pull() != Guest.Pull.NEVER) {
            ImageGuest.store(home, context.progress()).obtain(ImageReference.parse(image.image()));
        }
        Path vmFolder = context.vmFolder();
        if (vmFolder != null) {
            RootDisk.leaveUnnamed(vmFolder);
        }
        EntrypointBoot boot =
                new EntrypointBoot(
                        home,
                        generic,
                        context.stdio().io(),
                        vmFolder,
                        context.progress(),
                        accelerator);
        BuiltVm restored = boot.restore(cache);
        BuiltVm built = restored != null ? restored : boot.boot(0);
        context.prepared(built.config());
        return StandbySource.adopt(built, context, restored != null ? null : cache);
    }

    private static boolean applies(StartContext context, Guest.Image image) throws IOException {
        VmSpec spec = context.spec();
        VmLock lock = context.lock();
        return PoolKey.kind(context.home(), spec) != null
                && context.stdio().piped()
                && spec.devices(ShareConfig.class).isEmpty()
                && (lock == null || hasPristineDisk(context.home(), lock.vm(), image));
    }

    /** Whether a persistent VM's disk is still identical to its image. */
    private static boolean hasPristineDisk(Home home, StoredVm vm, Guest.Image image)
            throws IOException {
        if (!RootDisk.hasDisk(vm.folder())) {
            return true;
        }
        try {
            Path disk = ImageGuest.stored(home, image).disk();
            return vm.run() == null && RootDisk.isOf(disk, vm.folder());
        } catch (CommandException e) {
            // The image was deleted; the VM has its own link to the disk.
            return false;
        }
    }
}
