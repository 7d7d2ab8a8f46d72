package io.queztl.bench;

import io.queztl.api.spec.NodeLayout.Transport;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.dsm.transport.UcxWire;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * {@code --dsm}: how long a vCPU waits for a page of another node, beside an exchange of the same
 * bytes over bare TCP between the same two JVMs. The two take turns in batches.
 */
final class DsmBench {
    private static final int WARM_UP_ROUNDS = 60, ROUNDS = 10;
    private static final List<String> ITEMS =
            List.of("remote read", "write upgrade", "written in turn");

    private final DsmNode node;
    private final byte[] bytes = new byte[DsmNode.HEADER + DsmNode.PAGE];

    /** For each item the times of the faults, and then those of bare TCP. */
    private final List<List<Long>> times =
            Stream.<List<Long>>generate(ArrayList::new).limit(2L * ITEMS.size()).toList();

    private DsmBench(DsmNode node) {
        this.node = node;
    }

    /** Prints a line for each transport and item, and returns the figures. */
    static Map<String, Object> run(int repeats, PrintStream out) throws IOException {
        Map<String, Object> figures = new LinkedHashMap<>();
        out.printf(
                "%-4s %-16s %8s %8s %8s %8s %6s %6s%n",
                "", "microseconds", "p50", "p99", "TCP p50", "TCP p99", "ratio", "ratio");
        for (Transport transport : List.of(Transport.TCP, Transport.TLS, Transport.UCX)) {
            if (transport == Transport.UCX && UcxWire.problem() instanceof String problem) {
                out.println("UCX is left out: " + problem + ".");
            } else {
                figures.put(
                        transport.name().toLowerCase(Locale.ROOT),
                        measure(transport, repeats, out));
            }
        }
        return figures;
    }

    private static Map<String, Object> measure(Transport transport, int repeats, PrintStream out)
            throws IOException {
        Identity key = Identity.generate();
        try (ServerSocket listener = new ServerSocket(0, 2, InetAddress.getLoopbackAddress())) {
            listener.setSoTimeout((int) DsmNode.TIMEOUT.toMillis());
            Process second =
                    new ProcessBuilder(
                                    System.getProperty("java.home") + "/bin/java",
                                    "-XX:+UseSerialGC",
                                    "--enable-native-access=ALL-UNNAMED",
                                    "-cp",
                                    System.getProperty("java.class.path"),
                                    DsmNode.class.getName(),
                                    Integer.toString(listener.getLocalPort()),
                                    transport.name())
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start();
            try (OutputStream in = second.getOutputStream()) {
                in.write(key.encode().reveal().getBytes(StandardCharsets.UTF_8));
            }
            try (DsmNode node =
                    new DsmNode(
                            0,
                            transport,
                            listener.accept(),
                            MutualTls.shared(key).accept(listener.accept(), DsmNode.TIMEOUT))) {
                DsmBench bench = new DsmBench(node);
                bench.rounds(WARM_UP_ROUNDS);
                bench.times.forEach(List::clear);
                bench.rounds(ROUNDS * repeats);
                return bench.report(transport, out);
            } finally {
                second.destroy();
            }
        }
    }

    private void rounds(int count) throws IOException {
        for (int round = 0; round < count; round++) {
            secondWrites(DsmNode.PAGES);
            for (int item = 0; item < ITEMS.size(); item++) {
                boolean inTurn = item == 2;
                for (int page = 0; page < DsmNode.PAGES; page++) {
                    secondWrites(inTurn ? 1 : 0);
                    times.get(2 * item).add(node.access(inTurn ? 0 : page, item > 0));
                }
                for (int page = 0; page < DsmNode.PAGES; page++) {
                    if (inTurn) {
                        node.calls.call(1, 0, new byte[0]);
                    }
                    times.get(2 * item + 1).add(exchange(item != 1));
                }
            }
        }
    }

    private void secondWrites(int pages) throws IOException {
        if (pages > 0) {
            node.calls.call(1, pages, new byte[0]);
        }
    }

    private long exchange(boolean withPage) throws IOException {
        bytes[0] = (byte) (withPage ? 1 : 0);
        int reply = DsmNode.HEADER + (withPage ? DsmNode.PAGE : 0);
        long start = System.nanoTime();
        node.bare.getOutputStream().write(bytes, 0, DsmNode.HEADER);
        if (node.bare.getInputStream().readNBytes(bytes, 0, reply) != reply) {
            throw new EOFException("the second JVM has ended");
        }
        return System.nanoTime() - start;
    }

    private Map<String, Object> report(Transport transport, PrintStream out) {
        Map<String, Object> figures = new LinkedHashMap<>();
        for (int item = 0; item < ITEMS.size(); item++) {
            double p50 = micros(2 * item, 50);
            double p99 = micros(2 * item, 99);
            double bareP50 = micros(2 * item + 1, 50);
            double bareP99 = micros(2 * item + 1, 99);
            out.printf(
                    Locale.ROOT,
                    "%-4s %-16s %8.1f %8.1f %8.1f %8.1f %6.2f %6.2f%n",
                    transport,
                    ITEMS.get(item),
                    p50,
                    p99,
                    bareP50,
                    bareP99,
                    p50 / bareP50,
                    p99 / bareP99);
            figures.put(
                    ITEMS.get(item),
                    Map.of("p50", p50, "p99", p99, "bareP50", bareP50, "bareP99", bareP99));
        }
        return figures;
    }

    private double micros(int series, int percentile) {
        List<Long> sorted = times.get(series).stream().sorted().toList();
        return sorted.get(sorted.size() * percentile / 100) / 1000.0;
    }
}
