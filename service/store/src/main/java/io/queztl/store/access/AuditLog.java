package io.queztl.store.access;

import io.queztl.api.access.AuditEntry;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;

/** A node's audit log: a file for each month, which any process may append to. Thread-safe. */
public final class AuditLog {
    /** More than the longest line that the daemon writes. */
    private static final long LINE_BYTES = 16 << 10;

    private final Path folder;
    private final RecordJson json;

    /** Creates no file yet. */
    public AuditLog(Home home) {
        folder = folder(home);
        json = RpcJson.of(home);
    }

    private static Path folder(Home home) {
        return DataFolder.of(home).resolve("audit");
    }

    /** Returns whether a node has ever recorded anything. */
    public static boolean exists(Home home) {
        try {
            return Files.isDirectory(folder(home));
        } catch (CommandException e) {
            return false; // the user has no home folder
        }
    }

    /** Appends an entry, and returns when it is on the disk. */
    public void append(AuditEntry entry) throws IOException {
        append(entry, true);
    }

    /** Appends an entry, which a power cut may lose. */
    void appendWithoutSync(AuditEntry entry) throws IOException {
        append(entry, false);
    }

    private void append(AuditEntry entry, boolean sync) throws IOException {
        Path path =
                folder.resolve(YearMonth.from(entry.time().atOffset(ZoneOffset.UTC)) + ".jsonl");
        if (Files.notExists(path)) {
            DataFolder.createPrivate(folder);
            DurableFiles.create(path, new byte[0]);
        }
        // Not a channel: a client that leaves interrupts this thread, which would close it.
        try (FileOutputStream out = new FileOutputStream(path.toFile(), true)) {
            if (isTorn(path)) {
                out.write('\n');
            }
            out.write(RecordFolder.encode(json, entry)); // one write, so that lines do not mix
            if (sync) {
                out.getFD().sync();
            }
        }
    }

    /** Whether a crash or a full disk has cut the last line short. */
    private static boolean isTorn(Path path) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "r")) {
            long length = file.length();
            file.seek(Math.max(0, length - 1));
            return length > 0 && file.read() != '\n';
        }
    }

    /** Returns the entries in the last lines, oldest first. A damaged line is skipped. */
    public List<AuditEntry> tail(int limit) throws IOException {
        List<AuditEntry> entries = new ArrayList<>();
        String[] names = Objects.requireNonNullElse(folder.toFile().list(), new String[0]);
        Arrays.sort(names, Comparator.reverseOrder());
        for (String name : names) {
            if (entries.size() < limit && name.matches("[0-9]{4}-[0-9]{2}\\.jsonl")) {
                for (String line :
                        lastLines(folder.resolve(name), limit - entries.size()).reversed()) {
                    try {
                        entries.add(
                                RecordFolder.decode(
                                        json,
                                        AuditEntry.class,
                                        line.getBytes(StandardCharsets.US_ASCII)));
                    } catch (IOException e) {
                        Log.warn(
                                AuditLog.class,
                                "a line of the audit log %s is damaged".formatted(name),
                                e,
                                "it is left out");
                    }
                }
            }
        }
        return entries.reversed();
    }

    private static Deque<String> lastLines(Path file, int count) throws IOException {
        Deque<String> lines = new ArrayDeque<>();
        try (InputStream in = Files.newInputStream(file)) {
            in.skipNBytes(Math.max(0, Files.size(file) - count * LINE_BYTES));
            BufferedReader reader =
                    new BufferedReader(new InputStreamReader(in, StandardCharsets.US_ASCII));
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                if (!line.isEmpty()) { // two writers have both ended a torn line
                    lines.addLast(line);
                }
                if (lines.size() > count) {
                    lines.removeFirst();
                }
            }
        }
        return lines;
    }
}
