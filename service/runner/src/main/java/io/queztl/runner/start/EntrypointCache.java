package io.queztl.runner.start;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.stock.ShareScript;
import io.queztl.linux.Log;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.volume.EmptyDisk;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Starts an image's guest at its entrypoint, for commands that have pipes. The first run boots the
 * guest up to there and caches it, with what it has written to its disk; later runs restore it. A
 * first container leaves that to the standby runner ({@link BootAhead}), or else to the second.
 */
public final class EntrypointCache implements VmSource {
    /**
     * Mount points that the guest's scripts use before the entrypoint, and paths that may hide one.
     */
    private static final Pattern USED_BY_BOOT =
            Pattern.compile(
                    "/|/\\.dockerenv|/etc(/(hosts|hostname|resolv\\.conf|mtab))?/?|/(dev|proc|sys)(/.*)?|.*(//|/\\.\\.?(/|$)).*");

    /** All mount points go into one argument of the guest's shell. */
    private static final int LONGEST_PATH = 255;

    private static final long SMALL_IMAGE_BYTES = 32 << 20;

    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException, InterruptedException {
        return open(context, true);
    }

    /**
     * Returns the cached guest of a VM.
     *
     * @throws IOException if there is none
     */
    public static BuiltVm restore(StartContext context) throws IOException, InterruptedException {
        if (open(context, false) instanceof BuiltVm built) {
            return built;
        }
        throw new IOException("the guest is not cached at its entrypoint");
    }

    private static @Nullable BuiltVm open(StartContext context, boolean mayBoot)
            throws IOException, InterruptedException {
        VmSpec spec = context.spec();
        if (!(spec.guest() instanceof Guest.Image image)) {
            return null;
        }
        if (obstacle(context, image) instanceof String reason) {
            return skip(reason);
        }
        Home home = context.home();
        SelectedAccelerator accelerator = context.factory().accelerator();
        VmSpec generic = generic(spec, image);
        BootCache cache = BootCache.atEntrypoint(home, generic, accelerator.cpuKey());
        if (cache == null) {
            return skip("the guest cannot be cached");
        }
        context.reserveName();
        if (image.pull() != Guest.Pull.NEVER) {
            ImageGuest.store(home, context.progress()).obtain(ImageReference.parse(image.image()));
        }
        ImageStore.Image stored = ImageGuest.stored(home, image);
        if (!isBesideCache(home, stored)) {
            return skip("the image and the cache are on different file systems");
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
        if (restored == null && !mayBoot) {
            return null;
        }
        List<DiskConfig> disks = spec.devices(DiskConfig.class);
        boolean standbyCaches = isStandbyFork() && !accelerator.isKvm() && disks.isEmpty();
        if (restored == null && (standbyCaches || isBuilt(stored)) && cache.defer()) {
            return skip("this is the first run, and the guest is cached later");
        }
        // A guest keeps in its memory what it has read in its search for partitions.
        boolean volumesAreNew =
                disks.stream().allMatch(disk -> EmptyDisk.isUnused(Path.of(disk.location())));
        BuiltVm built = restored != null ? restored : boot.boot(0, false, () -> false);
        context.prepared(built.config());
        List<ShareConfig> shares = built.config().devices(ShareConfig.class);
        boolean saves = restored == null && volumesAreNew && hasNoNineP(built.config());
        return StandbySource.adopt(
                built,
                context,
                ShareScript.lines(shares, disks, spec.mounts()),
                saves ? cache : null);
    }

    /** The key does not tell that a kernel without virtio-fs has fallen back to 9P. */
    static boolean hasNoNineP(VmConfig config) {
        return config.devices(ShareConfig.class).stream()
                .allMatch(share -> share.protocol() == ShareConfig.Protocol.VIRTIOFS);
    }

    /**
     * The VM without anything that the guest could tell from other runs. It sees only the tags of
     * the shares, and the sizes of the disk volumes.
     */
    static VmSpec generic(VmSpec spec, Guest.Image image) {
        VmSpec plain =
                PoolKey.vm(image.image(), spec.cpus(), spec.memoryBytes(), List.of(), Map.of());
        VmSpecBuilder generic = plain.toBuilder().maximum(spec.maximum());
        if (spec.devices(NetConfig.class).isEmpty()) {
            generic.devices(List.of());
        }
        spec.devices(DiskConfig.class).forEach(generic::device);
        List<ShareConfig> shares = spec.devices(ShareConfig.class);
        if (!shares.isEmpty()) {
            // The host shows shared files as the user's.
            ImageOverrides user = new ImageOverrides(Map.of(), null, image.changes().user(), null);
            generic.guest(
                    Guest.Image.of(image.image(), List.of("true"), user, image.linux())
                            .pulled(Guest.Pull.NEVER));
        }
        shares.forEach(generic::device);
        return generic.mounts(spec.mounts()).build();
    }

    /** Whether a pool could run the VM if it had an interface and no mounts. */
    private static boolean isOrdinary(Home home, VmSpec spec) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.removeIf(each -> each instanceof ShareConfig || each instanceof DiskConfig);
        VmSpecBuilder bare = spec.toBuilder().devices(devices).mounts(Map.of());
        if (spec.devices(NetConfig.class).isEmpty()) {
            bare.userNetwork();
        }
        return PoolKey.kind(home, bare.build()) != null;
    }

    /** On another file system, the cache and then each VM would get a copy of the whole image. */
    private static boolean isBesideCache(Home home, ImageStore.Image stored) throws IOException {
        return Files.getAttribute(stored.disk(), "unix:dev")
                .equals(Files.getAttribute(CacheFolder.of(home).folder("runs"), "unix:dev"));
    }

    /** Many built images run only once, so their guests are cached from the second run on. */
    static boolean isBuilt(ImageStore.Image stored) {
        return stored.built() && stored.bytes() > SMALL_IMAGE_BYTES;
    }

    private static boolean isStandbyFork() {
        return QueztlProgram.Standby.START.name().equals(System.getProperty(QueztlProgram.STANDBY));
    }

    private static boolean canMountLater(VmSpec spec) {
        for (ShareConfig share : spec.devices(ShareConfig.class)) {
            if (share.protocol() == ShareConfig.Protocol.NINEP) {
                return false;
            }
        }
        for (String path : spec.mounts().values()) {
            if (path.length() > LONGEST_PATH
                    || ByteText.hasBytes(path)
                    || USED_BY_BOOT.matcher(path).matches()) {
                return false;
            }
        }
        return true;
    }

    private static boolean isLocalVolume(DiskConfig disk, Home home) {
        return DiskVolumes.isVolume(disk) && DiskVolumes.localName(disk, home) != null;
    }

    private static @Nullable BuiltVm skip(String reason) {
        Log.debugf(EntrypointCache.class, "not used: %s", reason);
        return null;
    }

    /** Returns why this cache cannot serve a run; null if it can. */
    private static @Nullable String obstacle(StartContext context, Guest.Image image)
            throws IOException {
        VmSpec spec = context.spec();
        VmLock lock = context.lock();
        if (!context.stdio().piped()) {
            return "the command has a terminal";
        } else if (!spec.devices(DiskConfig.class).stream()
                .allMatch(disk -> isLocalVolume(disk, context.home()))) {
            return "the VM has further disks that are no local volumes";
        } else if (!isOrdinary(context.home(), spec)) {
            return "the VM has options or devices that a cached guest lacks";
        } else if (!canMountLater(spec)) {
            return "a share or volume must be mounted during the boot";
        }
        return lock == null || hasPristineDisk(context.home(), lock.vm(), image)
                ? null
                : "the VM's disk differs from its image";
    }

    /** Whether a persistent VM's disk is still identical to its image. */
    private static boolean hasPristineDisk(Home home, StoredVm vm, Guest.Image image)
            throws IOException {
        if (!RootDisk.hasDisk(vm.folder())) {
            return true;
        }
        try {
            ImageStore.Image stored = ImageGuest.stored(home, image);
            // Images that differ only in their configuration have one disk.
            return vm.run() == null
                    && RootDisk.isOf(stored.disk(), vm.folder())
                    && ImageMetadata.fits(vm.folder(), stored.digest());
        } catch (CommandException e) {
            // The image was deleted; the VM has its own link to the disk.
            return false;
        }
    }
}
