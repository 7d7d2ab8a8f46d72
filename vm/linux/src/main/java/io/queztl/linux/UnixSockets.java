package io.queztl.linux;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** Connects to Unix sockets in folders that a guest may be able to write. */
public final class UnixSockets {
    private UnixSockets() {}

    /**
     * Connects to the socket at a path, which may be longer than a socket's address. A symbolic
     * link that has been put anywhere in the path is refused, so it cannot lead to another socket.
     *
     * @param real an absolute path without symbolic links
     */
    public static SocketChannel connect(Path real) throws IOException {
        String bytes =
                new String(
                        real.toString().getBytes(StandardCharsets.UTF_8),
                        StandardCharsets.ISO_8859_1);
        int file;
        try {
            file = FileCalls.openat(FileCalls.AT_FDCWD, bytes, FileCalls.O_PATH, 0);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        try {
            Path opened = Path.of(FileCalls.procPath(file));
            if (!Files.readSymbolicLink(opened).equals(real)) {
                throw new IOException("a symbolic link has replaced it");
            }
            return SocketChannel.open(UnixDomainSocketAddress.of(opened));
        } finally {
            LibcFunction.close(file);
        }
    }
}
