package io.queztl.runner;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.DebugLog;
import io.queztl.base.process.HostIo;
import io.queztl.node.Launcher;
import io.queztl.runner.console.StatusPort;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.Outcome;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Whether the command of a VM in the background has started. The VM's process writes a status, and
 * for a failure its reason, to a file beside its log; the process that started the VM waits for
 * that file and deletes it.
 */
public final class StartReport {
    private static final String SUFFIX = ".report";
    private static final int POLL_MILLIS = 10;

    /** A guest that hangs or is paused before its command counts as started after so long. */
    private static final long MOST_MINUTES = 10;

    private final Path file;
    private final StatusPort port;
    private boolean written; // guarded by this

    private StartReport(Path file, StatusPort port) {
        this.file = file;
        this.port = port;
    }

    /**
     * Begins to watch the guest; null if nobody waits, or it has no command that starts now.
     *
     * @param begun done when the guest has been told its command
     * @param hold of a persistent VM, or null
     */
    static @Nullable StartReport watch(
            VmSpec spec, StatusPort port, CompletableFuture<Void> begun, @Nullable VmLock hold)
            throws IOException {
        Path log = Launcher.firstLog();
        Guest guest = spec.guest();
        if (log == null
                || !guest.commanded()
                || !(guest instanceof Guest.Image || guest instanceof Guest.Stock)
                || spec.inspection().gdb() != null) {
            return null;
        }
        StartReport report = new StartReport(Path.of(log + SUFFIX), port);
        Files.deleteIfExists(report.file);
        if (guest instanceof Guest.Stock) {
            // Its command is a line for a shell, which always starts.
            port.whenHears(() -> begun.thenRun(() -> report.write(ExitStatus.OK, "")));
        } else {
            port.whenStarted(() -> {
                if (port.failure() == null) {
                    report.write(ExitStatus.OK, "");
                } else if (hold != null) {
                    hold.unwanted(); // as in Docker, no policy restarts what cannot start
                }
            });
        }
        return report;
    }

    /**
     * The VM has ended, and its end is recorded: only now is a failure reported.
     *
     * @param status of the run
     */
    void ended(VmRunner.Ending ending, int status) {
        String failure = port.failure();
        if (failure != null) {
            String reason = new String(failure.getBytes(ISO_8859_1), UTF_8);
            write(
                    status,
                    reason.replaceFirst("^[0-9]* (queztl: )?", "").replaceAll("\\p{Cc}", " "));
        } else if (ending.status().isPresent() || ending.outcome() instanceof Outcome.Stopped) {
            write(ExitStatus.OK, "");
        } else {
            write(status, "the guest ended before its command started; 'queztl logs' says why.");
        }
    }

    private synchronized void write(int status, String reason) {
        if (written) {
            return;
        }
        written = true;
        try {
            Path whole = Path.of(file + ".new");
            Files.writeString(whole, status + " " + reason.strip());
            Files.move(whole, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            DebugLog.ended(StartReport.class, "the report of a command's start", e);
        }
    }

    /**
     * Waits for the report, and prints the reason of a failure.
     *
     * @param log the file that the VM's process was started with
     * @param pid that process
     * @return the exit status
     */
    public static int await(Path log, long pid, HostIo io) throws IOException {
        Path file = Path.of(log + SUFFIX);
        ProcessHandle process = ProcessHandle.of(pid).orElse(null);
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(MOST_MINUTES);
        try {
            while (!Files.exists(file)
                    && process != null
                    && process.isAlive()
                    && System.nanoTime() - deadline < 0) {
                Thread.sleep(POLL_MILLIS);
            }
            String[] words = Files.readString(file).split(" ", 2);
            Files.deleteIfExists(file);
            int status = Integer.parseInt(words[0]);
            return status == ExitStatus.OK ? status : io.fail(status, words[1]);
        } catch (NoSuchFileException e) {
            // The VM was started, and has been killed or deleted since.
            return ExitStatus.OK;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while the guest starts");
        }
    }
}
