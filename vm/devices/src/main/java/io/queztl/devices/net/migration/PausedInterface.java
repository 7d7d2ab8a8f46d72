package io.queztl.devices.net.migration;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.List;

/** The connections of one interface in the downtime: those of each anchor, and those to VMs. */
record PausedInterface(List<AnchoredFlows> anchors, List<Attachment> networks) {
    static PausedInterface read(DataInputStream in) throws IOException {
        return new PausedInterface(
                Messages.readList(in, AnchoredFlows::read),
                Messages.readList(in, Attachment::read));
    }

    void write(DataOutputStream out) throws IOException {
        Messages.writeList(out, anchors, each -> each.write(out));
        Messages.writeList(out, networks, each -> each.write(out));
    }
}
