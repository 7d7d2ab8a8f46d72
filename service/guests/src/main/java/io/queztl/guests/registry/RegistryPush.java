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
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Writes to one repository of a registry (OCI distribution specification, "Push"). Broken uploads
 * resume, and blobs are sent in chunks if the server limits the request size.
 */
public final class RegistryPush implements AutoCloseable {
    private static final String BYTES = "application/octet-stream";
    private static final int CREATED = 201;
    private static final int NO_CONTENT = 204;
    private static final int TOO_LARGE = 413;
    private static final int BAD_RANGE = 416;

    /**
     * The first chunk size for servers that refuse larger requests, and the smallest that is tried.
     */
    private static final long PART = 16L << 20;

    private static final long LEAST_PART = 512L << 10;

    private static final Pattern RANGE = Pattern.compile("(?:bytes=)?0-([0-9]{1,18})");

    private final ImageReference image;

    private final RegistryClient client;
    private final RegistryAccess access;

    /** The current maximum chunk size. */
    private long part = Long.MAX_VALUE;

    /** False once the registry has refused or dropped a chunk: blobs are then sent in one piece. */
    private boolean takesParts = true;

    /**
     * @param login null for the user's stored login
     * @param progress receives the reason for each retry
     */
    public RegistryPush(
            ImageReference image,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy retryPolicy,
            Consumer<String> progress)
            throws IOException {
        this.image = image;
        access = new RegistryAccess(image, null, "pull,push", home, login, retryPolicy, progress);
        client = access.client();
    }

    private HttpResponse<InputStream> send(
            URI uri, LongSupplier sent, RegistryAccess.Request request) throws IOException {
        return send(uri, sent, _ -> true, request);
    }

    private HttpResponse<InputStream> send(
            URI uri, LongSupplier sent, Predicate<URI> follows, RegistryAccess.Request request)
            throws IOException {
        try {
            return access.send(uri, sent, follows, request);
        } catch (Authorization.UnknownUserException e) {
            throw new IOException(
                    loginRequired(e.refused().scope().registry()) + e.refused().trouble(), e);
        }
    }

    /** Whether the registry already has a blob. */
    public boolean has(String digest) throws IOException {
        URI uri = access.uri("blobs/" + digest);
        return client.withRetries(onProgress -> {
            // A redirect to storage means yes; another registry has to be asked.
            HttpResponse<InputStream> response =
                    send(uri, () -> 0, RegistryAccess::isApi, request -> request.HEAD());
            RegistryClient.close(response);
            int status = response.statusCode();
            if (status != 404 && status >= 400) {
                throw refusal(response);
            }
            return status / 100 == 2 || status / 100 == 3;
        });
    }

    /** Tries to mount a blob from another repository of the same registry. */
    public boolean mount(String digest, String from) throws IOException {
        try {
            access.alsoPull(from);
            return begin("?mount=%s&from=%s".formatted(encoded(digest), encoded(from))) == null;
        } catch (TransientException e) {
            throw e;
        } catch (IOException e) {
            // This user may not read the source. If they may not write either, the upload reports
            // it.
            access.alsoPull(null);
            return false;
        }
    }

    /** Starts an upload and returns its URI; null if there is nothing to send. */
    private @Nullable URI begin(String query) throws IOException {
        URI uri = access.uri("blobs/uploads/" + query);
        return client.withRetries(onProgress -> {
            HttpResponse<InputStream> response =
                    send(
                            uri,
                            () -> 0,
                            request -> request.POST(HttpRequest.BodyPublishers.noBody()));
            if (response.statusCode() == CREATED) {
                RegistryClient.close(response);
                return null;
            }
            return next(response);
        });
    }

    /** Where an upload continues. Registries differ in their 2xx status: ECR has 201, Pulp 204. */
    private URI next(HttpResponse<InputStream> response) throws IOException {
        if (response.statusCode() / 100 != 2) {
            throw refusal(response);
        }
        RegistryClient.close(response);
        URI from = response.uri();
        return RegistryClient.redirect(
                from, response.headers().firstValue("Location").orElse(from.toString()), 0);
    }

    /** An upload in progress. */
    private static final class Upload {
        private @Nullable URI place;
        private long done;
    }

    /**
     * Uploads a blob.
     *
     * @param sent periodically receives the number of bytes sent
     */
    public void upload(String digest, Path file, long size, LongConsumer sent) throws IOException {
        Upload upload = new Upload();
        Upload _ =
                client.withRetries(onProgress -> {
                    URI place = upload.place;
                    long before = upload.done;
                    if (place != null) {
                        place = takesParts ? resumed(upload, place) : null;
                    }
                    if (upload.done > before) {
                        onProgress.run();
                    }
                    if (place == null) {
                        upload.done = 0;
                        place = begin("");
                    }
                    while (place != null && upload.done < size) {
                        place = sendPart(upload, place, file, size, sent);
                        onProgress.run();
                    }
                    if (place != null) {
                        finish(place, digest);
                    }
                    return upload;
                });
    }

    /** Queries the progress of a broken upload; returns null if it must restart. */
    private @Nullable URI resumed(Upload upload, URI place) throws IOException {
        HttpResponse<InputStream> response = send(place, () -> 0, request -> request.GET());
        RegistryClient.close(response);
        Matcher range = RANGE.matcher(response.headers().firstValue("Range").orElse(""));
        if (response.statusCode() != NO_CONTENT || !range.matches()) {
            return null;
        }
        long end = Long.parseLong(range.group(1));
        upload.done = end == 0 ? 0 : end + 1; // "0-0" can also mean no bytes
        return next(response);
    }

    private @Nullable URI sendPart(
            Upload upload, URI place, Path file, long size, LongConsumer sent) throws IOException {
        upload.place = place;
        long from = upload.done;
        long length = takesParts ? Math.min(part, size - from) : size;
        AtomicLong gone = new AtomicLong();
        HttpResponse<InputStream> response;
        try {
            response =
                    send(
                            place,
                            gone::get,
                            request -> {
                                request.header("Content-Type", BYTES);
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
                part = PART; // servers with an unannounced limit just drop the connection
            }
            throw e;
        }
        if (response.statusCode() == TOO_LARGE && length > LEAST_PART && takesParts) {
            RegistryClient.close(response);
            part = Math.max(LEAST_PART, Math.min(PART, length / 4));
            return place;
        }
        if (length < size && isDropped(response, from + length)) {
            RegistryClient.close(response);
            takesParts = false;
            upload.done = 0;
            return begin("");
        }
        URI next = next(response);
        upload.done = from + length;
        upload.place = next;
        return next;
    }

    /**
     * Whether a chunk that ends at {@code end} was refused as a chunk, or accepted but not stored.
     */
    private static boolean isDropped(HttpResponse<?> response, long end) {
        Matcher range = RANGE.matcher(response.headers().firstValue("Range").orElse(""));
        return response.statusCode() == BAD_RANGE
                || response.statusCode() / 100 == 2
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

    private void finish(URI place, String digest) throws IOException {
        String text = place.toString();
        URI whole =
                URI.create(
                        text + (text.indexOf('?') < 0 ? '?' : '&') + "digest=" + encoded(digest));
        HttpResponse<InputStream> response =
                send(
                        whole,
                        () -> 0,
                        request ->
                                request.header("Content-Type", BYTES)
                                        .PUT(HttpRequest.BodyPublishers.noBody()));
        if (response.statusCode() / 100 != 2) {
            throw refusal(response);
        }
        RegistryClient.close(response);
    }

    /**
     * Uploads a manifest.
     *
     * @param version a tag or a digest
     * @return false if the registry does not accept this media type
     */
    public boolean manifest(String version, String type, byte[] document) throws IOException {
        URI uri = access.uri("manifests/" + version);
        return client.withRetries(onProgress -> {
            HttpResponse<InputStream> response =
                    send(
                            uri,
                            () -> 0,
                            request ->
                                    request.header("Content-Type", type)
                                            .PUT(HttpRequest.BodyPublishers.ofByteArray(document)));
            int status = response.statusCode();
            if (status == 415 || status == 400) {
                RegistryClient.close(response);
                return false;
            }
            if (status / 100 != 2) {
                throw refusal(response);
            }
            RegistryClient.close(response);
            return true;
        });
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private String loginRequired(String registry) {
        return "the registry requires a login with write access to %s; run 'docker login %s'"
                .formatted(image.repository(), registry);
    }

    /** Converts an error response during a push to an exception for the user. */
    private IOException refusal(HttpResponse<InputStream> response) {
        Authorization used = access.authorizationOf(response);
        String registry = used == null ? image.registry() : used.scope().registry();
        String trouble = used == null ? "" : used.trouble();
        String login = "'docker login %s'".formatted(registry);
        String text =
                switch (response.statusCode()) {
                    case 401 -> loginRequired(registry);
                    case 403 ->
                            ("the registry denied write access to %s; ask its owner, or log in as"
                                            + " another user with %s")
                                    .formatted(image.repository(), login);
                    case 404, 405 ->
                            "the registry does not accept images for %s; check the name"
                                    .formatted(image.repository());
                    case TOO_LARGE ->
                            ("the registry, or a proxy in front of it, rejects requests of %d KiB;"
                                            + " raise its limit")
                                    .formatted(LEAST_PART >> 10);
                    default -> "";
                };
        if (text.isEmpty()) {
            return access.refusal(response);
        }
        String serverMessage = client.serverMessage(response);
        return new IOException(
                serverMessage.isEmpty()
                        ? text + trouble
                        : text + " (registry message: " + serverMessage + ")" + trouble);
    }

    @Override
    public void close() {
        access.close();
    }

    /** A range of a file that reports how much has been read. */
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
