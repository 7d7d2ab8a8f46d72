package io.queztl.runner.relay;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads from {@code /proc/net} the TCP ports that answer on the host's 127.0.0.1 or ::1. */
final class ListeningPorts {
    private static final InetAddress V4 = InetAddress.ofLiteral("127.0.0.1");
    private static final InetAddress V6 = InetAddress.ofLiteral("::1");
    private static final String LISTEN = "0A";

    private ListeningPorts() {}

    /** Returns the ports, each with the loopback address at which it is reached. */
    static SortedMap<Integer, InetAddress> read(Path folder) throws IOException {
        SortedMap<Integer, InetAddress> ports = new TreeMap<>();
        for (String name : List.of("tcp", "tcp6")) {
            try (BufferedReader table =
                    Files.newBufferedReader(folder.resolve(name), StandardCharsets.ISO_8859_1)) {
                String _ = table.readLine();
                // The kernel lists the listening sockets first, so the connections are not read.
                for (String line = table.readLine(); line != null && add(line, ports); ) {
                    line = table.readLine();
                }
            } catch (NoSuchFileException e) {
                // The host has no IPv6.
            }
        }
        return ports;
    }

    /**
     * Reads {@code 0: ADDRESS:PORT ADDRESS:PORT STATE ...}; false if the socket does not listen.
     */
    private static boolean add(String line, SortedMap<Integer, InetAddress> ports)
            throws IOException {
        String[] fields = line.strip().split("[: ]+", 7);
        if (fields.length < 7 || !fields[5].equals(LISTEN)) {
            return false;
        }
        ByteBuffer bytes =
                ByteBuffer.allocate(fields[1].length() / 2).order(ByteOrder.nativeOrder());
        for (int at = 0; bytes.hasRemaining(); at += 8) {
            bytes.putInt(HexFormat.fromHexDigits(fields[1], at, at + 8));
        }
        InetAddress address = InetAddress.getByAddress(bytes.array());
        InetAddress loopback = address.getAddress().length == Integer.BYTES ? V4 : V6;
        if (address.isAnyLocalAddress() || address.equals(loopback)) {
            ports.putIfAbsent(HexFormat.fromHexDigits(fields[2]), loopback);
        }
        return true;
    }
}
