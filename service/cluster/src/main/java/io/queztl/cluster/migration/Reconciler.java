package io.queztl.cluster.migration;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import java.io.IOException;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Ends migrations, whichever party has died at whichever step, in two stages.
 *
 * <ol>
 *   <li>The migration is <em>concluded</em> in the cluster state. The target knows whether the
 *       guest has run there, so it commits or aborts. The source does so only if its own folder
 *       proves the outcome, or if the user forces it.
 *   <li>Each node makes its copy <em>follow</em> that state: the owner keeps it, and the other
 *       discards it. No copy is resumed or deleted for any other reason.
 * </ol>
 *
 * <p>Thread-safe. A VM's lock is never held during a call to another node.
 */
final class Reconciler {
    private static final int LOCKS = 64;

    private final String self;
    private final ClusterStore store;
    private final VmCopies copies;
    private final Targets targets;
    private final Lock[] locks = new Lock[LOCKS];

    /** Reaches {@link #concludeAsTarget} on other nodes. */
    @FunctionalInterface
    interface Targets {
        /** Throws {@link CommandException} if the target does not answer. */
        void conclude(Migration migration) throws IOException, InterruptedException;
    }

    /** A step that the target of a migration takes. */
    @FunctionalInterface
    interface Step<T> {
        T run() throws IOException, InterruptedException;
    }

    /** What a node has to do with its copy of a VM. */
    enum Action {
        NONE,
        KEEP,
        DISCARD
    }

    Reconciler(String self, ClusterStore store, VmCopies copies, Targets targets) {
        this.self = self;
        this.store = store;
        this.copies = copies;
        this.targets = targets;
        Arrays.setAll(locks, _ -> new ReentrantLock());
    }

    /**
     * Does all that is due.
     *
     * @param coordinated tests whether a {@link Coordinator} of this node is at work on a VM
     * @param failures receives what fails; the next pass tries it again
     * @return whether this node has nothing left to do for this state
     */
    boolean pass(ClusterState state, Predicate<String> coordinated, Consumer<Exception> failures)
            throws InterruptedException {
        boolean done = true;
        for (VmRecord vm : state.vms().values()) {
            Migration migration = Migration.of(vm);
            if (migration != null
                    && (migration.source().equals(self) || migration.target().equals(self))) {
                done = false;
                try {
                    concludeIfDue(migration, coordinated);
                } catch (IOException | CommandException e) {
                    failures.accept(e);
                }
            }
        }
        for (Map.Entry<String, Place> copy : copies.places().entrySet()) {
            String vm = copy.getKey();
            try {
                if (action(self, state, vm, copy.getValue()) != Action.NONE) {
                    done &= !coordinated.test(vm) && follow(vm);
                }
            } catch (IOException | CommandException e) {
                done = false;
                failures.accept(e);
            }
        }
        return done;
    }

    private void concludeIfDue(Migration migration, Predicate<String> coordinated)
            throws IOException, InterruptedException {
        if (migration.target().equals(self)) {
            if (migration.hasSet(copies.place(migration.vm()), Place.State.HERE)) {
                concludeAsTarget(migration);
            }
        } else if (!coordinated.test(migration.vm())
                && !copies.isSending(migration.vm(), migration.id())) {
            concludeAsSource(migration);
        }
    }

    /**
     * Ends a migration that this node has stopped sending, and will not begin to send.
     *
     * @throws CommandException if only the target knows the outcome, and it does not answer
     */
    void concludeAsSource(Migration migration) throws IOException, InterruptedException {
        try {
            // Also if the VM has left: the state should not name the target before its folder is
            // 'here', or clients would find the VM on neither node.
            targets.conclude(migration);
            return;
        } catch (CommandException e) {
            Place place = copies.place(migration.vm());
            boolean undecided = place != null && place.state() == Place.State.LEAVING;
            if (undecided && store.latest().members().containsKey(migration.target())) {
                throw e;
            }
        }
        concludeAlone(migration);
    }

    /** Ends a migration without its target; it is aborted unless the source has let the VM go. */
    void concludeAlone(Migration migration) throws InterruptedException {
        store.commit(
                migration.end(migration.hasSet(copies.place(migration.vm()), Place.State.LEFT)));
    }

    /** Commits a migration if its guest has run here; else stops it for good, and aborts it. */
    void concludeAsTarget(Migration migration) throws IOException, InterruptedException {
        locked(
                migration.vm(),
                () -> {
                    if (!migration.isIn(store.latest())) {
                        return false;
                    }
                    // An abort whose commit has failed may still land, even after a restart.
                    copies.close(migration.id());
                    store.commit(migration.end(copies.settle(migration.vm(), migration.id())));
                    copies.forget(migration.id());
                    return true;
                });
    }

    /**
     * Takes a step at the target, unless the migration has been concluded.
     *
     * @throws CommandException if it has
     */
    <T> T asTarget(Migration migration, Step<T> step) throws IOException, InterruptedException {
        return locked(
                migration.vm(),
                () -> {
                    if (!migration.target().equals(self)
                            || copies.isClosed(migration.id())
                            || !migration.isIn(store.latest())) {
                        throw new CommandException(
                                ErrorCode.CONFLICT, "the migration has been aborted.");
                    }
                    return step.run();
                });
    }

    /** Makes this node's copy of a VM follow the latest state; false if that has to be repeated. */
    boolean follow(String vm) throws IOException, InterruptedException {
        return locked(
                vm,
                () -> {
                    // The place is read first, so that the state is at least as new.
                    Place place = copies.place(vm);
                    String migration = place == null ? null : place.migration();
                    if (place == null || migration == null) {
                        return true;
                    }
                    ClusterState state = store.latest();
                    VmRecord record = state.vms().get(vm);
                    Action action = action(self, state, vm, place);
                    if (action == Action.NONE) {
                        return true;
                    }
                    if (copies.isSending(vm, migration)) {
                        // After a commit this is post-copy, whose target still needs the memory.
                        if (action == Action.KEEP) {
                            copies.cancel(vm, migration);
                        }
                        return false;
                    }
                    if (action == Action.KEEP) {
                        copies.keep(vm, place);
                        return true;
                    }
                    // A record goes with its source's membership; the guest may have arrived.
                    return record == null
                                    && place.state() == Place.State.ARRIVING
                                    && copies.settle(vm, migration)
                            || copies.discard(vm, place);
                });
    }

    /**
     * Decides about a copy. A state that is older than the copy, as after a recovery, deletes
     * nothing complete.
     */
    static Action action(String self, ClusterState state, String vm, Place place) {
        VmRecord record = state.vms().get(vm);
        Migration pending = Migration.of(record);
        if (place.migration() == null
                || pending != null && pending.id().equals(place.migration())) {
            return Action.NONE;
        }
        if (record != null && place.epoch() < state.failovers().since(vm)) {
            // A failover has ended the migration, and decides about the copies that are complete.
            return place.state() == Place.State.ARRIVING ? Action.DISCARD : Action.NONE;
        }
        boolean known = record != null && record.epoch() >= place.epoch();
        boolean owner = record != null && record.node().equals(self);
        return switch (place.state()) {
            case HERE -> known && !owner ? Action.DISCARD : Action.NONE;
            case ARRIVING -> known && owner ? Action.KEEP : Action.DISCARD;
            case LEAVING -> !known ? Action.NONE : owner ? Action.KEEP : Action.DISCARD;
            case LEFT -> owner ? Action.KEEP : Action.DISCARD;
        };
    }

    private <T> T locked(String vm, Step<T> step) throws IOException, InterruptedException {
        Lock lock = locks[Math.floorMod(vm.hashCode(), LOCKS)];
        lock.lockInterruptibly();
        try {
            return step.run();
        } finally {
            lock.unlock();
        }
    }
}
