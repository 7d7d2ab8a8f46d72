package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.docker.http.JsonLines;
import io.queztl.guests.registry.LayerProgress;
import java.io.IOException;
import java.io.OutputStream;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Sends the progress of an image's layers to a client, as lines of JSON. */
final class LayerLines implements LayerProgress {
    /** The minimum time between two progress lines of a layer. */
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final OutputStream out;

    /** When each layer's last line was sent. */
    private final Map<String, Long> last = new ConcurrentHashMap<>();

    LayerLines(OutputStream out) {
        this.out = out;
    }

    @Override
    public void layer(String digest, String status, long done, long size) {
        long now = System.nanoTime();
        Long before = last.get(digest);
        if (done < size && before != null && now - before < PAUSE_NANOS) {
            return;
        }
        last.put(digest, now);
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("status", status);
        line.put("progressDetail", size == 0 ? Map.of() : Map.of("current", done, "total", size));
        line.put("id", Digest.shown(digest));
        try {
            JsonLines.write(out, line);
        } catch (IOException e) {
            // The route notices that the client has disconnected.
        }
    }
}
