package io.queztl.node.serve;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.process.ServiceLoop;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the node's daemon running, with its log on this process's standard error. A container ends
 * with its first process, and so would all VMs if that were the daemon and it crashed.
 */
final class ChildDaemon implements AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Duration CHECK = Duration.ofSeconds(1);
    private static final Duration EXIT = Duration.ofSeconds(15);

    /** A daemon that has accepted no connection for this long is beyond help. */
    private static final Duration PATIENCE = Duration.ofMinutes(5);

    private final Home home;
    private final DaemonClient client;
    private final List<String> arguments;
    private final NodeLog log;
    private volatile long seen = System.nanoTime();

    // guarded by this
    private @Nullable Process process;
    private @Nullable LockFile keeper;
    private boolean closed;

    ChildDaemon(Home home, List<String> arguments, NodeLog log) {
        this.home = home;
        this.arguments = arguments;
        this.log = log;
        client = new DaemonClient(home);
    }

    /** Starts the daemon, and returns when it accepts connections. */
    void start() throws IOException, InterruptedException {
        synchronized (this) {
            keeper = client.becomeKeeper();
        }
        if (client.isRunning()) {
            log.accept("the daemon is running already, and keeps its options and its log.");
        } else {
            Process first = launch();
            while (!client.isRunning()) {
                if (first.waitFor(POLL)) {
                    throw new CommandException(
                            ErrorCode.ofExitStatus(first.exitValue()),
                            "the daemon has not started; see its message above.");
                }
            }
        }
        Thread.ofPlatform()
                .daemon()
                .name("queztl-daemon-watch")
                .start(() -> ServiceLoop.run("restarting the daemon", log, this::watch));
    }

    private synchronized Process launch() throws IOException {
        ProcessBuilder builder = QueztlProgram.daemon(home);
        builder.command().remove("--idle");
        builder.command().addAll(arguments);
        process = builder.inheritIO().redirectInput(Path.of("/dev/null").toFile()).start();
        return process;
    }

    private boolean watch() throws IOException, InterruptedException {
        Thread.sleep(CHECK);
        boolean running = client.isRunning();
        synchronized (this) {
            if (running) {
                seen = System.nanoTime();
            } else if (!closed && (process == null || !process.isAlive())) {
                log.warn("the daemon has ended; starting it again.");
                launch();
            }
            return !closed;
        }
    }

    /** Returns false if the daemon has been gone for long, in spite of restarts. */
    boolean isAlive() {
        return System.nanoTime() - seen < PATIENCE.toNanos();
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (process instanceof Process child) {
            child.destroy();
            child.onExit().completeOnTimeout(child, EXIT.toSeconds(), TimeUnit.SECONDS).join();
            child.destroyForcibly();
        }
        if (keeper != null) {
            keeper.close();
        }
    }
}
