package io.queztl.docker.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ProcessColumnsTest {
    /** Process 8 is the script itself, 9 has exited, and the numbers of 10 are too large. */
    private static final String OUTPUT =
            """
            PID   USER     COMMAND
                7 web      serve --port 80
                8 root     /dev/.queztl/busybox ps
                9 root     true
               10 root     odd

            301.00 12.00
            MemTotal:         100000 kB
            7 (a) b) S 1 7 7 34818 -1 4194560 9 0 0 0 7000 500 0 0 20 0 1 0 100 8388608 250 18446744073709551615
            8 (busybox) R 1 7 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 100 0 0 0
            10 (odd) R 1 7 7 0 -1 0 0 0 0 0 99999999999999999999 0 0 0 20 0 1 0 100 0 0 0
            """;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''                    | UID PID PPID C STIME TTY TIME CMD | web 7 1 25 ..:.. pts/2 00:01:15 serve --port 80
                    waux                  | USER PID %CPU %MEM VSZ RSS TTY STAT START TIME COMMAND | web 7 25.0 1.0 8192 1000 pts/2 S ..:.. 1:15 serve --port 80
                    -e                    | PID TTY TIME CMD | 7 pts/2 00:01:15 a. b
                    -eo pid,etime -orss=M | PID ELAPSED M    | 7 00:05:00 1000
                    """)
    void options_selectTheColumnsOfPs(String options, String titles, String row) throws Exception {
        List<ProcessColumns.Column> columns = ProcessColumns.parse(options);
        assertThat(columns)
                .extracting(ProcessColumns.Column::title)
                .containsExactly(titles.split(" "));
        List<ContainerProcess> all = ContainerProcess.parse(OUTPUT);
        assertThat(all).hasSize(1);
        assertThat(
                        columns.stream()
                                .map(each -> each.value().apply(all.getFirst()).toString())
                                .collect(Collectors.joining(" ")))
                .matches(row);
    }

    @ParameterizedTest
    @ValueSource(strings = {"--forest", "-o", "-o wchan", "-u root", "aux;reboot"})
    void otherOptions_areRefused(String options) {
        assertThatThrownBy(() -> ProcessColumns.parse(options))
                .hasMessageContaining("of ps is not supported");
    }
}
