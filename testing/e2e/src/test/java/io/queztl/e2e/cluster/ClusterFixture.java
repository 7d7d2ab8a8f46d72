package io.queztl.e2e.cluster;

import io.queztl.e2e.support.OwnFolders;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Gives tests a cluster of three nodes, which all test classes of a JVM share. A test must leave
 * the members as they are; its VMs are removed after it. A test that kills daemons starts a {@link
 * TestCluster} of its own.
 */
@ExtendWith(ClusterFixture.Shared.class)
public abstract class ClusterFixture {
    private @Nullable TestCluster shared;

    /** Starts the cluster for the first test; JUnit closes it after the last. */
    static final class Shared implements BeforeEachCallback {
        @Override
        public void beforeEach(ExtensionContext context) throws Exception {
            ExtensionContext.Store store =
                    context.getRoot().getStore(ExtensionContext.Namespace.GLOBAL);
            TestCluster cluster = store.get(TestCluster.class, TestCluster.class);
            if (cluster == null) {
                cluster = TestCluster.start(3);
                store.put(TestCluster.class, cluster);
            }
            ((ClusterFixture) context.getRequiredTestInstance()).shared = cluster;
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
    }
}
