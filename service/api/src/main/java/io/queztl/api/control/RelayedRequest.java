package io.queztl.api.control;

import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes the {@link Grant} for a client that has made none, and whose request a runner's broker has
 * read.
 */
public final class RelayedRequest {
    private RelayedRequest() {}

    /** Returns texts of which each request that needs a grant contains one. */
    static List<String> signs() {
        // JSON may escape the spaces and letters of a command.
        List<String> signs = new ArrayList<>(List.of("\\u0020", "\\u006", "\\u007"));
        for (String command : Grant.COMMANDS) {
            signs.add('"' + command + '"');
        }
        return signs;
    }

    /**
     * Grants what a request needs, for as long as Queztl's own client would wait at most.
     *
     * @param runner the PID of the process that is to receive it
     * @param in has the request's line, and ends when that is answered
     * @param out receives a byte when the grant is made
     * @throws ControlException if the request is invalid
     */
    public static void grant(RuntimeFolder sockets, long runner, InputStream in, OutputStream out)
            throws IOException, ControlException, InterruptedException {
        JsonObject request = ControlConnection.message(line(in));
        String command = request.requiredText("command");
        Operation<?> operation = Operations.read(command, request.object("arguments"));
        try (Grant _ =
                new Grant(
                        sockets,
                        nameOf(runner, sockets),
                        command,
                        RecordJson.PLAIN.write((Record) operation))) {
            out.write(0);
            out.flush();
            boolean _ =
                    Thread.ofPlatform()
                            .daemon()
                            .start(() -> awaitEnd(in))
                            .join(Duration.ofSeconds(operation.seconds()));
        }
    }

    /** Returns the requests to a runner for which clients hold a grant. */
    public static List<Operation<?>> granted(RuntimeFolder sockets, long runner)
            throws IOException, ControlException {
        return Grant.held(sockets, nameOf(runner, sockets));
    }

    private static String line(InputStream in) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
            line.write(next);
        }
        return line.toString(StandardCharsets.UTF_8);
    }

    /** The VM may have been renamed since its broker started. */
    private static String nameOf(long runner, RuntimeFolder sockets) throws IOException {
        for (String name : sockets.names()) {
            if (DescriptorSocket.listener(sockets.socket(name)) == runner) {
                return name;
            }
        }
        throw new IOException("process " + runner + " has no control socket");
    }

    private static void awaitEnd(InputStream in) {
        try {
            int _ = in.read();
        } catch (IOException e) {
            Log.debug(RelayedRequest.class, "the connection to the broker", e);
        }
    }
}
