package io.queztl.api.cluster;

import io.queztl.base.CommandException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Where a node listens. It uses {@link #PORTS} consecutive TCP ports.
 *
 * @param host a host name or an IP address, without brackets
 * @param port the first port, for calls between daemons
 */
public record NodeAddress(String host, int port) {
    /** The first port, unless another is given. */
    public static final int DEFAULT_PORT = 7450;

    /** How many ports a node uses. */
    public static final int PORTS = 50;

    private static final int MAX_PORT = 65536 - PORTS;
    private static final Pattern FORM =
            Pattern.compile(
                    "(?:\\[([0-9A-Fa-f:.]{2,45})]|([A-Za-z0-9._-]{1,253}))(?::([0-9]{1,5}))?");

    /** Checks the port. */
    public NodeAddress {
        if (port < 1 || port > MAX_PORT) {
            throw CommandException.usage(
                    "invalid port %d for a node; expected 1 to %d.".formatted(port, MAX_PORT));
        }
    }

    /** Parses {@code HOST}, {@code HOST:PORT} or {@code [IPV6]:PORT}. */
    public static NodeAddress parse(String text) {
        Matcher form = FORM.matcher(text);
        if (!form.matches()) {
            throw CommandException.usage(
                    "invalid node address '%s'; expected HOST or HOST:PORT.".formatted(text));
        }
        return new NodeAddress(
                Objects.requireNonNullElse(form.group(1), form.group(2)),
                form.group(3) == null ? DEFAULT_PORT : Integer.parseInt(form.group(3)));
    }

    /**
     * Resolves a host name for a runner on this host, whose C library cannot read a {@code
     * resolv.conf} or {@code hosts} that was replaced after it was confined. An unknown name is
     * returned unchanged, for the runner to report.
     */
    public static String resolveForRunner(String host) {
        try {
            return InetAddress.getByName(host).getHostAddress();
        } catch (UnknownHostException e) {
            return host;
        }
    }

    /** Resolves the address for calls between daemons. */
    public InetSocketAddress rpc() {
        return new InetSocketAddress(host, port);
    }

    /** Resolves the address of Raft. */
    public InetSocketAddress raft() {
        return new InetSocketAddress(host, port + 1);
    }

    /** Resolves the address of the link process. */
    public InetSocketAddress link() {
        return new InetSocketAddress(host, port + 2);
    }

    /** Returns the first port for migrations and anchors. */
    public int firstMigrationPort() {
        return port + 3;
    }

    /** Returns the last port for migrations and anchors. */
    public int lastMigrationPort() {
        return port + PORTS - 1;
    }

    /** Returns the text that {@link #parse} reads. */
    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
