package io.queztl.cluster.member;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.store.cluster.MemberFile;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.Semaphore;

/** Starts processes that work for another member's VM. Their traffic does not pass the daemon. */
public final class LentProcesses {
    private static final int MAX_PROCESSES = 32;

    private final Cluster cluster;
    private final String what;
    private final Semaphore free = new Semaphore(MAX_PROCESSES);

    /** A process, and the port on which it listens. */
    public record Started(Process process, int port) {}

    /**
     * Creates a starter with a limit of its own.
     *
     * @param what for messages, such as "its GPU"
     */
    public LentProcesses(Cluster cluster, String what) {
        this.cluster = cluster;
        this.what = what;
    }

    /** Returns where this node listens. */
    public NodeAddress address() throws IOException {
        MemberFile member = MemberFile.read(cluster.home());
        if (member == null) {
            throw MemberFile.notAMember();
        }
        return member.address();
    }

    /**
     * Starts a process, and waits until it listens.
     *
     * @param terms written to its standard input as JSON
     */
    public Started start(ProcessBuilder program, Record terms) throws IOException {
        Process process = start(program);
        try (OutputStream in = process.getOutputStream()) {
            in.write(Json.write(RecordJson.PLAIN.write(terms)).getBytes(StandardCharsets.UTF_8));
        }
        try (BufferedReader out = process.inputReader()) {
            String line = Objects.requireNonNullElse(out.readLine(), "its process has ended");
            if (!line.matches("\\d{1,5}")) {
                process.destroy();
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "node '%s' cannot lend %s: %s.".formatted(cluster.self(), what, line));
            }
            return new Started(process, Integer.parseInt(line));
        }
    }

    private Process start(ProcessBuilder program) throws IOException {
        if (!free.tryAcquire()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "node '%s' lends %s %d times already; try again later."
                            .formatted(cluster.self(), what, MAX_PROCESSES));
        }
        try {
            Process process = program.redirectError(ProcessBuilder.Redirect.INHERIT).start();
            var _ = process.onExit().thenRun(free::release);
            return process;
        } catch (IOException e) {
            free.release();
            throw e;
        }
    }
}
