package io.queztl.guests.registry;

import io.queztl.base.json.JsonObject;
import io.queztl.images.tree.FileTree;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
import java.net.ProxySelector;
import java.net.SocketException;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.UnresolvedAddressException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP client for registries and their redirect targets, with proxies, timeouts and retries.
 * Callers interpret the responses.
 */
final class RegistryClient implements AutoCloseable {
    private static final Duration CONNECT = Duration.ofSeconds(20);
    private static final int MAX_ERROR_BYTES = 1 << 16;
    private static final int TOO_MANY = 429;

    /** Java's message when a proxy refuses a TLS tunnel. */
    private static final Pattern TUNNEL = Pattern.compile("Tunnel failed, got: ([0-9]+)");

    static {
        // Unlike other programs, Java by default does not send Basic credentials to a proxy for a
        // TLS tunnel.
        String key = "jdk.http.auth.tunneling.disabledSchemes";
        if (System.getProperty(key) == null) {
            System.setProperty(key, "");
        }
    }

    private static final int MAX_REDIRECTS = 5;

    /** An action that is retried if it fails with a {@link TransientException}. */
    interface Attempt<T extends @Nullable Object> {
        /**
         * Makes one attempt.
         *
         * @param onProgress call it after enough progress to reset the failure count
         */
        T run(Runnable onProgress) throws IOException;
    }

    /** One for each server, because each has its own certificates. */
    private final Map<String, HttpClient> clients = new HashMap<>();

    private final OtherAddresses others = new OtherAddresses();
    private final WebSettings settings;
    private final @Nullable URI registry;
    private final EnvironmentProxies proxies;
    private final RetryPolicy retryPolicy;
    private final Consumer<String> progress;
    private volatile boolean reached;
    private boolean closed;

    /**
     * @param registry the registry that the requests are for; null for other downloads
     */
    RegistryClient(
            WebSettings settings,
            @Nullable URI registry,
            RetryPolicy retryPolicy,
            Consumer<String> progress) {
        this.settings = settings;
        this.registry = registry;
        this.retryPolicy = retryPolicy;
        this.progress = progress;
        proxies = settings.proxies();
    }

    private synchronized HttpClient client(URI uri, @Nullable ProxyRelay relay) throws IOException {
        if (closed) {
            throw new IOException("interrupted");
        }
        String server = uri.getScheme().equals("http") ? "" : uri.getHost() + ":" + port(uri);
        server += relay == null ? "" : " by " + relay.address();
        HttpClient client = clients.get(server);
        if (client == null) {
            client =
                    HttpClient.newBuilder()
                            .connectTimeout(CONNECT)
                            .followRedirects(HttpClient.Redirect.NEVER)
                            .proxy(relay == null ? proxies : ProxySelector.of(relay.address()))
                            .sslContext(settings.tls(uri, registry))
                            .build();
            clients.put(server, client);
        }
        return client;
    }

    /** Returns a URI's port, or else its scheme's. */
    static int port(URI uri) {
        return uri.getPort() >= 0
                ? uri.getPort()
                : "https".equalsIgnoreCase(uri.getScheme()) ? 443 : 80;
    }

    /**
     * Whether a request may carry the credentials of a server: it goes to the same host and port,
     * and is no less secure.
     */
    static boolean isSameServer(URI server, URI request) {
        boolean upgraded =
                server.getScheme().equalsIgnoreCase("http") && request.getScheme().equals("https");
        return server.getHost().equalsIgnoreCase(request.getHost())
                && (upgraded
                        ? server.getPort() == request.getPort()
                        : server.getScheme().equalsIgnoreCase(request.getScheme())
                                && port(server) == port(request));
    }

    /** Whether requests for a URI go to a proxy. */
    boolean isProxied(URI uri) throws IOException {
        String _ = proxies.authorization(uri); // fails if the proxy is unusable
        return proxies.name(uri) != null;
    }

    /** Retries an action until it succeeds, fails permanently, or has failed too often. */
    <T extends @Nullable Object> T withRetries(Attempt<T> attempt) throws IOException {
        int[] failures = {0};
        while (true) {
            try {
                return attempt.run(() -> failures[0] = 0);
            } catch (TransientException e) {
                failures[0]++;
                Duration wait = retryPolicy.pause().multipliedBy(1L << failures[0] - 1);
                if (e.waiting().compareTo(wait) > 0) {
                    wait = e.waiting();
                }
                if (failures[0] >= retryPolicy.tries() || wait.compareTo(retryPolicy.most()) > 0) {
                    throw e;
                }
                progress.accept(
                        "%s; retrying in %d s"
                                .formatted(e.getMessage(), Math.max(1, wait.toSeconds())));
                sleep(wait);
            }
        }
    }

    private static void sleep(Duration time) throws IOException {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /**
     * Resolves a redirect. Only HTTP(S) targets are allowed, and no downgrade from TLS.
     *
     * @param count the number of earlier redirects
     */
    static URI redirect(URI from, String location, int count) throws IOException {
        try {
            URI next = from.resolve(location);
            boolean secure = "https".equals(next.getScheme());
            boolean plain = "http".equals(next.getScheme()) && "http".equals(from.getScheme());
            if (count < MAX_REDIRECTS && (secure || plain) && next.getHost() != null) {
                return next;
            }
        } catch (IllegalArgumentException e) {
            // Rejected below.
        }
        throw new IOException("the registry redirected to an unsafe or invalid URL, or too often");
    }

    /**
     * Returns where a response sends its request; null if it is no redirect. Closes it on failure.
     *
     * @param count the number of earlier redirects
     */
    static @Nullable URI target(HttpResponse<InputStream> response, int count) throws IOException {
        String location = response.headers().firstValue("Location").orElse(null);
        // Status 303 names a result to read, not a place to repeat a write.
        boolean repeatable =
                response.statusCode() != 303 || response.request().method().matches("GET|HEAD");
        if (response.statusCode() / 100 != 3 || location == null || !repeatable) {
            return null;
        }
        try {
            return redirect(response.uri(), location, count);
        } catch (IOException e) {
            close(response);
            throw e;
        }
    }

    /** Starts a request with the common headers. */
    HttpRequest.Builder request(URI uri) throws IOException {
        HttpRequest.Builder request = HttpRequest.newBuilder(uri).header("User-Agent", "queztl");
        String login = proxies.authorization(uri);
        return login == null ? request : request.header("Proxy-Authorization", login);
    }

    /**
     * Sends a request.
     *
     * @return a response of any status, whose body must be closed
     * @throws TransientException if a retry may succeed
     */
    HttpResponse<InputStream> send(HttpRequest request) throws IOException {
        return send(request, () -> 0);
    }

    /**
     * Sends a request with a large body.
     *
     * @param sent the bytes sent so far; the response timeout runs from the last byte
     */
    HttpResponse<InputStream> send(HttpRequest request, LongSupplier sent) throws IOException {
        URI uri = request.uri();
        ProxyRelay relay = others.relay(uri, port(uri));
        HttpRequest routed =
                relay == null
                        ? request
                        : HttpRequest.newBuilder(request, (_, _) -> true)
                                .version(HttpClient.Version.HTTP_1_1)
                                .header("Proxy-Authorization", relay.login())
                                .build();
        CompletableFuture<HttpResponse<InputStream>> future =
                client(uri, relay).sendAsync(routed, HttpResponse.BodyHandlers.ofInputStream());
        try {
            for (long before = -1; ; ) {
                try {
                    HttpResponse<InputStream> response =
                            future.get(retryPolicy.silence().toMillis(), TimeUnit.MILLISECONDS);
                    reached = true;
                    return response;
                } catch (TimeoutException e) {
                    long now = sent.getAsLong();
                    if (now == Math.max(before, 0)) {
                        throw e;
                    }
                    before = now;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            future.cancel(true);
            throw new IOException("interrupted", e);
        } catch (TimeoutException e) {
            future.cancel(true);
            throw new TransientException(
                    uri.getAuthority().replaceFirst(".*@", "") + " is not responding",
                    Duration.ZERO,
                    e);
        } catch (ExecutionException e) {
            if (relay == null
                    && OtherAddresses.isUnreachable(e.getCause())
                    && !isProxied(uri)
                    && others.find(uri, port(uri))) {
                return send(request, sent);
            }
            throw failure(uri, e.getCause());
        }
    }

    private IOException failure(URI uri, @Nullable Throwable e) {
        String place = uri.getAuthority().replaceFirst(".*@", "");
        String proxy = proxies.name(uri);
        boolean unknown = false;
        boolean refused = false;
        boolean broken = false;
        SSLException tls = null;
        for (Throwable each = e; each != null; each = each.getCause()) {
            Matcher tunnel = TUNNEL.matcher(each.getMessage() + "");
            if (tunnel.matches()) {
                String trouble = proxies.trouble(uri);
                return new IOException(
                        trouble.isEmpty()
                                ? "the proxy refused to connect to %s (HTTP status %s)"
                                        .formatted(place, tunnel.group(1))
                                : trouble,
                        e);
            }
        }
        for (Throwable each = e; each != null; each = each.getCause()) {
            unknown |=
                    each instanceof UnresolvedAddressException
                            || each instanceof UnknownHostException;
            refused |= each instanceof ConnectException;
            broken |= each instanceof EOFException || each instanceof SocketException;
            tls = each instanceof SSLException s ? s : tls;
        }
        if (tls != null && !broken) {
            return settings.explain(uri, tls);
        }
        if (unknown) {
            return new IOException(
                    "cannot resolve %s".formatted(proxy == null ? place : "the proxy " + proxy), e);
        }
        if (refused || e instanceof HttpConnectTimeoutException) {
            // A server that has never answered is mistyped or down, so do not retry.
            String text = (proxy == null ? place : "the proxy " + proxy) + " cannot be reached";
            return reached
                    ? new TransientException(text, Duration.ZERO, e)
                    : new IOException(text, e);
        }
        return new TransientException("the connection to " + place + " broke", Duration.ZERO, e);
    }

    /** Returns a response's body, which fails if it stalls. */
    InputStream body(HttpResponse<InputStream> response) {
        return new StallGuard(response.body(), retryPolicy.silence());
    }

    /** Discards an unread response. */
    static void close(HttpResponse<InputStream> response) throws IOException {
        InputStream body = response.body();
        // There is no body if a proxy refused the request.
        if (body != null) {
            body.close();
        }
    }

    /**
     * Converts an error response to an exception for the user, and closes it.
     *
     * @param registry the registry to name in a login hint
     */
    IOException refusal(HttpResponse<InputStream> response, String registry) {
        int status = response.statusCode();
        String serverMessage = serverMessage(response);
        String suffix = serverMessage.isEmpty() ? "" : " (registry message: " + serverMessage + ")";
        Duration wait = retryAfter(response);
        String login = "'docker login %s'".formatted(registry);
        return switch (status) {
            case 401 ->
                    new NoSuchImageException(
                            "the registry has no such image, or requires a login to read it; run "
                                    + login
                                    + suffix);
            case 403 ->
                    new NoSuchImageException(
                            "the registry denied read access; ask the image's owner, or log in as"
                                    + " another user with "
                                    + login
                                    + suffix);
            case 404 -> new NoSuchImageException("the registry has no such image" + suffix);
            case 407 ->
                    new IOException(
                            "the proxy requires a user name and password; put them in https_proxy,"
                                    + " as in http://NAME:PASSWORD@HOST:PORT");
            case TOO_MANY ->
                    new TransientException(
                            "the registry's rate limit was reached; "
                                    + (wait.isZero()
                                            ? "try again later"
                                            : "try again in " + shown(wait))
                                    + ", or log in with "
                                    + login
                                    + ", which often raises the limit"
                                    + suffix,
                            wait,
                            null);
            case 408, 425, 500, 502, 503, 504 ->
                    new TransientException(
                            "the registry returned HTTP status " + status + suffix, wait, null);
            default -> new IOException("the registry returned HTTP status " + status + suffix);
        };
    }

    private static String shown(Duration time) {
        return time.toSeconds() < 120 ? time.toSeconds() + " s" : time.toMinutes() + " minutes";
    }

    /** Parses Retry-After: seconds, or a date (RFC 9110, 10.2.3). */
    private static Duration retryAfter(HttpResponse<?> response) {
        String text = response.headers().firstValue("Retry-After").orElse("").strip();
        try {
            Duration wait =
                    text.matches("[0-9]{1,9}")
                            ? Duration.ofSeconds(Long.parseLong(text))
                            : Duration.between(
                                    Instant.now(),
                                    ZonedDateTime.parse(
                                            text, DateTimeFormatter.RFC_1123_DATE_TIME));
            return wait.isNegative() ? Duration.ZERO : wait;
        } catch (DateTimeException e) {
            return Duration.ZERO;
        }
    }

    /** The registry's own message (OCI distribution specification, "Error Codes"). */
    String serverMessage(HttpResponse<InputStream> response) {
        if (response.body() == null) {
            return "";
        }
        try (InputStream in = body(response)) {
            JsonObject all = JsonObject.parseDocument(in.readNBytes(MAX_ERROR_BYTES));
            for (JsonObject error : all.objects("errors")) {
                String text = error.text("message");
                return FileTree.shown(text.replaceAll("[^ -~]", "?").replaceFirst("[. ]+$", ""));
            }
        } catch (IOException e) {
            // The response has no readable message.
        }
        return "";
    }

    @Override
    public synchronized void close() {
        closed = true;
        clients.values().forEach(HttpClient::shutdownNow);
        proxies.close();
        others.close();
    }
}
