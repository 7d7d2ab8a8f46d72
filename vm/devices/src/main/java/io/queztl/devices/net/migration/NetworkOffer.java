package io.queztl.devices.net.migration;

import io.queztl.devices.net.PublishedPort;
import io.queztl.devices.net.user.GuestAddressing;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What the target needs before the downtime, for one interface.
 *
 * @param source the source process, as an anchor
 * @param earlier the anchors of earlier migrations
 * @param ports where the source listens
 */
record NetworkOffer(
        AnchorAddress source,
        List<AnchorAddress> earlier,
        GuestAddressing addressing,
        List<PublishedPort> ports,
        List<Attachment> networks) {

    static NetworkOffer read(DataInputStream in) throws IOException {
        return new NetworkOffer(
                AnchorAddress.read(in),
                Messages.readList(in, AnchorAddress::read),
                readAddressing(in),
                Messages.readList(in, NetworkOffer::readPort),
                Messages.readList(in, Attachment::read));
    }

    void write(DataOutputStream out) throws IOException {
        source.write(out);
        Messages.writeList(out, earlier, anchor -> anchor.write(out));
        writeAddressing(out);
        Messages.writeList(out, ports, port -> writePort(out, port));
        Messages.writeList(out, networks, network -> network.write(out));
    }

    private static GuestAddressing readAddressing(DataInputStream in) throws IOException {
        return new GuestAddressing(
                in.readUTF(),
                in.readInt(),
                in.readInt(),
                in.readInt(),
                in.readInt(),
                in.readBoolean(),
                Messages.readList(in, _ -> in.readUTF()),
                in.readBoolean(),
                readHostPorts(in));
    }

    private static Map<Integer, Integer> readHostPorts(DataInputStream in) throws IOException {
        Map<Integer, Integer> ports = new HashMap<>();
        Messages.readList(in, _ -> Map.entry(in.readUnsignedShort(), in.readUnsignedShort()))
                .forEach(each -> ports.put(each.getKey(), each.getValue()));
        return ports;
    }

    private void writeAddressing(DataOutputStream out) throws IOException {
        out.writeUTF(addressing.subnet());
        out.writeInt(addressing.gateway());
        out.writeInt(addressing.dns());
        out.writeInt(addressing.assigned());
        out.writeInt(addressing.guest());
        out.writeBoolean(addressing.restricted());
        Messages.writeList(out, addressing.denied(), out::writeUTF);
        out.writeBoolean(addressing.advertising());
        Messages.writeList(
                out,
                addressing.hostPorts().entrySet(),
                each -> {
                    out.writeShort(each.getKey());
                    out.writeShort(each.getValue());
                });
    }

    private static PublishedPort readPort(DataInputStream in) throws IOException {
        boolean udp = in.readBoolean();
        InetAddress address = InetAddress.getByAddress(in.readNBytes(in.readUnsignedByte()));
        InetSocketAddress host = new InetSocketAddress(address, in.readUnsignedShort());
        return new PublishedPort(udp, host, in.readUnsignedShort());
    }

    private static void writePort(DataOutputStream out, PublishedPort port) throws IOException {
        byte[] address = port.host().getAddress().getAddress();
        out.writeBoolean(port.udp());
        out.writeByte(address.length);
        out.write(address);
        out.writeShort(port.host().getPort());
        out.writeShort(port.guestPort());
    }
}
