package io.queztl.api.request;

import io.queztl.api.spec.UserText;
import io.queztl.base.json.Json;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/** Reads the JSON body of a request, in bounded time and memory. */
public final class JsonBody {
    private static final int CHUNK = 8192;

    /** Bytes that all bodies together may hold, beyond what a small one has. */
    private static final Semaphore BUFFERED = new Semaphore(Limit.BUFFERED_BODY_BYTES.value());

    /** Large bodies are parsed one at a time, since that takes several times their size. */
    private static final Object LARGE = new Object();

    private JsonBody() {}

    /**
     * Reads an object.
     *
     * @param length as the client announced it; negative if it did not
     * @param connection closed if the body takes too long
     * @return null if the body is blank or {@code null}
     * @throws RequestException if it is anything else, or past a limit
     */
    public static @Nullable Map<String, @Nullable Object> read(
            InputStream in, long length, Closeable connection) throws IOException {
        if (length > Limit.BODY_BYTES.value()) {
            throw tooLarge();
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        int reserved = 0;
        try {
            try (Deadline _ =
                    new Deadline(Duration.ofSeconds(Limit.BODY_SECONDS.value()), connection)) {
                byte[] chunk = new byte[CHUNK];
                for (int n = in.read(chunk); n >= 0; n = in.read(chunk)) {
                    reserved += reserve(bytes.size() + n, n);
                    bytes.write(chunk, 0, n);
                }
            }
            if (reserved == 0) {
                return parse(bytes.toByteArray());
            }
            synchronized (LARGE) {
                return parse(bytes.toByteArray());
            }
        } finally {
            BUFFERED.release(reserved);
        }
    }

    /**
     * Makes room for {@code more} bytes of a body of now {@code size}; returns how much it took.
     */
    private static int reserve(int size, int more) throws RequestException {
        if (size > Limit.BODY_BYTES.value()) {
            throw tooLarge();
        }
        if (size <= Limit.SMALL_BODY_BYTES.value()) {
            return 0;
        }
        if (!BUFFERED.tryAcquire(more)) {
            throw new RequestException(
                    503, "the daemon is receiving too many large bodies; try again later.");
        }
        return more;
    }

    private static RequestException tooLarge() {
        return new RequestException(
                413, "the body has more than %d MiB.".formatted(Limit.BODY_BYTES.value() >> 20));
    }

    private static @Nullable Map<String, @Nullable Object> parse(byte[] bytes)
            throws RequestException {
        Object json;
        try {
            String text = UserText.decode(bytes);
            json = text.isBlank() ? null : Json.parse(text, Limit.JSON_VALUES.value());
        } catch (UserText.EncodingException e) {
            throw new RequestException(400, "the body is %s.".formatted(e.getMessage()));
        } catch (Json.SyntaxException e) {
            throw new RequestException(
                    400, "the body is not valid JSON: %s.".formatted(e.getMessage()));
        }
        if (json == null) {
            return null;
        }
        if (!(json instanceof Map<?, ?> object)) {
            throw new RequestException(400, "the body must be a JSON object.");
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        for (Map.Entry<?, ?> member : object.entrySet()) {
            String name = String.valueOf(member.getKey());
            if (name.equalsIgnoreCase("labels")) {
                checkLabels(member.getValue());
            }
            members.put(name, member.getValue());
        }
        return members;
    }

    private static void checkLabels(@Nullable Object labels) throws RequestException {
        if (Json.write(labels).getBytes(StandardCharsets.UTF_8).length
                > Limit.LABEL_BYTES.value()) {
            throw new RequestException(
                    400,
                    "the labels have more than %d KiB together."
                            .formatted(Limit.LABEL_BYTES.value() >> 10));
        }
    }
}
