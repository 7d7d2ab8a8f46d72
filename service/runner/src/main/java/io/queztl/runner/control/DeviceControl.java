package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.devices.net.user.PortForward;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.linux.Reasons;
import io.queztl.runner.lease.LeaseWatch;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.vm.VmLock;
import io.queztl.store.volume.VolumeLocks;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Changes the disks, interfaces and ports of a running persistent VM. Its description is written
 * first, and put back if the machine refuses, so that both always have the same devices.
 */
public final class DeviceControl {
    private final Home home;
    private final VmLock lock;
    private final RunningVm vm;
    private final Snapshotter snapshots;
    private final VolumeLocks volumes;
    private final PrintStream log;
    private @Nullable LeaseWatch lateWatch; // guarded by this

    /** Changes the machine, and runs {@code done} as soon as that cannot be undone. */
    private interface Step {
        void run(Runnable done) throws InterruptedException;
    }

    /** Creates the control of a VM. */
    public DeviceControl(
            Home home,
            VmLock lock,
            RunningVm vm,
            Snapshotter snapshots,
            VolumeLocks volumes,
            PrintStream log) {
        this.home = home;
        this.lock = lock;
        this.vm = vm;
        this.snapshots = snapshots;
        this.volumes = volumes;
        this.log = log;
    }

    synchronized Operation.Slot perform(Operation.OnDevice request)
            throws ControlException, InterruptedException {
        if (vm.machine().distribution() != null) {
            throw new ControlException(
                    "cannot change the devices of a running VM with --nodes; stop it first.");
        }
        try {
            return switch (request) {
                case Operation.DiskAttach disk -> attach(disk.disk(), disk.disk(), disk.mount());
                case Operation.InterfaceAttach card ->
                        attach(Descriptions.card(card, RuntimeFolder.of(home).path()));
                case Operation.DeviceSlot query -> slot(query.device());
                case Operation.DeviceDetach detach -> detach(detach.device());
            };
        } catch (VmException | CommandException e) {
            throw new ControlException(e);
        }
    }

    private VmSpec stored() {
        return VmSpecJson.read(lock.vm().description(), home);
    }

    /**
     * Returns the machine's index for a position in the description, which lacks a local root disk.
     */
    private static int index(VmSpec spec, Class<? extends DeviceConfig> kind, int position) {
        boolean afterRoot =
                kind == DiskConfig.class
                        && CloneSpec.hasRootDisk(spec.guest())
                        && SharedRoot.of(spec) == null;
        return (int) spec.devices().stream().limit(position).filter(kind::isInstance).count()
                + (afterRoot ? 1 : 0);
    }

    private Operation.Slot slot(int position) throws ControlException {
        VmSpec spec = stored();
        Class<? extends DeviceConfig> kind =
                position < 0 || position >= spec.devices().size()
                        ? DeviceConfig.class
                        : spec.devices().get(position).getClass();
        if (kind != DiskConfig.class && kind != NetConfig.class) {
            throw new ControlException(
                    "device %d of the VM is neither a disk nor a network interface."
                            .formatted(position));
        }
        return new Operation.Slot(
                vm.machine().hotDevices().slot(kind, index(spec, kind, position)));
    }

    /**
     * A stored MAC address rules out warm starts, and no other host sees that of a user-mode
     * interface.
     */
    private Operation.Slot attach(NetConfig card) throws ControlException, InterruptedException {
        NetConfig addressed =
                card.mac() == null ? card.of(new StoredIdentity(home, lock.vm()).nextMac()) : card;
        return attach(
                addressed, card.link() instanceof NetConfig.UserLink ? card : addressed, null);
    }

    private Operation.Slot attach(
            DeviceConfig device, DeviceConfig described, @Nullable String mount)
            throws ControlException, InterruptedException {
        VmSpec before = stored();
        int index = index(before, device.getClass(), before.devices().size());
        change(
                spec -> spec.withDevice(described, mount),
                config -> config.withDevice(device, index),
                done -> {
                    vm.machine().hotDevices().attach(device, index);
                    done.run();
                });
        return slot(before.devices().size());
    }

    private Operation.Slot detach(int position) throws ControlException, InterruptedException {
        Operation.Slot slot = slot(position);
        VmSpec before = stored();
        DeviceConfig device = before.devices().get(position);
        int index = index(before, device.getClass(), position);
        change(
                spec -> spec.withoutDevice(position),
                config -> config.withoutDevice(device.getClass(), index),
                done -> vm.machine().hotDevices().detach(device.getClass(), index, done));
        if (device instanceof DiskConfig disk) {
            volumes.release(disk, home);
        }
        return slot;
    }

    void publish(List<String> ports) throws ControlException, InterruptedException {
        changePorts(ports, PublishedPorts::with, vm.machine().networks()::forward);
    }

    void unpublish(List<String> ports) throws ControlException, InterruptedException {
        changePorts(ports, PublishedPorts::without, vm.machine().networks()::closeForwards);
    }

    private synchronized void changePorts(
            List<String> texts,
            BiFunction<List<DeviceConfig>, List<PortForward>, List<DeviceConfig>> edit,
            Consumer<List<PortForward>> action)
            throws ControlException, InterruptedException {
        try {
            List<PortForward> ports = PublishedPorts.parse(texts);
            change(
                    spec -> spec.toBuilder().devices(edit.apply(spec.devices(), ports)).build(),
                    config -> config.withDevices(edit.apply(config.devices(), ports)),
                    done -> {
                        action.accept(ports);
                        done.run();
                    });
        } catch (VmException | CommandException e) {
            throw new ControlException(e);
        }
    }

    private void change(
            UnaryOperator<VmSpec> ofDescription, UnaryOperator<VmConfig> ofMachine, Step step)
            throws ControlException, InterruptedException {
        vm.awaitHandoff();
        VmConfig config = snapshots.beginChange();
        try {
            VmConfig next = ofMachine.apply(config);
            VmSpec before;
            VmSpec after;
            boolean removes;
            synchronized (vm) {
                before = stored();
                after = ofDescription.apply(before);
                // The description cannot get a device back, so it loses one only afterwards.
                removes = after.devices().size() < before.devices().size();
                if (!removes) {
                    Descriptions.write(lock, after, home);
                }
            }
            AtomicBoolean done = new AtomicBoolean();
            try {
                step.run(() -> done.set(true));
            } finally {
                if (done.get()) {
                    snapshots.changed(next, after.mounts());
                    if (removes) {
                        vm.persist(ofDescription);
                    }
                } else if (!removes) {
                    vm.persistOrWarn(spec ->
                            spec.toBuilder()
                                    .devices(before.devices())
                                    .mounts(before.mounts())
                                    .build());
                }
            }
        } finally {
            snapshots.endChange();
        }
    }

    /** See {@link Operation.Fence}. */
    synchronized void fence(boolean on) throws ControlException {
        if (on && lateWatch == null) {
            try {
                lateWatch = LeaseWatch.startLate(home, lock.vm(), vm.machine(), log);
            } catch (IOException e) {
                throw new ControlException(
                        "cannot read the node's lease: %s.".formatted(Reasons.of(e)), e);
            }
        } else if (!on && lateWatch != null && lateWatch.cancel()) {
            lateWatch = null;
        }
    }
}
