package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;

/** Identifies a TCP connection or a UDP flow between the guest and the outside. */
public final class FlowKey {
    private final boolean udp;
    private final Flow flow;

    FlowKey(boolean udp, Flow flow) {
        this.udp = udp;
        this.flow = flow;
    }

    /**
     * Reads what {@link #write} wrote.
     *
     * @throws IOException if it is truncated, or mixes IPv4 and IPv6
     */
    public static FlowKey read(DataInput in) throws IOException {
        boolean udp = in.readBoolean();
        IpAddress guest = new IpAddress(in.readLong(), in.readLong());
        int guestPort = in.readUnsignedShort();
        IpAddress remote = new IpAddress(in.readLong(), in.readLong());
        int remotePort = in.readUnsignedShort();
        if (guest.isV4() != remote.isV4()) {
            throw new IOException("invalid connection from %s to %s".formatted(guest, remote));
        }
        return new FlowKey(udp, new Flow(guest, guestPort, remote, remotePort));
    }

    /** Writes 37 bytes: the protocol, then address and port of the guest and of its peer. */
    public void write(DataOutput out) throws IOException {
        out.writeBoolean(udp);
        out.writeLong(flow.guest().high());
        out.writeLong(flow.guest().low());
        out.writeShort(flow.guestPort());
        out.writeLong(flow.remote().high());
        out.writeLong(flow.remote().low());
        out.writeShort(flow.remotePort());
    }

    /** Whether it is a UDP flow. */
    public boolean udp() {
        return udp;
    }

    /**
     * Describes a TCP connection so that it can be reset.
     *
     * @param sequence the next sequence number that the guest expects
     */
    public UserConnectionState expecting(int sequence) {
        return new UserConnectionState(
                flow.guest().toString(),
                flow.guestPort(),
                flow.remote().toString(),
                flow.remotePort(),
                sequence);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof FlowKey key && udp == key.udp && flow.equals(key.flow);
    }

    @Override
    public int hashCode() {
        return flow.hashCode() + (udp ? 1 : 0);
    }

    @Override
    public String toString() {
        return (udp ? "udp " : "tcp ") + flow;
    }
}
