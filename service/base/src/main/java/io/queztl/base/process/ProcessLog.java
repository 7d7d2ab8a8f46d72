package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.linux.LogEntry;
import io.queztl.linux.Terminal;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Writes the {@link Log} to this process's standard error. Entry points choose the form. */
public final class ProcessLog implements Consumer<LogEntry> {
    /** The variable that turns debug lines on. */
    public static final String DEBUG = "QUEZTL_DEBUG";

    private static final long MAX_BYTES = 8 << 20;
    private static final int STANDARD_ERROR = 2;

    private final boolean timed;
    private final @Nullable Path file;

    private ProcessLog(boolean timed, @Nullable Path file) {
        this.timed = timed;
        this.file = file;
    }

    /** Turns debug lines on if the environment asks for them. */
    public static void readLevel(Home home) {
        String value = home.environment().getOrDefault(DEBUG, "");
        Log.setDebug(
                switch (value.toLowerCase(Locale.ROOT)) {
                    case "", "0", "false", "off", "no" -> false;
                    default -> true;
                });
    }

    /** Logs for a command that a user waits for. */
    public static void ofCommand() {
        Log.writeTo(new ProcessLog(false, null));
    }

    /**
     * Logs with times and levels.
     *
     * @param file is {@link #rotate}d if it is the standard error; null if others limit the log
     */
    public static void ofService(@Nullable Path file) {
        Log.writeTo(new ProcessLog(true, file));
    }

    @Override
    public void accept(LogEntry entry) {
        Progress.end();
        String text = (timed ? entry.timed() : entry.brief()) + "\n";
        // The terminal of a foreground VM is in raw mode.
        if (!timed && new Terminal(STANDARD_ERROR).isTerminal()) {
            text = text.replace("\n", "\r\n");
        }
        if (file != null) {
            rotate(file);
        }
        try {
            // One write, since several processes may share the file.
            new FileOutputStream(FileDescriptor.err).write(text.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            // There is no other place to report it.
        }
    }

    /**
     * Moves the content of a log of more than 8 MiB to {@code NAME.1}, if it is this process's
     * standard error. The file itself stays, since other processes append to it, too.
     */
    public static synchronized void rotate(Path file) {
        try {
            if (file.toFile().length() > MAX_BYTES
                    && Files.isSameFile(file, Path.of("/proc/self/fd/" + STANDARD_ERROR))) {
                // The streams may not append, as after a shell's 2>FILE.
                DescriptorSocket.replace(1, file);
                DescriptorSocket.replace(STANDARD_ERROR, file);
                moveContent(file);
            }
        } catch (IOException | LinuxException e) {
            // The next line tries again.
        }
    }

    /** Empties the file even if the copy fails, as on a full disk. Streams survive interrupts. */
    private static void moveContent(Path file) throws IOException {
        try (FileInputStream in = new FileInputStream(file.toFile());
                FileOutputStream out = new FileOutputStream(file + ".1")) {
            in.skipNBytes(Math.max(0, file.toFile().length() - 2 * MAX_BYTES));
            out.write(in.readAllBytes());
        } finally {
            new FileOutputStream(file.toFile()).close();
        }
    }
}
