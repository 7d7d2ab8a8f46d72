package io.queztl.runner;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchRequest;
import io.queztl.api.LogMark;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.linux.LogEntry;
import io.queztl.runner.anchor.AnchorProcess;
import io.queztl.store.vm.CappedLog;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.LogWriter;
import io.queztl.store.vm.TransientLogs;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Turns the milestones of a detached VM's start into {@link LaunchEvent}s. The VM runs on if its
 * launcher has gone.
 */
final class LaunchReporter implements RunListener {
    private final Home home;
    private final LaunchRequest request;
    private final LogWriter writer;
    private final EventChannel channel;
    private final CountDownLatch over = new CountDownLatch(1);

    // All guarded by this.
    private Path log;
    private boolean started;
    private boolean commandIsRunning;
    private boolean closed;
    private LaunchEvent.@Nullable Failed commandFailure;
    private @Nullable AnchorProcess anchor;

    LaunchReporter(
            Home home, LaunchRequest request, Path log, LogWriter writer, EventChannel channel) {
        this.home = home;
        this.request = request;
        this.log = log;
        this.writer = writer;
        this.channel = channel;
    }

    @Override
    public boolean isDetached() {
        return true;
    }

    @Override
    public @Nullable Long parent() {
        return request.parent();
    }

    /** The target of a migration waits for its source; the launcher has no more to wait for. */
    synchronized void listening(int port) {
        started = true;
        sendLast(new LaunchEvent.Listening(port));
    }

    /** The target of a migration writes to the VM's log from now on. */
    void tookOverLog(Path file) {
        writer.mark(file);
    }

    @Override
    public void progress(String step) {
        if (!request.quiet()) {
            line("queztl: " + step + " ...");
        }
    }

    /** Sends a line for the launcher's standard error. */
    void line(String text) {
        send(new LaunchEvent.Progress(text));
    }

    /** Writes an entry to the VM's log, and until the guest starts also to the launcher. */
    void log(LogEntry entry) {
        if (!hasStarted()) {
            line(entry.brief());
        }
        byte[] bytes = (entry.timed() + "\n").getBytes(StandardCharsets.UTF_8);
        writer.write(LogMark.Source.MESSAGE, bytes, 0, bytes.length);
    }

    /** Whether the guest has started. */
    synchronized boolean hasStarted() {
        return started;
    }

    @Override
    public synchronized void guestStarted(String name, boolean commandFollows) throws IOException {
        if (request.id() == null) {
            Path named = TransientLogs.file(home, name);
            Files.deleteIfExists(LogMarks.file(named));
            log = Files.move(log, named, StandardCopyOption.REPLACE_EXISTING);
            writer.mark(log);
        }
        CappedLog.watch(log);
        started = true;
        send(new LaunchEvent.Started(name));
        if (!commandFollows || commandIsRunning) {
            commandStarted();
        }
    }

    @Override
    public synchronized void commandStarted() {
        commandIsRunning = true;
        if (!started || closed) {
            return;
        }
        sendLast(new LaunchEvent.Running());
    }

    private synchronized void sendLast(LaunchEvent event) {
        send(event);
        closed = true;
        try {
            channel.close(log);
        } catch (IOException e) {
            Log.debug(LaunchReporter.class, "the connection to the launcher", e);
        }
    }

    @Override
    public synchronized void commandFailed(int status, String reason) {
        commandFailure = new LaunchEvent.Failed(ErrorCode.ofExitStatus(status), reason);
    }

    @Override
    public synchronized void migrated(AnchorProcess relay) {
        anchor = relay;
        writer.mark(null); // the log is the target's now
    }

    /** What relays the connections of a guest that has migrated; null if it has not. */
    synchronized @Nullable AnchorProcess anchor() {
        return anchor;
    }

    /** The run has ended, and has released the VM and its name. */
    synchronized void exited(int status) {
        send(commandFailure == null ? new LaunchEvent.Exited(status, false) : commandFailure);
        over.countDown();
    }

    /** The run has failed, and has released the VM and its name. */
    void failed(CommandException e) {
        send(LaunchEvent.Failed.of(e));
        over.countDown();
    }

    @Override
    public boolean awaitExit(Duration limit) throws InterruptedException {
        return over.await(limit.toNanos(), TimeUnit.NANOSECONDS);
    }

    private synchronized void send(LaunchEvent event) {
        try {
            if (!closed) {
                channel.send(event);
            }
        } catch (IOException e) {
            Log.debug(LaunchReporter.class, "the connection to the launcher", e);
        }
    }
}
