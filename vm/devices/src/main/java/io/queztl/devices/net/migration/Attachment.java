package io.queztl.devices.net.migration;

import io.queztl.devices.net.EndpointState;
import io.queztl.devices.net.VmConnection;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * An interface's place in a named network.
 *
 * @param home the guest has its address from this network
 */
record Attachment(EndpointState endpoint, boolean home) {
    static Attachment read(DataInputStream in) throws IOException {
        EndpointState endpoint =
                new EndpointState(
                        in.readUTF(),
                        in.readInt(),
                        Messages.readList(in, _ -> in.readUTF()),
                        readLinks(in),
                        readConnections(in),
                        readConnections(in));
        return new Attachment(endpoint, in.readBoolean());
    }

    private static Map<String, String> readLinks(DataInputStream in) throws IOException {
        Map<String, String> links = new HashMap<>();
        Messages.readList(in, _ -> Map.entry(in.readUTF(), in.readUTF()))
                .forEach(each -> links.put(each.getKey(), each.getValue()));
        return links;
    }

    private static List<VmConnection> readConnections(DataInputStream in) throws IOException {
        return Messages.readList(
                in,
                _ ->
                        new VmConnection(
                                in.readInt(), in.readUnsignedShort(), in.readUnsignedShort()));
    }

    void write(DataOutputStream out) throws IOException {
        out.writeUTF(endpoint.network());
        out.writeInt(endpoint.address());
        Messages.writeList(out, endpoint.names(), out::writeUTF);
        Messages.writeList(
                out,
                endpoint.links().entrySet(),
                link -> {
                    out.writeUTF(link.getKey());
                    out.writeUTF(link.getValue());
                });
        writeConnections(out, endpoint.open());
        writeConnections(out, endpoint.lost());
        out.writeBoolean(home);
    }

    private static void writeConnections(DataOutputStream out, List<VmConnection> connections)
            throws IOException {
        Messages.writeList(
                out,
                connections,
                each -> {
                    out.writeInt(each.remote());
                    out.writeShort(each.guestPort());
                    out.writeShort(each.remotePort());
                });
    }
}
