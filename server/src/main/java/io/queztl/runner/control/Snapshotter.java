package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.images.disk.NoRoomException;
import io.queztl.store.snapshot.CloneIdentity;
import io.queztl.store.snapshot.DiskChecksums;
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
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Takes snapshots of a VM of this process. */
public final class Snapshotter {
    private final Home home;

    /** The folder of a persistent VM, or null. */
    private final @Nullable Path vmFolder;

    private final VmSpec spec;
    private final boolean piped;
    private final VmConfig config;
    private final VirtualMachine machine;
    private final ReentrantLock turn = new ReentrantLock();

    /**
     * The snapshot after which the machine knows what has changed: the last one, or what the VM has
     * gone on from. Null if there is none; guarded by turn.
     */
    private SnapshotStore.@Nullable Place last;

    /**
     * @param spec what was wanted of the VM
     * @param piped whether its command has pipes
     * @param config what it was built of
     * @param origin what the VM has gone on from, or null
     */
    public Snapshotter(
            Home home,
            @Nullable Path vmFolder,
            VmSpec spec,
            boolean piped,
            VmConfig config,
            VirtualMachine machine,
            SnapshotStore.@Nullable Place origin) {
        this.home = home;
        this.vmFolder = vmFolder;
        this.spec = spec;
        this.piped = piped;
        this.config = config;
        this.machine = machine;
        last = origin;
    }

    /**
     * Takes one.
     *
     * @param vm what the VM is called
     * @param cpus how many its guest has now
     * @param wanted its name; null for the VM's, and a number
     * @param full whether it is to share nothing with an earlier one
     * @throws ControlException if it cannot be taken
     */
    Operation.Taken take(String vm, long cpus, @Nullable String wanted, boolean full)
            throws ControlException, InterruptedException {
        requireRoom(vm);
        turn.lockInterruptibly();
        try {
            return takeNow(vm, cpus, wanted, full);
        } finally {
            turn.unlock();
        }
    }

    private Operation.Taken takeNow(String vm, long cpus, @Nullable String wanted, boolean full)
            throws ControlException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(home);
        long[] stood = new long[1];
        for (int number = 1; ; number++) {
            String name = wanted == null ? vm + "-" + number : wanted;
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
                            stood[0] = machine.save(folder, earlier);
                            // It has no name yet.
                            last = null;
                            // The VM runs again while the disks are read.
                            description(vm, cpus)
                                    .write(folder, DiskChecksums.of(folder, before, known));
                        });
                last = SnapshotStore.Place.of(store.folder(name));
                return new Operation.Taken(name, stood[0] / 1000);
            } catch (FileAlreadyExistsException e) {
                if (wanted != null) {
                    throw new ControlException(
                            "there is a snapshot '%s' already; choose another name, or 'queztl"
                                            .formatted(name)
                                    + " snapshot rm' it.",
                            e);
                }
            } catch (CommandException | VmException e) {
                throw new ControlException(e);
            } catch (IOException e) {
                throw new ControlException(
                        "the snapshot '%s' cannot be written: %s.".formatted(name, e.getMessage()),
                        e);
            }
        }
    }

    /**
     * Takes one that is only for copies which begin at once.
     *
     * @param vm what the VM is called
     * @param cpus how many its guest has now
     * @param folder where it is to be; it does not exist yet
     * @throws ControlException if it cannot be taken, or there can be no copies
     */
    void forCopies(String vm, long cpus, String folder)
            throws ControlException, InterruptedException {
        requireRoom(vm);
        SnapshotManifest description = description(vm, cpus);
        String only = CloneIdentity.only(description.spec());
        if (only != null) {
            throw new ControlException(
                    "the VM '%s' cannot be copied: it has %s; start it without."
                            .formatted(vm, only));
        }
        try {
            Path place = Path.of(folder);
            machine.save(place);
            description.write(place, Map.of());
        } catch (VmException e) {
            throw new ControlException(e);
        } catch (IOException | InvalidPathException e) {
            throw new ControlException(
                    "the VM '%s' cannot be saved in %s: %s.".formatted(vm, folder, e.getMessage()),
                    e);
        }
    }

    /** A write that waits for room on the host would keep the snapshot waiting, too. */
    private void requireRoom(String vm) throws ControlException {
        NoRoomException full = machine.peripherals().disks().reason();
        if (full != null) {
            throw new ControlException(
                    "the VM '%s' cannot be saved while it waits for room: %s; make room, then run 'queztl resume %s'."
                            .formatted(vm, full.getMessage(), vm));
        }
    }

    private @Nullable SavedMachine earlier() {
        SnapshotStore.Place place = last;
        return place != null && place.equals(SnapshotStore.Place.of(place.folder()))
                ? SavedMachine.in(place.folder())
                : null;
    }

    private SnapshotManifest description(String vm, long cpus) {
        Guest guest = spec.guest();
        VmSpec same =
                spec.with(
                                null,
                                guest instanceof Guest.Saved saved ? saved.origin() : guest,
                                devices())
                        .with((int) cpus, spec.memoryBytes())
                        .with(machine.limits())
                        .with(spec.inspection().ofMachine());
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        return new SnapshotManifest(vm, now, QueztlVersion.TEXT, piped, same);
    }

    /** As they are, with what was left to chance. */
    private List<DeviceConfig> devices() {
        Iterator<VirtioNet> cards = machine.devices(VirtioNet.class).iterator();
        List<DeviceConfig> devices = new ArrayList<>();
        // What the guest can be given while it runs has a balloon, which no description names.
        boolean balloon = spec.mostMemory() == spec.memoryBytes();
        for (DeviceConfig device : config.devices()) {
            if (device instanceof BalloonConfig && !balloon) {
                continue;
            }
            devices.add(device instanceof NetConfig net ? net.of(cards.next().mac()) : device);
        }
        return devices;
    }
}
