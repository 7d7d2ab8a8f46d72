package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.content.ContentPeer;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.node.migration.MigrationEndpoint;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** A member's duty in migrations: as their source, as their target, and after failures. */
public final class MigrationPart implements ClusterPart {
    /** How often the folders are checked while nothing changes. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final long COLLECT_NANOS = TimeUnit.MINUTES.toNanos(30);

    private final Cluster cluster;
    private final MigrationEndpoint endpoint;
    private final Reconciler reconciler;
    private final ContentReceiver content;
    private final Departures departures;

    /** The state for which nothing was left to do; -1 for none. */
    private long settledIndex = -1;

    private long checked;
    private long collected = System.nanoTime() - COLLECT_NANOS;
    private Set<String> logged = Set.of();

    /** Adds the services that other members call. */
    public MigrationPart(Cluster cluster) {
        this.cluster = cluster;
        endpoint = new MigrationEndpoint(cluster.home());
        VmCopies copies = new StoredCopies(cluster, endpoint);
        reconciler =
                new Reconciler(cluster.self(), cluster.store(), copies, this::concludeAtTarget);
        content = new ContentReceiver(cluster.home());
        departures = new Departures(cluster, reconciler, copies, endpoint);
        cluster.peerServer().add(ContentPeer.class, content);
        cluster.peerServer().add(MigrationSource.class, departures);
        cluster.peerServer()
                .add(MigrationTarget.class, new Arrivals(cluster, reconciler, content, endpoint));
    }

    private void concludeAtTarget(Migration migration) throws IOException, InterruptedException {
        if (cluster.health().apply(migration.target()) == null) {
            throw new CommandException(ErrorCode.UNAVAILABLE, "it does not answer.");
        }
        cluster.peers().service(migration.target(), MigrationTarget.class).conclude(migration);
    }

    /** Returns the service for users, which reaches the VMs of all members. */
    public MigrationService service() {
        return new ClusterMigrations(cluster);
    }

    @Override
    public void reconcile(ClusterState state) throws IOException, InterruptedException {
        long now = System.nanoTime();
        if (state.index() != settledIndex || now - checked > IDLE_NANOS) {
            Set<String> failures = new HashSet<>();
            boolean done =
                    reconciler.pass(
                            state,
                            departures::isCoordinated,
                            e -> failures.add(String.valueOf(e.getMessage())));
            failures.stream()
                    .filter(failure -> !logged.contains(failure))
                    .forEach(failure ->
                            cluster.log().warn("a migration cannot end yet: " + failure));
            logged = failures;
            settledIndex = done ? state.index() : -1;
            checked = now;
        }
        if (now - collected >= COLLECT_NANOS) {
            collected = now;
            content.collect();
        }
    }

    @Override
    public void close() {
        departures.close();
        endpoint.close();
        List.of(ContentPeer.class, MigrationSource.class, MigrationTarget.class)
                .forEach(cluster.peerServer()::remove);
    }
}
