package io.queztl.docker.http;

import io.queztl.base.json.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** Streams of JSON objects, one per line, in which pulls, pushes and builds report progress. */
public final class JsonLines {
    private JsonLines() {}

    /** Writes one object. */
    public static void write(OutputStream out, Map<String, ?> members) throws IOException {
        out.write((Json.write(members) + "\r\n").getBytes(StandardCharsets.UTF_8));
    }
}
