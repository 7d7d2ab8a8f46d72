package io.queztl.devices.net;

import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;

/**
 * An IPv4 or IPv6 address. An IPv4 address is stored as its IPv4-mapped IPv6 address (RFC 4291
 * section 2.5.5.2), which never appears on the wire.
 *
 * @param high the first 8 bytes
 * @param low the last 8 bytes
 */
public record IpAddress(long high, long low) {
    private static final long MAPPED = 0xffff_0000_0000L;

    public static final IpAddress ANY_V4 = v4(0);
    public static final IpAddress BROADCAST_V4 = v4(-1);
    public static final IpAddress ANY_V6 = new IpAddress(0, 0);
    public static final IpAddress LOOPBACK_V4 = v4(0x7f00_0001);
    public static final IpAddress LOOPBACK_V6 = new IpAddress(0, 1);

    public static IpAddress v4(int bits) {
        return new IpAddress(0, MAPPED | bits & 0xffff_ffffL);
    }

    /** The IPv4 address at an offset of a packet. */
    public static IpAddress v4(ByteBuffer packet, int at) {
        return v4(packet.getInt(at));
    }

    /** The IPv6 address at an offset of a packet. */
    public static IpAddress v6(ByteBuffer packet, int at) {
        return new IpAddress(packet.getLong(at), packet.getLong(at + 8));
    }

    public static IpAddress of(InetAddress address) {
        ByteBuffer bytes = ByteBuffer.wrap(address.getAddress());
        return address instanceof Inet4Address ? v4(bytes, 0) : v6(bytes, 0);
    }

    /**
     * Reads a literal; looks nothing up.
     *
     * @throws IllegalArgumentException if it is none
     */
    public static IpAddress parse(String literal) {
        return of(InetAddress.ofLiteral(literal));
    }

    /**
     * Reads what a user has typed: four numbers, or IPv6 without brackets and zone.
     *
     * @throws IllegalArgumentException with part of an error message if it is malformed
     */
    public static IpAddress parsePlain(String text) {
        try {
            return text.matches("[0-9a-fA-F.]*:[0-9a-fA-F.:]+")
                    ? parse(text)
                    : v4(Subnet.address(text));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException("'%s' is not an IP address".formatted(text), e);
        }
    }

    /**
     * Reads a literal for a socket of the host: it may have a zone, as in {@code fe80::1%eth0}.
     * Unlike Java's own reading it takes any interface that there is.
     *
     * @throws IllegalArgumentException if it is none, or there is no such interface
     */
    public static InetAddress host(String literal) {
        int percent = literal.indexOf('%');
        if (percent < 0) {
            return InetAddress.ofLiteral(literal);
        }
        String zone = literal.substring(percent + 1);
        try {
            NetworkInterface there = NetworkInterface.getByName(zone);
            if (there == null && !zone.matches("[0-9]{1,9}")) {
                throw new IllegalArgumentException("unknown interface " + zone);
            }
            int index = there == null ? Integer.parseInt(zone) : there.getIndex();
            byte[] address = InetAddress.ofLiteral(literal.substring(0, percent)).getAddress();
            return Inet6Address.getByAddress(null, address, index);
        } catch (SocketException | UnknownHostException e) {
            throw new IllegalArgumentException(e);
        }
    }

    public boolean isV4() {
        return high == 0 && low >>> 32 == 0xffff;
    }

    /** The 32 bits of an IPv4 address. */
    public int v4() {
        return (int) low;
    }

    /** True for fe80::/10. */
    public boolean isLinkLocalV6() {
        return high >>> 54 == 0x3fa;
    }

    /** True for 169.254.0.0/16 and fe80::/10. */
    public boolean isLinkLocal() {
        return isV4() ? isLinkLocal(v4()) : isLinkLocalV6();
    }

    static boolean isLinkLocal(int v4) {
        return v4 >>> 16 == 0xa9fe;
    }

    public boolean isMulticast() {
        return isV4() ? v4() >>> 28 == 0xe : high >>> 56 == 0xff;
    }

    public boolean isLoopback() {
        return isV4() ? v4() >>> 24 == 127 : equals(LOOPBACK_V6);
    }

    /** Writes the 4 or 16 bytes at an offset. */
    public void put(ByteBuffer packet, int at) {
        if (isV4()) {
            packet.putInt(at, v4());
        } else {
            packet.putLong(at, high);
            packet.putLong(at + 8, low);
        }
    }

    public InetAddress inet() {
        byte[] bytes = new byte[isV4() ? 4 : 16];
        put(ByteBuffer.wrap(bytes), 0);
        try {
            return InetAddress.getByAddress(bytes);
        } catch (UnknownHostException e) {
            throw new IllegalStateException(e); // the length is right
        }
    }

    /** The usual short form (RFC 5952). */
    public String text() {
        if (isV4()) {
            return toString();
        }
        String full = ":" + this + ":";
        for (int groups = 8; groups > 1; groups--) {
            String zeros = ":0".repeat(groups) + ":";
            int at = full.indexOf(zeros);
            if (at >= 0) {
                String tail = full.substring(at + zeros.length());
                return full.substring(Math.min(1, at), at)
                        + "::"
                        + tail.substring(0, Math.max(0, tail.length() - 1));
            }
        }
        return toString();
    }

    @Override
    public String toString() {
        return inet().getHostAddress();
    }
}
