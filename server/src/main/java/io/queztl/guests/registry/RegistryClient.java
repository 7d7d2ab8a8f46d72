package io.queztl.guests.registry;

import io.queztl.api.spec.JsonDocument;
import io.queztl.base.files.Home;
import io.queztl.images.tree.FileTree;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ConnectException;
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
 * Requests to registries and to whom they send one: by proxy, with time limits, again if a failure
 * may pass. What an answer means is the caller's business.
 */
final class RegistryClient implements AutoCloseable {
    private static final Duration CONNECT = Duration.ofSeconds(20);
    private static final int MAX_ERROR_BYTES = 1 << 16;
    private static final int TOO_MANY = 429;

    /** What Java says when a proxy does not let a connection by TLS through. */
    private static final Pattern TUNNEL = Pattern.compile("Tunnel failed, got: ([0-9]+)");

    static {
        // Java does not send a proxy's password in the clear to reach a server by TLS unless told
        // to; every other program does.
        String key = "jdk.http.auth.tunneling.disabledSchemes";
        if (System.getProperty(key) == null) {
            System.setProperty(key, "");
        }
    }

    private static final int MAX_REDIRECTS = 5;

    /** Something that is done again if it fails with a {@link TransientException}. */
    interface Attempt<T extends @Nullable Object> {
        /**
         * Does it.
         *
         * @param moved to be called when enough has come that the count of failures starts anew
         */
        T run(Runnable moved) throws IOException;
    }

    private final HttpClient client;
    private final EnvironmentProxies proxies;
    private final RetryPolicy patience;
    private final Consumer<String> progress;
    private volatile boolean reached;

    RegistryClient(Home home, RetryPolicy patience, Consumer<String> progress) {
        this.patience = patience;
        this.progress = progress;
        proxies = new EnvironmentProxies(home);
        client =
                HttpClient.newBuilder()
                        .connectTimeout(CONNECT)
                        .followRedirects(HttpClient.Redirect.NEVER)
                        .proxy(proxies)
                        .build();
    }

    /** Does something until it works, or has failed too often or for good. */
    <T extends @Nullable Object> T patiently(Attempt<T> attempt) throws IOException {
        int[] failures = {0};
        while (true) {
            try {
                return attempt.run(() -> failures[0] = 0);
            } catch (TransientException e) {
                failures[0]++;
                Duration wait = patience.pause().multipliedBy(1L << failures[0] - 1);
                if (e.waiting().compareTo(wait) > 0) {
                    wait = e.waiting();
                }
                if (failures[0] >= patience.tries() || wait.compareTo(patience.most()) > 0) {
                    throw e;
                }
                progress.accept(
                        "%s; trying again in %d s"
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
     * Where a server sends to: to places of the web only, and not from TLS to none.
     *
     * @param count how often it has done so before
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
            // As bad as the others.
        }
        throw new IOException("the registry redirects to a place that is not followed");
    }

    /** A request to a place, to be completed. */
    HttpRequest.Builder request(URI uri) throws IOException {
        HttpRequest.Builder request = HttpRequest.newBuilder(uri).header("User-Agent", "queztl");
        String login = proxies.authorization(uri);
        return login == null ? request : request.header("Proxy-Authorization", login);
    }

    /**
     * Sends it.
     *
     * @return an answer with whatever status, whose body must be closed
     * @throws TransientException if it may work the next time
     */
    HttpResponse<InputStream> send(HttpRequest request) throws IOException {
        return send(request, () -> 0);
    }

    /**
     * The same for a request that takes long to send.
     *
     * @param sent how many bytes of it have gone; the answer is waited for from the last one on
     */
    HttpResponse<InputStream> send(HttpRequest request, LongSupplier sent) throws IOException {
        URI uri = request.uri();
        CompletableFuture<HttpResponse<InputStream>> future =
                client.sendAsync(request, HttpResponse.BodyHandlers.ofInputStream());
        try {
            for (long before = -1; ; ) {
                try {
                    HttpResponse<InputStream> answer =
                            future.get(patience.silence().toMillis(), TimeUnit.MILLISECONDS);
                    reached = true;
                    return answer;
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
            throw new TransientException(uri.getAuthority() + " does not answer", Duration.ZERO, e);
        } catch (ExecutionException e) {
            throw failure(uri, e.getCause());
        }
    }

    private IOException failure(URI uri, @Nullable Throwable e) {
        String place = uri.getAuthority();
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
                                ? "the proxy refuses to connect to %s (HTTP status %s)"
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
            return tls;
        }
        if (unknown) {
            return new IOException(
                    "the name %s is known to no name server"
                            .formatted(proxy == null ? place : "of the proxy, " + proxy + ","),
                    e);
        }
        if (refused || e instanceof HttpConnectTimeoutException) {
            // A place that never answered is one that was mistyped, or is down.
            String text = (proxy == null ? place : "the proxy " + proxy) + " cannot be reached";
            return reached
                    ? new TransientException(text, Duration.ZERO, e)
                    : new IOException(text, e);
        }
        return new TransientException("the connection to " + place + " broke", Duration.ZERO, e);
    }

    /** An answer's body, which ends with an error if it stalls. */
    InputStream body(HttpResponse<InputStream> answer) {
        return new StallGuard(answer.body(), patience.silence());
    }

    /** Lets go of an answer that is not read. */
    static void close(HttpResponse<InputStream> answer) throws IOException {
        InputStream body = answer.body();
        // There is none if a proxy has refused.
        if (body != null) {
            body.close();
        }
    }

    /**
     * What an answer that is none says to the user; closes it.
     *
     * @param registry whom a login would be for
     */
    IOException refusal(HttpResponse<InputStream> answer, String registry) {
        int status = answer.statusCode();
        String words = words(answer);
        String said = words.isEmpty() ? "" : " (it says: " + words + ")";
        Duration wait = retryAfter(answer);
        String login = "'docker login %s'".formatted(registry);
        return switch (status) {
            case 401 ->
                    new IOException(
                            "the registry has no such image, or wants a login that may read it; "
                                    + login
                                    + " leaves one"
                                    + said);
            case 403 ->
                    new IOException(
                            "the registry does not let this user read it; ask its owner, or log in"
                                    + " as somebody else with "
                                    + login
                                    + said);
            case 404 -> new IOException("the registry has no such image" + said);
            case 407 ->
                    new IOException(
                            "the proxy wants a name and password; put them into https_proxy, as in"
                                    + " http://NAME:PASSWORD@HOST:PORT");
            case TOO_MANY ->
                    new TransientException(
                            "the registry wants fewer requests; "
                                    + (wait.isZero()
                                            ? "try again later"
                                            : "try again in " + shown(wait))
                                    + ", or log in with "
                                    + login
                                    + ", which often allows more"
                                    + said,
                            wait,
                            null);
            case 408, 425, 500, 502, 503, 504 ->
                    new TransientException(
                            "the registry answers with HTTP status " + status + said, wait, null);
            default -> new IOException("the registry answers with HTTP status " + status + said);
        };
    }

    private static String shown(Duration time) {
        return time.toSeconds() < 120 ? time.toSeconds() + " s" : time.toMinutes() + " minutes";
    }

    /** What is asked for by Retry-After: seconds, or a date (RFC 9110, 10.2.3). */
    private static Duration retryAfter(HttpResponse<?> answer) {
        String text = answer.headers().firstValue("Retry-After").orElse("").strip();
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
    String words(HttpResponse<InputStream> answer) {
        if (answer.body() == null) {
            return "";
        }
        try (InputStream in = body(answer)) {
            JsonDocument all = JsonDocument.parse(in.readNBytes(MAX_ERROR_BYTES));
            for (JsonDocument error : all.get("errors").items()) {
                String text = error.get("message").text();
                return FileTree.shown(text.replaceAll("[^ -~]", "?").replaceFirst("[. ]+$", ""));
            }
        } catch (IOException e) {
            // It has no words.
        }
        return "";
    }

    @Override
    public void close() {
        client.shutdownNow();
        proxies.close();
    }
}
