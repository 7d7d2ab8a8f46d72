package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.base.process.Privileges;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.kernel.KernelCommandLine;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.runner.boot.DistroGuest;
import io.queztl.runner.boot.GuestDevices;
import io.queztl.runner.boot.GuestKernel;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.runner.boot.Preboot;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.snapshot.VerifiedMachines;
import io.queztl.store.snapshot.WarmStore;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The cache entry for one kind of pre-booted guest. There are three kinds of entry: a guest that
 * has not looked at its devices yet, which serves all images, a distribution near the end of its
 * first boot, and the guest of one image at its entrypoint. A failure of the cache never fails a
 * run.
 */
public final class BootCache {
    /** Ends the key of the note that {@link #defer} leaves. */
    private static final String DEFERRED = "has run once\n";

    private final Home home;
    private final VmSpec spec;
    private final String accelerator;
    private final CacheFolder cache;
    private final WarmStore store;

    /** The image of an entry that includes the disk; otherwise null. */
    private final Guest.@Nullable Image image;

    /** The key that {@link #find} looked up; empty if the guest's files were not fetched yet. */
    private String searchedKey = "";

    private CompletableFuture<Boolean> intact = CompletableFuture.completedFuture(false);
    private volatile boolean written;
    private volatile @Nullable String fixedKey;

    private BootCache(Home home, VmSpec spec, String accelerator, Guest.@Nullable Image image) {
        this.home = home;
        this.spec = spec;
        this.accelerator = accelerator;
        this.image = image;
        cache = CacheFolder.of(home);
        store = new WarmStore(cache);
    }

    /**
     * Returns the entry for a VM, or null if the VM must boot and is not to be cached.
     *
     * @param accelerator its {@code cpuKey}, since accelerators and hosts differ in their CPUs
     */
    public static @Nullable BootCache of(Home home, VmSpec spec, String accelerator) {
        if (!isCacheable(home, spec)) {
            Log.debugf(
                    BootCache.class,
                    "not used: the guest's kind, its devices"
                            + " or an option such as --cold rule it out");
            return null;
        }
        return new BootCache(home, spec, accelerator, null);
    }

    /**
     * Returns the entry for an image's guest at its entrypoint, or null if there can be none.
     *
     * @param generic as {@link PoolKey#vm} makes it
     */
    static @Nullable BootCache atEntrypoint(Home home, VmSpec generic, String accelerator) {
        return generic.guest() instanceof Guest.Image image && isCacheable(home, generic)
                ? new BootCache(home, generic, accelerator, image)
                : null;
    }

    private static boolean isCacheable(Home home, VmSpec spec) {
        if (spec.guest() instanceof Guest.Distro distro) {
            return DistroGuest.isCacheable(spec, distro);
        }
        Guest.Linux linux = GuestKernel.linux(spec.guest());
        return linux != null && !linux.cold() && Preboot.supports(home, spec);
    }

    /** Whether the guest is saved without devices; see {@link Preboot#isBare}. */
    boolean isBare() {
        return image == null && Preboot.isBare(spec);
    }

    /**
     * Whether this is the entry for the VM's machine. The key does not tell that a kernel without
     * virtio-fs has fallen back to 9P.
     */
    boolean fits(VmConfig config) {
        return !isBare()
                || usesNineP(config.devices())
                        == usesNineP(GuestDevices.of(home, spec, false).all());
    }

    private static boolean usesNineP(List<DeviceConfig> devices) {
        for (DeviceConfig device : devices) {
            if (device instanceof ShareConfig share
                    && share.protocol() == ShareConfig.Protocol.NINEP) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns the {@link #key}, and keeps it: a confined process cannot read what it is made from.
     */
    public @Nullable String fixKey() {
        try {
            fixedKey = key();
        } catch (IOException | CommandException e) {
            Log.debug(BootCache.class, "the caching of a booted guest", e);
        }
        return fixedKey;
    }

    /** Describes all that the guest is built from; null if its files are not fetched yet. */
    public @Nullable String key() throws IOException {
        if (fixedKey != null) {
            return fixedKey;
        }
        Guest.Linux linux =
                spec.guest() instanceof Guest.Distro distro
                        ? distro.linux()
                        : GuestKernel.linux(spec.guest());
        if (linux == null) {
            return null;
        }
        GuestDevices devices = GuestDevices.of(home, spec, false);
        String files = files(linux, devices);
        if (files == null) {
            return null;
        }
        List<String> kinds = new ArrayList<>();
        if (isBare()) {
            kinds.add(usesNineP(devices.all()) ? "any devices and 9P" : "any devices");
        } else {
            // Only the kinds count: the guest probes the devices later.
            for (DeviceConfig device : devices.all()) {
                kinds.add(kind(device));
            }
        }
        if (ProcessSettings.of(spec.guest()).privileged()) {
            kinds.add("privileged");
        }
        if (spec.maximum().elastic() instanceof VmSpec.Elastic elastic) {
            kinds.add(spec.bootCpus() + " of " + spec.mostCpus() + " up to " + spec.mostMemory());
            kinds.add(elastic.onDemand() ? "on demand" : "limited");
            kinds.add(image == null ? "" : Long.toString(elastic.diskBytes()));
        }
        if (spec.maximum().hasSlots()) {
            kinds.add("slots for " + spec.mostCpus() + " and " + spec.mostMemory());
        }
        String disk = "";
        if (image != null) {
            Path file = ImageGuest.stored(home, image).disk();
            disk = WarmStore.needing(file) + FileIdentity.of(file);
        }
        return disk
                + "%s%s%s%n%s with %s%nunpacked %b, restarts %b, %d vCPUs %s under %s, %d bytes%n"
                        .formatted(
                                FileIdentity.ofProgram(),
                                files,
                                KernelCommandLine.of(null, linux.append(), linux.verbose()),
                                spec.guest().getClass().getSimpleName(),
                                kinds,
                                linux.unpackInitrd(),
                                spec.restarts(),
                                spec.cpus(),
                                spec.cpuModel(),
                                accelerator,
                                spec.memoryBytes());
    }

    private String kind(DeviceConfig device) throws IOException {
        if (device instanceof ShareConfig share) {
            return share.protocol() + " " + share.tag();
        }
        if (image != null && device instanceof DiskConfig volume) {
            long bytes = Files.size(Path.of(volume.location()));
            return "%s %b %d".formatted(volume.serial(), volume.readOnly(), bytes);
        }
        return device.getClass().getSimpleName();
    }

    private @Nullable String files(Guest.Linux linux, GuestDevices devices) throws IOException {
        if (spec.guest() instanceof Guest.Distro distro) {
            return DistroGuest.identity(home, spec, distro);
        }
        if (spec.guest() instanceof Guest.Debian) {
            DebianImage debian = DebianImage.cached(cache);
            return debian == null ? null : FileIdentity.of(debian.disk());
        }
        return GuestKernel.identity(home, linux, devices.flavour());
    }

    /** Whether the guest's files are fetched, and the entry has yet to be written. */
    boolean isMissing() throws IOException {
        return key() instanceof String key && store.find(key) == null;
    }

    /** Whether a run has needed this entry, and has left its writing for later. */
    boolean isDeferred() throws IOException {
        return key() instanceof String key && store.find(key + DEFERRED) != null;
    }

    /** Leaves the writing of this entry for later, unless an earlier run has; false then. */
    boolean defer() {
        try {
            if (key() instanceof String key && store.find(key + DEFERRED) == null) {
                store.note(key + DEFERRED);
                return true;
            }
        } catch (IOException e) {
            Log.debug(BootCache.class, "the note of a guest's first run", e);
        }
        return false;
    }

    /** Looks up the entry and starts to verify it in the background; null if there is none. */
    @Nullable SavedMachine find() {
        try {
            String key = key();
            searchedKey = key == null ? "" : key;
            Path folder = key == null ? null : store.find(key);
            if (folder == null) {
                Log.debugf(
                        BootCache.class,
                        "no entry for: %s",
                        key == null ? "a guest whose files are not fetched yet" : key);
                return null;
            }
            Log.debugf(BootCache.class, "found %s for: %s", folder, key);
            SavedMachine found = SavedMachine.in(folder);
            intact =
                    CompletableFuture.supplyAsync(
                                    () -> VerifiedMachines.isEntryWhole(found, folder),
                                    check ->
                                            Thread.ofPlatform()
                                                    .daemon()
                                                    .name("queztl-warm")
                                                    .start(check))
                            .exceptionally(e -> false);
            return found;
        } catch (IOException | CommandException e) {
            Log.debug(BootCache.class, "the search for an entry", e);
            return null;
        }
    }

    /** Waits until the checksums of the found entry are verified, and returns the result. */
    boolean isIntact() {
        return intact.join();
    }

    /** Deletes the found entry. */
    void discard() {
        store.discard(searchedKey);
    }

    /** Gives up the right to write this entry, which {@link #fixKey} was for. */
    void renounce() {
        if (fixedKey instanceof String key) {
            store.renounce(key);
        }
    }

    /** Whether {@link #save} has written the machine; syncing it to the disk follows. */
    boolean isWritten() {
        return written;
    }

    /**
     * Saves a pre-booted guest as this entry, if possible.
     *
     * @param captured run exactly once, even on failure, as soon as the guest may continue
     */
    void save(VirtualMachine machine, Runnable captured) throws InterruptedException {
        AtomicBoolean called = new AtomicBoolean();
        Runnable once =
                () -> {
                    if (called.compareAndSet(false, true)) {
                        captured.run();
                    }
                };
        // The guest of a confined process gets its command only when the entry is out of its reach.
        Runnable early = Privileges.broker() != null ? () -> {} : once;
        try {
            String key = key();
            // If the files have changed since the lookup, it is unknown which the guest booted.
            if (key != null && (searchedKey.isEmpty() || searchedKey.equals(key))) {
                store.keep(
                        key,
                        folder -> {
                            if (image != null) {
                                machine.keepWithRootDisk(folder, early);
                            } else if (spec.guest() instanceof Guest.Distro) {
                                machine.keepWithDisks(folder, early);
                            } else {
                                machine.keep(folder, early);
                            }
                            written = true;
                        });
            }
        } catch (IOException | CommandException | VmException | LinuxException e) {
            if (ForeignErrors.isFull(e)) {
                Log.warn(
                        BootCache.class,
                        "cannot cache the booted guest",
                        e,
                        "each start boots it again; make room with 'queztl prune'");
            } else {
                Log.debug(BootCache.class, "the caching of a booted guest", e);
            }
        } finally {
            renounce();
            once.run();
        }
    }
}
