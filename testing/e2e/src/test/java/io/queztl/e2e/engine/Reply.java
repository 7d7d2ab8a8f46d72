package io.queztl.e2e.engine;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.MissingNode;

/** A response of an engine. */
final class Reply {
    static final ObjectMapper JSON =
            JsonMapper.builder().disable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS).build();

    private final int status;
    private final Map<String, String> headers = new HashMap<>();
    private final byte[] body;

    /** Parses all that a server has sent. */
    Reply(byte[] received) throws IOException {
        String text = new String(received, ISO_8859_1);
        int end = text.indexOf("\r\n\r\n");
        if (end < 0) {
            throw new IOException("the engine has closed the connection after: " + text);
        }
        List<String> head = text.substring(0, end).lines().toList();
        status = Integer.parseInt(head.getFirst().substring(9, 12));
        for (String line : head.subList(1, head.size())) {
            int colon = line.indexOf(':');
            headers.put(
                    line.substring(0, colon).toLowerCase(Locale.ROOT),
                    line.substring(colon + 1).strip());
        }
        String rest = text.substring(end + 4);
        body =
                (header("transfer-encoding").isEmpty() ? rest : joinChunks(rest))
                        .getBytes(ISO_8859_1);
    }

    private static String joinChunks(String chunks) {
        StringBuilder joined = new StringBuilder();
        for (int at = 0, end; (end = chunks.indexOf("\r\n", at)) > at; ) {
            int length = Integer.parseInt(chunks, at, end, 16);
            joined.append(chunks, end + 2, end + 2 + length);
            at = end + length + 4;
        }
        return joined.toString();
    }

    int status() {
        return status;
    }

    boolean ok() {
        return status < 300;
    }

    String header(String name) {
        return headers.getOrDefault(name, "");
    }

    InputStream body() {
        return new ByteArrayInputStream(body);
    }

    String text() {
        return new String(body, UTF_8);
    }

    /** Returns the first JSON value of the body; a missing node if it has another type. */
    JsonNode json() throws IOException {
        return header("content-type").startsWith("application/json")
                ? JSON.readTree(body)
                : MissingNode.getInstance();
    }

    /** Returns one of the streams of a multiplexed body: 1 for the output, 2 for the errors. */
    String stream(int number) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (ByteBuffer frames = ByteBuffer.wrap(body); frames.remaining() >= 8; ) {
            int kind = frames.getInt() >>> 24;
            int length = frames.getInt();
            if (kind == number) {
                all.write(body, frames.position(), length);
            }
            frames.position(frames.position() + length);
        }
        return all.toString(UTF_8);
    }
}
