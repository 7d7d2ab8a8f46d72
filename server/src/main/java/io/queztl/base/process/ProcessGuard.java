package io.queztl.base.process;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Ends a program of the host's with whoever has started it, also if that is this JVM's end, and
 * when it has no room to write: apt waits for ever then.
 */
public final class ProcessGuard implements AutoCloseable {
    private static final int PROBE_MILLIS = 5000;
    private static final int PROBE_BYTES = 64 << 10;

    private final Process process;
    private final Path folder;
    private final Thread stopper;
    private final Thread watch;
    private volatile boolean full;

    /**
     * From now on.
     *
     * @param name of the program, for the thread that ends it
     * @param folder where it writes
     */
    public ProcessGuard(Process process, String name, Path folder) {
        this.process = process;
        this.folder = folder;
        stopper = new Thread(process::destroy, "queztl-%s-stop".formatted(name));
        Runtime.getRuntime().addShutdownHook(stopper);
        watch = Thread.ofVirtual().start(this::watch);
    }

    /** Whether the program was ended because there is no room where it writes. */
    public boolean full() {
        return full;
    }

    private void watch() {
        try {
            for (int failures = 0; failures < 2; failures = hasRoom() ? 0 : failures + 1) {
                Thread.sleep(PROBE_MILLIS);
            }
            full = true;
            process.descendants()
                    .forEach(each -> {
                        each.destroy();
                    });
            process.destroy();
        } catch (InterruptedException e) {
            // The program has ended.
        }
    }

    /** Tries it: what a file system says of its room leaves out quotas and what root may use. */
    private boolean hasRoom() {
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

    /** Ends the program if it still runs. */
    @Override
    public void close() {
        watch.interrupt();
        process.destroy();
        try {
            Runtime.getRuntime().removeShutdownHook(stopper);
        } catch (IllegalStateException e) {
            // The JVM is on its way down already and has run it.
        }
    }
}
