package io.queztl.gpu.opencl;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.util.List;

/** The other nodes of a cluster, whose simulators a guest sees as further devices. */
public interface Lenders {
    /** Those of a VM that uses its own node only. */
    Lenders NONE =
            new Lenders() {
                @Override
                public List<String> nodes() {
                    return List.of();
                }

                @Override
                public Link connect(String node) throws IOException {
                    throw new IOException("the VM's GPU is not the cluster's");
                }
            };

    /** The nodes' names, in the order of the devices from 1 on. */
    List<String> nodes() throws IOException;

    /** Opens a session on a node's simulator. */
    Link connect(String node) throws IOException;

    /** The streams of a session; closing the socket ends it. */
    record Link(Socket socket, InputStream in, OutputStream out) {}
}
