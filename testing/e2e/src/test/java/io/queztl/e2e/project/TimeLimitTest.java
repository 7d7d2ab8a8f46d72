package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

/** Tests that hang are ended with their processes. They run in a JVM of their own. */
class TimeLimitTest extends OwnFoldersFixture {
    /** Surefire does not run nested classes. */
    @Timeout(1)
    static final class Hanging {
        private final OwnFolders own =
                new OwnFolders(Path.of(Objects.requireNonNull(System.getProperty("folder"))));

        @BeforeEach
        void startDetachedVm() throws Exception {
            own.done("run", "-d", "--name", "vm", "--exec", "sleep 100000");
        }

        @Test
        void readsFromAProcess() throws Exception {
            own.done("wait", "vm");
        }
    }

    /** Neither an interrupt nor a killed process ends it. */
    static final class Stuck {
        @Test
        @Timeout(1)
        void waits() {
            new Semaphore(0).acquireUninterruptibly();
        }
    }

    /** Runs test methods, and prints their failures. */
    public static void main(String[] methods) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create()
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(
                                        Arrays.stream(methods).map(m -> selectMethod(m)).toList())
                                .build(),
                        listener);
        listener.getSummary()
                .printFailuresTo(new PrintWriter(System.out, true, StandardCharsets.UTF_8));
    }

    private Queztl.Result run(int graceSeconds, Class<?> tests, String method) throws Exception {
        List<String> command = Queztl.java(TimeLimitTest.class, tests.getName() + "#" + method);
        command.addAll(1, List.of("-Dfolder=" + folder, "-Dqueztl.test.grace=" + graceSeconds));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("TEST_JVM_ID", folder.toString());
        return Tool.result(builder);
    }

    @Test
    void blockedRead_failsWithStacks_andTheDetachedVmIsKilled() throws Exception {
        Queztl.Result result = run(300, Hanging.class, "readsFromAProcess");
        assertThat(result.status()).as(result.toString()).isZero();
        assertThat(result.out()).contains("TimeoutException", "did not end within 1 s");
        assertThat(result.err())
                .contains("TIME LIMIT", "Hanging.readsFromAProcess", "\"queztl-vcpu-0\"")
                .doesNotContain("still runs");
        // The VM's process takes a moment to release its lock.
        await("the VM's end").until(() -> own.done("ps", "-q").isEmpty());
    }

    @Test
    void testThatCannotBeEnded_haltsItsJvm() throws Exception {
        Queztl.Result result = run(1, Stuck.class, "waits");
        assertThat(result.err()).contains("Stuck.waits", "halting this JVM");
        assertThat(result.status()).isEqualTo(124);
    }
}
