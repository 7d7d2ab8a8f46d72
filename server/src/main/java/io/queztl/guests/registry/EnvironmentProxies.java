package io.queztl.guests.registry;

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
    private final Map<String, SocksRelay> relays = new HashMap<>();

    /**
     * How a place is reached.
     *
     * @param login who asks the proxy, encoded for a header; null if nobody in particular
     * @param name the proxy's address in words; null if there is none
     * @param relay what stands between Java and the proxy, if anything does
     */
    private record Way(
            Proxy proxy,
            @Nullable String login,
            @Nullable String name,
            @Nullable SocksRelay relay) {
        static final Way DIRECT = new Way(Proxy.NO_PROXY, null, null, null);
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

    private Way way(URI uri) throws IOException {
        String name = uri.getScheme() + "_proxy";
        String text = value(name);
        if (text.isEmpty() || isDirect(uri)) {
            return Way.DIRECT;
        }
        Matcher m = PROXY.matcher(text);
        String scheme =
                !m.matches() || m.group(1) == null ? "http" : m.group(1).toLowerCase(Locale.ROOT);
        // SOCKS carries connections, which is what TLS asks a proxy for.
        boolean socks = scheme.matches("socks5h?") && uri.getScheme().equals("https");
        int port = -1;
        if (m.matches()) {
            String number = m.group(4);
            port = number != null ? Integer.parseInt(number) : socks ? SOCKS_PORT : HTTP_PORT;
        }
        if (port < 0 || port > 0xffff) {
            // Not shown: there may be a password in it.
            throw new IOException(
                    "the variable %s has no address of a proxy, such as http://HOST:PORT"
                            .formatted(name));
        }
        if (!socks && !scheme.equals("http")) {
            throw new IOException(
                    "the variable %s names a proxy of the kind %s://, but only http:// and socks5:// are supported"
                            .formatted(name, scheme));
        }
        InetSocketAddress address = new InetSocketAddress(m.group(3), port);
        String user = m.group(2) == null ? "" : plain(m.group(2));
        String shown = m.group(3) + ":" + port;
        if (socks) {
            SocksRelay relay = relay(text, address, user);
            return new Way(
                    new Proxy(Proxy.Type.HTTP, relay.address()), relay.login(), shown, relay);
        }
        return new Way(
                new Proxy(Proxy.Type.HTTP, address),
                user.isEmpty() ? null : "Basic " + encoded(user),
                shown,
                null);
    }

    private synchronized SocksRelay relay(String text, InetSocketAddress proxy, String user)
            throws IOException {
        SocksRelay relay = relays.get(text);
        if (relay == null) {
            int colon = user.indexOf(':');
            String name = colon < 0 ? user : user.substring(0, colon);
            String password = colon < 0 ? "" : user.substring(colon + 1);
            relay = new SocksRelay(proxy, name, password);
            relays.put(text, relay);
        }
        return relay;
    }

    /** Name and password may have characters that mean something in an address, as %XX. */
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
     * What the proxy on the way to a place is told, or null.
     *
     * @throws IOException if the variables name a proxy that cannot be used
     */
    @Nullable String authorization(URI uri) throws IOException {
        return way(uri).login();
    }

    /** The address of the proxy on the way to a place, or null. */
    @Nullable String name(URI uri) {
        try {
            return way(uri).name();
        } catch (IOException e) {
            return null;
        }
    }

    /** Why the proxy on the way to a place has not made the last connection; empty if unknown. */
    String trouble(URI uri) {
        try {
            SocksRelay relay = way(uri).relay();
            return relay == null ? "" : relay.trouble();
        } catch (IOException e) {
            return "";
        }
    }

    @Override
    public List<Proxy> select(URI uri) {
        try {
            return List.of(way(uri).proxy());
        } catch (IOException e) {
            // Nobody comes here who has not been told by the method above.
            return List.of(Proxy.NO_PROXY);
        }
    }

    private boolean isDirect(URI uri) {
        String host = uri.getHost().toLowerCase(Locale.ROOT);
        if (host.equals("localhost") || host.startsWith("127.") || host.equals("[::1]")) {
            return true;
        }
        for (String each : value("no_proxy").toLowerCase(Locale.ROOT).split("[,\\s]+")) {
            if (matches(each, host, uri.getPort())) {
                return true;
            }
        }
        return false;
    }

    /** Whether an entry means a host: a name with all below it, a number, a block of numbers. */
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

    private static boolean isInBlock(String host, String block, String bits) {
        // Names are not looked up: whoever writes a block means numbers.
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
        // The request fails with it.
    }

    @Override
    public synchronized void close() {
        relays.values().forEach(SocksRelay::close);
    }
}
