package io.queztl.docker.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.guests.registry.NoSuchImageException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The response to a pull, which begins with its first progress. An earlier failure is an HTTP
 * error, as with Docker: some clients never look for errors in the stream.
 */
final class PullResponse extends OutputStream {
    private final HttpExchange exchange;
    private final ImageReference image;
    private @Nullable OutputStream body;

    PullResponse(HttpExchange exchange, ImageReference image) {
        this.exchange = exchange;
        this.image = image;
    }

    private synchronized OutputStream body() throws IOException {
        if (body == null) {
            body = exchange.stream("application/json");
            for (String warning : exchange.warnings()) {
                JsonLines.write(body, Map.of("status", "WARNING: " + warning));
            }
            String version = Objects.requireNonNullElse(image.tag(), image.version());
            JsonLines.write(
                    body, Map.of("id", version, "status", "Pulling from " + image.repository()));
        }
        return body;
    }

    /** Reports the failure of the pull. */
    synchronized void fail(CommandException e) throws DockerException, IOException {
        if (body == null) {
            boolean missing = e.getCause() instanceof NoSuchImageException;
            throw new DockerException(
                    missing ? DockerException.NOT_FOUND : DockerException.FAILED,
                    String.valueOf(e.getMessage()));
        }
        JsonLines.write(body, DockerException.streamError(e));
    }

    @Override
    public void write(int b) throws IOException {
        body().write(b);
    }

    @Override
    public void write(byte[] bytes, int start, int length) throws IOException {
        body().write(bytes, start, length);
    }

    @Override
    public synchronized void close() throws IOException {
        if (body != null) {
            body.close();
        }
    }
}
