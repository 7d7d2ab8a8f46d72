package io.queztl.runner;

import io.queztl.base.DebugLog;
import io.queztl.base.process.HostIo;
import io.queztl.node.Launcher;
import io.queztl.store.vm.VmLock;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Whether the command of a VM in the background has started. The VM's process writes a status, and
 * for a failure its reason, to a file beside its log; the process that started the VM waits for
 * that file and deletes it.
 */
public final class StartReport implements RunListener {
    private static final String SUFFIX = ".report";
    private static final int POLL_MILLIS = 10;

    /** A guest that hangs or is paused before its command counts as started after so long. */
    private static final long MOST_MINUTES = 10;

    private final Consumer<String> progress;
    private final @Nullable VmLock lock;

    /** Creates the listener of a run, which writes the report if the VM is in the background. */
    public StartReport(Consumer<String> progress, @Nullable VmLock lock) {
        this.lock = lock;
        this.progress = progress;
    }

    @Override
    public boolean isDetached() {
        return Launcher.isHere();
    }

    @Override
    public void progress(String line) {
        progress.accept(line);
    }

    @Override
    public void guestStarted(String name, boolean commandFollows) throws IOException {
        if (commandFollows) {
            Files.deleteIfExists(Path.of(Launcher.firstLog() + SUFFIX));
        }
        Launcher.started(name, lock, commandFollows);
    }

    @Override
    public void commandStarted() {
        commandFailed(ExitStatus.OK, "");
    }

    @Override
    public void commandFailed(int status, String reason) {
        Path file = Path.of(Launcher.firstLog() + SUFFIX);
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
