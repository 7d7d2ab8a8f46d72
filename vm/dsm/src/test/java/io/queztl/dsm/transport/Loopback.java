package io.queztl.dsm.transport;

import io.queztl.machine.time.VmClock;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** The meshes of some nodes in one process, connected over loopback. */
public final class Loopback implements AutoCloseable {
    public final List<Mesh> meshes = new ArrayList<>();
    public final List<VmClock> clocks = new ArrayList<>();

    /** Connects nodes whose clocks run at different rates. */
    public Loopback(int nodes) throws IOException {
        List<Map<Integer, Wire>> wires = new ArrayList<>();
        for (int node = 0; node < nodes; node++) {
            wires.add(new HashMap<>());
            for (int other = 0; other < node; other++) {
                Socket[] ends = sockets();
                wires.get(node).put(other, wire(ends[0]));
                wires.get(other).put(node, wire(ends[1]));
            }
        }
        List<String> names = IntStream.range(0, nodes).mapToObj(node -> "n" + node).toList();
        for (int node = 0; node < nodes; node++) {
            clocks.add(new VmClock(1 + node));
            meshes.add(new Mesh(node, names, wires.get(node), clocks.get(node)));
        }
    }

    static Socket[] sockets() throws IOException {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return new Socket[] {
                new Socket(listener.getInetAddress(), listener.getLocalPort()), listener.accept()
            };
        }
    }

    static Wire wire(Socket socket) throws IOException {
        socket.setTcpNoDelay(true);
        return new Wire(socket.getInputStream(), socket.getOutputStream(), socket);
    }

    @Override
    public void close() {
        meshes.forEach(Mesh::close);
    }
}
