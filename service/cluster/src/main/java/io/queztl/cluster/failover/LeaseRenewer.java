package io.queztl.cluster.failover;

import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.linux.BootClock;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseFile;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Renews this node's lease, and passes it to the runners. Thread-safe. */
final class LeaseRenewer {
    private static final Duration CALL = Duration.ofSeconds(3);

    /** How long a daemon's exit waits for its grace. */
    private static final Duration STOP = Duration.ofSeconds(3);

    private final Cluster cluster;

    // guarded by this
    private final LeaseHolder holder;
    private boolean failing;

    /** Bounds the requests that wait for each voter. */
    private final Map<String, Semaphore> calls = new ConcurrentHashMap<>();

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
        for (String voter : state.roster().seats().keySet()) {
            Semaphore slots = calls.computeIfAbsent(voter, _ -> new Semaphore(3));
            if (!slots.tryAcquire()) {
                continue;
            }
            Thread.ofVirtual()
                    .name("queztl-lease")
                    .start(() -> {
                        try {
                            ask(voter, request, granted);
                        } catch (CommandException | InterruptedException e) {
                            DebugLog.ended(LeaseRenewer.class, "a request for a lease", e);
                        } finally {
                            slots.release();
                        }
                    });
        }
    }

    private void ask(String voter, LeaseHolder.Request request, CountDownLatch granted)
            throws InterruptedException {
        LeaseService.Granted answer =
                cluster.peers()
                        .service(voter, LeaseService.class, cluster.scaled(CALL))
                        .renew(cluster.self(), request.stopping());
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
                        .accept(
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
                                DebugLog.ended(LeaseRenewer.class, "a request for a grace", e);
                            }
                        });
        try {
            return granted.await(cluster.scaled(STOP).toNanos(), TimeUnit.NANOSECONDS);
        } finally {
            taking.interrupt();
        }
    }
}
