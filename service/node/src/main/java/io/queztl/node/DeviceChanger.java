package io.queztl.node;

import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.Reasons;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Carries out a {@link DevicePlan}: for a stopped VM at once, for a running one step by step. */
final class DeviceChanger {
    private final LocalNode node;
    private final Home home;
    private final StoredVm vm;
    private final StoredIdentity identity;

    DeviceChanger(LocalNode node, StoredVm vm) {
        this.node = node;
        this.vm = vm;
        home = node.home();
        identity = new StoredIdentity(home, vm);
    }

    void apply(VmUpdate change) {
        try (LockFile turn = LockFile.tryExclusive(vm.folder().resolve(".change"))) {
            if (turn == null) {
                throw DevicePlan.refused(vm, "another change is in progress; try again afterwards");
            }
            if (vm.running()) {
                applyRunning(change);
            } else {
                applyStopped(change);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot change VM '%s': %s.".formatted(vm.title(), Reasons.of(e)),
                    e);
        }
    }

    private DevicePlan prepare(VmUpdate change) throws IOException {
        DevicePlan plan = DevicePlan.of(home, vm, change);
        for (DevicePlan.Step step : plan.steps()) {
            if (step instanceof DevicePlan.Add add) {
                requireOnThisNode(add);
            }
        }
        VmSpec before = stored();
        RestoredState.of(vm.folder()).pinOverlays(before);
        if (!plan.steps().isEmpty()) {
            identity.fixSlots(before);
        }
        return plan;
    }

    private VmSpec stored() {
        return VmSpecJson.read(vm.description(), home);
    }

    private void requireOnThisNode(DevicePlan.Add add) {
        if (add.device() instanceof DiskConfig disk
                        && !disk.format().remote()
                        && !Files.exists(Path.of(disk.location()))
                || add.device() instanceof ShareConfig share && !Files.exists(share.folder())) {
            throw DevicePlan.refused(
                    vm,
                    "'%s' does not exist on its node; %s"
                            .formatted(
                                    add.text(),
                                    add.mount() == null
                                            ? "check the path"
                                            : "fetch it with 'queztl volume move'"));
        }
    }

    private void applyStopped(VmUpdate change) throws IOException {
        try (VmLock lock = VmLock.take(vm)) {
            DevicePlan plan = prepare(change);
            VmSpec spec = stored();
            lock.writeDescription(VmSpecJson.write(plan.spec(), home));
            for (DevicePlan.Step step : plan.steps()) {
                if (step instanceof DevicePlan.Remove remove) {
                    new RemovedDisks(home, vm).rescue(remove, plan.spec());
                    identity.removed(spec, remove.position());
                    spec = spec.withoutDevice(remove.position());
                }
            }
            if (!plan.steps().isEmpty()) {
                identity.added(plan.spec(), 0);
            }
        }
    }

    private void applyRunning(VmUpdate change) throws IOException {
        DevicePlan plan = prepare(change);
        GuestHotplug guest = new GuestHotplug(node, vm, plan.spec());
        for (DevicePlan.Step step : plan.steps()) {
            if (obstacle(step, guest) instanceof String what) {
                throw DevicePlan.refused(
                        vm, "%s cannot change while it runs; stop it first".formatted(what));
            }
            if (step instanceof DevicePlan.Add(_, DiskConfig disk, _)) {
                VolumeHolders.requireFree(home, vm.id(), disk);
            }
        }
        if (!change.remove().ports().isEmpty()) {
            node.call(vm.id(), new Operation.Unpublish(change.remove().ports()));
        }
        for (DevicePlan.Step step : plan.steps()) {
            switch (step) {
                case DevicePlan.Remove remove -> {
                    detach(remove, guest);
                    new RemovedDisks(home, vm).rescue(remove, plan.spec());
                }
                case DevicePlan.Add add -> attach(add, guest);
            }
        }
        if (!change.add().ports().isEmpty()) {
            node.call(vm.id(), new Operation.Publish(change.add().ports()));
        }
    }

    private @Nullable String obstacle(DevicePlan.Step step, GuestHotplug guest) {
        return switch (step) {
            case DevicePlan.Remove(_, ShareConfig _, _), DevicePlan.Add(_, ShareConfig _, _) ->
                    "its folders and folder volumes";
            case DevicePlan.Add(_, DiskConfig disk, _) when disk.snapshot() ->
                    "its disks with 'snapshot'";
            case DevicePlan.Add(_, DiskConfig disk, _)
                    when disk.format() == ImageFormat.RBD && !readsCephKeys() ->
                    "it is confined without Ceph's keys, so its disks in Ceph";
            case DevicePlan.Add(_, NetConfig card, _) when card.capture() != null ->
                    "its interfaces with 'pcap'";
            case DevicePlan.Add add when add.mount() != null && !guest.hasAgent() ->
                    "it has no agent, so its volumes";
            default -> null;
        };
    }

    /** librados opens its files itself, so no grant can let a confined runner read them. */
    private boolean readsCephKeys() {
        return stored().devices(DiskConfig.class).stream()
                        .anyMatch(disk -> disk.format() == ImageFormat.RBD)
                || Objects.toString(node.call(vm.id(), new Operation.Info()).confinement(), "off")
                        .startsWith("off");
    }

    private void attach(DevicePlan.Add add, GuestHotplug guest) throws IOException {
        guest.loadDriver(add.device());
        Operation.OnDevice request =
                add.device() instanceof DiskConfig disk
                        ? new Operation.DiskAttach(disk, add.mount())
                        : new Operation.InterfaceAttach(add.text());
        int slot;
        try {
            slot = node.call(vm.id(), request).slot();
        } catch (CommandException e) {
            throw add.device() instanceof DiskConfig disk
                    ? VolumeHolders.explain(home, vm.id(), List.of(disk), e)
                    : e;
        }
        identity.added(stored(), slot);
        try {
            guest.adopt(slot, add.device(), add.mount());
        } catch (CommandException e) {
            try {
                int last = stored().devices().size() - 1;
                detach(new DevicePlan.Remove(last, add.device(), null), guest);
            } catch (CommandException stuck) {
                e.addSuppressed(stuck);
                throw new CommandException(
                        e.code(),
                        "'%s' stays attached, but: %s".formatted(add.text(), e.getMessage()),
                        e);
            }
            throw e;
        }
    }

    private void detach(DevicePlan.Remove remove, GuestHotplug guest) throws IOException {
        int slot = node.call(vm.id(), new Operation.DeviceSlot(remove.position())).slot();
        VmSpec before = stored();
        guest.release(slot, remove.mount());
        try {
            node.call(vm.id(), new Operation.DeviceDetach(remove.position()));
        } catch (CommandException e) {
            try {
                guest.adopt(slot, remove.device(), remove.mount());
            } catch (CommandException gone) {
                e.addSuppressed(gone);
            }
            throw e;
        }
        identity.removed(before, remove.position());
    }
}
