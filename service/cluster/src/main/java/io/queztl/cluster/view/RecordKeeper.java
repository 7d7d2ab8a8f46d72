package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.SharedRoot;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.Creations;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.state.VmChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.cluster.state.Volumes;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.Removals;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;

/**
 * Makes the records of this node's VMs follow their files. Commands remove and update VMs without
 * the daemon, and a daemon may die between a commit and the change of a file. A record is dropped
 * only for a mark of {@link Removals} or {@link Creations}: a folder that is merely absent is
 * damage.
 */
final class RecordKeeper {
    private final Cluster cluster;
    private final Removals removals;
    private final Creations creations;
    private final Instant joined;
    private final Predicate<String> isBeingCreated;

    /** Excludes a pass while a rename has changed the record and not yet the VM. */
    private final ReentrantLock lock = new ReentrantLock();

    // guarded by lock
    private final Map<String, Object> recordedRevisions = new HashMap<>();
    private final Set<String> reported = new HashSet<>();
    private boolean earlierVmsRegistered;

    /** Changes a VM's files. */
    @FunctionalInterface
    interface LocalChange<T> {
        T apply() throws IOException, InterruptedException;
    }

    /**
     * @param joined VMs that were created before then get a record. Later ones without a record are
     *     local on purpose.
     * @param isBeingCreated tests an id; true from before its record exists until its folder does
     */
    RecordKeeper(Cluster cluster, Instant joined, Predicate<String> isBeingCreated) {
        this.cluster = cluster;
        removals = cluster.local().store().removals();
        creations = new Creations(cluster.home());
        this.joined = joined;
        this.isBeingCreated = isBeingCreated;
    }

    /** Makes one pass. Without a quorum it gives up, and the next pass tries again. */
    void reconcile() throws InterruptedException {
        lock.lockInterruptibly();
        try {
            Map<String, VmRecord> records = cluster.store().current().vms();
            // Before the files are read, so that those of a VM that is at rest are complete.
            List<VmRecord> own = records.values().stream().filter(this::isAtRestHere).toList();
            Map<String, StoredVm> stored = new HashMap<>();
            cluster.local().store().unsorted().forEach(vm -> stored.put(vm.id(), vm));
            recordedRevisions.keySet().retainAll(stored.keySet());
            // Dropped first, since another VM may have taken the name of a deleted one.
            for (VmRecord record : own) {
                if (!stored.containsKey(record.id())) {
                    attempt(record.name(), () -> dropIfDeleted(record));
                }
            }
            for (VmRecord record : own) {
                if (stored.get(record.id()) instanceof StoredVm vm) {
                    attempt(vm.title(), () -> followDefinition(record, vm));
                    attempt(vm.title(), () -> followName(record, vm));
                }
            }
            registerEarlierVms(records, stored);
            registerNewcomers(records, stored);
            forgetMarks();
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
        } finally {
            lock.unlock();
        }
    }

    private boolean isAtRestHere(VmRecord record) {
        return record.node().equals(cluster.self())
                && record.migration() == null
                && !cluster.store().current().failovers().isPending(record.id())
                && !isBeingCreated.test(record.id());
    }

    @FunctionalInterface
    private interface Step {
        void run() throws InterruptedException;
    }

    /** A refusal concerns one VM, and is logged once. */
    private void attempt(String vm, Step step) throws InterruptedException {
        try {
            step.run();
        } catch (CommandException e) {
            if (e.code() == ErrorCode.UNAVAILABLE) {
                throw e;
            }
            String line = "cannot record VM '%s' in the cluster: %s".formatted(vm, e.getMessage());
            if (reported.add(line)) {
                cluster.log().warn(line);
            }
        }
    }

    /**
     * Drops the record of a VM that was removed, or never came to be. The caller has seen that the
     * VM is not being created; a migration that began since makes the change fail.
     */
    private void dropIfDeleted(VmRecord record) throws InterruptedException {
        String id = record.id();
        if (cluster.local().store().folder(id) == null
                && (removals.contains(id) || creations.contains(id) || isReplaceable(record))) {
            cluster.store().commit(new VmChange.RemoveVm(id, cluster.self(), record.epoch()));
        }
    }

    /** A group replaces a lost member, whose record stands for no data. */
    private boolean isReplaceable(VmRecord vm) {
        return vm.placement().group() != null
                && !vm.placement().failsOver()
                && cluster.store().current().volumes().ready(Volumes.Use.ROOT, vm.id()) == null;
    }

    /** Deletes the marks that have done their work. */
    private void forgetMarks() throws InterruptedException {
        List<String> removed = removals.list().stream().filter(id -> !isRecordedHere(id)).toList();
        List<String> created = new ArrayList<>();
        for (String id : creations.list()) {
            if (isBeingCreated.test(id)) {
                continue;
            }
            if (cluster.local().store().folder(id) != null) {
                creations.end(id);
            } else if (!isRecordedHere(id)) {
                created.add(id);
            }
        }
        if (!removed.isEmpty() || !created.isEmpty()) {
            cluster.store().latest();
            removed.stream().filter(id -> !isRecordedHere(id)).forEach(removals::forget);
            created.stream()
                    .filter(id -> !isRecordedHere(id) && !isBeingCreated.test(id))
                    .forEach(creations::end);
        }
    }

    private boolean isRecordedHere(String id) {
        return cluster.store().current().vms().get(id) instanceof VmRecord vm
                && vm.isAt(cluster.self());
    }

    private void registerNewcomers(Map<String, VmRecord> records, Map<String, StoredVm> stored)
            throws InterruptedException {
        for (StoredVm vm : stored.values()) {
            if (vm.name() != null
                    && vm.isNewcomer()
                    && (!records.containsKey(vm.id()) || isRecordedHere(vm.id()))) {
                attempt(vm.title(), () -> welcome(vm));
            }
        }
    }

    private void welcome(StoredVm vm) throws InterruptedException {
        if (VmChange.named(cluster.store().current(), vm.title()) instanceof VmRecord other
                && !other.id().equals(vm.id())) {
            throw VmChange.taken(vm.title(), other.node()); // spares the log an entry each second
        }
        register(vm);
        try {
            // If a port or an address is taken, the VM keeps its record, and its start says so.
            attempt(
                    vm.title(),
                    () ->
                            new VmNetworking(cluster)
                                    .reserve(
                                            vm.id(),
                                            StoredDefinition.read(vm, cluster.home()).spec(),
                                            cluster.self()));
            vm.newcomer(false);
        } catch (IOException e) {
            throw new CommandException(ErrorCode.HOST_FAILURE, Reasons.of(e) + ".", e);
        }
    }

    private void followName(VmRecord record, StoredVm vm) throws InterruptedException {
        // A VM whose first start was killed has no name, and must not keep the one it was to get.
        String name = vm.title();
        if (!name.equals(record.name()) && (vm.name() != null || !vm.running())) {
            VmRecord other = VmChange.named(cluster.store().current(), name);
            if (other != null && !other.id().equals(vm.id())) {
                throw VmChange.taken(name, other.node()); // spares the log an entry each second
            }
            cluster.store().commit(new VmChange.RenameVm(vm.id(), cluster.self(), name));
        }
    }

    private void followDefinition(VmRecord record, StoredVm vm) throws InterruptedException {
        StoredIdentity identity = new StoredIdentity(cluster.home(), vm);
        boolean readable = cluster.store().current().supports(VmRecords.IDENTITY_VERSION);
        Object revision =
                List.of(
                        vm.revision(),
                        vm.description().toFile().lastModified(),
                        identity.revision(),
                        readable);
        if (revision.equals(recordedRevisions.get(vm.id()))) {
            return;
        }
        VmDefinition definition = StoredDefinition.read(vm, cluster.home());
        // Such a VM can fail over without its folder, and without a checkpoint of it.
        boolean needed =
                SharedRoot.of(definition.spec()) != null && !definition.placement().failsOver();
        String text =
                VmRecords.text(
                        definition, readable && needed ? identity.text() : null, cluster.home());
        int cpus = definition.spec().cpus();
        long memory = definition.spec().memoryBytes();
        if (!text.equals(record.definition())
                || cpus != record.cpus()
                || memory != record.memoryBytes()) {
            cluster.store()
                    .commit(new VmChange.RedefineVm(vm.id(), cluster.self(), cpus, memory, text));
        }
        recordedRevisions.put(vm.id(), revision);
    }

    /** A VM whose name another node has taken stays local until the daemon's next start. */
    private void registerEarlierVms(Map<String, VmRecord> records, Map<String, StoredVm> stored)
            throws InterruptedException {
        if (earlierVmsRegistered
                || !cluster.store().current().members().containsKey(cluster.self())) {
            return;
        }
        for (StoredVm vm : stored.values()) {
            if (!records.containsKey(vm.id())
                    && vm.name() != null
                    && vm.metadata().created().isBefore(joined)
                    && vm.place().state() == Place.State.HERE
                    && !isContainer(vm)) {
                attempt(vm.title(), () -> registerUnlessFailsOver(vm));
            }
        }
        earlierVmsRegistered = true;
    }

    /** Such a VM is a newcomer, or else its record was dropped while this node was away. */
    private void registerUnlessFailsOver(StoredVm vm) throws InterruptedException {
        if (!StoredDefinition.placement(vm).failsOver()) {
            register(vm);
        }
    }

    private static boolean isContainer(StoredVm vm) {
        return Files.exists(vm.folder().resolve(StoredVm.CONTAINER));
    }

    /** Gives a VM of this node a record unless it has one. */
    void register(StoredVm vm) throws InterruptedException {
        if (cluster.store().latest().vms().containsKey(vm.id())) {
            return;
        }
        VmDefinition definition = StoredDefinition.read(vm, cluster.home());
        long epoch = vm.place().epoch();
        cluster.store()
                .commit(
                        new VmChange.AddVm(
                                VmRecords.of(
                                        vm.id(),
                                        vm.title(),
                                        cluster.self(),
                                        epoch,
                                        definition,
                                        cluster.home())));
    }

    /** Takes a name in the cluster, and then renames the VM; gives the name back if that fails. */
    <T> T rename(VmRecord record, String name, LocalChange<T> change)
            throws IOException, InterruptedException {
        lock.lockInterruptibly();
        boolean renamed = false;
        try {
            cluster.store().commit(new VmChange.RenameVm(record.id(), cluster.self(), name));
            try {
                T result = change.apply();
                renamed = true;
                return result;
            } finally {
                if (!renamed) {
                    reconcile();
                }
            }
        } finally {
            lock.unlock();
        }
    }
}
