package io.queztl.limits;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Tells when another program's Unix socket is ready. Its file appears earlier, at the bind. */
public final class UnixSockets {
    /** {@code __SO_ACCEPTCON} in the column "Flags" of {@code /proc/net/unix}. */
    private static final String LISTENING = " 00010000 ";

    private UnixSockets() {}

    /** Whether a socket listens at this path. It does not connect: some servers take one client. */
    public static boolean listens(Path socket) throws IOException {
        return listens(ProcessHandle.current(), socket);
    }

    /** Like {@link #listens(Path)}, for a socket in the network namespace of a process. */
    public static boolean listens(ProcessHandle process, Path socket) throws IOException {
        Path table = Path.of("/proc/" + process.pid() + "/net/unix");
        try (Stream<String> rows = Files.lines(table, StandardCharsets.ISO_8859_1)) {
            return rows.anyMatch(row -> row.contains(LISTENING) && row.endsWith(" " + socket));
        }
    }
}
