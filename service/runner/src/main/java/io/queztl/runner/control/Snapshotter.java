package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.images.disk.NoRoomException;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.DiskChecksums;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Takes snapshots of the VM that this process runs. */
public final class Snapshotter {
    private final Home home;

    /** The folder of a persistent VM, or null. */
    private final @Nullable Path vmFolder;

    private final VmSpec spec;
    private final UnaryOperator<VmSpec> resized;
    private final boolean piped;
    private volatile VmConfig config;
    private volatile Map<String, String> mounts;
    private final VirtualMachine machine;
    private final Runnable saved;
    private final ReentrantLock turn = new ReentrantLock();

    /** The manifest that a transient VM was restored from, if its snapshots need parts of it. */
    private final @Nullable SnapshotManifest inherited;

    /**
     * The snapshot since which the machine has tracked its changes: the last one taken, or the one
     * that it was restored from. Null if there is none; guarded by turn.
     */
    private SnapshotStore.@Nullable Place last;

    /**
     * Creates the snapshotter of a VM.
     *
     * @param piped whether the agent carries the streams of the guest's command
     * @param config what the machine was built from
     * @param origin the snapshot that the VM was restored from, or null
     * @param saved is run after each snapshot
     */
    public Snapshotter(
            Home home,
            @Nullable Path vmFolder,
            VmSpec spec,
            UnaryOperator<VmSpec> resized,
            boolean piped,
            VmConfig config,
            VirtualMachine machine,
            SnapshotStore.@Nullable Place origin,
            Runnable saved) {
        this.saved = saved;
        this.home = home;
        this.vmFolder = vmFolder;
        this.spec = spec;
        this.resized = resized;
        this.piped = piped;
        this.config = config;
        mounts = spec.mounts();
        this.machine = machine;
        last = origin;
        inherited = vmFolder == null ? readOrigin() : null;
    }

    /** Read at the start, because the snapshot may be deleted while the VM runs. */
    private @Nullable SnapshotManifest readOrigin() {
        if (spec.guest() instanceof Guest.Saved saved
                && (saved.origin() instanceof Guest.Image
                        || saved.origin() instanceof Guest.Kernel)) {
            try {
                return SnapshotManifest.read(saved.snapshot(), home);
            } catch (CommandException e) {
                Log.warn(
                        Snapshotter.class,
                        "cannot read the snapshot that the VM was restored from",
                        e,
                        "new snapshots lack its image's settings");
            }
        }
        return null;
    }

    /**
     * Takes a snapshot.
     *
     * @param vm the VM's name
     * @param cpus the number of CPUs that the guest has now
     * @param requested the snapshot's name; null for the VM's name and a number
     * @param full share no files with an earlier snapshot
     * @throws ControlException if it cannot be taken
     */
    Operation.Taken take(String vm, long cpus, @Nullable String requested, boolean full)
            throws ControlException, InterruptedException {
        requireRoom(vm);
        turn.lockInterruptibly();
        try {
            require(Action.SNAPSHOT, "save", description(vm, cpus));
            return takeNow(vm, cpus, requested, full);
        } finally {
            turn.unlock();
        }
    }

    private Operation.Taken takeNow(String vm, long cpus, @Nullable String requested, boolean full)
            throws ControlException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(home);
        long[] pausedNanos = new long[1];
        for (int number = 1; ; number++) {
            String name = requested == null ? vm + "-" + number : requested;
            try {
                store.make(
                        name,
                        folder -> {
                            Path before = last == null ? folder : last.folder();
                            SavedMachine earlier = full ? null : earlier();
                            Map<String, Long> known =
                                    earlier == null
                                            ? Map.of()
                                            : SnapshotManifest.diskChecksums(before);
                            pausedNanos[0] = machine.save(folder, earlier);
                            saved.run();
                            // The new snapshot is not published yet.
                            last = null;
                            // The VM runs again while the disks are read.
                            description(vm, cpus)
                                    .write(folder, DiskChecksums.of(folder, before, known), home);
                        });
                last = SnapshotStore.Place.of(store.folder(name));
                return new Operation.Taken(name, pausedNanos[0] / 1000);
            } catch (FileAlreadyExistsException e) {
                if (requested != null) {
                    throw new ControlException(
                            "snapshot '%s' already exists; choose another name, or delete it with 'queztl snapshot rm'."
                                    .formatted(name),
                            e);
                }
            } catch (CommandException | VmException e) {
                throw new ControlException(e);
            } catch (IOException e) {
                throw new ControlException(
                        "cannot write snapshot '%s': %s.".formatted(name, e.getMessage()), e);
            }
        }
    }

    /**
     * Takes a temporary snapshot for forks.
     *
     * @param vm the VM's name
     * @param cpus the number of CPUs that the guest has now
     * @param folder where to write it; it must not exist
     * @throws ControlException if it cannot be taken, or the VM cannot be forked
     */
    void forCopies(String vm, long cpus, String folder)
            throws ControlException, InterruptedException {
        requireRoom(vm);
        turn.lockInterruptibly();
        try {
            SnapshotManifest description = description(vm, cpus);
            require(Action.FORK, "fork", description);
            Path place = Path.of(folder);
            machine.save(place);
            saved.run();
            description.write(place, Map.of(), home);
        } catch (VmException e) {
            throw new ControlException(e);
        } catch (IOException | InvalidPathException e) {
            throw new ControlException(
                    "cannot save VM '%s' in %s: %s.".formatted(vm, folder, e.getMessage()), e);
        } finally {
            turn.unlock();
        }
    }

    /** Keeps snapshots from being taken until {@link #endChange}, and returns the machine. */
    VmConfig beginChange() throws ControlException, InterruptedException {
        if (!turn.tryLock(Operation.ANSWER_SECONDS / 2, TimeUnit.SECONDS)) {
            throw new ControlException(
                    "cannot change the VM while it is being saved; try again afterwards.");
        }
        return config;
    }

    /**
     * Notes a change of the devices. The next snapshot is a full one, since disks go by their
     * index.
     */
    void changed(VmConfig next, Map<String, String> paths) {
        config = next;
        mounts = paths;
        last = null;
    }

    /** The machine's present configuration. */
    public VmConfig config() {
        return config;
    }

    /** The present mount points, as in {@link VmSpec}. */
    public Map<String, String> mounts() {
        return mounts;
    }

    void endChange() {
        turn.unlock();
    }

    private static void require(Action action, String verb, SnapshotManifest machine)
            throws ControlException {
        if (VmNeeds.of(machine.spec(), HostFacts.NONE).refusal(action, true)
                instanceof String why) {
            throw new ControlException("cannot %s VM '%s': %s.".formatted(verb, machine.vm(), why));
        }
    }

    /** A write that is waiting for disk space on the host would block the snapshot, too. */
    private void requireRoom(String vm) throws ControlException {
        NoRoomException full = machine.peripherals().disks().reason();
        if (full != null) {
            throw new ControlException(
                    full.isStalled()
                            ? "cannot save VM '%s': %s.".formatted(vm, Reasons.withFile(full))
                            : "cannot save VM '%s' while it waits for disk space: %s; free some space, then run 'queztl resume %s'."
                                    .formatted(vm, full.getMessage(), vm));
        }
    }

    private @Nullable SavedMachine earlier() {
        SnapshotStore.Place place = last;
        return place != null && place.equals(SnapshotStore.Place.of(place.folder()))
                ? SavedMachine.in(place.folder())
                : null;
    }

    /**
     * Describes the machine as it is now.
     *
     * @param vm the VM's name
     * @param cpus the number of CPUs that the guest has
     */
    public SnapshotManifest description(String vm, long cpus) {
        Guest booted = spec.guest() instanceof Guest.Saved saved ? saved.origin() : spec.guest();
        if (booted instanceof Guest.Kernel files) {
            // A restored VM boots these again, perhaps in another working directory.
            booted =
                    new Guest.Kernel(
                            absolute(files.kernel()),
                            absolute(files.initrd()),
                            files.exec(),
                            files.linux());
        }
        VmSpec same =
                resized.apply(
                                spec.toBuilder()
                                        .name(null)
                                        .guest(booted)
                                        .devices(devices())
                                        .mounts(mounts)
                                        .slots(machine.hotDevices().slots())
                                        .maximum(maximum(cpus, booted))
                                        .build()
                                        .with(
                                                booted instanceof Guest.Firmware
                                                        ? spec.cpus()
                                                        : (int) cpus,
                                                spec.memoryBytes()))
                        .with(machine.limits())
                        .with(spec.inspection().ofMachine());
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        return new SnapshotManifest(
                vm,
                vmFolder == null ? "" : String.valueOf(vmFolder.getFileName()),
                now,
                QueztlVersion.TEXT,
                piped,
                same,
                booted instanceof Guest.Image image ? imageMetadata(image) : Map.of(),
                booted instanceof Guest.Kernel && isTrusted());
    }

    /** The machine keeps the vCPUs that its guest has taken offline. */
    private VmSpec.Maximum maximum(long cpus, Guest booted) {
        VmSpec.Maximum given = spec.maximum();
        return cpus < config.cpus() && !given.hasSlots() && !(booted instanceof Guest.Firmware)
                ? new VmSpec.Maximum(config.cpus(), given.memoryBytes(), given.elastic())
                : given;
    }

    private static @Nullable Path absolute(@Nullable Path file) {
        return file == null ? null : file.toAbsolutePath();
    }

    private Map<String, String> imageMetadata(Guest.Image image) {
        Map<String, String> known =
                vmFolder != null
                        ? ImageMetadata.ofVm(vmFolder)
                        : inherited != null ? inherited.image() : Map.of();
        return known.isEmpty() ? ImageMetadata.stored(home, image.image()) : known;
    }

    /** Returns whether this host's user has chosen the guest's kernel and initrd files. */
    private boolean isTrusted() {
        if (vmFolder != null && RestoredState.of(vmFolder).exists()) {
            return RestoredState.of(vmFolder).isTrusted();
        }
        // A VM that has migrated names its own folder in place of a snapshot.
        return !(spec.guest() instanceof Guest.Saved saved)
                || saved.snapshot().equals(vmFolder)
                || inherited != null && inherited.trusted();
    }

    /** Returns the devices as they were built, with the MAC addresses that were chosen. */
    private List<DeviceConfig> devices() {
        Iterator<VirtioNet> cards = machine.devices(VirtioNet.class).iterator();
        List<DeviceConfig> devices = new ArrayList<>();
        // The runner adds a balloon for hot-pluggable memory, and adds it again at a restore.
        boolean balloon = !spec.hasOwnBalloon();
        for (DeviceConfig device : config.devices()) {
            if (device instanceof BalloonConfig && !balloon) {
                continue;
            }
            devices.add(device instanceof NetConfig net ? net.of(cards.next().mac()) : device);
        }
        return devices;
    }
}
