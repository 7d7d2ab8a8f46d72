package io.queztl.store.vm;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A record in a file, as JSON with a version. Files are replaced atomically. */
public final class VmFile {
    private static final long VERSION = 1;
    private static final String VERSION_NAME = "version";

    /** The most that is written. Earlier versions wrote up to what an API request can hold. */
    private static final int MAX_WRITTEN = 1 << 20;

    private static final int MAX_READ = 32 << 20;

    private static final RecordJson JSON =
            new RecordJson(
                    Map.of(
                            Path.class,
                            new RecordJson.Text<>(Path::toString, Path::of),
                            Instant.class,
                            new RecordJson.Text<>(Instant::toString, VmFile::instant),
                            Restart.class,
                            new RecordJson.Text<>(Restart::toString, Restart::parse)),
                    Map.of(),
                    false);

    private VmFile() {}

    private static Instant instant(String text) {
        try {
            return Instant.parse(text);
        } catch (DateTimeParseException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /** Returns the members of a file's object, except the version. */
    public static Map<String, @Nullable Object> members(Record record) {
        return JSON.write(record);
    }

    /** Durably replaces the file by a record. */
    public static void write(Path file, Record record) throws IOException {
        String text = text(record);
        if (text.getBytes(StandardCharsets.UTF_8).length > MAX_READ) {
            throw new FileSystemException(file.toString(), null, "it would be too long to read");
        }
        DurableFiles.write(file, text);
    }

    /**
     * Refuses a new record that is too large.
     *
     * @param what its large parts, such as "the labels of the VM"
     * @throws CommandException if its file would have more than 1 MiB
     */
    public static void checkSize(Record record, String what) {
        if (text(record).getBytes(StandardCharsets.UTF_8).length > MAX_WRITTEN) {
            throw CommandException.usage("%s exceed 1 MiB; shorten them.".formatted(what));
        }
    }

    /** Overwrites a short file with a longer record in place, which works on a full disk. */
    static void overwrite(Path file, Record record) throws IOException {
        Files.writeString(file, text(record), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
    }

    /** Replaces the file without syncing it, for data that is useless after a host crash. */
    public static void writeUnsynced(Path file, Record record) throws IOException {
        DurableFiles.writeUnsynced(file, text(record));
    }

    /** Returns the content of a file for a record. */
    public static String text(Record record) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put(VERSION_NAME, VERSION);
        members.putAll(members(record));
        return Json.write(members) + "\n";
    }

    /**
     * Reads a record.
     *
     * @throws IOException if the file is missing or invalid
     */
    public static <T> T read(Path file, Class<T> type) throws IOException {
        if (Files.size(file) > MAX_READ) {
            throw new FileSystemException(
                    file.toString(),
                    null,
                    "it is too long: the limit is %d MiB".formatted(MAX_READ >> 20));
        }
        return parse(Files.readString(file), file.toString(), type);
    }

    /**
     * Reads a record from the content of a file.
     *
     * @throws IOException if it is invalid
     */
    public static <T> T parse(String text, String file, Class<T> type) throws IOException {
        try {
            if (!(Json.parse(text) instanceof Map<?, ?> members)) {
                throw new FileSystemException(file, null, "it is not a JSON object");
            }
            if (!Objects.equals(members.get(VERSION_NAME), VERSION)) {
                throw new FileSystemException(
                        file,
                        null,
                        "it has version %s, and this Queztl reads version %d; use a newer one"
                                .formatted(members.get(VERSION_NAME), VERSION));
            }
            Map<?, ?> own = new LinkedHashMap<>(members);
            if (type.getRecordComponents().length == 1) {
                own.remove(VERSION_NAME); // a record of a single map would take it for an entry
            }
            return JSON.read(type, own);
        } catch (Json.SyntaxException | RecordJson.ShapeException | IllegalArgumentException e) {
            throw new FileSystemException(file, null, "it is invalid: " + e.getMessage());
        }
    }
}
