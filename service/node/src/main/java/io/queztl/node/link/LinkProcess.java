package io.queztl.node.link;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.process.Backoff;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.DurableFiles;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A daemon's handle on its node's link, which outlives it. Thread-safe. */
public final class LinkProcess implements AutoCloseable {
    private static final int POLL_MILLIS = 10;

    /** A link that keeps failing is started at most this often. */
    private static final long RESTART_NANOS = 1_000_000_000L;

    private final Home home;
    private final LinkFiles files;
    private @Nullable Process started;
    private long startedAt;
    private boolean watched;

    /** Creates the handle; it starts nothing. */
    public LinkProcess(Home home) {
        this.home = home;
        files = LinkFiles.of(home);
    }

    /** Starts the link unless it runs, and has it restart this daemon after a crash. */
    public synchronized void ensureRunning() throws IOException {
        if (!watched) {
            DurableFiles.writeUnsynced(files.daemon(), ProcessHandle.current().pid() + "\n");
            watched = true;
        }
        if (started != null
                && (started.isAlive() || System.nanoTime() - startedAt < RESTART_NANOS)) {
            return;
        }
        if (isRunning()) {
            return;
        }
        Files.deleteIfExists(files.applied());
        startedAt = System.nanoTime();
        started =
                QueztlProgram.link(home)
                        .directory(Path.of("/").toFile())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()))
                        .redirectErrorStream(true)
                        .start();
    }

    /** Whether a link runs, started by any process. */
    public synchronized boolean isRunning() throws IOException {
        try (LockFile free = LockFile.tryExclusive(files.lock())) {
            return free == null;
        }
    }

    /**
     * Waits until the link follows the node's current plan.
     *
     * @throws CommandException if it does not in time
     */
    public void awaitPlan(Duration limit) throws IOException, InterruptedException {
        long start = System.nanoTime();
        Backoff backoff = new Backoff(POLL_MILLIS);
        for (ensureRunning(); !isCurrent(); ensureRunning()) {
            if (System.nanoTime() - start > limit.toNanos()) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "the link process has not applied the cluster's networks after %d s; see %s."
                                .formatted(limit.toSeconds(), log()));
            }
            backoff.sleep();
        }
    }

    private boolean isCurrent() throws IOException {
        try {
            return Files.readString(files.applied()).equals(NetworkPlan.stamp(home));
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Whether a group's member is draining, and no link has a connection to it. */
    public boolean isDrained(String vmId) throws IOException {
        return lines(files.groups()).contains(Link.digits(Link.key(vmId)));
    }

    private static List<String> lines(Path file) throws IOException {
        try {
            return Files.readAllLines(file);
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    private Path log() throws IOException {
        VmStore.of(home).logs(); // creates the folder
        return LinkFiles.log(home);
    }

    /** Leaves the link running, but keeps it from restarting this daemon. */
    @Override
    public synchronized void close() throws IOException {
        watched = true;
        Files.deleteIfExists(files.daemon());
    }
}
