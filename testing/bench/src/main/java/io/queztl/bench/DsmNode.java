package io.queztl.bench;

import io.queztl.api.spec.NodeLayout.Transport;
import io.queztl.base.Secret;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.base.tls.TlsConnection;
import io.queztl.dsm.memory.SharedMemory;
import io.queztl.dsm.transport.Calls;
import io.queztl.dsm.transport.Mesh;
import io.queztl.dsm.transport.UcxWire;
import io.queztl.dsm.transport.Wire;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;
import io.queztl.machine.time.VmClock;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.ValueLayout;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * One of the two JVMs of {@link DsmBench}: a node's memory with a vCPU that runs no code, and a
 * bare TCP connection to the other JVM.
 */
final class DsmNode implements TlbOwner, AutoCloseable {
    static final int PAGE = 4096;

    /** The pages that a round uses; they are in the second node's share. */
    static final int PAGES = 256;

    /** The size of a frame's header, and so of each bare message without a page. */
    static final int HEADER = 32;

    private static final long RAM = 64 << 20;
    static final Duration TIMEOUT = Duration.ofMinutes(1);

    final Socket bare;
    final Mesh mesh;
    final Calls calls;
    private final GuestMemory memory = new GuestMemory(RAM);
    private final PageAccess pages;

    /**
     * Sets up one end.
     *
     * @param tls the connection for the mesh
     */
    DsmNode(int self, Transport transport, Socket bare, TlsConnection tls) throws IOException {
        this.bare = bare;
        bare.setTcpNoDelay(true);
        // Both ends have then read all of TLS's own records.
        tls.out().write(0);
        tls.in().skipNBytes(1);
        Wire wire =
                switch (transport) {
                    case TLS -> new Wire(tls.in(), tls.out(), tls);
                    case TCP ->
                            new Wire(tls.tcp().getInputStream(), tls.tcp().getOutputStream(), tls);
                    case UCX ->
                            UcxWire.open(
                                    address -> {
                                        tls.out()
                                                .write(
                                                        ByteBuffer.allocate(4 + address.length)
                                                                .putInt(address.length)
                                                                .put(address)
                                                                .array());
                                        return tls.in()
                                                .readNBytes(
                                                        new DataInputStream(tls.in()).readInt());
                                    },
                                    tls.tcp());
                };
        mesh = new Mesh(self, List.of("first", "second"), Map.of(1 - self, wire), new VmClock());
        pages = new SharedMemory(memory, mesh).attach(this);
        calls =
                new Calls(
                        mesh,
                        (_, word, _) -> {
                            for (int page = 0; page < word; page++) {
                                access(page, true);
                            }
                            return new byte[0];
                        });
        mesh.start();
    }

    /** Accesses a page as a vCPU does that halts afterwards; returns the time until it had it. */
    long access(int number, boolean write) {
        long page = RAM / 2 + (long) number * PAGE;
        pages.resume();
        long start = System.nanoTime();
        while (!pages.take(page, write, page)) {
            pages.suspend();
            pages.await(page, write, page, 0);
            pages.resume();
        }
        long nanos = System.nanoTime() - start;
        if (write) {
            memory.ram().set(ValueLayout.JAVA_LONG, page, start);
        }
        pages.suspend();
        return nanos;
    }

    @Override
    public void attend() {}

    @Override
    public void drop(long page, long linear, boolean writesOnly) {}

    @Override
    public void dropAll() {}

    @Override
    public void close() throws IOException {
        mesh.close();
        bare.close();
    }

    /** The second JVM. Its arguments are the port and the transport; its input is the key. */
    public static void main(String[] arguments) throws IOException {
        MutualTls key =
                MutualTls.shared(
                        Identity.decode(
                                Secret.of(
                                        new String(
                                                System.in.readAllBytes(),
                                                StandardCharsets.UTF_8))));
        InetSocketAddress first =
                new InetSocketAddress(
                        InetAddress.getLoopbackAddress(), Integer.parseInt(arguments[0]));
        try (DsmNode node =
                new DsmNode(
                        1,
                        Transport.valueOf(arguments[1]),
                        new Socket(first.getAddress(), first.getPort()),
                        key.connect(first, TIMEOUT))) {
            byte[] bytes = new byte[HEADER + PAGE];
            InputStream in = node.bare.getInputStream();
            OutputStream out = node.bare.getOutputStream();
            while (in.readNBytes(bytes, 0, HEADER) == HEADER) {
                out.write(bytes, 0, bytes[0] == 0 ? HEADER : HEADER + PAGE);
            }
        }
    }
}
