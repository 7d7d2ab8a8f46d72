package io.queztl.runner.relay;

import io.queztl.api.spec.RelaySettings;
import io.queztl.linux.UnixSockets;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;

/** The Unix sockets of the host that a guest may connect to, by their index. */
final class BoundSockets implements HostRelay.Targets {
    private final List<Path> paths;
    private final Consumer<String> problems;

    /** Resolves symbolic links now, before the guest runs and can change them. */
    BoundSockets(List<RelaySettings.Socket> sockets, Consumer<String> problems) {
        paths = sockets.stream().map(socket -> real(socket.host())).toList();
        this.problems = problems;
    }

    /** A socket's server may not have started yet. */
    private static Path real(Path path) {
        try {
            return path.toRealPath();
        } catch (IOException e) {
            return path.getParent() instanceof Path parent
                    ? real(parent).resolve(parent.relativize(path))
                    : path;
        }
    }

    @Override
    public SocketChannel connect(int index) throws IOException {
        if (index < 0 || index >= paths.size()) {
            throw new IOException("the guest has named a socket that is not bound");
        }
        try {
            return UnixSockets.connect(paths.get(index));
        } catch (IOException e) {
            problems.accept(
                    "cannot connect to the bound socket %s: %s; check that its server is running."
                            .formatted(paths.get(index), e.getMessage()));
            throw e;
        }
    }
}
