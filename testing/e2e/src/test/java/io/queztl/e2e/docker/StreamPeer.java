package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.limits.Evidence;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Path;
import java.util.Arrays;

/** A running {@code testing/e2e/suites/streams.c}, whose comment lists the requests. */
final class StreamPeer implements AutoCloseable {
    final String name;
    final Process process;
    private final Writer requests;
    private final BufferedReader answers;

    /**
     * What one end knows of a stream.
     *
     * @param confirmed at most the bytes that TCP has acknowledged to it
     * @param ended whether it has read to the end, or to a reset
     */
    record State(long written, long confirmed, long arrived, boolean ended, boolean reset) {}

    /** Starts the program, or a client that carries its streams. */
    StreamPeer(String name, ProcessBuilder command, Path folder) throws IOException {
        this.name = name;
        process = command.redirectError(folder.resolve(name + ".err").toFile()).start();
        requests = process.outputWriter();
        answers = process.inputReader();
    }

    /** Sends a request, and does not wait for an answer. */
    void send(String request) throws IOException {
        requests.write(request + "\n");
        requests.flush();
    }

    String ask(String format, Object... arguments) throws IOException {
        String request = format.formatted(arguments);
        send(request);
        String answer = answers.readLine();
        assertThat(answer).as("the answer of %s to '%s'", name, request).isNotNull();
        return answer;
    }

    /** Sends a request that must succeed. */
    void tell(String format, Object... arguments) throws IOException {
        Evidence.note(name + ": " + format.formatted(arguments));
        assertThat(ask(format, arguments)).as(name + ": " + format, arguments).isEqualTo("0");
    }

    State state(int stream) throws IOException {
        long[] n =
                Arrays.stream(ask("state %d", stream).split(" "))
                        .mapToLong(Long::parseLong)
                        .toArray();
        assertThat(n[4]).as("wrong bytes in stream %d at %s", stream, name).isZero();
        return new State(n[0], n[1], n[2], n[3] != 0, n[3] == 2);
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
