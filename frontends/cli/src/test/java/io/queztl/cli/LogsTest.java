package io.queztl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.LogMark;
import io.queztl.api.LogMark.Source;
import io.queztl.store.vm.LogWriter;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LogsTest extends CliFixture {
    private Instant now = Instant.parse("2025-01-31T12:00:00Z");

    /** Writes pieces one second apart. The first letter of each is that of its source. */
    private void write(String... pieces) throws IOException {
        Path log = create("web").log();
        try (OutputStream file = new FileOutputStream(log.toFile(), true)) {
            LogWriter writer = new LogWriter(file, () -> now);
            for (String piece : pieces) {
                if (!piece.startsWith("?")) {
                    writer.mark(log);
                }
                writer.stream(Source.of("OEM".indexOf(piece.charAt(0))))
                        .write(piece.substring(1).getBytes(UTF_8));
                now = now.plusSeconds(1);
            }
        }
    }

    @Test
    void messagesOfQueztl_goToStandardError_andTheCommandsErrorsOnRequest() throws IOException {
        write("Oone\n", "Equeztl: of the guest\n", "Otw", "Mqueztl: paused.\n", "Oo\n");

        assertThat(run("logs", "web"))
                .isEqualTo(new Result(0, "one\nqueztl: of the guest\ntwo\n", "queztl: paused.\n"));
        assertThat(run("logs", "--split", "web"))
                .isEqualTo(new Result(0, "one\ntwo\n", "queztl: of the guest\nqueztl: paused.\n"));
    }

    @Test
    void line_hasTheTimeOfItsStart() throws IOException {
        write("Oa\nb", "Oc\n", "Od\n");

        assertThat(done("logs", "-t", "web").lines())
                .containsExactly(
                        "2025-01-31T12:00:00.000000000Z a",
                        "2025-01-31T12:00:00.000000000Z bc",
                        "2025-01-31T12:00:02.000000000Z d");
        assertThat(done("logs", "--since=2025-01-31T13:00:01+01:00", "web")).isEqualTo("d\n");
        assertThat(done("logs", "--until=1738324801.5", "web")).isEqualTo("a\nbc\n");
        assertThat(done("logs", "--since=2025-01-30", "web")).isEqualTo("a\nbc\nd\n");
        assertThat(done("logs", "--since=10m", "web")).isEmpty();
        assertThat(done("logs", "-tn1", "web")).isEqualTo("2025-01-31T12:00:02.000000000Z d\n");
    }

    @Test
    void linesOfAnEarlierVersion_arePrinted_andTheirTimeDrawsAWarning() throws IOException {
        write("?old\n", "Onew\n");

        assertThat(run("logs", "web")).isEqualTo(new Result(0, "old\nnew\n", ""));
        Result since = run("logs", "--since=2025-01-01", "web");
        assertThat(since.out()).isEqualTo("new\n");
        assertThat(since.err()).contains("no recorded time").hasLineCount(1);
    }

    @Test
    void moreMarksThanFitInAFrame_allApply() throws IOException {
        int count = 2 * LogMark.MAX + 3;
        Instant first = now;
        write(IntStream.range(0, count).mapToObj(i -> "O" + i + "\n").toArray(String[]::new));

        assertThat(done("logs", "-t", "web").lines().toList())
                .isEqualTo(
                        IntStream.range(0, count)
                                .mapToObj(i ->
                                        first.plusSeconds(i).toString().replace("Z", ".000000000Z ")
                                                + i)
                                .toList());
    }
}
