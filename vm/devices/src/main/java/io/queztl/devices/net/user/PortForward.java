package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A host port that is forwarded to a guest port.
 *
 * @param udp UDP instead of TCP
 * @param host where the host listens; port 0 is any free one
 * @param guestPort the guest's port
 */
public record PortForward(boolean udp, InetSocketAddress host, int guestPort) {

    /** How {@link #parseAll} wants it. */
    public static final String SYNTAX = "[[HOSTADDRESS:][HOSTPORT]:]GUESTPORT[/udp]";

    private static final String PORTS = "(\\d{1,5})(?:-(\\d{1,5}))?";
    private static final Pattern FORM =
            Pattern.compile(
                    "(?:(?:(?<address>\\[[^]]+]|[^\\[\\]]+):)?(?<host>"
                            + PORTS
                            + ")?:)?(?<guest>"
                            + PORTS
                            + ")(?:/(?<protocol>tcp|udp))?");

    /** A port, or several that follow each other. */
    private record Range(int first, int last) {
        static Range parse(String text, int least) {
            int hyphen = text.indexOf('-');
            int first = Integer.parseInt(hyphen < 0 ? text : text.substring(0, hyphen));
            int last = hyphen < 0 ? first : Integer.parseInt(text.substring(hyphen + 1));
            if (first < least || last > 65_535 || last < first) {
                throw new IllegalArgumentException(text);
            }
            return new Range(first, last);
        }

        int size() {
            return last - first + 1;
        }
    }

    /**
     * Reads {@link #SYNTAX}, where ports may be ranges, such as {@code 8000-8010:8000-8010}.
     * Without an address the host listens on 127.0.0.1, without a port of its own or with port 0 on
     * any that is free. An IPv6 address is written in brackets.
     *
     * @throws IllegalArgumentException with an error message if it is malformed
     */
    public static List<PortForward> parseAll(String text) {
        Matcher m = FORM.matcher(text);
        if (!m.matches()) {
            throw malformed(text);
        }
        InetAddress listens;
        Range guest;
        Range host;
        try {
            String address = m.group("address");
            listens =
                    address == null
                            ? IpAddress.LOOPBACK_V4.inet()
                            : IpAddress.host(unbracketed(address));
            guest = Range.parse(m.group("guest"), 1);
            String hostPorts = m.group("host");
            host = Range.parse(hostPorts == null ? "0" : hostPorts, 0);
        } catch (IllegalArgumentException e) {
            throw malformed(text);
        }
        boolean any = host.last == 0;
        if (!any && host.size() != guest.size()) {
            throw new IllegalArgumentException(
                    ("'%s' maps %d host ports to %d guest ports; both ranges must have the"
                                    + " same size.")
                            .formatted(text, host.size(), guest.size()));
        }
        boolean udp = "udp".equals(m.group("protocol"));
        List<PortForward> all = new ArrayList<>();
        for (int i = 0; i < guest.size(); i++) {
            InetSocketAddress at = new InetSocketAddress(listens, any ? 0 : host.first + i);
            all.add(new PortForward(udp, at, guest.first + i));
        }
        return all;
    }

    private static IllegalArgumentException malformed(String text) {
        return new IllegalArgumentException(
                "a forwarded port must be %s, such as 8080:80, not '%s'.".formatted(SYNTAX, text));
    }

    /** Reads one that is no range; else like {@link #parseAll}. */
    public static PortForward parse(String text) {
        List<PortForward> all = parseAll(text);
        if (all.size() > 1) {
            throw new IllegalArgumentException("'%s' is more than one port.".formatted(text));
        }
        return all.getFirst();
    }

    private static String unbracketed(String address) {
        boolean brackets = address.startsWith("[");
        return brackets ? address.substring(1, address.length() - 1) : address;
    }

    @Override
    public String toString() {
        return "%s:%d:%d/%s"
                .formatted(
                        host.getAddress().getHostAddress(),
                        host.getPort(),
                        guestPort,
                        udp ? "udp" : "tcp");
    }
}
