package io.queztl.devices.net.user;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.IpAddress;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A place that a guest may go to when it may go nowhere else, such as {@code example.org:443}.
 *
 * @param name a DNS name in lower case; with a dot first all names that end so; null for addresses
 * @param block addresses, or null for a name
 * @param first port
 * @param last port
 */
record Destination(@Nullable String name, @Nullable Cidr block, int first, int last) {
    /** How {@link #parse} wants it. */
    static final String SYNTAX = "HOST[:PORT]";

    private static final int MOST_PORTS = 65_535;
    private static final Pattern PORTS = Pattern.compile("(.*?)(?::(\\d{1,5})(?:-(\\d{1,5}))?)?");
    private static final Pattern NAME =
            Pattern.compile("(?=.{1,253}$)(\\*\\.)?[a-z0-9_-]{1,63}(\\.[a-z0-9_-]{1,63})*");

    /** Looks like an address, and so is no name. */
    private static final Pattern NUMBERS = Pattern.compile("[0-9./]+|.*[:/].*");

    /**
     * Reads {@code example.org:443}, {@code *.example.org}, {@code 10.0.0.0/8:8000-8010}, {@code
     * [2001:db8::1]:443}.
     *
     * @throws IllegalArgumentException with an error message if it is malformed
     */
    static Destination parse(String text) {
        int colon = text.indexOf(':');
        boolean bare = !text.startsWith("[") && colon >= 0 && colon != text.lastIndexOf(':');
        Matcher m = PORTS.matcher(text);
        if (!m.matches()) {
            throw wrong(text);
        }
        // An IPv6 address without brackets has no port.
        String host = (bare ? text : m.group(1)).toLowerCase(Locale.ROOT);
        String from = bare ? null : m.group(2);
        String to = bare ? null : m.group(3);
        int first = from == null ? 1 : Integer.parseInt(from);
        int last = to != null ? Integer.parseInt(to) : from == null ? MOST_PORTS : first;
        if (first < 1 || last < first || last > MOST_PORTS) {
            throw wrong(text);
        }
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
            bare = true;
        }
        if (bare || NUMBERS.matcher(host).matches()) {
            try {
                return new Destination(null, Cidr.parse(host), first, last);
            } catch (IllegalArgumentException e) {
                throw wrong(text);
            }
        }
        String name = host.endsWith(".") ? host.substring(0, host.length() - 1) : host;
        if (!NAME.matcher(name).matches()) {
            throw wrong(text);
        }
        return new Destination(name.startsWith("*") ? name.substring(1) : name, null, first, last);
    }

    private static IllegalArgumentException wrong(String text) {
        return new IllegalArgumentException(
                "a destination must be %s, such as example.org:443 or 10.0.0.0/8, not '%s'."
                        .formatted(SYNTAX, text));
    }

    /** Whether a port is one of its. */
    boolean has(int port) {
        return port >= first && port <= last;
    }

    /** Whether it is named so; in lower case. */
    boolean isCalled(String other) {
        return name != null && (name.startsWith(".") ? other.endsWith(name) : other.equals(name));
    }

    /** Whether an address is the one, or one of those, that it names. */
    boolean contains(IpAddress address) {
        return block != null && block.contains(address);
    }

    /** Whether it names this one address. */
    boolean is(IpAddress address) {
        return contains(address) && Cidr.of(address).equals(block);
    }
}
