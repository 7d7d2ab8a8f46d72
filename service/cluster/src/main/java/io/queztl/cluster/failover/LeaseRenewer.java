package io.queztl.cluster.failover;

import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.linux.BootClock;
import io.queztl.linux.Log;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Renews this node's lease, and passes it to the runners. Thread-safe. */
final class LeaseRenewer {
    static final Duration CALL = Duration.ofSeconds(3);

    /** How many members are asked to relay a request. */
    private static final int RELAYS = 2;

    /** How long a daemon's exit waits for its grace. */
    private static final Duration STOP = Duration.ofSeconds(3);

    private final Cluster cluster;

    // guarded by this
    private final LeaseHolder holder;
    private boolean failing;

    /** Bounds the requests that wait on each path. */
    private final Map<Way, Semaphore> calls = new ConcurrentHashMap<>();

    /** A member to ask, as the leader or as a relay. */
    private record Way(String node, boolean relayed) {}

    LeaseRenewer(Cluster cluster) {
        this.cluster = cluster;
        holder = new LeaseHolder(cluster.self());
    }

    /** Sends a request if one is due, and returns at once. */
    void renew(Coverage coverage) {
        LeaseHolder.Request request;
        synchronized (this) {
            request = holder.next(coverage, BootClock.nanos());
        }
        if (request != null) {
            send(coverage.state(), request, new CountDownLatch(1));
        }
    }

    /** All voters are asked, so that a new leader is found without waiting for the old one. */
    private void send(ClusterState state, LeaseHolder.Request request, CountDownLatch granted) {
        for (Way way : ways(state, request)) {
            Semaphore slots = calls.computeIfAbsent(way, _ -> new Semaphore(3));
            if (!slots.tryAcquire()) {
                continue;
            }
            Thread.ofVirtual()
                    .name("queztl-lease")
                    .start(() -> {
                        try {
                            ask(way, request, granted);
                        } catch (CommandException | InterruptedException e) {
                            Log.debug(LeaseRenewer.class, "a request for a lease", e);
                        } finally {
                            slots.release();
                        }
                    });
        }
    }

    private synchronized List<Way> ways(ClusterState state, LeaseHolder.Request request) {
        List<Way> ways = new ArrayList<>();
        state.roster().seats().keySet().forEach(voter -> ways.add(new Way(voter, false)));
        if (request.stopping() || holder.needsRelay(request.askedNanos())) {
            List<String> others = new ArrayList<>(state.members().keySet());
            others.removeIf(node ->
                    node.equals(cluster.self())
                            || node.equals(cluster.store().expectedLeader())
                            || cluster.health().apply(node) == null);
            Collections.shuffle(others);
            others.stream().limit(RELAYS).forEach(node -> ways.add(new Way(node, true)));
        }
        return ways;
    }

    private void ask(Way way, LeaseHolder.Request request, CountDownLatch granted)
            throws InterruptedException {
        LeaseService service =
                cluster.peers().service(way.node(), LeaseService.class, cluster.scaled(CALL));
        LeaseService.Granted answer =
                way.relayed()
                        ? service.relay(cluster.self(), request.stopping())
                        : service.renew(cluster.self(), request.stopping());
        if (answer == null) {
            return;
        }
        Change change = accept(request, answer);
        granted.countDown();
        if (change != null) {
            cluster.store().commit(change);
        }
    }

    private synchronized @Nullable Change accept(
            LeaseHolder.Request request, LeaseService.Granted answer) {
        Lease lease = holder.leaseOf(request, answer);
        if (lease == null) {
            return null;
        }
        try {
            LeaseFile.of(cluster.home()).write(lease);
        } catch (IOException | CommandException e) {
            if (!failing) {
                cluster.log()
                        .warn(
                                "cannot write the lease to the runtime folder, so VMs with --ha pause: "
                                        + e.getMessage());
            }
            failing = true;
            return null;
        }
        failing = false;
        return holder.written(lease, request, answer);
    }

    /** Ends the renewals. */
    synchronized void stop() {
        holder.stop();
    }

    /** Gets the long lease with which VMs outlast a restart of the daemon; false if it fails. */
    boolean takeGrace() throws InterruptedException {
        CountDownLatch granted = new CountDownLatch(1);
        Thread taking =
                Thread.ofVirtual()
                        .name("queztl-lease")
                        .start(() -> {
                            try {
                                ClusterState state =
                                        cluster.store()
                                                .commit(
                                                        new FailoverChange.BeginGrace(
                                                                cluster.self()));
                                do {
                                    send(
                                            state,
                                            new LeaseHolder.Request(BootClock.nanos(), true, false),
                                            granted);
                                } while (!granted.await(200, TimeUnit.MILLISECONDS));
                            } catch (CommandException | InterruptedException e) {
                                Log.debug(LeaseRenewer.class, "a request for a grace", e);
                            }
                        });
        try {
            return granted.await(cluster.scaled(STOP).toNanos(), TimeUnit.NANOSECONDS);
        } finally {
            taking.interrupt();
        }
    }
}
