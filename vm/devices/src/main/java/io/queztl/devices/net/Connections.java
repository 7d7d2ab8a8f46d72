package io.queztl.devices.net;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The TCP connections between a guest and other VMs of a network.
 *
 * <p>A guest restored from a snapshot considers the connections it had then to be open. Its peers
 * are further along in the stream, and would take its next data as the continuation of what they
 * have already received. These connections are therefore lost: no packet crosses until the guest
 * has been notified.
 */
final class Connections {
    /** Connections that were never closed properly are evicted eventually. */
    private static final int MOST = 1 << 14;

    private static final int TCP = 6;
    private static final int FLAGS = 13;
    private static final int FIN = 1;
    private static final int SYN = 2;
    private static final int RST = 4;
    private static final int ACK = 16;

    /** In the order in which they have begun; guarded by itself. */
    private final Set<VmConnection> open = new LinkedHashSet<>();

    /** With whether the guest knows it. */
    private final Map<VmConnection, Boolean> lost = new ConcurrentHashMap<>();

    /** Those that there are. */
    List<VmConnection> open() {
        synchronized (open) {
            return new ArrayList<>(open);
        }
    }

    /** The guest is restored from a snapshot and considers these connections open. */
    void restore(List<VmConnection> before) {
        synchronized (open) {
            open.clear();
        }
        lost.clear();
        for (VmConnection each : before) {
            lost.put(each, false);
        }
    }

    /** Those that the guest considers open, although they ended with a restore. */
    List<VmConnection> lost() {
        return new ArrayList<>(lost.keySet());
    }

    /** Takes over the connections of a guest that has migrated here. */
    void adopt(List<VmConnection> stillOpen, List<VmConnection> alreadyLost) {
        restore(alreadyLost);
        synchronized (open) {
            for (VmConnection each : stillOpen) {
                begin(each);
            }
        }
    }

    /**
     * Tracks a packet that the guest sends.
     *
     * @param at the offset of the IP header, which has been validated
     * @param remote the IPv4 address of the other member, also for IPv6
     * @return false if it belongs to a lost connection, which the caller must report to the guest
     */
    boolean send(ByteBuffer packet, int at, int remote) {
        int flags = flags(packet, at);
        if ((flags & (SYN | FIN | RST)) == 0 && (flags == 0 || lost.isEmpty())) {
            return true;
        }
        int ports = ports(packet, at);
        VmConnection connection = new VmConnection(remote, ports >>> 16, ports & 0xffff);
        if (lost.containsKey(connection)) {
            if ((flags & RST) == 0 && (flags & (SYN | ACK)) != SYN) {
                lost.put(connection, true);
                return false;
            }
            lost.remove(connection);
        }
        synchronized (open) {
            if ((flags & SYN) != 0) {
                begin(connection);
            } else if ((flags & (FIN | RST)) != 0) {
                open.remove(connection);
            }
        }
        return true;
    }

    private void begin(VmConnection connection) {
        if (open.add(connection) && open.size() > MOST) {
            Iterator<VmConnection> oldest = open.iterator();
            oldest.next();
            oldest.remove();
        }
    }

    /**
     * Tracks a packet for the guest; returns false if it must not be delivered.
     *
     * @param at the offset of the IP header, which has been validated
     */
    boolean receive(ByteBuffer packet, int at, int remote) {
        int flags = flags(packet, at);
        if ((flags & RST) == 0 && (flags == 0 || lost.isEmpty())) {
            return true;
        }
        int ports = ports(packet, at);
        VmConnection connection = new VmConnection(remote, ports & 0xffff, ports >>> 16);
        if (Boolean.FALSE.equals(lost.get(connection))) {
            return false;
        }
        if ((flags & (SYN | ACK)) == SYN) {
            lost.remove(connection);
        }
        if ((flags & RST) != 0) {
            synchronized (open) {
                open.remove(connection);
            }
        }
        return true;
    }

    /** Those of a segment of TCP; 0 if it is none, or the later part of one. */
    private static int flags(ByteBuffer packet, int at) {
        int flags = transport(packet, at) + FLAGS;
        boolean tcp =
                isIpv6(packet, at)
                        ? packet.get(at + 6) == TCP
                        : packet.get(at + 9) == TCP && (packet.getShort(at + 6) & 0x1fff) == 0;
        return tcp && flags < packet.limit() ? packet.get(flags) : 0;
    }

    private static boolean isIpv6(ByteBuffer packet, int at) {
        return packet.get(at) >> 4 == 6;
    }

    private static int transport(ByteBuffer packet, int at) {
        return at + (isIpv6(packet, at) ? 40 : (packet.get(at) & 15) * 4);
    }

    /** That of the sender, then that of the receiver. */
    private static int ports(ByteBuffer packet, int at) {
        return packet.getInt(transport(packet, at));
    }
}
