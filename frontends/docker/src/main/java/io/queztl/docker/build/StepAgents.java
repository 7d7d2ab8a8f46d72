package io.queztl.docker.build;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.RunMount;
import io.queztl.linux.Log;
import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The SSH agents of one {@code RUN}. Each is a socket in the private runtime folder that is bound
 * into the step's VM, and whose connections are carried to the client. No key leaves the client.
 */
final class StepAgents implements Closeable {
    /** For each agent. */
    private static final int MAX_CONNECTIONS = 64;

    /** By the index of the mount. */
    private final Map<Integer, ServerSocketChannel> listeners = new TreeMap<>();

    private final Set<SocketChannel> connections = ConcurrentHashMap.newKeySet();
    private final List<String> binds = new ArrayList<>();
    private final StepMounts mounts;
    private final BuildClient client;
    private @Nullable Path folder;

    StepAgents(StepMounts mounts, BuildClient client) {
        this.mounts = mounts;
        this.client = client;
    }

    /** Listens for each agent that the client offers. */
    void open(Home home) throws IOException {
        for (int i = 0; i < mounts.all().size(); i++) {
            RunMount flag = mounts.all().get(i).flag();
            if (flag.type() != RunMount.Type.SSH) {
                continue;
            }
            String id = flag.options().getOrDefault("id", "default");
            if (client.hasAgent(id)) {
                if (folder == null) {
                    folder = StepSecrets.newFolder(home);
                }
                ServerSocketChannel listener =
                        ServerSocketChannel.open(StandardProtocolFamily.UNIX);
                listeners.put(i, listener);
                Path socket = folder.resolve(String.valueOf(i));
                listener.bind(UnixDomainSocketAddress.of(socket));
                binds.add(socket + ":" + socket(i));
                Thread.ofVirtual().name("queztl-build-ssh").start(() -> accept(listener, id));
            } else if (flag.flag("required")) {
                throw new DockerfileException(
                        "SSH agent %1$s: not found; give it with --ssh %1$s, which needs Docker's buildx plugin"
                                .formatted(DockerfileException.shown(id)));
            }
        }
    }

    private void accept(ServerSocketChannel listener, String id) {
        Semaphore free = new Semaphore(MAX_CONNECTIONS);
        try {
            while (true) {
                free.acquireUninterruptibly();
                SocketChannel channel = listener.accept();
                connections.add(channel);
                Thread.ofVirtual()
                        .name("queztl-build-ssh")
                        .start(() -> {
                            try (channel) {
                                client.forwardAgent(id, channel);
                            } catch (IOException e) {
                                Log.debug(StepAgents.class, "forwarding to an SSH agent", e);
                            } finally {
                                connections.remove(channel);
                                free.release();
                            }
                        });
            }
        } catch (IOException e) {
            // The step has ended.
        }
    }

    /** Where the guest has the socket of a mount; null if the client lacks its agent. */
    @Nullable String socket(int mount) {
        return listeners.containsKey(mount) ? "/dev/.queztl-ssh-" + mount : null;
    }

    /** The {@code Binds} of the step's container. */
    List<String> binds() {
        return binds;
    }

    /** The variable that names the first agent; none without an agent. */
    Map<String, String> variables() {
        return listeners.keySet().stream()
                .map(mounts.all()::get)
                .min(Comparator.comparing(StepMounts.Mount::place))
                .map(first -> Map.of("SSH_AUTH_SOCK", first.target()))
                .orElse(Map.of());
    }

    @Override
    public void close() throws IOException {
        try {
            for (ServerSocketChannel each : listeners.values()) {
                each.close();
            }
            for (SocketChannel each : connections) {
                each.close();
            }
        } finally {
            if (folder != null) {
                FileTrees.deleteQuietly(folder);
            }
        }
    }
}
