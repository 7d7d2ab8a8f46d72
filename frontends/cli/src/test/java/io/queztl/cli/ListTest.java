package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ListTest extends CliFixture {
    @Test
    void ps_hasImageAndCommand_afterTheColumnsThatScriptsCount() throws IOException {
        create("a-name-of-more-than-twenty-letters", "--exec", "echo\n\033[2J" + "x".repeat(40));
        create("web", "alpine:3.20", "sh", "-c", "echo up");

        List<String> lines = done("ps", "-a").lines().toList();

        assertThat(lines.getFirst().split(" +"))
                .containsExactly(
                        "NAME",
                        "PID",
                        "STATE",
                        "CPUS",
                        "MEMORY",
                        "UPTIME",
                        "PORTS/STATUS",
                        "ACCEL",
                        "IMAGE",
                        "COMMAND");
        int image = lines.getFirst().indexOf("IMAGE");
        assertThat(lines.stream().skip(1).map(line -> line.substring(image)))
                .containsExactlyInAnyOrder(
                        "alpine:3.20  sh -c 'echo up'",
                        "(stock)      echo ?[2J" + "x".repeat(18) + "...");
        assertThat(done("ps", "-a", "--no-trunc")).contains("x".repeat(40));
    }

    @Test
    void labels_selectVms() throws IOException {
        create("a", "--label", "tier=web=1", "--label=test");
        create("b", "--label", "tier=db");
        create("c");

        assertThat(done("ps", "-aq", "--filter", "label=tier").lines())
                .containsExactlyInAnyOrder("a", "b");
        assertThat(done("ps", "-aqf", "label=tier=web=1", "-f", "label=test")).isEqualTo("a\n");
        assertThat(done("ps", "-a", "--json", "-f", "label=tier=db"))
                .contains("\"labels\":{\"tier\":\"db\"}");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "sh_                          | shell shutdown",
                "help volume r_               | rename resize rm",
                "logs _                       | web",
                "logs --since 1m w_           | web",
                "stop _                       | ''",
                "logs --si_                   | --since",
                "cp _                         | :files web:",
                "run -dp 80 -v .:/src de_     | debian",
                "rmi de_                      | debian",
                "run --accel=s_               | --accel=software",
                "run --env-file _             | :files",
                "run debian ls --_            | ''",
                "volume rm _                  | data",
                "prune s_                     | snapshots steps stock",
                "completion _                 | bash fish zsh",
                "migrate web _                | ''",
                "nonsense -x _                | ''",
            })
    void completion_offersWhatFits(String typed, String candidates) throws IOException {
        if (typed.matches("(logs|stop|cp) .*")) {
            create("web");
        }
        if (typed.startsWith("volume")) {
            done("volume", "create", "data");
        }

        String printed = done(("__complete " + typed.replace("_", "")).split(" ", -1));

        assertThat(String.join(" ", printed.lines().toList())).isEqualTo(candidates);
    }
}
