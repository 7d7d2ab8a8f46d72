package io.queztl.linux;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** Starts a program that inherits the {@link Confinement} of a thread made for it. */
public final class ConfinedStart {
    private ConfinedStart() {}

    /**
     * Starts a program.
     *
     * @param readable as for {@link Confinement#ofThread}, like {@code writable}
     * @param name what messages call the program
     * @throws IOException if the host cannot confine or start it
     */
    public static Process of(
            ProcessBuilder builder, List<Path> readable, List<Path> writable, String name)
            throws IOException {
        // Starting a process searches all jars for a logger, and the JDK never retries a jar that
        // the confined thread could not open. This search opens them first.
        var _ = ClassLoader.getSystemResource("META-INF/services/java.lang.System$LoggerFinder");
        FutureTask<Process> start =
                new FutureTask<>(() -> {
                    Confinement.ofThread(readable, writable);
                    return builder.start();
                });
        Thread.ofPlatform().daemon().name("queztl-confine").start(start);
        try {
            return start.get();
        } catch (ExecutionException e) {
            throw new IOException(
                    e.getCause() instanceof LinuxException cause
                            ? "%s cannot be confined (%s); use a Linux with Landlock, 5.13 or later"
                                    .formatted(name, cause.getMessage())
                            : name + " cannot be started: " + e.getCause(),
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
