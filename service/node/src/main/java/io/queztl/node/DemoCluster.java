package io.queztl.node;

import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.ProcessText;
import io.queztl.linux.Log;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A cluster on this host: each {@link DemoNode} has a daemon, folders and a loopback address of its
 * own. They share the user's cache, so that kernels and images are not downloaded again.
 */
public final class DemoCluster {
    /** The most nodes of a demo. */
    public static final int MAX_NODES = 32;

    private static final int FIRST_SUBNET = 10;
    private static final int SUBNETS = 240;
    private static final Duration KILL_LIMIT = Duration.ofMinutes(2);
    private static final Duration TOKEN_VALIDITY = Duration.ofHours(1);

    private final Home user;
    private final Path folder;

    /** Returns the demo of a user, whichever node the Home selects. */
    public DemoCluster(Home home) {
        user = DemoNode.home(home, null);
        folder = DataFolder.of(user).resolve(DemoNode.FOLDER);
    }

    /** Returns the name of a node, counted from 1. */
    public static String name(int number) {
        return "node" + number;
    }

    /**
     * Starts the nodes, and returns when all are members. Nodes of an earlier demo are kept, with
     * their VMs.
     *
     * @throws CommandException if that fails; a new demo is then removed
     */
    public void up(int nodes, Consumer<String> progress) throws IOException, InterruptedException {
        if (nodes < 1 || nodes > MAX_NODES) {
            throw CommandException.usage(
                    "invalid number of nodes %d; expected 1 to %d.".formatted(nodes, MAX_NODES));
        }
        boolean fresh = !Files.exists(folder);
        try {
            List<Home> homes = new ArrayList<>();
            for (int i = 1; i <= nodes || Files.exists(folder.resolve(name(i))); i++) {
                DataFolder.createPrivate(folder.resolve(name(i)));
                homes.add(DemoNode.home(user, name(i)));
            }
            progress.accept(
                    "starting %d %s"
                            .formatted(homes.size(), homes.size() == 1 ? "daemon" : "daemons"));
            startDaemons(homes);
            join(homes, progress);
        } catch (IOException | InterruptedException | RuntimeException e) {
            if (fresh) {
                down();
            }
            throw e;
        }
    }

    private static void startDaemons(List<Home> homes) throws IOException, InterruptedException {
        List<Callable<Boolean>> starts = new ArrayList<>();
        for (Home home : homes) {
            starts.add(() -> {
                new DaemonClient(home).ensureRunning();
                return true;
            });
        }
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Boolean> start : threads.invokeAll(starts)) {
                start.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException failure) {
                throw failure;
            }
            throw new IOException(e.getCause());
        }
    }

    private void join(List<Home> homes, Consumer<String> progress) throws InterruptedException {
        ClusterService founder = new LocalNode(homes.getFirst()).cluster();
        String host =
                MemberFile.read(homes.getFirst()) instanceof MemberFile first
                        ? first.address().host()
                        : found(founder, progress);
        String subnet = host.substring(0, host.lastIndexOf('.') + 1);
        for (int i = 2; i <= homes.size(); i++) {
            Home home = homes.get(i - 1);
            if (MemberFile.exists(home)) {
                continue;
            }
            NodeAddress address = new NodeAddress(subnet + i, NodeAddress.DEFAULT_PORT);
            new LocalNode(home)
                    .cluster()
                    .join(founder.token(TOKEN_VALIDITY), name(i), address, _ -> {});
            progress.accept("%s is ready at %s".formatted(name(i), address));
        }
    }

    /** Founds the cluster in a loopback subnet that no other demo has, and returns the address. */
    private String found(ClusterService founder, Consumer<String> progress)
            throws InterruptedException {
        for (int i = 0; i < SUBNETS; i++) {
            String host =
                    "127.0.%d.1"
                            .formatted(
                                    FIRST_SUBNET + Math.floorMod(folder.hashCode() + i, SUBNETS));
            NodeAddress address = new NodeAddress(host, NodeAddress.DEFAULT_PORT);
            InetSocketAddress socket = new InetSocketAddress(host, NodeAddress.DEFAULT_PORT);
            // The UDP port keeps other demos away until the node listens on the TCP port.
            try (DatagramSocket _ = new DatagramSocket(socket)) {
                try (ServerSocket probe = new ServerSocket()) {
                    probe.bind(socket);
                }
                founder.init(name(1), address);
                progress.accept("%s is ready at %s".formatted(name(1), address));
                return host;
            } catch (IOException e) {
                Log.debug(DemoCluster.class, "a probe of " + host, e);
            }
        }
        throw new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot listen on port %d of any loopback address; end the program that listens on it for all addresses."
                        .formatted(NodeAddress.DEFAULT_PORT));
    }

    /**
     * Kills the nodes' daemons and VMs, and deletes their folders.
     *
     * @return false if there was no demo
     */
    public boolean down() {
        boolean existed = Files.exists(folder);
        killProcesses(null);
        FileTrees.deleteQuietly(folder);
        FileTrees.deleteQuietly(RuntimeFolder.of(user).path().resolve(DemoNode.FOLDER));
        if (Files.exists(folder)) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot delete all of %s; delete it by hand.".formatted(folder));
        }
        return existed;
    }

    /** Kills the daemon and the VMs of a node, as a crash of its host would. Its files stay. */
    public void kill(String node) {
        if (!node.matches("node\\d+") || !Files.exists(folder.resolve(node))) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "the demo has no node '%s'; 'queztl cluster status' lists them."
                            .formatted(node));
        }
        killProcesses(node);
    }

    /** Kills those of one node, or for null of all. */
    private void killProcesses(@Nullable String node) {
        long end = System.nanoTime() + KILL_LIMIT.toNanos();
        // A daemon and its link process start each other again, so repeat until none is left.
        for (List<ProcessHandle> all = processes(node); !all.isEmpty(); all = processes(node)) {
            if (System.nanoTime() - end > 0) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "process %d of the demo was killed, but has not ended; check the host's disks."
                                .formatted(all.getFirst().pid()));
            }
            all.forEach(ProcessHandle::destroyForcibly);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
        }
    }

    private List<ProcessHandle> processes(@Nullable String node) {
        long self = ProcessHandle.current().pid();
        return ProcessHandle.allProcesses()
                .filter(each -> each.pid() != self && belongs(each, node))
                .toList();
    }

    /**
     * Other programs of the user's shell have the variable too, so the main module is checked as
     * well.
     */
    private boolean belongs(ProcessHandle process, @Nullable String node) {
        try {
            List<String> arguments = ProcessText.commandLine(process);
            if (arguments.contains("--down")
                    || arguments.stream().noneMatch(each -> each.startsWith("io.queztl.cli/"))) {
                return false;
            }
            Map<String, String> environment = ProcessText.environment(process);
            return environment.get(DemoNode.VARIABLE) instanceof String own
                    && (node == null || node.equals(own))
                    && new DemoCluster(new Home(environment)).folder.equals(folder);
        } catch (CommandException e) {
            return false; // its variables name no usable folders
        }
    }
}
