package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A client on another host, which inserts rows into a guest's PostgreSQL and notes the confirmed.
 */
final class DatabaseClient implements AutoCloseable {
    private static final String INSERTS =
            """
            CREATE TABLE IF NOT EXISTS paid (id uuid DEFAULT gen_random_uuid());
            INSERT INTO paid DEFAULT VALUES RETURNING id \\watch 0.02
            """;

    /** A row's id and its newline. */
    private static final int LINE = 37;

    private final SeparateHosts hosts;
    private final Path confirmed;
    private @Nullable Process process;
    private int server;
    private long begun;

    DatabaseClient(SeparateHosts hosts) throws IOException {
        this.hosts = hosts;
        confirmed = Files.createFile(hosts.shared("confirmed"));
    }

    private ProcessBuilder psql(int from, int host) {
        return new ProcessBuilder(
                hosts.namespace(from)
                        .inside(
                                List.of(
                                        "psql",
                                        "-XqAt",
                                        "--set=ON_ERROR_STOP=1",
                                        "host=%s user=postgres connect_timeout=5"
                                                .formatted(SeparateHosts.address(host)))));
    }

    /**
     * Keeps a connection to the guest on a host.
     *
     * @param avoided a host that has failed, or 0
     */
    void follow(int host, int avoided) throws IOException {
        boolean retry = System.nanoTime() - begun > 500_000_000L;
        if (process == null || server != host || !process.isAlive() && retry) {
            close();
            server = host;
            begun = System.nanoTime();
            int next = host % 3 + 1;
            process =
                    psql(next == avoided ? next % 3 + 1 : next, host)
                            .redirectOutput(ProcessBuilder.Redirect.appendTo(confirmed.toFile()))
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
            try (OutputStream in = process.getOutputStream()) {
                in.write(INSERTS.getBytes(StandardCharsets.UTF_8));
            }
        }
    }

    /** Returns about how many rows have been confirmed. */
    long count() throws IOException {
        return Files.size(confirmed) / LINE;
    }

    /** Checks that the guest on a host has every row that has been confirmed. */
    void verify(int host) throws Exception {
        Set<String> missing = new HashSet<>(Files.readAllLines(confirmed));
        missing.removeIf(line -> line.length() != LINE - 1);
        assertThat(missing).isNotEmpty();
        ProcessBuilder query = psql(host, host);
        query.command().add("--command=SELECT id FROM paid");
        Tool.run(query).lines().forEach(missing::remove);
        assertThat(missing).as("the confirmed rows that are missing").isEmpty();
    }

    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
            process = null;
        }
    }
}
