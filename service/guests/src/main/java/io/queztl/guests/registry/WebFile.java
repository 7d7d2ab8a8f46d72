package io.queztl.guests.registry;

import io.queztl.devices.net.user.UsualReach;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Downloads a file for a guest. The URL may be untrusted, so only addresses that the guest itself
 * could reach are allowed. The address that is checked is the one that is connected to, which
 * Java's own clients do not guarantee.
 */
public final class WebFile {
    private static final int CONNECT_MILLIS = 20_000;
    private static final int SILENCE_MILLIS = 60_000;
    private static final int MAX_LINE = 1 << 16;
    private static final int MAX_HEADERS = 200;
    private static final int MAX_REDIRECTS = 5;

    private WebFile() {}

    /**
     * Downloads a file.
     *
     * @throws IOException if the download fails; the message is a clause that callers complete
     */
    public static void fetch(URI uri, Path target) throws IOException {
        fetch(uri, target, new UsualReach()::has);
    }

    /**
     * Downloads a file that the user has named. Its server may also be on the loopback address, but
     * no other server can redirect there.
     */
    public static void fetchForUser(String url, Path target) throws IOException {
        URI uri;
        try {
            uri = new URI(url);
        } catch (URISyntaxException e) {
            throw new IOException("the URL is invalid (%s)".formatted(e.getReason()), e);
        }
        boolean local = Registry.isLoopback(String.valueOf(uri.getHost()));
        UsualReach usual = new UsualReach();
        fetch(uri, target, address -> local && address.isLoopbackAddress() || usual.has(address));
    }

    static void fetch(URI uri, Path target, Predicate<InetAddress> reached) throws IOException {
        URI next = uri;
        for (int i = 0; next != null; i++) {
            next = step(next, target, reached, i);
        }
    }

    /** Sends one request; returns the redirect target, or null once the file is written. */
    private static @Nullable URI step(
            URI uri, Path target, Predicate<InetAddress> reached, int redirects)
            throws IOException {
        try (Socket socket = connect(uri, reached)) {
            String path = uri.getRawPath().isEmpty() ? "/" : uri.getRawPath();
            String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
            String request =
                    ("GET %s%s HTTP/1.1\r\nHost: %s\r\nUser-Agent: queztl\r\nAccept: */*\r\n"
                                    + "Accept-Encoding: identity\r\nConnection: close\r\n\r\n")
                            .formatted(path, query, uri.getRawAuthority().replaceFirst(".*@", ""));
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            InputStream in = new BufferedInputStream(socket.getInputStream());
            String[] status = line(in).split(" ", 3);
            Map<String, String> headers = headers(in);
            if (status.length < 2 || !status[1].matches("[0-9]{3}")) {
                throw new IOException("%s did not send an HTTP response".formatted(uri.getHost()));
            }
            if (status[1].matches("30[12378]") && redirects < MAX_REDIRECTS) {
                return RegistryClient.redirect(uri, headers.getOrDefault("location", ""), 0);
            }
            if (!status[1].equals("200")) {
                throw new IOException(
                        "%s returned HTTP status %s".formatted(uri.getHost(), status[1]));
            }
            try (OutputStream out = Files.newOutputStream(target)) {
                body(in, headers, out);
            }
            return null;
        }
    }

    private static Socket connect(URI uri, Predicate<InetAddress> reached) throws IOException {
        String host = uri.getHost();
        boolean secure = "https".equalsIgnoreCase(uri.getScheme());
        if (host == null || !secure && !"http".equalsIgnoreCase(uri.getScheme())) {
            throw new IOException("'%s' is not an HTTP or HTTPS URL".formatted(uri));
        }
        InetAddress[] addresses;
        try {
            addresses = InetAddress.getAllByName(host);
        } catch (UnknownHostException e) {
            throw new IOException("cannot resolve %s".formatted(host), e);
        }
        int port = uri.getPort() < 0 ? secure ? 443 : 80 : uri.getPort();
        IOException failure =
                new IOException(
                        "%s is this host, or another address that guests may not reach"
                                .formatted(host));
        for (InetAddress address : addresses) {
            if (!reached.test(address)) {
                continue;
            }
            Socket socket = new Socket();
            try {
                socket.connect(new InetSocketAddress(address, port), CONNECT_MILLIS);
                socket.setSoTimeout(SILENCE_MILLIS);
                return secure ? secured(socket, host, port) : socket;
            } catch (IOException e) {
                socket.close();
                failure =
                        new IOException(
                                "%s cannot be reached (%s)".formatted(host, e.getMessage()), e);
            }
        }
        throw failure;
    }

    private static Socket secured(Socket socket, String host, int port) throws IOException {
        SSLSocketFactory factory = (SSLSocketFactory) SSLSocketFactory.getDefault();
        SSLSocket secure = (SSLSocket) factory.createSocket(socket, host, port, true);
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
