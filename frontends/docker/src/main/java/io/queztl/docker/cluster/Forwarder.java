package io.queztl.docker.cluster;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Forwards a request for a migrated container to the engine of its node, and the response back. */
public final class Forwarder implements Routes.Interceptor {
    private static final Pattern CONTAINER =
            Pattern.compile("/containers/([^/]+)(/[a-z]+|/checkpoints/[\\w.-]+)?");

    /** These requests must outlast further migrations, so this engine serves them itself. */
    private static final Set<String> FOLLOWING = Set.of("/logs", "/attach", "/wait", "/exec");

    private final Engines engines;

    /** Forwards to the engines that a locator finds. */
    public Forwarder(Engines engines) {
        this.engines = engines;
    }

    @Override
    public boolean answer(HttpExchange exchange, String path)
            throws DockerException, IOException, InterruptedException {
        if (path.equals("/commit")) {
            refuseCommit(exchange.query("container"));
        }
        Matcher request = CONTAINER.matcher(path);
        if (!request.matches()) {
            return false;
        }
        String action = request.group(2) == null ? "" : request.group(2);
        // Without an action, all but DELETE are routes such as /containers/json.
        if (action.isEmpty() ? !exchange.method().equals("DELETE") : FOLLOWING.contains(action)) {
            return false;
        }
        Engines.Located container = engines.findElsewhere(request.group(1));
        if (container == null) {
            return false;
        }
        try (VmStream engine = container.engine().connect()) {
            forward(exchange, "/containers/" + container.state().id() + action, engine);
        }
        if (!exchange.answered()) {
            throw new DockerException(
                    DockerException.FAILED,
                    "node '%s' closed the connection without a response; see its daemon's log."
                            .formatted(container.node()));
        }
        return true;
    }

    /** The image would be stored on the other node, where this engine's clients do not see it. */
    private void refuseCommit(String name) throws DockerException, InterruptedException {
        Engines.Located container = engines.findElsewhere(name);
        if (container != null) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "cannot commit container '%s': it is on node '%s'; commit it there, or migrate it back."
                            .formatted(container.state().name(), container.node()));
        }
    }

    private static void forward(HttpExchange exchange, String path, VmStream engine)
            throws IOException {
        send(engine, exchange.forwardedHead(path));
        // Its own thread, since an error response may come before the body has been read.
        Thread.ofVirtual().name("queztl-docker-forward").start(() -> sendBody(exchange, engine));
        OutputStream client = exchange.relayedResponse();
        engine.copyTo(client, client, () -> true);
    }

    private static void sendBody(HttpExchange exchange, VmStream engine) {
        byte[] bytes = new byte[ExecFrames.MAX];
        InputStream body = exchange.body();
        try {
            for (int n = body.read(bytes); n >= 0; n = body.read(bytes)) {
                if (!sendChunk(engine, bytes, n)) {
                    return;
                }
            }
            if (sendChunk(engine, bytes, 0)) {
                exchange.onDisconnect(() -> close(engine));
            }
        } catch (IOException e) {
            close(engine); // the client has disconnected
        }
    }

    /** Returns false if the other engine reads no more; its response may still be on its way. */
    private static boolean sendChunk(VmStream engine, byte[] bytes, int length) {
        try {
            send(engine, Integer.toHexString(length) + "\r\n");
            if (length > 0) {
                engine.write(ExecFrames.INPUT, bytes, length);
            }
            send(engine, "\r\n");
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private static void send(VmStream engine, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        engine.write(ExecFrames.INPUT, bytes, bytes.length);
    }

    private static void close(VmStream engine) {
        try {
            engine.close();
        } catch (IOException e) {
            Log.debug(Forwarder.class, "a forwarded request", e);
        }
    }
}
