package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.fail;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Evidence;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a run leaves of its tests. They run in a JVM of their own. */
class EvidenceTest {
    /** Surefire does not run nested classes. */
    static final class Sample extends OwnFoldersFixture {
        @Test
        void fails() throws Exception {
            long _ = Seeds.seed("sample");
            Files.writeString(Evidence.newFolder().resolve("daemon.log"), "a fixture's log");
            String kernel = TinyKernel.PRINT_AND_HALT.write(folder).toString();
            own.done("run", "-d", "--name", "vm", "--kernel", kernel);
            fail("on purpose");
        }

        @Test
        void passes_thoughAProcessStillWrites(@TempDir Path busy) throws Exception {
            String writes = "i=0; while [ $((i+=1)) -lt 1000000 ]; do : >$0/$i; done";
            new ProcessBuilder("env", "-i", "/bin/sh", "-c", writes, busy.toString()).start();
            await("many files").until(() -> Files.exists(busy.resolve("5000")));
        }

        @AfterEach
        void removeVm() throws Exception {
            own.run("rm", "-f", "vm");
        }
    }

    @Test
    void failedTest_leavesItsFoldersCommandsAndSeed_andItsClassItsCosts(@TempDir Path results)
            throws Exception {
        String sample = Sample.class.getName();
        List<String> command =
                Queztl.java(
                        TimeLimitTest.class,
                        sample + "#fails",
                        sample + "#passes_thoughAProcessStillWrites(java.nio.file.Path)");
        command.addAll(1, List.of("-Dqueztl.test.results=" + results, "-Dqueztl.seed=42"));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("TEST_JVM_ID", results.toString());
        assertThat(Tool.run(builder)).contains("Failures (1)");

        List<Path> saved;
        try (Stream<Path> all = Files.list(results.resolve("evidence"))) {
            saved = all.toList();
        }
        assertThat(saved).hasSize(1);
        assertThat(saved.getFirst().resolve("failure.txt"))
                .content()
                .contains("on purpose", "-Dqueztl.seed=42", "run -d --name vm", "RunnerEntry");
        assertThat(saved.getFirst())
                .isDirectoryRecursivelyContaining("glob:**/daemon.log")
                .isDirectoryRecursivelyContaining("glob:**/queztl/vms/*/run.json");
        String[] costs = Files.readString(results.resolve("test-costs.tsv")).split("\t", -1);
        assertThat(costs).hasSize(4).endsWith(sample + "\n");
        assertThat(Integer.parseInt(costs[1])).as("the command's JVM, and the runner").isPositive();
    }
}
