package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Launcher;
import io.queztl.limits.Evidence;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Types the manual's transcripts, and compares the output with the page. {@code
 * -Dqueztl.pages=use/backups.md,…} chooses the pages; what they really printed is kept in {@code
 * target/transcripts}.
 */
class TranscriptsTest {
    private static final Path DOCS = Launcher.ROOT.resolve("docs");
    private static final String README = "../README.md";
    private static final String IN_CI =
            "tutorials/.*|use/(backups|remote|failover|command-line|daemon|disk-volumes|network"
                    + "|share|snapshots|warm-starts).md|"
                    + README;

    private static List<String> pages() throws IOException {
        try (Stream<Path> files = Files.walk(DOCS)) {
            return Stream.concat(
                            Stream.of(README), files.map(file -> DOCS.relativize(file).toString()))
                    .filter(page -> page.endsWith(".md"))
                    .sorted()
                    .toList();
        }
    }

    private static Transcript transcript(String page) throws IOException {
        return Transcript.parse(Files.readAllLines(DOCS.resolve(page)));
    }

    static List<String> chosenPages() throws IOException {
        if (System.getProperty("queztl.pages") instanceof String named) {
            return List.of(named.split(",", -1));
        }
        List<String> chosen = new ArrayList<>();
        for (String page : pages()) {
            if ((Seeds.all() || page.matches(IN_CI)) && !transcript(page).steps().isEmpty()) {
                chosen.add(page);
            }
        }
        return chosen;
    }

    @ParameterizedTest
    @MethodSource("chosenPages")
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void commands_printWhatThePageShows(String page, @TempDir Path folder) throws Exception {
        Path log =
                Files.createDirectories(Path.of("target", "transcripts"))
                        .resolve(page.replace("../", "").replace('/', '-') + ".txt");
        Files.writeString(log, "");
        List<String> differences = new ArrayList<>();
        try (ReaderShell shell = new ReaderShell(folder)) {
            for (Transcript.Step step : transcript(page).steps()) {
                ReaderShell.Result result = run(shell, step);
                String real =
                        "$ %s\n%s[status %d]\n"
                                .formatted(step.command(), result.output(), result.status());
                Files.writeString(log, real, StandardOpenOption.APPEND);
                Evidence.note(real);
                if (!agree(step, result)) {
                    differences.add("%n%s:%d:%n%s".formatted(page, step.line(), real));
                }
            }
        }
        assertThat(differences).as("commands that did not do what the page shows").isEmpty();
    }

    private static ReaderShell.Result run(ReaderShell shell, Transcript.Step step)
            throws IOException, InterruptedException {
        AtomicReference<ReaderShell.Result> last = new AtomicReference<>(shell.run(step.command()));
        if (step.repeats() && !agree(step, last.get())) {
            try {
                await().pollDelay(Duration.ofSeconds(1))
                        .pollInterval((count, _) -> Duration.ofSeconds(Math.min(count, 3)))
                        .until(() -> {
                            last.set(shell.run(step.command()));
                            return agree(step, last.get());
                        });
            } catch (ConditionTimeoutException e) {
                // The caller reports the last output as a difference.
            }
        }
        return last.get();
    }

    private static boolean agree(Transcript.Step step, ReaderShell.Result result) {
        return result.status() == step.status() && step.output().matches(result.output());
    }

    @Test
    void transcriptsThatAreNotRun_areFewerThanATenth() throws IOException {
        int all = 0;
        int notRun = 0;
        for (String page : pages()) {
            Transcript transcript = transcript(page);
            all += transcript.blocks();
            notRun += transcript.blocksNotRun();
        }
        assertThat(notRun * 10).isLessThan(all);
    }

    @Test
    void comparison_ignoresOnlyWhatVaries() {
        ShownOutput shown =
                new ShownOutput("web  3fa85f64c1d2  running  2 s  1.5 MiB\n...\nin ... 3");
        assertThat(shown.matches("web 0123456789ab running 1 min 3 s 900 KiB\nin all 3\n"))
                .isTrue();
        assertThat(shown.matches("web 0123456789ab running 1 s 1 B\na\nb\nin all 3")).isTrue();
        assertThat(shown.matches("web 0123456789ab stopped 1 s 1 B\nin all 3")).isFalse();
        assertThat(shown.matches("web 0123456789ab running 1 s 1 B\nin all 4")).isFalse();
        assertThat(shown.matches("web 0123456789ab running 1 s 1 B\nwithin all 3")).isFalse();
        assertThat(new ShownOutput("").matches("queztl: pulling alpine ...\n")).isTrue();
        assertThat(new ShownOutput("").matches("queztl: warning: no room.\n")).isFalse();
    }
}
