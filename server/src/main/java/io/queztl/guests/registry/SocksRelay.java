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
 * Leads Java's HTTP client, which knows HTTP proxies only, through a SOCKS proxy (RFC 1928, 1929):
 * an HTTP proxy for CONNECT on the loopback address, for nobody who does not have its {@link
 * #login}. Names are looked up by the SOCKS proxy.
 */
final class SocksRelay implements AutoCloseable {
    private static final int MAX_HEAD_BYTES = 1 << 14;
    private static final int MAX_LOGIN_BYTES = 255;
    private static final int CONNECT_MILLIS = 20_000;
    private static final Pattern HEAD =
            Pattern.compile("CONNECT \\[?([^\\s\\]]{1,255}?)]?:([0-9]{1,5}) HTTP/1\\.1\r\n");

    private final ServerSocket server;
    private final InetSocketAddress proxy;
    private final byte[] user;
    private final byte[] password;
    private final String login;
    private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
    private volatile String trouble = "";

    /**
     * Starts it.
     *
     * @param user for the SOCKS proxy; empty if it is to know none
     */
    SocksRelay(InetSocketAddress proxy, String user, String password) throws IOException {
        this.proxy = proxy;
        this.user = user.getBytes(StandardCharsets.UTF_8);
        this.password = password.getBytes(StandardCharsets.UTF_8);
        if (Math.max(this.user.length, this.password.length) > MAX_LOGIN_BYTES) {
            throw new IOException(
                    "a SOCKS proxy takes names and passwords of up to %d bytes"
                            .formatted(MAX_LOGIN_BYTES));
        }
        byte[] secret = new byte[24];
        new SecureRandom().nextBytes(secret);
        login = "Basic " + Base64.getEncoder().encodeToString(secret);
        server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofVirtual().start(this::accept);
    }

    /** Where it listens. */
    InetSocketAddress address() {
        return (InetSocketAddress) server.getLocalSocketAddress();
    }

    /** What it wants to find in {@code Proxy-Authorization}. */
    String login() {
        return login;
    }

    /** Why the last connection could not be made; empty if there is no such reason. */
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
                Socket there = new Socket()) {
            sockets.add(client);
            sockets.add(there);
            if (server.isClosed()) {
                return;
            }
            DataInputStream in = new DataInputStream(client.getInputStream());
            String head = head(in);
            Matcher to = HEAD.matcher(head);
            if (!to.lookingAt() || !head.contains(": " + login + "\r\n")) {
                answer(client, "403 Forbidden");
                return;
            }
            try {
                connect(there, to.group(1), Integer.parseInt(to.group(2)));
            } catch (IOException e) {
                trouble = String.valueOf(e.getMessage());
                answer(client, "502 Bad Gateway");
                return;
            }
            answer(client, "200 Connected");
            Thread back = Thread.ofVirtual().start(() -> carry(there, client));
            carry(client, there);
            back.join();
        } catch (IOException e) {
            // Whoever has called sees that the connection is gone.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            sockets.removeIf(Socket::isClosed);
        }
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

    private static void carry(Socket from, Socket to) {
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
            // It is of no more use.
        }
    }

    private void connect(Socket socket, String host, int port) throws IOException {
        String name = "the SOCKS proxy %s:%d".formatted(proxy.getHostString(), proxy.getPort());
        if (proxy.isUnresolved()) {
            throw new IOException(
                    "the name of the proxy, %s, is known to no name server"
                            .formatted(proxy.getHostString()));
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
                        "%s does not connect to %s:%d: %s"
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
            throw new IOException(name + " does not answer as one", e);
        }
    }

    private void logIn(DataInputStream in, OutputStream out, String name) throws IOException {
        // The ways to say who one is: not at all, by name and password.
        out.write(user.length == 0 ? new byte[] {5, 1, 0} : new byte[] {5, 2, 0, 2});
        expect(in, 5, name);
        int way = in.readUnsignedByte();
        if (way == 2 && user.length > 0) {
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
                throw new RefusedException(name + " refuses the name and password in https_proxy");
            }
        } else if (way != 0) {
            throw new RefusedException(
                    name
                            + " wants a name and password; put them into https_proxy, as in"
                            + " socks5://NAME:PASSWORD@HOST:PORT");
        }
    }

    private static void expect(DataInputStream in, int version, String name) throws IOException {
        if (in.readUnsignedByte() != version) {
            throw new RefusedException(name + " is none of version 5");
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
            case 3, 4, 6 -> "there is no way there";
            case 5 -> "nobody listens there";
            default -> "it fails with number " + reason;
        };
    }

    /** An answer that is clear. */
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
            // It is of no more use.
        }
        sockets.forEach(SocksRelay::close);
    }
}
