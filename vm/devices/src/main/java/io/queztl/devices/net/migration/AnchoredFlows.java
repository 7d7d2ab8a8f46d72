package io.queztl.devices.net.migration;

import io.queztl.devices.net.user.FlowKey;
import io.queztl.devices.net.user.StackMigration;
import io.queztl.devices.net.user.UserConnectionState;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What one anchor serves of one interface, at the moment when the guest was paused.
 *
 * @param received how many of the anchor's numbered frames the guest has had
 * @param sent how many packets the guest has sent to the anchor
 * @param flows as {@link StackMigration#observe} lists them
 */
record AnchoredFlows(AnchorAddress anchor, long received, long sent, Map<FlowKey, Long> flows) {
    AnchoredFlows {
        flows = Map.copyOf(flows);
    }

    static AnchoredFlows read(DataInputStream in) throws IOException {
        AnchorAddress anchor = AnchorAddress.read(in);
        long received = in.readLong();
        long sent = in.readLong();
        Map<FlowKey, Long> flows = new HashMap<>();
        Messages.readList(in, _ -> Map.entry(FlowKey.read(in), in.readLong()))
                .forEach(each -> flows.put(each.getKey(), each.getValue()));
        return new AnchoredFlows(anchor, received, sent, flows);
    }

    void write(DataOutputStream out) throws IOException {
        anchor.write(out);
        out.writeLong(received);
        out.writeLong(sent);
        Messages.writeList(
                out,
                flows.entrySet(),
                each -> {
                    each.getKey().write(out);
                    out.writeLong(each.getValue());
                });
    }

    /** Returns those of the flows that are TCP connections which the guest considers open. */
    static List<UserConnectionState> connections(Map<FlowKey, Long> flows) {
        List<UserConnectionState> connections = new ArrayList<>();
        flows.forEach((flow, sequence) -> {
            if (!flow.udp() && sequence != StackMigration.NO_SEQUENCE) {
                connections.add(flow.expecting(sequence.intValue()));
            }
        });
        return connections;
    }
}
