package io.queztl.guests.registry;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads one repository of a registry (OCI distribution specification, "Pull"). What it sends is not
 * believed: digests and sizes are checked, and redirects lead to places of the web only.
 */
public final class Registry implements AutoCloseable {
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

    /** What must have come in one go for a broken connection to count as progress. */
    private static final int ENOUGH_BYTES = 1 << 16;

    private static final Pattern RANGE =
            Pattern.compile("bytes ([0-9]{1,18})-[0-9]+/([0-9]{1,18}|\\*)");

    private final ImageReference image;
    private final URI base;
    private final RegistryClient client;
    private final RegistryAccess access;

    /**
     * @param home of the node: proxies, and where the user's logins are
     * @param progress told why something is tried again
     */
    Registry(ImageReference image, Home home, RetryPolicy patience, Consumer<String> progress) {
        this(image, home, null, patience, progress);
    }

    /**
     * The same with a login in place of the user's own.
     *
     * @param login null for that
     */
    public Registry(
            ImageReference image,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy patience,
            Consumer<String> progress) {
        this.image = image;
        base = place(image);
        client = new RegistryClient(home, patience, progress);
        access = new RegistryAccess(image, base, "pull", client, home, login);
    }

    /** Where the registry of an image is. */
    static URI place(ImageReference image) {
        String host =
                image.registry().equals("docker.io") ? "registry-1.docker.io" : image.registry();
        return URI.create((isLoopback(host) ? "http://" : "https://") + host);
    }

    /** Whether a host is this one, by its name or number: nobody listens in between. */
    private static boolean isLoopback(String host) {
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

    /**
     * A manifest or an index.
     *
     * @param version a tag or a digest
     */
    public byte[] manifest(String version) throws IOException {
        return document("manifests/" + version, MANIFESTS, Digest.isOne(version) ? version : null);
    }

    /** A small blob. */
    public byte[] blob(String digest) throws IOException {
        return document("blobs/" + digest, "*/*", digest);
    }

    private byte[] document(String path, String accept, @Nullable String digest)
            throws IOException {
        byte[] bytes =
                client.patiently(moved -> {
                    try (InputStream in = client.body(get(path, accept, 0))) {
                        return in.readNBytes(MAX_DOCUMENT_BYTES + 1);
                    }
                });
        if (bytes.length > MAX_DOCUMENT_BYTES) {
            throw new IOException("its manifest or configuration has more than 4 MiB");
        }
        if (digest != null && !Digest.of(bytes, digest).equals(digest)) {
            throw new IOException(
                    "what the registry sends as %s has another digest".formatted(digest));
        }
        return bytes;
    }

    /**
     * Writes a blob to a file. What the file has already is taken for its beginning, and what has
     * come stays there if the rest does not.
     *
     * @param size what it must have
     */
    public void download(String digest, long size, Path target) throws IOException {
        boolean begun = Files.exists(target) && Files.size(target) > 0;
        if (begun && Files.size(target) > size) {
            Files.delete(target);
        }
        fetch(digest, size, target);
        boolean right = digest(target, digest).equals(digest);
        if (begun && !right) {
            // What an earlier run has left was damaged.
            Files.delete(target);
            fetch(digest, size, target);
            right = digest(target, digest).equals(digest);
        }
        if (!right) {
            Files.delete(target);
            throw new IOException(
                    "what the registry sends as %s has another digest".formatted(digest));
        }
    }

    private static String digest(Path file, String like) throws IOException {
        MessageDigest sum = Digest.start(like);
        try (InputStream in = Files.newInputStream(file)) {
            byte[] chunk = new byte[1 << 16];
            for (int n = in.read(chunk); n >= 0; n = in.read(chunk)) {
                sum.update(chunk, 0, n);
            }
        }
        return Digest.end(sum);
    }

    private void fetch(String digest, long size, Path target) throws IOException {
        client.patiently(moved -> {
            long there = Files.exists(target) ? Files.size(target) : 0;
            if (there < size || there == 0) {
                go(digest, size, target, there, moved);
            }
            return size;
        });
    }

    /** Fetches what is missing, or all of it if the registry has no parts. */
    private void go(String digest, long size, Path target, long there, Runnable moved)
            throws IOException {
        HttpResponse<InputStream> answer = get("blobs/" + digest, "*/*", there);
        long from = 0;
        long whole = answer.headers().firstValueAsLong("Content-Length").orElse(size);
        if (answer.statusCode() == PARTIAL) {
            Matcher range = RANGE.matcher(answer.headers().firstValue("Content-Range").orElse(""));
            if (!range.matches() || Long.parseLong(range.group(1)) != there) {
                RegistryClient.close(answer);
                throw new IOException("the registry sends another part than it was asked for");
            }
            from = there;
            whole = range.group(2).equals("*") ? size : Long.parseLong(range.group(2));
        }
        if (whole != size) {
            RegistryClient.close(answer);
            throw wrongSize(digest, size, whole > size ? "more" : "" + whole);
        }
        long done = from;
        try (InputStream in = client.body(answer);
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
                    moved.run();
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
                "its layer %s should have %d bytes, but the registry sends %s"
                        .formatted(digest, size, sent));
    }

    /**
     * Asks for something, with a token if need be, and where the registry says it is.
     *
     * @param from the first byte that is wanted; the answer may start at 0 nevertheless
     * @return an answer with status 200 or 206
     */
    private HttpResponse<InputStream> get(String path, String accept, long from)
            throws IOException {
        URI uri = base.resolve("/v2/" + image.repository() + "/" + path);
        HttpResponse<InputStream> answer = send(uri, accept, access.authorization(), from);
        if (answer.statusCode() == 401) {
            RegistryClient.close(answer);
            access.authorize(answer);
            answer = send(uri, accept, access.authorization(), from);
        }
        for (int i = 0; answer.statusCode() / 100 == 3; i++) {
            RegistryClient.close(answer);
            URI next =
                    RegistryClient.redirect(
                            uri, answer.headers().firstValue("Location").orElse(""), i);
            boolean same = next.getAuthority().equals(uri.getAuthority());
            answer = send(next, accept, same ? access.authorization() : null, from);
            uri = next;
        }
        if (from > 0 && answer.statusCode() == NOT_SATISFIABLE) {
            RegistryClient.close(answer);
            return get(path, accept, 0);
        }
        if (answer.statusCode() != 200 && (from == 0 || answer.statusCode() != PARTIAL)) {
            throw client.refusal(answer, image.registry());
        }
        return answer;
    }

    private HttpResponse<InputStream> send(
            URI uri, String accept, @Nullable String credential, long from) throws IOException {
        HttpRequest.Builder request = client.request(uri).header("Accept", accept);
        if (credential != null) {
            request.header("Authorization", credential);
        }
        if (from > 0) {
            request.header("Range", "bytes=" + from + "-");
        }
        return client.send(request.build());
    }

    @Override
    public void close() {
        client.close();
    }
}
