package io.queztl.cluster.replica;

import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.cluster.state.Change;
import java.io.IOException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/** The JSON of entries and ledgers, for a Queztl that supports some state version. */
public final class LedgerFormat {
    private final Map<String, Class<? extends Change>> types = new HashMap<>();
    private final RecordJson json;
    private final int supported;

    /**
     * Creates the format of a node.
     *
     * @param supported the highest state version that it supports
     */
    public LedgerFormat(Home home, int supported) {
        this.supported = supported;
        json = RpcJson.of(home);
        addTypes(Change.class);
    }

    private void addTypes(Class<? extends Change> type) {
        if (type.isSealed()) {
            for (Class<?> each : type.getPermittedSubclasses()) {
                addTypes(each.asSubclass(Change.class));
            }
        } else if (types.put(type.getSimpleName(), type) != null) {
            throw new IllegalStateException("two changes are named " + type.getSimpleName());
        }
    }

    /** Returns the highest state version that this node supports. */
    public int supported() {
        return supported;
    }

    /** Returns an entry with a new id. */
    public Entry entry(Change change, int version, long after) {
        return new Entry(
                HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong()),
                after,
                version,
                change.getClass().getSimpleName(),
                write((Record) change));
    }

    /** Returns the ledger after an entry. See {@link Ledger#apply}. */
    public Ledger apply(Ledger ledger, Entry entry) {
        return ledger.apply(entry, supported, this::change);
    }

    private Change change(Entry entry) {
        try {
            Class<? extends Change> type = types.get(entry.type());
            if (type == null) {
                throw new IOException("its type is unknown");
            }
            return read(type, object(entry.change()));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INTERNAL,
                    "invalid change %s: %s.".formatted(entry.type(), e.getMessage()),
                    e);
        }
    }

    /** Returns the text of an entry or a ledger. */
    public String write(Record record) {
        return Json.write(json.write(record));
    }

    /** Reads an entry. */
    public Entry readEntry(String text) throws IOException {
        return read(Entry.class, object(text));
    }

    /**
     * Reads a ledger.
     *
     * @throws CommandException if its version is too new
     */
    public Ledger readLedger(String text) throws IOException {
        Map<?, ?> members = object(text);
        if (members.get("version") instanceof Long version) {
            Ledger.requireSupported(version, supported);
        }
        return read(Ledger.class, members);
    }

    private static Map<?, ?> object(String text) throws IOException {
        try {
            if (Json.parse(text) instanceof Map<?, ?> members) {
                return members;
            }
            throw new IOException("it is not a JSON object");
        } catch (Json.SyntaxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private <T> T read(Class<T> type, Map<?, ?> members) throws IOException {
        try {
            return json.read(type, members);
        } catch (RecordJson.ShapeException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
