package io.queztl.cli.report;

import io.queztl.linux.Reasons;
import io.queztl.linux.Redaction;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/**
 * The text files of a bug report, within limits of size and time. Each part is collected on a
 * thread of its own, so one that hangs or fails costs only itself. Thread-safe.
 */
final class Report {
    /** The folder in the archive. */
    static final String FOLDER = "queztl-report/";

    /** Of a longer file, the end is included. */
    static final int MAX_FILE_CHARACTERS = 512 << 10;

    static final int MAX_CHARACTERS = 12 << 20;

    /** What a JSON syntax error quotes may be the value of a guest's variable. */
    private static final Pattern QUOTED_JSON = Pattern.compile(", near '[^\\n]{0,24}'");

    // guarded by this
    private final SortedMap<String, String> files = new TreeMap<>();
    private final SortedMap<String, String> missing = new TreeMap<>();
    private long characters;

    // only for the thread that calls start and await
    private final Map<String, Running> running = new LinkedHashMap<>();

    /** Adds any number of files. */
    interface Part {
        void collect() throws Exception;
    }

    private record Running(FutureTask<Boolean> task, long start, Duration limit) {}

    /** Begins to collect a part. */
    void start(String name, Duration limit, Part part) {
        FutureTask<Boolean> task =
                new FutureTask<>(() -> {
                    part.collect();
                    return true;
                });
        running.put(name, new Running(task, System.nanoTime(), limit));
        Thread.ofPlatform().daemon().name("queztl-report").start(task);
    }

    /** Begins to collect a part that is one file. */
    void startFile(String name, Duration limit, Callable<String> text) {
        start(name, limit, () -> add(name, text));
    }

    /** Waits until each part has ended or has used up its time. */
    void await() throws InterruptedException {
        for (Map.Entry<String, Running> each : running.entrySet()) {
            Running part = each.getValue();
            try {
                long left = part.start + part.limit.toNanos() - System.nanoTime();
                boolean _ = part.task.get(left, TimeUnit.NANOSECONDS);
            } catch (ExecutionException e) {
                omit(each.getKey(), Reasons.of(e.getCause() == null ? e : e.getCause()));
            } catch (TimeoutException e) {
                omit(each.getKey(), "no answer within %d s".formatted(part.limit.toSeconds()));
                part.task.cancel(true);
            }
        }
    }

    /** Adds a file unless it is empty, or notes why it cannot be read. */
    void add(String name, Callable<String> source) {
        try {
            String text = source.call();
            if (text.length() > MAX_FILE_CHARACTERS) {
                // Whole lines only: a part of one may have a password without its URL.
                int start = text.indexOf('\n', text.length() - MAX_FILE_CHARACTERS);
                text = "(the start is cut off)" + (start < 0 ? "" : text.substring(start));
            }
            if (!text.isEmpty()) {
                store(name, cleaned(text.endsWith("\n") ? text : text + "\n"));
            }
        } catch (Exception e) {
            omit(name, Reasons.of(e));
        }
    }

    private synchronized void store(String name, String text) {
        if (characters + text.length() > MAX_CHARACTERS && name.contains("/")) {
            omit("further logs and VMs", "the report has reached its size limit");
        } else {
            characters += text.length();
            files.put(name, text);
        }
    }

    /** Notes that something is missing. */
    synchronized void omit(String name, String reason) {
        missing.putIfAbsent(name, cleaned(reason));
    }

    private static String cleaned(String text) {
        return QUOTED_JSON.matcher(Redaction.apply(text)).replaceAll("");
    }

    /** Returns the reason for each thing that is missing. */
    synchronized SortedMap<String, String> missing() {
        return new TreeMap<>(missing);
    }

    /** Returns a compressed tar archive of the files so far, and of a list of what is missing. */
    synchronized byte[] archive() throws IOException {
        SortedMap<String, String> all = new TreeMap<>(files);
        missing.forEach((name, reason) ->
                all.merge("missing.txt", name + ": " + reason + "\n", String::concat));
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar =
                new TarArchiveOutputStream(new GZIPOutputStream(bytes), "UTF-8")) {
            tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
            for (Map.Entry<String, String> file : all.entrySet()) {
                byte[] content = file.getValue().getBytes(StandardCharsets.UTF_8);
                TarArchiveEntry entry = new TarArchiveEntry(FOLDER + file.getKey());
                entry.setMode(0100600);
                entry.setSize(content.length);
                tar.putArchiveEntry(entry);
                tar.write(content);
                tar.closeArchiveEntry();
            }
        }
        return bytes.toByteArray();
    }
}
