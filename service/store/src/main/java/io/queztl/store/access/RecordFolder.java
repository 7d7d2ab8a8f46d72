package io.queztl.store.access;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A private folder with one JSON file for each record, so that a damaged one affects no other. */
public final class RecordFolder<T extends Record> {
    private static final String SUFFIX = ".json";
    private static final Pattern KEY = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,63}");

    private final Path folder;
    private final Class<T> type;
    private final RecordJson json;

    private RecordFolder(Home home, String name, Class<T> type) {
        folder = DataFolder.of(home).resolve(name);
        this.type = type;
        json = RpcJson.of(home);
    }

    /** The tokens of a node without a cluster, by the SHA-256 of their secrets. */
    public static RecordFolder<TokenInfo> tokens(Home home) {
        return new RecordFolder<>(home, "tokens", TokenInfo.class);
    }

    /** The remotes of a user, by name. */
    public static RecordFolder<Remote> remotes(Home home) {
        return new RecordFolder<>(home, "remotes", Remote.class);
    }

    private Path file(String key) {
        if (!KEY.matcher(key).matches()) {
            throw CommandException.usage(
                    "invalid name '%s'; use up to 64 letters, digits, '_', '.' and '-'."
                            .formatted(key));
        }
        return folder.resolve(key + SUFFIX);
    }

    /** Returns the sorted keys, also those of damaged records. */
    public List<String> keys() {
        return Stream.of(Objects.requireNonNullElse(folder.toFile().list(), new String[0]))
                .filter(name -> name.endsWith(SUFFIX))
                .map(name -> name.substring(0, name.length() - SUFFIX.length()))
                .filter(KEY.asMatchPredicate())
                .sorted()
                .toList();
    }

    /**
     * Returns a record; null if there is none.
     *
     * @throws CommandException if it is damaged
     */
    public @Nullable T find(String key) {
        Path file = file(key);
        try {
            return decode(json, type, Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s; repair or delete it.".formatted(file, Reasons.of(e)),
                    e);
        }
    }

    /** Stores or replaces a record. */
    public void put(String key, T value) {
        try {
            DataFolder.createPrivate(folder);
            DurableFiles.write(file(key), encode(json, value));
        } catch (IOException e) {
            throw DataFolder.refused(file(key), "cannot write a file", e);
        }
    }

    /** Deletes a record; returns false if there is none. */
    public boolean remove(String key) {
        try {
            return DurableFiles.delete(file(key));
        } catch (IOException e) {
            throw DataFolder.refused(file(key), "cannot delete a file", e);
        }
    }

    /** Returns one line of ASCII. */
    static byte[] encode(RecordJson json, Record value) {
        return (VmSpecJson.text(FormatVersion.first(json.write(value))) + "\n")
                .getBytes(StandardCharsets.US_ASCII);
    }

    static <T> T decode(RecordJson json, Class<T> type, byte[] bytes) throws IOException {
        try {
            Map<?, ?> members = JsonObject.parseDocument(bytes).members();
            if (FormatVersion.refusal(members) instanceof String refusal) {
                throw new IOException("it " + refusal);
            }
            return json.read(type, members);
        } catch (RecordJson.ShapeException | DateTimeParseException | CommandException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
