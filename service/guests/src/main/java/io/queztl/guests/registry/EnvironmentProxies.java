package io.queztl.guests.registry;

import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The proxies that {@code https_proxy}, {@code http_proxy} and {@code no_proxy} name. */
final class EnvironmentProxies extends ProxySelector implements AutoCloseable {
    private static final Pattern PROXY =
            Pattern.compile(
                    "(?:([A-Za-z][A-Za-z0-9+.-]*)://)?(?:(.*)@)?"
                            + "(\\[[0-9A-Fa-f:.]+]|[^:/@\\s]+)(?::([0-9]{1,5}))?(?:/.*)?");
    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,3}(\\.[0-9]{1,3}){3}|[^.]*:.*");
    private static final int HTTP_PORT = 80;
    private static final int SOCKS_PORT = 1080;

    private final Home home;
    private final Map<String, ProxyRelay> relays = new HashMap<>();

    /**
     * The route to a server.
     *
     * @param login the proxy credentials, encoded for a header; null if there are none
     * @param name the proxy's address for messages; null without a proxy
     * @param relay the relay between Java and a SOCKS proxy, if any
     */
    private record Route(
            Proxy proxy,
            @Nullable Secret login,
            @Nullable String name,
            @Nullable ProxyRelay relay) {
        static final Route DIRECT = new Route(Proxy.NO_PROXY, null, null, null);
    }

    EnvironmentProxies(Home home) {
        this.home = home;
    }

    private String value(String name) {
        String lower = home.environment().getOrDefault(name, "").strip();
        return lower.isEmpty()
                ? home.environment().getOrDefault(name.toUpperCase(Locale.ROOT), "").strip()
                : lower;
    }

    private Route route(URI uri) throws IOException {
        String name = uri.getScheme().toLowerCase(Locale.ROOT) + "_proxy";
        String text = value(name);
        if (text.isEmpty() || isDirect(uri)) {
            return Route.DIRECT;
        }
        Matcher m = PROXY.matcher(text);
        String scheme =
                !m.matches() || m.group(1) == null ? "http" : m.group(1).toLowerCase(Locale.ROOT);
        // SOCKS carries only connections, which is what a TLS client asks of a proxy.
        boolean socks = scheme.matches("socks5h?") && uri.getScheme().equals("https");
        int port = -1;
        if (m.matches()) {
            String number = m.group(4);
            port = number != null ? Integer.parseInt(number) : socks ? SOCKS_PORT : HTTP_PORT;
        }
        if (port < 0 || port > 0xffff) {
            // The value is not shown: it may contain a password.
            throw new IOException(
                    "invalid proxy address in the variable %s; expected http://HOST:PORT"
                            .formatted(name));
        }
        if (!socks && !scheme.equals("http")) {
            throw new IOException(
                    ("the variable %s uses the proxy scheme %s://, but only http:// and socks5://"
                                    + " are supported")
                            .formatted(name, scheme));
        }
        InetSocketAddress address = new InetSocketAddress(m.group(3), port);
        String user = m.group(2) == null ? "" : plain(m.group(2));
        String shown = m.group(3) + ":" + port;
        if (socks) {
            ProxyRelay relay = relay(text, address, user);
            return new Route(
                    new Proxy(Proxy.Type.HTTP, relay.address()),
                    Secret.of(relay.login()),
                    shown,
                    relay);
        }
        return new Route(
                new Proxy(Proxy.Type.HTTP, address),
                user.isEmpty() ? null : Secret.of("Basic " + encoded(user)),
                shown,
                null);
    }

    private synchronized ProxyRelay relay(String text, InetSocketAddress proxy, String user)
            throws IOException {
        ProxyRelay relay = relays.get(text);
        if (relay == null) {
            int colon = user.indexOf(':');
            String name = colon < 0 ? user : user.substring(0, colon);
            String password = colon < 0 ? "" : user.substring(colon + 1);
            relay = new ProxyRelay(proxy, name, password);
            relays.put(text, relay);
        }
        return relay;
    }

    /** Decodes %XX escapes, which the name and password use for characters reserved in URLs. */
    private static String plain(String user) {
        try {
            return URLDecoder.decode(user.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return user;
        }
    }

    private static String encoded(String user) {
        String whole = user.indexOf(':') < 0 ? user + ":" : user;
        return Base64.getEncoder().encodeToString(whole.getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Returns the {@code Proxy-Authorization} value for a URI, or null.
     *
     * @throws IOException if the variables name an unusable proxy
     */
    @Nullable String authorization(URI uri) throws IOException {
        return route(uri).login() instanceof Secret login ? login.reveal() : null;
    }

    /** Returns the address of the proxy for a URI, or null. */
    @Nullable String name(URI uri) {
        try {
            return route(uri).name();
        } catch (IOException e) {
            return null;
        }
    }

    /** Returns why the proxy for a URI failed to make its last connection; empty if unknown. */
    String trouble(URI uri) {
        try {
            ProxyRelay relay = route(uri).relay();
            return relay == null ? "" : relay.trouble();
        } catch (IOException e) {
            return "";
        }
    }

    @Override
    public List<Proxy> select(URI uri) {
        try {
            return List.of(route(uri).proxy());
        } catch (IOException e) {
            // Callers have already received this error from authorization().
            return List.of(Proxy.NO_PROXY);
        }
    }

    private boolean isDirect(URI uri) {
        String host = uri.getHost().toLowerCase(Locale.ROOT);
        if (Registry.isLoopback(host)) {
            return true;
        }
        for (String each : value("no_proxy").toLowerCase(Locale.ROOT).split("[,\\s]+")) {
            if (matches(each, host, uri.getPort())) {
                return true;
            }
        }
        return false;
    }

    /**
     * Whether a {@code no_proxy} entry matches a host: a domain with its subdomains, an IP address,
     * or a CIDR block.
     */
    private static boolean matches(String entry, String host, int port) {
        String plain = host.replaceAll("[\\[\\]]", "");
        int slash = entry.indexOf('/');
        if (slash >= 0) {
            return isInBlock(plain, entry.substring(0, slash), entry.substring(slash + 1));
        }
        String name = entry.replaceFirst("^\\*?\\.", "");
        if (name.matches("[^:]+:[0-9]+|\\[.*]:[0-9]+")) {
            int colon = name.lastIndexOf(':');
            if (!name.substring(colon + 1).equals("" + port)) {
                return false;
            }
            name = name.substring(0, colon);
        }
        name = name.replaceAll("[\\[\\]]", "");
        return name.equals("*")
                || !name.isEmpty() && (plain.equals(name) || plain.endsWith("." + name));
    }

    /** Whether an address is in a block of addresses. */
    static boolean isInBlock(String host, String block, String bits) {
        // Names are not resolved: a block matches only IP addresses.
        if (!NUMBER.matcher(host).matches()
                || !NUMBER.matcher(block).matches()
                || !bits.matches("[0-9]{1,3}")) {
            return false;
        }
        try {
            byte[] a = InetAddress.getByName(host).getAddress();
            byte[] b = InetAddress.getByName(block).getAddress();
            int count = Integer.parseInt(bits);
            if (a.length != b.length || count > 8 * a.length) {
                return false;
            }
            for (int i = 0; i < count; i++) {
                if (((a[i / 8] ^ b[i / 8]) & 0x80 >> i % 8) != 0) {
                    return false;
                }
            }
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    @Override
    public void connectFailed(URI uri, SocketAddress address, IOException e) {
        // The request itself reports the failure.
    }

    @Override
    public synchronized void close() {
        relays.values().forEach(ProxyRelay::close);
    }
}
