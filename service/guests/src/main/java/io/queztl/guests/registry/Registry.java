package io.queztl.guests.registry;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads one repository of a registry (OCI distribution specification, "Pull"). The registry is
 * untrusted: digests and sizes are checked, and only HTTP(S) redirects are followed.
 */
public final class Registry implements ImageSource, AutoCloseable {
    static final String DOCKER_HUB = "docker.io";

    private static final String MANIFESTS =
            String.join(
                    ", ",
                    "application/vnd.oci.image.index.v1+json",
                    "application/vnd.docker.distribution.manifest.list.v2+json",
                    "application/vnd.oci.image.manifest.v1+json",
                    "application/vnd.docker.distribution.manifest.v2+json");
    private static final int MAX_DOCUMENT_BYTES = 4 << 20;
    private static final int PARTIAL = 206;
    private static final int NOT_SATISFIABLE = 416;

    /** How many bytes a connection must deliver before it breaks to count as progress. */
    private static final int ENOUGH_BYTES = 1 << 16;

    private static final Pattern RANGE =
            Pattern.compile("bytes ([0-9]{1,18})-[0-9]+/([0-9]{1,18}|\\*)");

    private final RegistryClient client;
    private final RegistryAccess access;

    /** Reads from a registry or a mirror. */
    public interface Reading<T> {
        T from(Registry registry) throws IOException;
    }

    /**
     * Reads from the image's registry itself.
     *
     * @param login null for the user's own
     * @param progress receives the reason for each retry
     */
    public Registry(
            ImageReference image,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy retryPolicy,
            Consumer<String> progress)
            throws IOException {
        this(new RegistryAccess(image, null, "pull", home, login, retryPolicy, progress));
    }

    private Registry(RegistryAccess access) {
        this.access = access;
        client = access.client();
    }

    /**
     * Reads from the first of the registry's mirrors where that succeeds, or else from the
     * registry.
     *
     * @param login for the registry; null for the user's own. A mirror gets only its own login
     */
    public static <T> T read(
            ImageReference image,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy retryPolicy,
            Consumer<String> progress,
            Reading<T> reading)
            throws IOException {
        StringBuilder failures = new StringBuilder();
        for (URI mirror :
                image.registry().equals(DOCKER_HUB)
                        ? DockerSettings.read(home).mirrors()
                        : List.<URI>of()) {
            ImageReference there =
                    new ImageReference(
                            mirror.getAuthority(), image.repository(), image.tag(), image.digest());
            try (Registry registry =
                    new Registry(
                            new RegistryAccess(
                                    there,
                                    mirror,
                                    "pull",
                                    home,
                                    null,
                                    retryPolicy.brief(),
                                    progress))) {
                return reading.from(registry);
            } catch (IOException e) {
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                String failure = "the mirror %s failed: %s".formatted(mirror, Reasons.withFile(e));
                progress.accept(failure);
                failures.append("; ").append(failure);
            }
        }
        try (Registry registry = new Registry(image, home, login, retryPolicy, progress)) {
            return reading.from(registry);
        } catch (IOException e) {
            if (failures.isEmpty()) {
                throw e;
            }
            String message = Reasons.withFile(e) + failures;
            throw e instanceof NoSuchImageException
                    ? new NoSuchImageException(message)
                    : new IOException(message, e);
        }
    }

    /** Whether a host name or address is loopback, where traffic cannot be intercepted. */
    public static boolean isLoopback(String host) {
        String name = host.replaceFirst(":[0-9]+$", "");
        if (name.equals("localhost") || name.equals("[::1]")) {
            return true;
        }
        try {
            return name.matches("127(\\.[0-9]{1,3}){3}")
                    && InetAddress.getByName(name).isLoopbackAddress();
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public byte[] manifest(String version) throws IOException {
        return document("manifests/" + version, MANIFESTS, Digest.isOne(version) ? version : null);
    }

    /**
     * Returns the digest of a tag's document by a HEAD request, which rate limits do not count;
     * null if the registry does not give it.
     */
    public @Nullable String digestOf(String tag) throws IOException {
        HttpResponse<InputStream> response =
                client.withRetries(_ ->
                        follow(
                                "manifests/" + tag,
                                request -> request.header("Accept", MANIFESTS).HEAD()));
        RegistryClient.close(response);
        return response.headers()
                .firstValue("Docker-Content-Digest")
                .filter(digest -> response.statusCode() == 200 && Digest.isOne(digest))
                .orElse(null);
    }

    @Override
    public byte[] blob(String digest) throws IOException {
        return document("blobs/" + digest, "*/*", digest);
    }

    private byte[] document(String path, String accept, @Nullable String digest)
            throws IOException {
        byte[] bytes =
                client.withRetries(onProgress -> {
                    try (InputStream in = client.body(get(path, accept, 0))) {
                        return in.readNBytes(MAX_DOCUMENT_BYTES + 1);
                    }
                });
        if (bytes.length > MAX_DOCUMENT_BYTES) {
            throw new IOException("its manifest or configuration is larger than 4 MiB");
        }
        if (digest != null && !Digest.of(bytes, digest).equals(digest)) {
            throw new IOException(
                    "the data that the registry sent does not match the digest %s"
                            .formatted(digest));
        }
        return bytes;
    }

    /**
     * Downloads a blob to a file. Existing contents are treated as its beginning, and a partial
     * download is kept on failure.
     *
     * @param size the expected size
     */
    public void download(String digest, long size, Path target) throws IOException {
        boolean begun = Files.exists(target) && Files.size(target) > 0;
        if (begun && Files.size(target) > size) {
            Files.delete(target);
        }
        fetch(digest, size, target);
        boolean right = Digest.ofFile(target, Digest.start(digest)).equals(digest);
        if (begun && !right) {
            // The partial download of an earlier run was damaged.
            Files.delete(target);
            fetch(digest, size, target);
            right = Digest.ofFile(target, Digest.start(digest)).equals(digest);
        }
        if (!right) {
            Files.delete(target);
            throw new IOException(
                    "the data that the registry sent does not match the digest %s"
                            .formatted(digest));
        }
    }

    private void fetch(String digest, long size, Path target) throws IOException {
        client.withRetries(onProgress -> {
            long there = Files.exists(target) ? Files.size(target) : 0;
            if (there < size || there == 0) {
                fetchFrom(digest, size, target, there, onProgress);
            }
            return size;
        });
    }

    /** Fetches the missing part, or everything if the registry does not support ranges. */
    private void fetchFrom(String digest, long size, Path target, long there, Runnable onProgress)
            throws IOException {
        HttpResponse<InputStream> response = get("blobs/" + digest, "*/*", there);
        long from = 0;
        long whole = response.headers().firstValueAsLong("Content-Length").orElse(size);
        if (response.statusCode() == PARTIAL) {
            Matcher range =
                    RANGE.matcher(response.headers().firstValue("Content-Range").orElse(""));
            if (!range.matches() || Long.parseLong(range.group(1)) != there) {
                RegistryClient.close(response);
                throw new IOException("the registry sent a different range than requested");
            }
            from = there;
            whole = range.group(2).equals("*") ? size : Long.parseLong(range.group(2));
        }
        if (whole != size) {
            RegistryClient.close(response);
            throw wrongSize(digest, size, whole > size ? "more" : "" + whole);
        }
        long done = from;
        try (InputStream in = client.body(response);
                OutputStream out =
                        Files.newOutputStream(
                                target,
                                StandardOpenOption.CREATE,
                                StandardOpenOption.WRITE,
                                from > 0
                                        ? StandardOpenOption.APPEND
                                        : StandardOpenOption.TRUNCATE_EXISTING)) {
            byte[] chunk = new byte[1 << 16];
            int n;
            while (done < size && (n = in.read(chunk)) >= 0) {
                out.write(chunk, 0, (int) Math.min(n, size - done));
                done += n;
                if (done - from >= ENOUGH_BYTES) {
                    onProgress.run();
                }
            }
            if (done > size || done == size && in.read() >= 0) {
                throw wrongSize(digest, size, "more");
            }
        }
        if (done < size) {
            throw new TransientException(
                    "the registry stopped sending a layer", Duration.ZERO, null);
        }
    }

    private static IOException wrongSize(String digest, long size, String sent) {
        return new IOException(
                "its layer %s should have %d bytes, but the registry sent %s"
                        .formatted(digest, size, sent));
    }

    /**
     * Sends a GET request, authenticating and following redirects as needed.
     *
     * @param from the first byte requested; the response may still start at 0
     * @return a response with status 200 or 206
     */
    private HttpResponse<InputStream> get(String path, String accept, long from)
            throws IOException {
        HttpResponse<InputStream> response =
                follow(
                        path,
                        request -> {
                            request.header("Accept", accept);
                            return from > 0
                                    ? request.header("Range", "bytes=" + from + "-")
                                    : request;
                        });
        if (from > 0 && response.statusCode() == NOT_SATISFIABLE) {
            RegistryClient.close(response);
            return get(path, accept, 0);
        }
        if (response.statusCode() != 200 && (from == 0 || response.statusCode() != PARTIAL)) {
            throw access.refusal(response);
        }
        return response;
    }

    private HttpResponse<InputStream> follow(String path, RegistryAccess.Request request)
            throws IOException {
        return access.send(access.uri(path), () -> 0, request);
    }

    @Override
    public void close() {
        access.close();
    }
}
