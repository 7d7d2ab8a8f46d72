package io.queztl.base.process;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Terminates a host program when its owner closes the guard, when the JVM exits, or when its file
 * system is full, in which case apt would hang forever.
 */
public final class ProcessGuard implements AutoCloseable {
    private static final Duration PROBE_INTERVAL = Duration.ofSeconds(5);
    private static final int PROBE_BYTES = 64 << 10;

    private final Process process;
    private final Path folder;
    private final Thread stopper;
    private final Thread watch;
    private volatile boolean full;

    /**
     * Starts guarding a process.
     *
     * @param name the program's name, used to name the shutdown thread
     * @param folder where the program writes
     */
    public ProcessGuard(Process process, String name, Path folder) {
        this(process, name, folder, PROBE_INTERVAL);
    }

    ProcessGuard(Process process, String name, Path folder, Duration probeInterval) {
        this.process = process;
        this.folder = folder;
        stopper = new Thread(process::destroy, "queztl-%s-stop".formatted(name));
        Runtime.getRuntime().addShutdownHook(stopper);
        watch = Thread.ofVirtual().start(() -> watch(probeInterval));
    }

    /** Whether the program was terminated because its file system is full. */
    public boolean full() {
        return full;
    }

    private void watch(Duration probeInterval) {
        try {
            for (int failures = 0; failures < 2; failures = hasSpace() ? 0 : failures + 1) {
                Thread.sleep(probeInterval);
            }
            full = true;
            process.descendants()
                    .forEach(each -> {
                        each.destroy();
                    });
            process.destroy();
        } catch (InterruptedException e) {
            // The program has exited.
        }
    }

    /**
     * Tries a write: the free space that a file system reports ignores quotas and root's reserve.
     */
    private boolean hasSpace() {
        Path probe = null;
        boolean opened = false;
        try {
            probe = Files.createTempFile(folder, ".room", "");
            try (OutputStream out = Files.newOutputStream(probe)) {
                opened = true;
                out.write(new byte[PROBE_BYTES]);
            }
            return true;
        } catch (IOException e) {
            return !opened;
        } finally {
            if (probe != null) {
                probe.toFile().delete();
            }
        }
    }

    /** Terminates the program if it is still running. */
    @Override
    public void close() {
        watch.interrupt();
        process.destroy();
        try {
            Runtime.getRuntime().removeShutdownHook(stopper);
        } catch (IllegalStateException e) {
            // The JVM is already shutting down and has run the hook.
        }
    }
}
