package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The backups in one place, as they were listed last. One thread uses an instance. */
public final class Repository implements Closeable {
    static final String MANIFEST = ".backup";
    static final String PACK = ".pack";

    /** Marks a pack that new backups must not use. */
    static final String DAMAGED = ".damaged";

    private static final Pattern NAME = Pattern.compile("(\\w[\\w.-]*)-\\d{8}-\\d{6}-\\d{3}");
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("-uuuuMMdd-HHmmss-SSS", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);
    private static final int MAX_MANIFEST = 64 << 20;
    private static final int OPEN_PACKS = 16;

    final Storage storage;
    final Pulse pulse;
    private final LinkedHashMap<String, FileChannel> open = new LinkedHashMap<>();
    private final Set<Chunk> verified = new HashSet<>();
    private Map<String, Long> files = new TreeMap<>();

    /** How a place is opened. */
    public enum Mode {
        /** It must exist. */
        EXISTING,
        /** It is created if it does not exist. */
        CREATE,
        /** It must exist, and nothing is read from Queztl's cache. */
        VERIFY
    }

    Repository(Storage storage, Pulse pulse) throws IOException {
        this.storage = storage;
        this.pulse = pulse;
        try {
            refresh();
        } catch (IOException | RuntimeException e) {
            storage.close();
            throw e;
        }
    }

    /** Opens and lists a place. */
    public static Repository open(BackupPlace place, Home home, Mode mode, Pulse pulse)
            throws IOException {
        return new Repository(
                place.repository() == null
                        ? new FolderStorage(Path.of(place.location()), mode == Mode.CREATE)
                        : new ResticStorage(place, home, mode, pulse),
                pulse);
    }

    /** Lists the place again. */
    public void refresh() throws IOException {
        files = storage.list();
    }

    /** Returns the sorted names of the files with a suffix, without it. */
    Stream<String> stems(String suffix) {
        return files.keySet().stream()
                .filter(file -> file.endsWith(suffix))
                .map(file -> file.substring(0, file.length() - suffix.length()));
    }

    /** Returns the names of the backups; those of one VM are in the order of their times. */
    public List<String> names() {
        return stems(MANIFEST).filter(NAME.asMatchPredicate()).toList();
    }

    static String name(String subject, Instant taken) {
        return subject + TIME.format(taken);
    }

    static String subject(String name) {
        return NAME.matcher(name).replaceFirst("$1");
    }

    /** Throws a {@link CommandException} unless a backup exists. */
    public void require(String name) {
        if (!NAME.matcher(name).matches() || !files.containsKey(name + MANIFEST)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no backup '%s' in that place; 'queztl backup ls' lists them."
                            .formatted(name));
        }
    }

    String text(String name) throws IOException {
        require(name);
        Path file = storage.fetch(name + MANIFEST);
        long bytes = Files.size(file);
        checkManifestSize(name, bytes);
        try (InputStream in = Files.newInputStream(file)) {
            return new String(in.readNBytes((int) bytes), StandardCharsets.UTF_8);
        }
    }

    /** Refuses a manifest that is too large to be read. */
    static void checkManifestSize(String name, long bytes) throws IOException {
        if (bytes > MAX_MANIFEST) {
            throw new IOException(
                    "%s has %d MiB, but the limit for a manifest is %d MiB"
                            .formatted(
                                    name + MANIFEST,
                                    Math.ceilDiv(bytes, 1 << 20),
                                    MAX_MANIFEST >> 20));
        }
    }

    /** Reads the description of a backup. */
    public Manifest manifest(String name) throws IOException {
        return Manifest.decode(text(name), name + MANIFEST);
    }

    /** Returns what the listing shows to be wrong with some packs of a backup; null if nothing. */
    @Nullable String damage(Manifest backup, Set<String> packs) {
        for (String pack : packs) {
            Long size = files.get(pack + PACK);
            if (size == null) {
                return pack + PACK + " is missing";
            }
            if (files.containsKey(pack + DAMAGED)
                    || size != Storage.UNKNOWN_SIZE && !size.equals(backup.packs().get(pack))) {
                return pack + PACK + " is damaged";
            }
        }
        return null;
    }

    /**
     * Describes a backup, which may be damaged.
     *
     * @param verify read all its data, except what an earlier call has found intact
     */
    public BackupInfo describe(String name, boolean verify) throws IOException {
        Manifest manifest = null;
        try {
            manifest = manifest(name);
            if (!verify) {
                return manifest.info(name, damage(manifest, manifest.packs().keySet()));
            }
            verify(manifest);
            return manifest.info(name, null);
        } catch (IOException e) {
            pulse.beat(); // a cancellation is no damage
            String reason = Reasons.of(e);
            return manifest == null
                    ? new BackupInfo(name, null, null, null, null, 0, 0, reason)
                    : manifest.info(name, reason);
        }
    }

    /** Continues after damage, so that all damaged packs get their marks. */
    private void verify(Manifest manifest) throws IOException {
        Map<String, IOException> failures = new LinkedHashMap<>();
        for (Chunk index :
                manifest.streams().stream().flatMap(data -> data.indexes().stream()).toList()) {
            if (!verified.contains(index) && isIntact(index, failures)) {
                boolean intact = true;
                for (Chunk chunk : entries(index).values()) {
                    intact &= isIntact(chunk, failures);
                }
                if (intact) {
                    verified.add(index);
                }
            }
        }
        if (!failures.isEmpty()) {
            throw failures.values().iterator().next();
        }
    }

    private boolean isIntact(Chunk chunk, Map<String, IOException> failures) throws IOException {
        try {
            if (!failures.containsKey(chunk.pack())) {
                read(chunk);
            }
        } catch (DamagedBackupException e) {
            failures.put(chunk.pack(), e);
        }
        return !failures.containsKey(chunk.pack());
    }

    /** Reads an index; returns its entries by their numbers. */
    SortedMap<Integer, Chunk> entries(Chunk index) throws IOException {
        SortedMap<Integer, Chunk> entries = new TreeMap<>();
        try {
            for (ByteBuffer bytes = ByteBuffer.wrap(read(index)); bytes.hasRemaining(); ) {
                Chunk chunk = Chunk.decode(bytes);
                entries.put(chunk.number(), chunk);
            }
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw damaged(index, "has an invalid index");
        }
        return entries;
    }

    /** Reads a chunk, and checks its hash. */
    byte[] read(Chunk chunk) throws IOException {
        pulse.beat();
        ByteBuffer bytes = ByteBuffer.allocate(chunk.length());
        while (bytes.hasRemaining()) {
            if (channel(chunk.pack()).read(bytes, (long) chunk.offset() + bytes.position()) < 0) {
                throw damaged(chunk, "is truncated");
            }
        }
        if (chunk.length() > 0 && !Chunk.hash(bytes.array(), chunk.length()).equals(chunk.hash())) {
            throw damaged(chunk, "has a wrong checksum at byte " + chunk.offset());
        }
        return bytes.array();
    }

    private FileChannel channel(String pack) throws IOException {
        FileChannel channel = open.get(pack);
        if (channel == null) {
            if (open.size() == OPEN_PACKS) {
                open.sequencedValues().removeFirst().close();
            }
            try {
                channel = FileChannel.open(storage.fetch(pack + PACK));
            } catch (NoSuchFileException e) {
                throw new DamagedBackupException(pack + PACK + " is missing");
            }
        }
        open.putLast(pack, channel);
        return channel;
    }

    private DamagedBackupException damaged(Chunk chunk, String how) {
        DamagedBackupException damage = new DamagedBackupException(chunk.pack() + PACK + " " + how);
        String mark = chunk.pack() + DAMAGED;
        if (files.putIfAbsent(mark, Storage.UNKNOWN_SIZE) == null) {
            try {
                Files.writeString(storage.draft(mark), how + "\n");
                storage.publish(mark);
            } catch (IOException e) {
                damage.addSuppressed(e); // the place may be read-only
            }
        }
        return damage;
    }

    @Override
    public void close() throws IOException {
        try (storage) {
            for (FileChannel channel : open.values()) {
                channel.close();
            }
        }
    }
}
