package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Writes to one repository of a registry (OCI distribution specification, "Push"). What breaks goes
 * on where it stopped, and what a server takes only in parts is sent in parts.
 */
public final class RegistryPush implements AutoCloseable {
    private static final String BYTES = "application/octet-stream";
    private static final int CREATED = 201;
    private static final int NO_CONTENT = 204;
    private static final int TOO_LARGE = 413;
    private static final int BAD_RANGE = 416;

    /** What servers take that refuse larger requests; the least that is tried. */
    private static final long PART = 16L << 20;

    private static final long LEAST_PART = 512L << 10;

    private static final Pattern RANGE = Pattern.compile("(?:bytes=)?0-([0-9]{1,18})");

    private final ImageReference image;
    private final URI base;
    private final RegistryClient client;
    private final RegistryAccess access;

    /** The most that is sent at once. */
    private long part = Long.MAX_VALUE;

    /** False once the registry has refused or dropped a part: blobs then go in one piece. */
    private boolean takesParts = true;

    /**
     * @param home of the node: proxies, and where the user's logins are
     * @param login null for one of those
     * @param progress told why something is tried again
     */
    public RegistryPush(
            ImageReference image,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy patience,
            Consumer<String> progress) {
        this.image = image;
        base = Registry.place(image);
        client = new RegistryClient(home, patience, progress);
        access = new RegistryAccess(image, base, "pull,push", client, home, login);
    }

    private URI uri(String path) {
        return base.resolve("/v2/" + image.repository() + "/" + path);
    }

    /** A request that can be made again. */
    private interface Request {
        HttpRequest.Builder make() throws IOException;
    }

    private HttpResponse<InputStream> send(URI uri, LongSupplier sent, Request request)
            throws IOException {
        HttpResponse<InputStream> answer = client.send(built(uri, request), sent);
        if (answer.statusCode() == 401) {
            RegistryClient.close(answer);
            try {
                access.authorize(answer);
            } catch (RegistryAccess.UnknownUserException e) {
                throw new IOException(wantsLogin(), e);
            }
            answer = client.send(built(uri, request), sent);
        }
        return answer;
    }

    private HttpRequest built(URI uri, Request request) throws IOException {
        HttpRequest.Builder builder = request.make();
        String who = access.authorization();
        // An upload may lead to another server, which the token is not for.
        if (who != null && uri.getAuthority().equals(base.getAuthority())) {
            builder.header("Authorization", who);
        }
        return builder.build();
    }

    /** Whether a blob is there already. */
    public boolean has(String digest) throws IOException {
        URI uri = uri("blobs/" + digest);
        return client.patiently(moved -> {
            HttpResponse<InputStream> answer = send(uri, () -> 0, () -> client.request(uri).HEAD());
            RegistryClient.close(answer);
            int status = answer.statusCode();
            if (status != 404 && status >= 400) {
                throw refusal(answer);
            }
            return status / 100 == 2 || status / 100 == 3;
        });
    }

    /** Has the registry take a blob from another repository of its own, if it can. */
    public boolean mount(String digest, String from) throws IOException {
        try {
            access.alsoPull(from);
            return begin("?mount=%s&from=%s".formatted(encoded(digest), encoded(from))) == null;
        } catch (TransientException e) {
            throw e;
        } catch (IOException e) {
            // This user may not read the source. If they may not write either, the upload says so.
            access.alsoPull(null);
            return false;
        }
    }

    /** Begins an upload: where to; null if there is nothing to send any more. */
    private @Nullable URI begin(String query) throws IOException {
        URI uri = uri("blobs/uploads/" + query);
        return client.patiently(moved -> {
            HttpResponse<InputStream> answer =
                    send(
                            uri,
                            () -> 0,
                            () -> client.request(uri).POST(HttpRequest.BodyPublishers.noBody()));
            if (answer.statusCode() == CREATED) {
                RegistryClient.close(answer);
                return null;
            }
            return next(uri, answer);
        });
    }

    /** Where an upload continues. Registries differ in their 2xx status: ECR has 201, Pulp 204. */
    private URI next(URI from, HttpResponse<InputStream> answer) throws IOException {
        if (answer.statusCode() / 100 != 2) {
            throw refusal(answer);
        }
        RegistryClient.close(answer);
        return RegistryClient.redirect(
                from, answer.headers().firstValue("Location").orElse(from.toString()), 0);
    }

    /** An upload at work. */
    private static final class Upload {
        private @Nullable URI place;
        private long done;
    }

    /**
     * Sends a blob.
     *
     * @param sent told how many bytes have gone, now and then
     */
    public void upload(String digest, Path file, long size, LongConsumer sent) throws IOException {
        Upload upload = new Upload();
        URI _ =
                client.patiently(moved -> {
                    URI place = upload.place;
                    long before = upload.done;
                    if (place != null) {
                        place = takesParts ? resumed(upload, place) : null;
                    }
                    if (upload.done > before) {
                        moved.run();
                    }
                    if (place == null) {
                        upload.done = 0;
                        place = begin("");
                    }
                    while (place != null && upload.done < size) {
                        place = sendPart(upload, place, file, size, sent);
                        moved.run();
                    }
                    return place == null ? base : finish(place, digest);
                });
    }

    /** How far an upload has come whose connection broke; null if it must begin anew. */
    private @Nullable URI resumed(Upload upload, URI place) throws IOException {
        HttpResponse<InputStream> answer = send(place, () -> 0, () -> client.request(place).GET());
        RegistryClient.close(answer);
        Matcher range = RANGE.matcher(answer.headers().firstValue("Range").orElse(""));
        if (answer.statusCode() != NO_CONTENT || !range.matches()) {
            return null;
        }
        long end = Long.parseLong(range.group(1));
        upload.done = end == 0 ? 0 : end + 1; // "0-0" is also said of nothing
        return next(place, answer);
    }

    private @Nullable URI sendPart(
            Upload upload, URI place, Path file, long size, LongConsumer sent) throws IOException {
        upload.place = place;
        long from = upload.done;
        long length = takesParts ? Math.min(part, size - from) : size;
        AtomicLong gone = new AtomicLong();
        HttpResponse<InputStream> answer;
        try {
            answer =
                    send(
                            place,
                            gone::get,
                            () -> {
                                HttpRequest.Builder request =
                                        client.request(place).header("Content-Type", BYTES);
                                if (length < size) {
                                    request.header(
                                            "Content-Range",
                                            "%d-%d".formatted(from, from + length - 1));
                                }
                                return request.method(
                                        "PATCH",
                                        HttpRequest.BodyPublishers.fromPublisher(
                                                HttpRequest.BodyPublishers.ofInputStream(() ->
                                                        open(
                                                                file,
                                                                from,
                                                                length,
                                                                n -> {
                                                                    gone.set(n);
                                                                    sent.accept(from + n);
                                                                })),
                                                length));
                            });
        } catch (TransientException e) {
            if (length > PART) {
                part = PART; // as servers do it that have a limit and do not say so
            }
            throw e;
        }
        if (answer.statusCode() == TOO_LARGE && length > LEAST_PART && takesParts) {
            RegistryClient.close(answer);
            part = Math.max(LEAST_PART, Math.min(PART, length / 4));
            return place;
        }
        if (length < size && isDropped(answer, from + length)) {
            RegistryClient.close(answer);
            takesParts = false;
            upload.done = 0;
            return begin("");
        }
        URI next = next(place, answer);
        upload.done = from + length;
        upload.place = next;
        return next;
    }

    /** Whether a part that ends at {@code end} was refused as a part, or accepted and not kept. */
    private static boolean isDropped(HttpResponse<?> answer, long end) {
        Matcher range = RANGE.matcher(answer.headers().firstValue("Range").orElse(""));
        return answer.statusCode() == BAD_RANGE
                || answer.statusCode() / 100 == 2
                        && range.matches()
                        && Long.parseLong(range.group(1)) + 1 < end;
    }

    private static InputStream open(Path file, long from, long length, LongConsumer read) {
        try {
            FileChannel channel = FileChannel.open(file).position(from);
            return new Part(
                    new BufferedInputStream(Channels.newInputStream(channel)), length, read);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private URI finish(URI place, String digest) throws IOException {
        String text = place.toString();
        URI whole =
                URI.create(
                        text + (text.indexOf('?') < 0 ? '?' : '&') + "digest=" + encoded(digest));
        HttpResponse<InputStream> answer =
                send(
                        whole,
                        () -> 0,
                        () ->
                                client.request(whole)
                                        .header("Content-Type", BYTES)
                                        .PUT(HttpRequest.BodyPublishers.noBody()));
        if (answer.statusCode() / 100 != 2) {
            throw refusal(answer);
        }
        RegistryClient.close(answer);
        return whole;
    }

    /**
     * Puts a manifest there.
     *
     * @param version a tag or a digest
     * @return false if the registry does not take one of this type
     */
    public boolean manifest(String version, String type, byte[] document) throws IOException {
        URI uri = uri("manifests/" + version);
        return client.patiently(moved -> {
            HttpResponse<InputStream> answer =
                    send(
                            uri,
                            () -> 0,
                            () ->
                                    client.request(uri)
                                            .header("Content-Type", type)
                                            .PUT(HttpRequest.BodyPublishers.ofByteArray(document)));
            int status = answer.statusCode();
            if (status == 415 || status == 400) {
                RegistryClient.close(answer);
                return false;
            }
            if (status / 100 != 2) {
                throw refusal(answer);
            }
            RegistryClient.close(answer);
            return true;
        });
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private String wantsLogin() {
        return "the registry wants a login that may write to %s; 'docker login %s' leaves one"
                .formatted(image.repository(), image.registry());
    }

    /** What an answer that is none says to who wants to write. */
    private IOException refusal(HttpResponse<InputStream> answer) {
        String login = "'docker login %s'".formatted(image.registry());
        String text =
                switch (answer.statusCode()) {
                    case 401 -> wantsLogin();
                    case 403 ->
                            "the registry does not let this user write to %s; ask its owner, or log in as somebody else with %s"
                                    .formatted(image.repository(), login);
                    case 404, 405 ->
                            "the registry takes no images for %s; look whether the name is right"
                                    .formatted(image.repository());
                    case TOO_LARGE ->
                            "the registry, or a proxy before it, takes no requests of %d KiB; raise its limit"
                                    .formatted(LEAST_PART >> 10);
                    default -> "";
                };
        if (text.isEmpty()) {
            return client.refusal(answer, image.registry());
        }
        String words = client.words(answer);
        return new IOException(words.isEmpty() ? text : text + " (it says: " + words + ")");
    }

    @Override
    public void close() {
        client.close();
    }

    /** Some bytes of a file, counted. */
    private static final class Part extends FilterInputStream {
        private final long length;
        private final LongConsumer read;
        private long at;

        Part(InputStream in, long length, LongConsumer read) {
            super(in);
            this.length = length;
            this.read = read;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int start, int most) throws IOException {
            int n = at == length ? -1 : in.read(bytes, start, (int) Math.min(most, length - at));
            if (n > 0) {
                at += n;
                read.accept(at);
            }
            return n;
        }
    }
}
