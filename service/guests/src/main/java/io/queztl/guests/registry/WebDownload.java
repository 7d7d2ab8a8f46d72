package io.queztl.guests.registry;

import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Downloads files from a web server that the user has chosen, with the proxies, timeouts and
 * retries of a pull. The caller verifies their content. Messages of failures are clauses.
 */
public final class WebDownload implements AutoCloseable {
    private static final int MAX_DOCUMENT_BYTES = 1 << 20;
    private static final int PARTIAL = 206;
    private static final int NOT_SATISFIABLE = 416;
    private static final Set<Integer> TRANSIENT = Set.of(408, 425, 429, 500, 502, 503, 504);

    /**
     * The progress is reported this often in a file, or for each step of bytes if its size is
     * unknown.
     */
    private static final int REPORTS = 10;

    private static final long MIN_STEP_BYTES = 16 << 20;

    private final RegistryClient client;
    private final Consumer<String> progress;

    /** Creates a client that reports its progress and retries as lines. */
    public WebDownload(Home home, Consumer<String> progress) throws IOException {
        client = new RegistryClient(new WebSettings(home), null, RetryPolicy.DEFAULT, progress);
        this.progress = progress;
    }

    /** Returns a file of at most 1 MiB. */
    public byte[] document(URI url) throws IOException {
        byte[] bytes =
                client.withRetries(_ -> {
                    try (InputStream in = client.body(get(url, 0))) {
                        return read(url, in, MAX_DOCUMENT_BYTES + 1);
                    }
                });
        if (bytes.length > MAX_DOCUMENT_BYTES) {
            throw new IOException(url + " is larger than 1 MiB");
        }
        return bytes;
    }

    /**
     * Downloads a file. What the target holds counts as its beginning, and stays after a failure.
     */
    public void resume(URI url, Path target, long maxBytes) throws IOException {
        AtomicLong furthest = new AtomicLong(target.toFile().length());
        client.withRetries(onProgress -> {
            try {
                append(url, target, maxBytes);
                return target;
            } finally {
                // A server without ranges may break at the same byte forever.
                long length = target.toFile().length();
                if (length > furthest.getAndAccumulate(length, Math::max)) {
                    onProgress.run();
                }
            }
        });
    }

    private void append(URI url, Path target, long maxBytes) throws IOException {
        long there = target.toFile().length();
        HttpResponse<InputStream> response = get(url, there);
        try (InputStream in = client.body(response);
                RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw")) {
            if (response.statusCode() == NOT_SATISFIABLE) {
                return; // nothing is missing
            }
            long done = response.statusCode() == PARTIAL ? there : 0;
            String range = response.headers().firstValue("Content-Range").orElse("");
            if (done > 0 && !range.startsWith("bytes " + done + "-")) {
                out.setLength(0);
                throw new TransientException(
                        url.getAuthority() + " sent a different range than requested",
                        Duration.ZERO,
                        null);
            }
            String length = response.headers().firstValue("Content-Length").orElse("");
            long size = length.matches("[0-9]{1,18}") ? done + Long.parseLong(length) : 0;
            out.setLength(done);
            out.seek(done);
            long nextReport = done;
            for (byte[] chunk; (chunk = read(url, in, 1 << 16)).length > 0; done += chunk.length) {
                if (Math.max(size, done + chunk.length) > maxBytes) {
                    throw new IOException(
                            "%s is larger than %d MiB".formatted(url, maxBytes >> 20));
                }
                if (done >= nextReport) {
                    progress.accept(
                            "downloading: %d%s MiB"
                                    .formatted(done >> 20, size == 0 ? "" : " of " + (size >> 20)));
                    nextReport += Math.max(size / REPORTS, MIN_STEP_BYTES);
                }
                out.write(chunk);
            }
        }
    }

    private static byte[] read(URI url, InputStream in, int bytes) throws IOException {
        try {
            return in.readNBytes(bytes);
        } catch (TransientException e) {
            throw new TransientException(
                    "the connection to %s broke or stalled".formatted(url.getAuthority()),
                    Duration.ZERO,
                    e);
        }
    }

    /** Follows redirects to a response with status 200, or for a range also 206 or 416. */
    private HttpResponse<InputStream> get(URI url, long from) throws IOException {
        URI next = url;
        for (int redirects = 0; ; redirects++) {
            HttpRequest.Builder request = client.request(next).version(HttpClient.Version.HTTP_1_1);
            if (from > 0) {
                request.header("Range", "bytes=" + from + "-");
            }
            HttpResponse<InputStream> response = client.send(request.build());
            int status = response.statusCode();
            if (status == 200 || from > 0 && (status == PARTIAL || status == NOT_SATISFIABLE)) {
                return response;
            }
            RegistryClient.close(response);
            if (status / 100 != 3) {
                String message = "%s returned HTTP status %d".formatted(url, status);
                throw TRANSIENT.contains(status)
                        ? new TransientException(message, Duration.ZERO, null)
                        : new IOException(message);
            }
            try {
                next =
                        RegistryClient.redirect(
                                next,
                                response.headers().firstValue("Location").orElse(""),
                                redirects);
            } catch (IOException e) {
                throw new IOException(
                        url + " redirects to an unsafe or invalid URL, or too often", e);
            }
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
