package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Log;
import io.queztl.linux.Redaction;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the program restic, 0.14 or later, on one repository. */
final class Restic {
    /** How long a command is at most repeated while another has locked the repository. */
    private static final Duration LOCK_WAIT = Duration.ofMinutes(30);

    private static final Duration LOCK_POLL = Duration.ofSeconds(2);
    private static final int MAX_MESSAGE = 400;

    /** More than restic reads and writes while it only waits or retries. */
    private static final long PROGRESS_BYTES = 64 << 10;

    private final Home home;
    private final Path work;
    private final Pulse pulse;

    /**
     * @param cached whether restic may use what it has cached before
     */
    Restic(BackupPlace place, Home node, Path work, boolean cached, Pulse pulse) {
        Map<String, String> variables = new HashMap<>(node.environment());
        if (!place.variables().isEmpty()) {
            variables.keySet().removeIf(BackupPlace::isForRestic);
            place.variables().forEach((name, value) -> variables.put(name, value.reveal()));
        }
        variables.remove("RESTIC_REPOSITORY_FILE");
        variables.put("RESTIC_REPOSITORY", Objects.requireNonNull(place.repository()));
        if (!cached) {
            variables.put("RESTIC_CACHE_DIR", work.resolve("cache").toString());
        }
        home = new Home(variables);
        this.work = work;
        this.pulse = pulse;
    }

    void requireUsable() throws IOException {
        if (HostProgram.find("restic", home) == null) {
            throw new IOException("restic is not on the daemon's PATH; install the package restic");
        }
        if (home.environment().keySet().stream()
                .noneMatch(name -> name.startsWith("RESTIC_PASSWORD"))) {
            throw new IOException(
                    "restic has no password; set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD");
        }
    }

    /**
     * Runs a command, and returns a file that has its output until the next one.
     *
     * @param input a file, not a pipe: restic would take the end of a killed writer for that of the
     *     data
     */
    Path run(Duration limit, @Nullable Path input, List<String> arguments) throws IOException {
        long end = System.nanoTime() + Math.min(LOCK_WAIT.toNanos(), limit.toNanos());
        pulse.beat();
        try {
            while (attempt(limit, input, arguments) instanceof String failure) {
                IOException e =
                        new IOException(
                                "restic %s has failed: %s"
                                        .formatted(arguments.getFirst(), failure));
                if (!ForeignErrors.isLockedResticRepository(e) || System.nanoTime() - end > 0) {
                    throw e;
                }
                attempt(limit, null, List.of("unlock")); // removes only the locks of dead processes
                Thread.sleep(LOCK_POLL);
            }
            pulse.beat();
            return work.resolve("output");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for restic");
        }
    }

    /** Returns whether the last command has printed anything besides its output. */
    boolean hasWarned() throws IOException {
        return Files.size(work.resolve("errors")) > 0;
    }

    /** Returns why the command has failed; null if it has not. */
    private @Nullable String attempt(Duration limit, @Nullable Path input, List<String> arguments)
            throws IOException, InterruptedException {
        pulse.idle();
        List<String> command = new ArrayList<>(List.of("restic", "--quiet"));
        command.addAll(arguments);
        Process process =
                HostProgram.builder(command, home)
                        .redirectInput(
                                Objects.requireNonNullElse(input, Path.of("/dev/null")).toFile())
                        .redirectOutput(work.resolve("output").toFile())
                        .redirectError(work.resolve("errors").toFile())
                        .start();
        try {
            long reported = 0;
            for (long seconds = 0; !process.waitFor(1, TimeUnit.SECONDS); seconds++) {
                long bytes = transferred(process);
                if (bytes < 0 || bytes - reported >= PROGRESS_BYTES) {
                    reported = bytes;
                    pulse.beat();
                } else {
                    pulse.idle();
                }
                if (seconds > limit.toSeconds()) {
                    return "no result after %d minutes; %s".formatted(limit.toMinutes(), errors());
                }
            }
            return process.exitValue() == 0 ? null : errors();
        } finally {
            process.destroyForcibly();
        }
    }

    /**
     * Returns how much a program and its descendants have read and written (proc_pid_io(5)); -1 if
     * that is unknown.
     */
    private static long transferred(Process process) {
        long bytes = 0;
        try {
            for (ProcessHandle each :
                    Stream.concat(Stream.of(process.toHandle()), process.descendants()).toList()) {
                for (String line : Files.readAllLines(Path.of("/proc/" + each.pid(), "io"))) {
                    if (line.matches("[rw]char: \\d+")) {
                        bytes += Long.parseLong(line.substring("rchar: ".length()));
                    }
                }
            }
            return bytes;
        } catch (IOException e) {
            Log.debug(Restic.class, "the progress of restic", e);
            return -1;
        }
    }

    private String errors() throws IOException {
        String text =
                Redaction.apply(
                                new String(
                                        Files.readAllBytes(work.resolve("errors")),
                                        StandardCharsets.UTF_8))
                        .replaceAll("[\\s\\p{Cc}]+", " ")
                        .strip();
        if (text.isEmpty()) {
            return "check the free space in " + work.getParent();
        }
        return text.length() <= 2 * MAX_MESSAGE
                ? text
                : text.substring(0, MAX_MESSAGE)
                        + " ... "
                        + text.substring(text.length() - MAX_MESSAGE);
    }
}
