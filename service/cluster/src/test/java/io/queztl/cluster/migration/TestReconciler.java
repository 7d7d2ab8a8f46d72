package io.queztl.cluster.migration;

import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import java.io.IOException;
import java.util.function.Function;
import java.util.function.Predicate;

/** The real {@link Reconciler}, for the tests of other packages. */
public final class TestReconciler {
    private final Reconciler reconciler;

    /** The folders and processes of a node. */
    public interface Copies extends VmCopies {}

    /**
     * Creates that of a node.
     *
     * @param others returns another node's, or throws {@link CommandException}
     */
    public TestReconciler(
            String self,
            ClusterStore store,
            Copies copies,
            Function<String, TestReconciler> others) {
        reconciler =
                new Reconciler(
                        self,
                        store,
                        copies,
                        each -> others.apply(each.target()).reconciler.concludeAsTarget(each));
    }

    /** Does all that is due. */
    public void pass(ClusterState state, Predicate<String> coordinated)
            throws InterruptedException {
        reconciler.pass(state, coordinated, _ -> {});
    }

    /** Takes a step at the target, unless the migration has ended. */
    public void asTarget(Migration migration, Runnable step)
            throws IOException, InterruptedException {
        reconciler.asTarget(
                migration,
                () -> {
                    step.run();
                    return true;
                });
    }

    /** Ends a migration at its source. */
    public void concludeAsSource(Migration migration) throws IOException, InterruptedException {
        reconciler.concludeAsSource(migration);
    }

    /** Ends a migration at its target. */
    public void concludeAsTarget(Migration migration) throws IOException, InterruptedException {
        reconciler.concludeAsTarget(migration);
    }
}
