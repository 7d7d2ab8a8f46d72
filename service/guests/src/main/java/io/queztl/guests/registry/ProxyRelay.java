package io.queztl.guests.registry;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Connects Java's HTTP client to what it cannot reach by itself: a SOCKS proxy (RFC 1928, 1929),
 * which also resolves names, or a certain address of a server. It is an HTTP proxy on the loopback
 * address that requires its {@link #login}.
 */
final class ProxyRelay implements AutoCloseable {
    private static final int MAX_HEAD_BYTES = 1 << 14;
    private static final int MAX_LOGIN_BYTES = 255;
    private static final int CONNECT_MILLIS = 20_000;
    private static final Pattern HEAD =
            Pattern.compile("CONNECT \\[?([^\\s\\]]{1,255}?)]?:([0-9]{1,5}) HTTP/1\\.1\r\n");

    private static final Pattern PLAIN =
            Pattern.compile("^([A-Z]+) http://[^/ ]+(/\\S* HTTP/1\\.1\r\n)");

    private final ServerSocket server;

    /** Whether {@link #proxy} is the server itself. */
    private final boolean direct;

    private final InetSocketAddress proxy;
    private final byte[] user;
    private final byte[] password;
    private final String login;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private volatile String trouble = "";

    /**
     * Starts a relay to a SOCKS proxy.
     *
     * @param user for the SOCKS proxy; empty for no authentication
     */
    ProxyRelay(InetSocketAddress proxy, String user, String password) throws IOException {
        this(proxy, user, password, false);
    }

    /** Starts a relay that sends every request to one address. */
    ProxyRelay(InetSocketAddress server) throws IOException {
        this(server, "", "", true);
    }

    private ProxyRelay(InetSocketAddress proxy, String user, String password, boolean direct)
            throws IOException {
        this.direct = direct;
        this.proxy = proxy;
        this.user = user.getBytes(StandardCharsets.UTF_8);
        this.password = password.getBytes(StandardCharsets.UTF_8);
        if (Math.max(this.user.length, this.password.length) > MAX_LOGIN_BYTES) {
            throw new IOException(
                    "a SOCKS proxy's user name and password are limited to %d bytes each"
                            .formatted(MAX_LOGIN_BYTES));
        }
        byte[] secret = new byte[24];
        new SecureRandom().nextBytes(secret);
        login = "Basic " + Base64.getEncoder().encodeToString(secret);
        server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofVirtual().start(this::accept);
    }

    /** Returns the listening address. */
    InetSocketAddress address() {
        return (InetSocketAddress) server.getLocalSocketAddress();
    }

    /** Returns the required {@code Proxy-Authorization} value. */
    String login() {
        return login;
    }

    /** Returns why the last connection failed; empty if unknown. */
    String trouble() {
        return trouble;
    }

    private void accept() {
        while (true) {
            try {
                Socket client = server.accept();
                Thread.ofVirtual().start(() -> serve(client));
            } catch (IOException e) {
                // Closed.
                return;
            }
        }
    }

    private void serve(Socket client) {
        try (client;
                Socket upstream = new Socket()) {
            sockets.add(client);
            sockets.add(upstream);
            if (server.isClosed()) {
                return;
            }
            DataInputStream in = new DataInputStream(client.getInputStream());
            String head = head(in);
            Matcher to = HEAD.matcher(head);
            boolean tunnel = to.lookingAt();
            if (!(tunnel || direct && PLAIN.matcher(head).lookingAt())
                    || !head.contains(": " + login + "\r\n")) {
                answer(client, "403 Forbidden");
                return;
            }
            try {
                if (direct) {
                    upstream.connect(proxy, CONNECT_MILLIS);
                } else {
                    connect(upstream, to.group(1), Integer.parseInt(to.group(2)));
                }
            } catch (IOException e) {
                trouble = String.valueOf(e.getMessage());
                answer(client, "502 Bad Gateway");
                return;
            }
            if (tunnel) {
                answer(client, "200 Connected");
            } else {
                upstream.getOutputStream().write(forServer(head));
            }
            Thread back = Thread.ofVirtual().start(() -> relay(upstream, client));
            relay(client, upstream);
            back.join();
        } catch (IOException e) {
            // The client sees the closed connection.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            sockets.removeIf(Socket::isClosed);
        }
    }

    /** Rewrites a request for a proxy. A second one on its connection would not be rewritten. */
    private static byte[] forServer(String head) {
        return PLAIN.matcher(head)
                .replaceFirst("$1 $2Connection: close\r\n")
                .replaceAll("(?im)^Proxy-Authorization:.*\r\n", "")
                .getBytes(StandardCharsets.ISO_8859_1);
    }

    private static String head(DataInputStream in) throws IOException {
        StringBuilder head = new StringBuilder();
        while (head.indexOf("\r\n\r\n") < 0) {
            if (head.length() >= MAX_HEAD_BYTES) {
                throw new IOException("too long");
            }
            head.append((char) in.readUnsignedByte());
        }
        return head.toString();
    }

    private static void answer(Socket client, String status) throws IOException {
        String end = status.startsWith("200") ? "\r\n\r\n" : "\r\nContent-Length: 0\r\n\r\n";
        client.getOutputStream()
                .write(("HTTP/1.1 " + status + end).getBytes(StandardCharsets.US_ASCII));
    }

    private static void relay(Socket from, Socket to) {
        try {
            from.getInputStream().transferTo(to.getOutputStream());
            to.shutdownOutput();
        } catch (IOException e) {
            close(from);
            close(to);
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is no longer needed.
        }
    }

    private void connect(Socket socket, String host, int port) throws IOException {
        String name = "the SOCKS proxy %s:%d".formatted(proxy.getHostString(), proxy.getPort());
        if (proxy.isUnresolved()) {
            throw new IOException("cannot resolve the proxy %s".formatted(proxy.getHostString()));
        }
        try {
            socket.connect(proxy, CONNECT_MILLIS);
        } catch (IOException e) {
            throw new IOException(name + " cannot be reached", e);
        }
        try {
            socket.setSoTimeout(CONNECT_MILLIS);
            DataInputStream in = new DataInputStream(socket.getInputStream());
            OutputStream out = socket.getOutputStream();
            logIn(in, out, name);
            out.write(request(host, port));
            expect(in, 5, name);
            int reason = in.readUnsignedByte();
            if (reason != 0) {
                throw new RefusedException(
                        "%s could not connect to %s:%d: %s"
                                .formatted(name, host, port, shown(reason)));
            }
            in.readByte();
            int length =
                    switch (in.readUnsignedByte()) {
                        case 1 -> 4;
                        case 3 -> in.readUnsignedByte();
                        case 4 -> 16;
                        default -> throw new EOFException();
                    };
            in.readFully(new byte[length + 2]);
            socket.setSoTimeout(0);
        } catch (RefusedException e) {
            throw e;
        } catch (IOException e) {
            throw new IOException(name + " did not send a valid SOCKS reply", e);
        }
    }

    private void logIn(DataInputStream in, OutputStream out, String name) throws IOException {
        // Offer authentication methods: none, and user name with password.
        out.write(user.length == 0 ? new byte[] {5, 1, 0} : new byte[] {5, 2, 0, 2});
        expect(in, 5, name);
        int method = in.readUnsignedByte();
        if (method == 2 && user.length > 0) {
            out.write(
                    ByteBuffer.allocate(3 + user.length + password.length)
                            .put((byte) 1)
                            .put((byte) user.length)
                            .put(user)
                            .put((byte) password.length)
                            .put(password)
                            .array());
            expect(in, 1, name);
            if (in.readUnsignedByte() != 0) {
                throw new RefusedException(
                        name + " rejected the user name and password in https_proxy");
            }
        } else if (method != 0) {
            throw new RefusedException(
                    name
                            + " requires a user name and password; put them in https_proxy, as in"
                            + " socks5://NAME:PASSWORD@HOST:PORT");
        }
    }

    private static void expect(DataInputStream in, int version, String name) throws IOException {
        if (in.readUnsignedByte() != version) {
            throw new RefusedException(name + " does not speak SOCKS version 5");
        }
    }

    private static byte[] request(String host, int port) {
        byte[] place;
        byte kind;
        try {
            place = InetAddress.ofLiteral(host).getAddress();
            kind = (byte) (place.length == 4 ? 1 : 4);
        } catch (IllegalArgumentException e) {
            byte[] text = host.getBytes(StandardCharsets.US_ASCII);
            place = ByteBuffer.allocate(text.length + 1).put((byte) text.length).put(text).array();
            kind = 3;
        }
        return ByteBuffer.allocate(6 + place.length)
                .put(new byte[] {5, 1, 0, kind})
                .put(place)
                .putShort((short) port)
                .array();
    }

    private static String shown(int reason) {
        return switch (reason) {
            case 2 -> "its rules forbid it";
            case 3, 4, 6 -> "host unreachable";
            case 5 -> "connection refused";
            default -> "error code " + reason;
        };
    }

    /** An explicit refusal by the proxy. */
    private static final class RefusedException extends IOException {
        private static final long serialVersionUID = 1;

        RefusedException(String message) {
            super(message);
        }
    }

    @Override
    public void close() {
        try {
            server.close();
        } catch (IOException e) {
            // The socket is no longer needed.
        }
        sockets.forEach(ProxyRelay::close);
    }
}
