package io.queztl.cluster;

import io.queztl.api.GroupService;
import io.queztl.api.NoGroups;
import io.queztl.api.Node;
import io.queztl.api.cluster.FailoverService;
import io.queztl.api.cluster.MigrationService;
import io.queztl.cluster.backup.Backups;
import io.queztl.cluster.checkpoint.CheckpointPart;
import io.queztl.cluster.failover.FailoverPart;
import io.queztl.cluster.gpu.GpuPart;
import io.queztl.cluster.group.GroupLeader;
import io.queztl.cluster.group.GroupPart;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.migration.MigrationPart;
import io.queztl.cluster.migration.RebalancePart;
import io.queztl.cluster.network.NetworkPart;
import io.queztl.cluster.nodes.NodesPart;
import io.queztl.cluster.view.ViewPart;
import io.queztl.node.LocalNode;
import io.queztl.node.migration.LocalMigrations;
import io.queztl.store.cluster.MemberFile;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a daemon serves, with or without a cluster.
 *
 * @param node reaches every VM that this daemon's clients can see
 * @param failovers null without a cluster
 * @param membership likewise
 * @param all what runs in the background
 */
record Parts(
        Node node,
        MigrationService migrations,
        GroupService groups,
        @Nullable FailoverService failovers,
        Backups.@Nullable Membership membership,
        List<ClusterPart> all) {
    /** Returns those of a node that is in no cluster. */
    static Parts alone(LocalNode local) {
        MigrationService migrations =
                new LocalMigrations(
                        local.home(),
                        () -> {
                            throw MemberFile.notAMember();
                        });
        return new Parts(local, migrations, new NoGroups(), null, null, List.of());
    }

    /** Builds those of a member. */
    static Parts of(Cluster cluster) {
        List<ClusterPart> all = new ArrayList<>();
        all.add(new NetworkPart(cluster));

        CheckpointPart checkpoints = new CheckpointPart(cluster);
        all.add(checkpoints);

        ViewPart view = new ViewPart(cluster);
        all.add(view);
        all.addAll(view.storage());
        Node node = view.node();

        MigrationPart migration = new MigrationPart(cluster);
        all.add(migration);
        all.add(new RebalancePart(cluster));
        all.add(new GpuPart(cluster));
        all.add(new NodesPart(cluster));

        GroupPart groups = new GroupPart(cluster, view::registry);
        all.add(groups);
        all.add(new GroupLeader(cluster));

        // Last, so that a daemon that is stopping asks for its grace first.
        all.add(new FailoverPart(cluster, checkpoints.recovery()));

        return new Parts(
                node,
                migration.service(),
                groups.service(),
                view.failovers(),
                new Backups.Membership(cluster, view::registry),
                all);
    }
}
