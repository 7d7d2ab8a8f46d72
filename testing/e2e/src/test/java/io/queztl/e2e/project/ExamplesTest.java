package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Every command that the documentation shows does what it is said to do. */
@Timeout(7200)
class ExamplesTest {
    private static final Path CHECKOUT = Path.of("../..").toAbsolutePath().normalize();

    @TempDir static Path folder = Path.of("");

    private static ExampleWorld world = new ExampleWorld(folder);

    @BeforeAll
    static void prepare() {
        world = new ExampleWorld(folder);
    }

    @AfterAll
    static void endProcesses() {
        OwnFolders.endProcesses(folder.resolve("run"));
    }

    /** A new example says what it must do; one that is gone from the pages is deleted there. */
    @Test
    @Journey("the manual")
    void expectations_areThoseOfThePages() throws IOException {
        Set<String> shown = new TreeSet<>();
        PageExamples.of(CHECKOUT).forEach(group -> shown.addAll(group.commands()));
        assertThat(ExpectedExample.read().keySet())
                .as("testing/e2e/src/test/resources/io/queztl/e2e/project/examples.txt")
                .containsExactlyInAnyOrderElementsOf(shown);
    }

    @TestFactory
    Stream<DynamicTest> examples() throws IOException {
        Map<String, ExpectedExample> expected = ExpectedExample.read();
        return PageExamples.of(CHECKOUT).stream()
                .map(group -> dynamicTest(group.place(), () -> run(group, expected)));
    }

    private static void run(PageExamples.Group group, Map<String, ExpectedExample> expected)
            throws Exception {
        List<String> quick = new ArrayList<>();
        List<String> reasons = new ArrayList<>();
        for (String line : group.commands()) {
            ExpectedExample e = expected.get(line);
            assertThat(e).as("what is expected of '%s'", line).isNotNull();
            if (e.left() != null) {
                reasons.add(line + ": " + e.left());
            } else if (e.slow() && !Seeds.all()) {
                reasons.add(line + ": a long one, ./dev test --all");
            } else {
                quick.add(line);
            }
        }
        assumeThat(quick).as("not run: %s", reasons).isNotEmpty();
        Deque<ExampleTerminal> running = new ArrayDeque<>();
        Deque<ExpectedExample> roles = new ArrayDeque<>();
        try {
            for (String line : quick) {
                ExpectedExample e = expected.get(line);
                ExampleTerminal terminal = world.type(line);
                running.push(terminal);
                terminal.play(e, false);
                if (e.staysUp()) {
                    roles.push(e);
                } else {
                    terminal.end(e.status());
                    running.pop().close();
                }
            }
            while (!running.isEmpty()) {
                try (ExampleTerminal terminal = running.pop()) {
                    ExpectedExample e = roles.pop();
                    terminal.play(e, true);
                    terminal.end(e.status());
                }
            }
        } finally {
            running.forEach(ExampleTerminal::close);
        }
    }
}
