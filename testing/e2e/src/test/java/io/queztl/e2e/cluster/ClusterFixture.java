package io.queztl.e2e.cluster;

import io.queztl.api.Node;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.node.Nodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.StoreScope;

/**
 * Gives tests a cluster of three nodes, which all test classes of a JVM share. A test must leave
 * the members as they are; its VMs, snapshots and volumes are removed after it. A test that kills
 * daemons starts a {@link TestCluster} of its own.
 */
@ExtendWith(ClusterFixture.Shared.class)
public abstract class ClusterFixture {
    private @Nullable TestCluster shared;

    /** Lends the cluster to each test. */
    static final class Shared implements BeforeEachCallback, AfterEachCallback {
        /** Surefire runs each class under a root context of its own, but all in one session. */
        private static SharedCluster of(ExtensionContext context) {
            return context.getStore(StoreScope.LAUNCHER_SESSION, Namespace.GLOBAL)
                    .computeIfAbsent(
                            SharedCluster.class, _ -> new SharedCluster(), SharedCluster.class);
        }

        @Override
        public void beforeEach(ExtensionContext context) throws Exception {
            ((ClusterFixture) context.getRequiredTestInstance()).shared = of(context).acquire();
        }

        @Override
        public void afterEach(ExtensionContext context) {
            of(context).release(context.getExecutionException().isPresent());
        }
    }

    public final TestCluster cluster() {
        return Objects.requireNonNull(shared);
    }

    /** Runs commands on node 1, 2 or 3. */
    public final OwnFolders node(int number) {
        return cluster().node(number);
    }

    @AfterEach
    final void removeVms() throws Exception {
        if (shared == null) {
            return;
        }
        List<String> command = new ArrayList<>(List.of("rm", "-f"));
        command.addAll(node(1).done("ps", "-a", "-q").lines().toList());
        if (command.size() > 2) {
            node(1).done(command.toArray(String[]::new));
        }
        for (int number = 1; number <= shared.size(); number++) {
            Node member = Nodes.of(shared.home(number));
            member.snapshots().list().forEach(each -> member.snapshots().remove(each.name()));
            member.volumes().list().forEach(each -> member.volumes().remove(each.name()));
        }
    }
}
