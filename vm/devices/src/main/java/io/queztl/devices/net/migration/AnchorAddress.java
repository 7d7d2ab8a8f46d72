package io.queztl.devices.net.migration;

import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;

/**
 * How to reach an anchor.
 *
 * @param host its node's name or address
 * @param port the TCP port of its relay
 * @param key the secret that both ends of a relay connection need
 * @param machine identifies its kernel and network namespace, within which ports conflict
 */
record AnchorAddress(String host, int port, String key, String machine) {
    static AnchorAddress read(DataInput in) throws IOException {
        return new AnchorAddress(in.readUTF(), in.readUnsignedShort(), in.readUTF(), in.readUTF());
    }

    void write(DataOutput out) throws IOException {
        out.writeUTF(host);
        out.writeShort(port);
        out.writeUTF(key);
        out.writeUTF(machine);
    }

    /** Omits the key. */
    @Override
    public String toString() {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }
}
