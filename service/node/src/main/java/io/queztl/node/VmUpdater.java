package io.queztl.node;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Applies a {@link VmUpdate}. A running VM changes itself and records the change for its next
 * start; a stopped VM's files are changed here.
 */
final class VmUpdater {
    private final LocalNode node;
    private final Home home;
    private final VmCatalog catalog;

    VmUpdater(LocalNode node, VmCatalog catalog) {
        this.node = node;
        home = node.home();
        this.catalog = catalog;
    }

    /** Returns the id of the VM, or the new name of a transient one. */
    String update(String vm, VmUpdate change) {
        if (change.storage() != null) {
            throw CommandException.usage("--storage needs a cluster; see 'queztl cluster --help'.");
        }
        VmStore store = catalog.store();
        Restart restart = change.restart();
        StoredVm stored = target(vm, change);
        if (stored != null) {
            stored.requireHere();
        }
        String key = stored == null ? vm : stored.id();
        String name =
                Objects.equals(change.name(), stored == null ? vm : stored.name())
                        ? null
                        : change.name();
        // The name is checked first and applied last, so that a bad request changes nothing.
        if (name != null) {
            catalog.requireFree(name);
        }
        if (stored != null && stored.running()) {
            checkRunning(stored, change);
        }
        if (stored != null && change.ha() != null) {
            endFailover(stored, change.ha());
        }
        Object before = stored == null ? null : stored.definitionRevision();
        if (stored != null && change.changesDevices()) {
            new DeviceChanger(node, stored).apply(change);
        }
        if (change.cpus() != null
                || change.memoryBytes() != null
                || change.limits() != null
                || change.changesMaximum()) {
            if (stored == null || stored.running()) {
                resizeRunning(key, change);
            } else {
                resizeStopped(stored, change);
            }
        }
        if (stored != null && change.restarts() instanceof Boolean restarts) {
            try (VmLock lock = VmLock.take(stored)) {
                VmDefinition old = StoredDefinition.read(stored, home);
                VmDefinition after =
                        old.withSpec(old.spec().toBuilder().restarts(restarts).build());
                after.validate();
                lock.writeDescription(VmSpecJson.write(after.spec(), home));
            }
        }
        if (stored != null && restart != null) {
            store.change(stored, metadata -> metadata.with(restart));
        }
        if (stored != null && !stored.definitionRevision().equals(before)) {
            CheckpointStatus.awaitNext(stored);
        }
        if (name == null) {
            return key;
        }
        if (stored != null && !stored.running()) {
            store.rename(stored, name);
        } else {
            try (ControlClient client = catalog.connect(key)) {
                Operations.ask(client, new Operation.Rename(name));
            }
        }
        return stored == null ? name : key;
    }

    /** Returns the persistent VM that an update is for; null if it is for a transient VM. */
    private @Nullable StoredVm target(String vm, VmUpdate change) {
        boolean prefersPersistent =
                change.restart() != null
                        || change.ha() != null
                        || change.restarts() != null
                        || change.changesDevices()
                        || change.changesMaximum()
                        || change.name() != null && catalog.store().find(vm) != null;
        return !prefersPersistent && catalog.isTransient(vm) ? null : catalog.persistent(vm);
    }

    private void checkRunning(StoredVm vm, VmUpdate change) {
        if (change.restarts() != null) {
            throw DevicePlan.refused(vm, "--on-reboot cannot change while it runs; stop it first");
        }
        if (change.changesMaximum()) {
            throw DevicePlan.refused(
                    vm, "--max-cpus and --max-memory cannot change while it runs; stop it first");
        }
        if (change.memoryBytes() instanceof Long memory) {
            Resizing.requireBootable(VmSpecJson.read(vm.description(), home), memory);
        }
    }

    /** On a member the daemon changes the mode. This is for the VMs of a node that has left. */
    private void endFailover(StoredVm vm, PlacementSpec.Ha ha) {
        if (ha != PlacementSpec.Ha.OFF || MemberFile.exists(home)) {
            throw CommandException.usage("--ha needs a cluster; see 'queztl cluster --help'.");
        }
        try (VmLock _ = VmLock.takeToChangeHa(vm)) {
            StoredDefinition.placement(vm, StoredDefinition.placement(vm).withHa(ha));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot change VM '%s': %s.".formatted(vm.title(), Reasons.of(e)),
                    e);
        }
    }

    private void resizeRunning(String vm, VmUpdate change) {
        try (ControlClient client = catalog.connect(vm)) {
            if (change.cpus() != null || change.memoryBytes() != null) {
                Operations.ask(client, new Operation.Size(change.cpus(), change.memoryBytes()));
            }
            if (change.limits() != null) {
                Operations.ask(client, new Operation.Limit(change.limits()));
            }
        }
    }

    private void resizeStopped(StoredVm vm, VmUpdate change) {
        try (VmLock lock = VmLock.take(vm)) {
            VmSpec spec = Resizing.apply(VmSpecJson.read(vm.description(), home), change);
            if (change.limits() != null) {
                spec = spec.with(spec.limits().parse(change.limits()));
            }
            lock.writeDescription(VmSpecJson.write(spec, home));
        } catch (VmException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, String.valueOf(e.getMessage()), e);
        }
    }
}
