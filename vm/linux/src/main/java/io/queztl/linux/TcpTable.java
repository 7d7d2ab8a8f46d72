package io.queztl.linux;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Predicate;

/** The host's TCP sockets, as {@code /proc/net/tcp} and {@code tcp6} list them; see proc(5). */
public final class TcpTable {
    private static final int ESTABLISHED = 1, LISTEN = 10;

    /** The kernel can skip a row while other sockets come and go. */
    private static final int READINGS = 3;

    private record Row(InetSocketAddress local, InetSocketAddress remote, int state, int user) {}

    private TcpTable() {}

    /** Returns the addresses at which sockets listen, from the tables in a folder. */
    public static List<InetSocketAddress> listening(Path folder) throws IOException {
        // The kernel lists the listening sockets first, so the connections are not read.
        return read(folder, row -> row.state == LISTEN).stream().map(Row::local).toList();
    }

    /**
     * Whether the other end of an accepted connection belongs to this process's user or to root.
     * One that is being closed does not count, since the kernel then reports root as its owner.
     */
    public static boolean isFromOwnUser(Socket accepted) throws IOException {
        for (int n = 0; n < READINGS; n++) {
            for (Row row : read(Path.of("/proc/self/net"), _ -> true)) {
                if (row.local.equals(accepted.getRemoteSocketAddress())
                        && row.remote.equals(accepted.getLocalSocketAddress())) {
                    return row.state == ESTABLISHED
                            && (row.user == 0 || row.user == FileCalls.effectiveUser());
                }
            }
        }
        return false;
    }

    /** Reads each table up to its first row that is not wanted. */
    private static List<Row> read(Path folder, Predicate<Row> wanted) throws IOException {
        List<Row> rows = new ArrayList<>();
        for (String name : List.of("tcp", "tcp6")) {
            try (BufferedReader table =
                    Files.newBufferedReader(folder.resolve(name), StandardCharsets.ISO_8859_1)) {
                table.lines().skip(1).map(TcpTable::parse).takeWhile(wanted).forEach(rows::add);
            } catch (NoSuchFileException e) {
                // The host has no IPv6.
            }
        }
        return rows;
    }

    /** Parses {@code 0: LOCAL REMOTE STATE QUEUES TIMER RETRANSMITS UID ...}. */
    private static Row parse(String line) {
        String[] fields = line.strip().split(" +", -1);
        return new Row(
                address(fields[1]),
                address(fields[2]),
                HexFormat.fromHexDigits(fields[3]),
                Integer.parseUnsignedInt(fields[7]));
    }

    private static InetSocketAddress address(String text) {
        int colon = text.indexOf(':');
        ByteBuffer bytes = ByteBuffer.allocate(colon / 2).order(ByteOrder.nativeOrder());
        for (int at = 0; bytes.hasRemaining(); at += 8) {
            bytes.putInt(HexFormat.fromHexDigits(text, at, at + 8));
        }
        try {
            return new InetSocketAddress(
                    InetAddress.getByAddress(bytes.array()),
                    HexFormat.fromHexDigits(text, colon + 1, text.length()));
        } catch (IOException e) {
            throw new IllegalArgumentException("invalid address " + text, e);
        }
    }
}
