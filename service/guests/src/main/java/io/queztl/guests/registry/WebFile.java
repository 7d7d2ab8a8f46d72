package io.queztl.guests.registry;

import io.queztl.base.files.Home;
import io.queztl.devices.net.user.UsualReach;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Downloads a file for a guest. The URL may be untrusted, so only addresses that the guest itself
 * could reach are allowed. The address that is checked is the one that is connected to, which
 * Java's own clients do not guarantee. A proxy resolves names itself, so there the check covers
 * only the names that this host can resolve.
 */
public final class WebFile {
    private static final int CONNECT_MILLIS = 20_000;
    private static final int SILENCE_MILLIS = 60_000;
    private static final int MAX_LINE = 1 << 16;
    private static final int MAX_HEADERS = 200;
    private static final int MAX_REDIRECTS = 5;
    private static final long SPACE_CHECK_BYTES = 16 << 20;
    private static final long FREE_BYTES = 512 << 20;

    private final WebSettings settings;
    private final RegistryClient client;
    private final URI first;
    private final Path target;
    private final long maxBytes;
    private final Predicate<InetAddress> reached;

    private WebFile(
            WebSettings settings,
            RegistryClient client,
            URI first,
            Path target,
            long maxBytes,
            Predicate<InetAddress> reached) {
        this.settings = settings;
        this.client = client;
        this.first = first;
        this.target = target;
        this.maxBytes = maxBytes;
        this.reached = reached;
    }

    /**
     * Downloads a file. A login in the URL goes only to that URL's server.
     *
     * @throws IOException if the download fails; the message is a clause that callers complete
     */
    public static void fetch(URI uri, Path target, long maxBytes, Home home) throws IOException {
        fetch(uri, target, maxBytes, home, new UsualReach()::has);
    }

    /**
     * Downloads a file that the user has named. Its server may also be on the loopback address, but
     * no other server can redirect there.
     */
    public static void fetchForUser(String url, Path target, long maxBytes, Home home)
            throws IOException {
        URI uri;
        try {
            uri = new URI(url);
        } catch (URISyntaxException e) {
            throw new IOException("the URL is invalid (%s)".formatted(e.getReason()), e);
        }
        boolean local = Registry.isLoopback(String.valueOf(uri.getHost()));
        UsualReach usual = new UsualReach();
        fetch(
                uri,
                target,
                maxBytes,
                home,
                address -> local && address.isLoopbackAddress() || usual.has(address));
    }

    static void fetch(
            URI uri, Path target, long maxBytes, Home home, Predicate<InetAddress> reached)
            throws IOException {
        if (uri.getHost() == null || !String.valueOf(uri.getScheme()).matches("(?i)https?")) {
            throw new IOException(
                    "'%s' is not an HTTP or HTTPS URL".formatted(withoutLogin(uri.toString())));
        }
        WebSettings settings = new WebSettings(home);
        try (RegistryClient client =
                new RegistryClient(settings, null, RetryPolicy.DEFAULT, _ -> {})) {
            WebFile file = new WebFile(settings, client, uri, target, maxBytes, reached);
            URI next = uri;
            for (int i = 0; next != null; i++) {
                URI plain = URI.create(withoutLogin(next.toString()));
                next =
                        client.isProxied(plain)
                                ? file.throughProxy(plain, i)
                                : file.directly(plain, i);
            }
        }
    }

    /** Returns a URL without its user name and password. */
    public static String withoutLogin(String url) {
        return url.replaceFirst("^([A-Za-z]+://)[^/?#]*@", "$1");
    }

    private Map<String, String> requestHeaders(URI uri) {
        Map<String, String> headers =
                new TreeMap<>(Map.of("Accept", "*/*", "Accept-Encoding", "identity"));
        String login = first.getUserInfo();
        if (login != null && RegistryClient.isSameServer(first, uri)) {
            byte[] bytes =
                    (login.contains(":") ? login : login + ":").getBytes(StandardCharsets.UTF_8);
            headers.put("Authorization", "Basic " + Base64.getEncoder().encodeToString(bytes));
        }
        return headers;
    }

    /** Sends one request; returns the redirect target, or null once the file is written. */
    private @Nullable URI throughProxy(URI uri, int redirects) throws IOException {
        try {
            if (!Arrays.stream(InetAddress.getAllByName(uri.getHost())).allMatch(reached)) {
                throw forbidden(uri);
            }
        } catch (UnknownHostException e) {
            // Behind a proxy, hosts often cannot resolve names of the internet.
        }
        HttpRequest.Builder request = client.request(uri).version(HttpClient.Version.HTTP_1_1);
        requestHeaders(uri).forEach(request::header);
        HttpResponse<InputStream> response = client.send(request.build());
        if (response.statusCode() != 200) {
            RegistryClient.close(response);
            String location = response.headers().firstValue("Location").orElse("");
            return redirect(uri, "" + response.statusCode(), location, redirects);
        }
        try (InputStream in = client.body(response);
                OutputStream out = open()) {
            long _ = in.transferTo(out);
        }
        return null;
    }

    /** Like {@link #throughProxy}. */
    private @Nullable URI directly(URI uri, int redirects) throws IOException {
        try (Socket socket = connect(uri)) {
            String path = uri.getRawPath().isEmpty() ? "/" : uri.getRawPath();
            String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
            StringBuilder request =
                    new StringBuilder(
                            "GET %s%s HTTP/1.1\r\nHost: %s\r\n"
                                    .formatted(path, query, uri.getRawAuthority()));
            requestHeaders(uri)
                    .forEach((name, value) -> request.append(name + ": " + value + "\r\n"));
            request.append("User-Agent: queztl\r\nConnection: close\r\n\r\n");
            socket.getOutputStream().write(request.toString().getBytes(StandardCharsets.US_ASCII));
            InputStream in = new BufferedInputStream(socket.getInputStream());
            String[] status = line(in).split(" ", 3);
            Map<String, String> headers = headers(in);
            if (status.length < 2 || !status[1].matches("[0-9]{3}")) {
                throw new IOException("%s did not send an HTTP response".formatted(uri.getHost()));
            }
            if (!status[1].equals("200")) {
                return redirect(uri, status[1], headers.getOrDefault("location", ""), redirects);
            }
            try (OutputStream out = open()) {
                body(in, headers, out);
            }
            return null;
        } catch (SSLException e) {
            throw settings.explain(uri, e);
        }
    }

    /** Returns where a response without the file points to, or fails. */
    private static URI redirect(URI uri, String status, String location, int redirects)
            throws IOException {
        if (status.matches("30[12378]") && redirects < MAX_REDIRECTS) {
            return RegistryClient.redirect(uri, location, 0);
        }
        throw new IOException("%s returned HTTP status %s".formatted(uri.getHost(), status));
    }

    /** Opens the target, for at most the allowed bytes. */
    private OutputStream open() throws IOException {
        return new FilterOutputStream(Files.newOutputStream(target)) {
            private long written;

            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                written += length;
                if (written > maxBytes) {
                    throw new IOException(
                            "the download is larger than the limit of %d MiB"
                                    .formatted(maxBytes >> 20));
                }
                if (written % SPACE_CHECK_BYTES < length
                        && target.toFile().getUsableSpace() < FREE_BYTES) {
                    throw new IOException(
                            "the download does not fit on the disk of " + target.getParent());
                }
                out.write(bytes, start, length);
            }
        };
    }

    private static IOException forbidden(URI uri) {
        return new IOException(
                "%s is this host, or another address that guests may not reach"
                        .formatted(uri.getHost()));
    }

    private Socket connect(URI uri) throws IOException {
        String host = uri.getHost();
        InetAddress[] addresses;
        try {
            addresses = InetAddress.getAllByName(host);
        } catch (UnknownHostException e) {
            throw new IOException("cannot resolve %s".formatted(host), e);
        }
        IOException failure = forbidden(uri);
        for (InetAddress address : addresses) {
            if (!reached.test(address)) {
                continue;
            }
            Socket socket = new Socket();
            try {
                socket.connect(
                        new InetSocketAddress(address, RegistryClient.port(uri)), CONNECT_MILLIS);
                socket.setSoTimeout(SILENCE_MILLIS);
                return uri.getScheme().equalsIgnoreCase("https") ? secured(socket, uri) : socket;
            } catch (SSLException e) {
                socket.close();
                throw e;
            } catch (IOException e) {
                socket.close();
                failure =
                        new IOException(
                                "%s cannot be reached (%s)".formatted(host, e.getMessage()), e);
            }
        }
        throw failure;
    }

    private Socket secured(Socket socket, URI uri) throws IOException {
        SSLSocketFactory factory = settings.tls(uri, null).getSocketFactory();
        SSLSocket secure =
                (SSLSocket) factory.createSocket(socket, uri.getHost(), socket.getPort(), true);
        SSLParameters parameters = secure.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        secure.setSSLParameters(parameters);
        secure.startHandshake();
        return secure;
    }

    private static String line(InputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int c = in.read(); c != '\n'; c = in.read()) {
            if (c < 0 || line.length() == MAX_LINE) {
                throw new EOFException("the response headers are truncated or too long");
            }
            line.append((char) c);
        }
        return line.toString().strip();
    }

    private static Map<String, String> headers(InputStream in) throws IOException {
        Map<String, String> headers = new TreeMap<>();
        for (int i = 0; i < MAX_HEADERS; i++) {
            String line = line(in);
            if (line.isEmpty()) {
                return headers;
            }
            int colon = line.indexOf(':');
            if (colon > 0) {
                headers.put(
                        line.substring(0, colon).toLowerCase(Locale.ROOT),
                        line.substring(colon + 1).strip());
            }
        }
        throw new IOException("the response has too many headers");
    }

    /** A body of a known length, in chunks, or until the end (RFC 9112, 6). */
    private static void body(InputStream in, Map<String, String> headers, OutputStream out)
            throws IOException {
        if (headers.getOrDefault("transfer-encoding", "").equalsIgnoreCase("chunked")) {
            for (long size = chunk(in); size > 0; size = chunk(in)) {
                copy(in, size, out);
                String _ = line(in);
            }
            return;
        }
        String length = headers.getOrDefault("content-length", "");
        if (length.matches("[0-9]{1,18}")) {
            copy(in, Long.parseLong(length), out);
        } else {
            long _ = in.transferTo(out);
        }
    }

    private static long chunk(InputStream in) throws IOException {
        String size = line(in).replaceFirst("[; ].*", "");
        if (!size.matches("[0-9A-Fa-f]{1,15}")) {
            throw new IOException("the response has an invalid chunk size");
        }
        return Long.parseLong(size, 16);
    }

    private static void copy(InputStream in, long bytes, OutputStream out) throws IOException {
        byte[] buffer = new byte[1 << 16];
        for (long left = bytes; left > 0; ) {
            int n = in.read(buffer, 0, (int) Math.min(buffer.length, left));
            if (n < 0) {
                throw new EOFException("the connection broke during the download");
            }
            out.write(buffer, 0, n);
            left -= n;
        }
    }
}
