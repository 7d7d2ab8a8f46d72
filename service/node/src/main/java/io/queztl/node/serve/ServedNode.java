package io.queztl.node.serve;

import io.queztl.api.Node;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A node in the foreground: it runs the daemon, becomes a member whenever it is none, and empties
 * itself when it is stopped. It uses the daemon as the commands {@code init}, {@code join}, {@code
 * drain} and {@code leave} do.
 */
public final class ServedNode {
    private static final Duration BUSY = Duration.ofMillis(500);
    private static final Duration IDLE = Duration.ofSeconds(3);

    /** After this many passes in a row that wait for the same thing, they become rarer. */
    private static final int BUSY_PASSES = 20;

    private final Home home;
    private final LocalNode local;
    private final ServeOptions options;
    private final NodeLog log;
    private final Marks marks;
    private final Enrolment enrolment;
    private final CountDownLatch stop = new CountDownLatch(1);

    private volatile boolean ready;

    /** Creates a node, and starts nothing yet. */
    public ServedNode(Home home, ServeOptions options, NodeLog log) {
        this.home = home;
        this.options = options;
        this.log = log;
        local = new LocalNode(home);
        try {
            marks = new Marks(home);
            enrolment =
                    new Enrolment(
                            home,
                            options.name(),
                            options.address(),
                            options.peers(),
                            options.secret(),
                            log);
        } catch (IOException e) {
            throw DataFolder.refused(DataFolder.of(home), "cannot store this node's files", e);
        }
    }

    /** Makes {@link #run} empty the node and return. Any thread may call this. */
    public void stop() {
        stop.countDown();
    }

    /** Serves until {@link #stop} is called. */
    public void run() throws IOException, InterruptedException {
        try (enrolment;
                ChildDaemon daemon = new ChildDaemon(home, options.daemonArguments(), log);
                SmallServer _ = probes(daemon)) {
            daemon.start();
            serve();
            new NodeStop(local, options, marks, log).run();
        }
        log.accept("this node has stopped.");
    }

    private @Nullable SmallServer probes(ChildDaemon daemon) throws IOException {
        InetSocketAddress address = options.probes();
        Probes probes = new Probes(daemon::isAlive, () -> ready && stop.getCount() > 0);
        return address == null ? null : new SmallServer(address, "probes", probes);
    }

    private void serve() throws InterruptedException {
        String reported = "";
        int repeats = 0;
        Duration pause = Duration.ZERO;
        while (!stop.await(pause.toMillis(), TimeUnit.MILLISECONDS)) {
            String obstacle = pass();
            ready = obstacle == null;
            String line = obstacle == null ? "this node is ready." : "not ready: " + obstacle;
            repeats = line.equals(reported) ? repeats + 1 : 0;
            if (repeats == 0) {
                log.accept(line);
            }
            reported = line;
            pause = ready || repeats > BUSY_PASSES ? IDLE : BUSY;
        }
    }

    /** Does what is due, and returns why the node is not ready, or null. */
    private @Nullable String pass() throws InterruptedException {
        try {
            if (!MemberFile.exists(home)) {
                ready = false;
            }
            return enrolment.advance() instanceof String obstacle ? obstacle : resume();
        } catch (IOException | CommandException e) {
            return String.valueOf(e.getMessage());
        }
    }

    /** Undoes what the last stop has done. */
    private @Nullable String resume() throws IOException, InterruptedException {
        startStoppedVms();
        ClusterStatus status = local.cluster().status();
        if (status == null || !status.quorum()) {
            return "the cluster has no quorum; start more of its nodes, or see 'queztl cluster status'.";
        }
        if (marks.has(Marks.DRAINED)) {
            local.migrations().undrain(status.self());
            marks.clear(Marks.DRAINED);
        }
        enrolment.comparePeers(status.id());
        return null;
    }

    private void startStoppedVms() throws IOException, InterruptedException {
        for (String id : marks.stoppedVms()) {
            if (stop.getCount() == 0) {
                return;
            }
            try {
                StoredVm vm = local.store().get(id);
                if (vm.isHere()) {
                    log.accept("starting VM '%s' again.".formatted(vm.title()));
                    new DaemonClient(home).service(Node.class).start(id, log);
                }
            } catch (CommandException e) {
                if (e.code() == ErrorCode.UNAVAILABLE) {
                    throw e;
                }
                log.warn("cannot start VM %s again: %s".formatted(id, e.getMessage()));
            }
            marks.clear(Marks.STOPPED + id);
        }
    }
}
