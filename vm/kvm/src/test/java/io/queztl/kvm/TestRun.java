package io.queztl.kvm;

import java.io.PrintWriter;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Runs test classes where there is no Maven: in the machine of {@code scripts/kvm-bed.sh}. */
final class TestRun {
    private TestRun() {}

    /** Prints each test as it ends, and each group that is left out. */
    private static final class Progress implements TestExecutionListener {
        @Override
        public void executionFinished(TestIdentifier test, TestExecutionResult result) {
            if (test.isTest() || result.getStatus() != TestExecutionResult.Status.SUCCESSFUL) {
                System.out.println(result.getStatus() + " " + test.getDisplayName());
            }
        }
    }

    /**
     * Ends with status 0 if tests have run and none has failed.
     *
     * @param tests classes, or methods as {@code class#method}
     */
    public static void main(String[] tests) {
        LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request();
        for (String name : tests) {
            request.selectors(
                    name.contains("#")
                            ? DiscoverySelectors.selectMethod(name)
                            : DiscoverySelectors.selectClass(name));
        }
        LauncherDiscoveryRequest built = request.build();
        SummaryGeneratingListener summary = new SummaryGeneratingListener();
        Launcher launcher = LauncherFactory.create();
        launcher.execute(built, summary, new Progress());
        summary.getSummary().printFailuresTo(new PrintWriter(System.out, true), 10);
        long passed = summary.getSummary().getTestsSucceededCount();
        long failed = summary.getSummary().getTotalFailureCount();
        System.out.printf("%d tests passed, %d failed%n", passed, failed);
        System.exit(passed != 0 && failed == 0 ? 0 : 1);
    }
}
