package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.needs.Action;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import io.queztl.linux.Reasons;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one holder's checkpoint of one VM up to date, on a thread of its own, so that a slow holder
 * delays no other. It keeps nothing that correctness depends on: each round asks the holder what it
 * has.
 */
final class Feed implements AutoCloseable {
    /** How often the holder is checked for the kernel and image, which its user may delete. */
    private static final Duration SUPPLY_LIFE = Duration.ofMinutes(10);

    private static final Duration FIRST_RETRY = Duration.ofMillis(500);

    private final Cluster cluster;
    private final Ancestry ancestry;
    private final String vm;
    private final String node;
    private final Listener listener;
    private final Semaphore wakeUps = new Semaphore(0);
    private volatile boolean closed;
    private volatile @Nullable Shipment sending;
    private volatile @Nullable Capture reading;
    private @Nullable Supply supply;

    /** What a feed needs from, and reports to, the protection of its VM. */
    interface Listener {
        /** Returns the sequence of a checkpoint that is being taken. */
        long nextSequence();

        /** Reports a checkpoint that a node has, or one with the same content. */
        void confirmed(String node, Checkpoint checkpoint);

        /** Reports that this was of the stopped VM, and begun at a {@link System#nanoTime}. */
        void rested(String node, long nanos);

        /**
         * @param ofHolder false if no node could have received the checkpoint
         */
        void failed(String node, String problem, boolean ofHolder);
    }

    private record Supply(CheckpointPlan plan, Shipment.Supplied result, long nanos) {
        boolean covers(CheckpointPlan other) {
            return plan.spec().equals(other.spec())
                    && plan.needsImage() == other.needsImage()
                    && plan.contents().equals(other.contents())
                    && System.nanoTime() - nanos < SUPPLY_LIFE.toNanos();
        }
    }

    Feed(Cluster cluster, Ancestry ancestry, String vm, String node, Listener listener) {
        this.cluster = cluster;
        this.ancestry = ancestry;
        this.vm = vm;
        this.node = node;
        this.listener = listener;
        Thread.ofPlatform().daemon().name("queztl-checkpoint").start(this::run);
    }

    /** Takes the next checkpoint without waiting for its time. */
    void wake() {
        wakeUps.release();
    }

    /** Ends a wait for the process of a VM that has stopped; reads from it have no time limit. */
    void disconnect() {
        if (reading instanceof Capture capture) {
            capture.disconnect();
        }
    }

    private void run() {
        Duration retry = FIRST_RETRY;
        try {
            while (!closed) {
                long start = System.nanoTime();
                Duration interval = Protection.interval(cluster.store().current());
                long delay;
                if (attempt()) {
                    retry = FIRST_RETRY;
                    delay = start + interval.toNanos() - System.nanoTime();
                } else {
                    delay = retry.toNanos();
                    retry = Collections.min(List.of(retry.multipliedBy(2), interval));
                }
                boolean _ = wakeUps.tryAcquire(delay, TimeUnit.NANOSECONDS);
                wakeUps.drainPermits();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean attempt() throws InterruptedException {
        try {
            if (cluster.health().apply(node) == null) {
                throw new IOException("it does not answer");
            }
            Shipment shipment = new Shipment(cluster, vm, node);
            sending = shipment;
            Checkpoint taken = checkpoint(shipment);
            // A supply may take long, and the checkpoint should be of the time after it.
            taken = taken == null ? checkpoint(shipment) : taken;
            if (taken != null) {
                listener.confirmed(node, taken);
            }
            return taken != null;
        } catch (IOException | RuntimeException e) {
            boolean ofHolder = !(e instanceof Capture.Failure);
            supply = ofHolder ? null : supply;
            if (!closed) {
                listener.failed(node, Reasons.withFile(e), ofHolder);
            }
            return false;
        }
    }

    /** Returns the checkpoint; null if there was none to take, or a supply came first. */
    private @Nullable Checkpoint checkpoint(Shipment shipment)
            throws IOException, InterruptedException {
        ClusterState state = cluster.store().current();
        VmRecord record = state.vms().get(vm);
        boolean own = record != null && Protection.ownFolder(cluster, state, record) != null;
        StoredVm stored = own ? cluster.local().store().folder(vm) : null;
        if (closed || record == null || stored == null) {
            return null;
        }
        ancestry.verify(stored);
        long begun = System.nanoTime();
        try (Capture capture =
                new Capture(
                        cluster.local(),
                        stored,
                        () -> CheckpointPlan.of(cluster.local(), stored, Action.FAIL_OVER))) {
            reading = capture;
            if (!capture.isLive() && !stored.isHere()) {
                return null; // a migration's target may be continuing the stream
            }
            CheckpointPlan plan = capture.plan();
            if (supply == null || !supply.covers(plan)) {
                supply = supply(shipment, plan, stored);
                return null;
            }
            Checkpoint parent = shipment.peer().checkpoint(vm);
            ancestry.requireCurrent(stored, parent);
            List<DeltaSender.Source> sources;
            Checkpoint next;
            Lineage lineage;
            synchronized (ancestry.ordering(stored)) {
                sources = capture.freeze(parent == null ? List.of() : parent.parts(), false, false);
                next =
                        new Checkpoint(
                                stored.title(),
                                record.epoch(),
                                listener.nextSequence(),
                                capture.taken(),
                                plan.metadata(),
                                supply.result().spec(),
                                plan.needsImage(),
                                supply.result().contents(),
                                sources.stream().map(DeltaSender.Source::part).toList(),
                                null,
                                capture.mark());
                lineage =
                        parent != null && next.hasSameContent(parent)
                                ? null
                                : ancestry.advance(stored);
            }
            if (next.journal() != null && (parent == null || !isSameStream(parent, next))) {
                requireSameDisks(plan, stored);
            }
            if (parent != null && lineage == null) {
                capture.confirm();
                shipment.peer().confirm(vm, parent.sequence(), next.taken());
            } else {
                shipment.send(
                        next.withLineage(lineage),
                        parent,
                        record.epoch(),
                        sources,
                        capture::confirm);
            }
            if (!capture.isLive()) {
                listener.rested(node, begun);
            }
            return next;
        } finally {
            reading = null;
        }
    }

    private static boolean isSameStream(Checkpoint one, Checkpoint other) {
        return one.position() instanceof Position first
                && other.position() instanceof Position second
                && first.stream().equals(second.stream());
    }

    /** A disk that was attached after the plan has begun the stream, and must not be left out. */
    private void requireSameDisks(CheckpointPlan plan, StoredVm stored) throws IOException {
        if (!CheckpointPlan.of(cluster.local(), stored, Action.FAIL_OVER)
                .items()
                .equals(plan.items())) {
            throw new Capture.Failure(new IOException("the VM's files have just changed"));
        }
    }

    private static Supply supply(Shipment shipment, CheckpointPlan plan, StoredVm stored)
            throws IOException, InterruptedException {
        Map<String, Path> files = new TreeMap<>();
        plan.contents().forEach((name, content) -> files.put(name, content.file()));
        Shipment.Supplied result =
                shipment.supply(
                        plan.spec(),
                        plan.needsImage(),
                        files,
                        file -> file.startsWith(stored.folder()));
        return new Supply(plan, result, System.nanoTime());
    }

    /**
     * Gives up the checkpoint in progress; does not wait. An interrupt would close shared images.
     */
    @Override
    public void close() {
        closed = true;
        if (sending instanceof Shipment shipment) {
            shipment.cancel();
        }
        wake();
    }
}
