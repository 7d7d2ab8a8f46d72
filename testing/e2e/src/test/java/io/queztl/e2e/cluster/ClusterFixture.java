package io.queztl.e2e.cluster;

import io.queztl.api.Node;
import io.queztl.e2e.support.OwnFolders;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.StoreScope;

/**
 * Gives tests a cluster of three nodes, which all test classes of a JVM share. A test must leave
 * all members running and undrained, and no backup schedule. What else it has created or set is
 * removed after it.
 */
@ExtendWith(ClusterFixture.Shared.class)
public abstract class ClusterFixture {
    private @Nullable TestCluster shared;
    private boolean passed;

    /** Lends the cluster to each test. */
    static final class Shared
            implements BeforeEachCallback, AfterTestExecutionCallback, AfterEachCallback {
        /** Surefire runs each class under a root context of its own, but all in one session. */
        private static SharedCluster of(ExtensionContext context) {
            return context.getStore(StoreScope.LAUNCHER_SESSION, Namespace.GLOBAL)
                    .computeIfAbsent(
                            SharedCluster.class, _ -> new SharedCluster(), SharedCluster.class);
        }

        private static ClusterFixture test(ExtensionContext context) {
            return (ClusterFixture) context.getRequiredTestInstance();
        }

        @Override
        public void beforeEach(ExtensionContext context) throws Exception {
            test(context).shared = of(context).acquire();
        }

        @Override
        public void afterTestExecution(ExtensionContext context) {
            test(context).passed = context.getExecutionException().isEmpty();
            if (!test(context).passed) {
                test(context).cluster().noteStacks();
            }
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

    /** See {@link TestCluster#api}. */
    public final Node api(int number) {
        return cluster().api(number);
    }

    @AfterEach
    final void resetCluster() throws Exception {
        if (passed) {
            Leftovers.remove(cluster());
            Leftovers.assertNone(cluster());
        }
    }
}
