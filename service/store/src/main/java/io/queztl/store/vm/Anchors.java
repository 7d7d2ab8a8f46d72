package io.queztl.store.vm;

import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.OwnProcess;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A node's anchors: runners whose VM has migrated, and which still relay its connections. Each
 * keeps a file {@code anchors/PID.json} in the runtime folder.
 */
public final class Anchors {
    private static final String SUFFIX = ".json";

    /**
     * One anchor.
     *
     * @param started when its process began, in clock ticks since the host booted; it tells the
     *     process from a later one with the same id
     * @param connections its TCP connections and UDP flows
     * @param deadlineMillis when it resets those that remain, since the epoch
     */
    public record Entry(
            String vmId,
            String vmName,
            long pid,
            long started,
            int connections,
            long deadlineMillis) {}

    private final Path folder;

    private Anchors(Path folder) {
        this.folder = folder;
    }

    /** Returns the anchors of a node. */
    public static Anchors of(Home home) {
        return new Anchors(RuntimeFolder.of(home).path().resolve("anchors"));
    }

    /** Records this process as an anchor, or updates its record. */
    public void record(String vmId, String vmName, int connections, long deadlineMillis)
            throws IOException {
        long pid = OwnProcess.pid();
        Entry entry = new Entry(vmId, vmName, pid, startOf(pid), connections, deadlineMillis);
        if (!Files.isDirectory(folder)) {
            // Not its parents: the node may have been removed.
            folder.toFile().mkdir();
        }
        Path temporary = folder.resolve(pid + ".new");
        Files.writeString(
                temporary, Json.pretty(FormatVersion.first(RecordJson.PLAIN.write(entry))));
        Files.move(temporary, file(pid), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Removes the record of this process. */
    public void withdraw() throws IOException {
        Files.deleteIfExists(file(OwnProcess.pid()));
    }

    private Path file(long pid) {
        return folder.resolve(pid + SUFFIX);
    }

    /** Returns the running anchors by VM name, and removes the records of killed ones. */
    public List<Entry> list() throws IOException {
        List<Entry> entries = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*" + SUFFIX)) {
            for (Path file : files) {
                Entry entry = read(file);
                if (entry != null && isRunning(entry)) {
                    entries.add(entry);
                } else if (entry != null) {
                    Files.deleteIfExists(file);
                }
            }
        } catch (NoSuchFileException e) {
            return List.of();
        }
        entries.sort(Comparator.comparing(Entry::vmName).thenComparing(Entry::started));
        return entries;
    }

    private static @Nullable Entry read(Path file) {
        try {
            return Json.parse(Files.readString(file)) instanceof Map<?, ?> members
                            && FormatVersion.refusal(members) == null
                    ? RecordJson.PLAIN.read(Entry.class, members)
                    : null;
        } catch (IOException | Json.SyntaxException | RecordJson.ShapeException e) {
            return null;
        }
    }

    private static boolean isRunning(Entry entry) {
        try {
            return startOf(entry.pid) == entry.started;
        } catch (IOException e) {
            return false;
        }
    }

    /** Field 22 of {@code /proc/PID/stat}; the second field may contain spaces. */
    private static long startOf(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        if (fields[0].equals("Z")) {
            throw new IOException("process %d has ended".formatted(pid));
        }
        return Long.parseLong(fields[22 - 3]);
    }
}
