package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The backups in one place, as they were listed last. One thread uses an instance. */
public final class Repository implements Closeable {
    static final String MANIFEST = ".backup";
    static final String PACK = ".pack";

    /** Marks a pack that new backups must not use. */
    static final String DAMAGED = ".damaged";

    /** Marks a backup that must not be deleted. */
    static final String PROTECTED = ".protected";

    /** How often a place is listed while others delete backups in it. */
    public static final int LISTINGS = 5;

    private static final Pattern NAME = Pattern.compile("(\\w[\\w.-]*)-\\d{8}-\\d{6}-\\d{3}");
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("-uuuuMMdd-HHmmss-SSS", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);
    private static final int MAX_MANIFEST = 64 << 20;
    private static final int OPEN_PACKS = 16;

    final Storage storage;
    final InstantSource clock;
    final Pulse pulse;

    /** The backups that were committed through this instance, but may be about to lose data. */
    final Set<String> doubtful = new HashSet<>();

    private final LinkedHashMap<String, FileChannel> open = new LinkedHashMap<>();
    private Map<String, Long> files = new TreeMap<>();
    private List<String> unreadable = List.of();

    /** Looks for damage in a backup. */
    @FunctionalInterface
    interface Check {
        /** Returns or throws the reason; null if there is none. */
        @Nullable String damage(Manifest manifest) throws IOException;
    }

    /** Lists a place. Its storage is closed with this object, or at once if that fails. */
    public Repository(Storage storage, InstantSource clock, Pulse pulse) throws IOException {
        this.storage = storage;
        this.clock = clock;
        this.pulse = pulse;
        try {
            refresh();
        } catch (IOException | RuntimeException e) {
            storage.close();
            throw e;
        }
    }

    /** Lists the place again. */
    public void refresh() throws IOException {
        Storage.Listing listing = storage.list();
        files = new TreeMap<>(listing.files());
        unreadable = listing.unreadable();
    }

    /** Returns what the listing could not read, so that any file may be missing from it. */
    public List<String> unreadable() {
        return unreadable;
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

    /** Returns the start of a backup's name: that of its VM, or {@code cluster}. */
    public static String subject(String name) {
        return NAME.matcher(name).replaceFirst("$1");
    }

    /** Returns the end of a backup's name, which sorts as its time does. */
    public static String time(String name) {
        return name.substring(subject(name).length());
    }

    /** Returns whether a backup's name has a later time than this. */
    public static boolean isAfter(String name, Instant time) {
        return name.compareTo(name(subject(name), time)) > 0;
    }

    /** Returns whether a backup is listed. */
    public boolean has(String name) {
        return NAME.matcher(name).matches() && files.containsKey(name + MANIFEST);
    }

    /** Returns whether a backup is known not to exist. */
    boolean isGone(String name) {
        return !has(name) && unreadable.isEmpty();
    }

    /** Throws a {@link CommandException} unless a backup is listed. */
    public void require(String name) {
        if (isGone(name)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no backup '%s' in that place; 'queztl backup ls' lists them."
                            .formatted(name));
        }
        if (!has(name)) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot find backup '%s': %s cannot be read; try again, or repair the place."
                            .formatted(name, String.join(", ", unreadable)));
        }
    }

    /** Durably stores a small file, unless it is listed. */
    void add(String file, String text) throws IOException {
        if (!files.containsKey(file)) {
            Files.writeString(storage.draft(file), text);
            try {
                storage.publish(file);
            } catch (FileAlreadyExistsException e) {
                Log.debug(Repository.class, "a file that another process has just added", e);
            }
            files.put(file, Storage.UNKNOWN_SIZE);
        }
    }

    /** Keeps backups from being deleted until this object is closed, if the place is writable. */
    public void hold(List<String> names, Consumer<String> warnings) throws IOException {
        names.forEach(this::require);
        try {
            for (String name : names) {
                storage.markRead(name);
            }
        } catch (IOException e) {
            pulse.beat();
            warnings.accept(
                    "cannot write to the place, so a retention could delete what is being read: "
                            + Reasons.of(e));
        }
        refresh();
        names.forEach(this::require);
    }

    /** Keeps backups from being deleted until {@link #unprotect}. */
    public void protect(List<String> names) throws IOException {
        names.forEach(this::require);
        for (String name : names) {
            add(name + PROTECTED, name + "\n");
        }
        refresh();
        storage.delete(names.stream().filter(this::isGone).map(name -> name + PROTECTED).toList());
        names.forEach(this::require);
    }

    /** Lets backups be deleted again, also if a killed reader has left its mark. */
    public void unprotect(List<String> names) throws IOException {
        Set<String> read = storage.beingRead();
        names.stream()
                .filter(name -> !isProtected(name) && !read.contains(name))
                .forEach(this::require);
        for (String name : names) {
            storage.forgetReaders(name);
        }
        storage.delete(names.stream().map(name -> name + PROTECTED).toList());
    }

    boolean isProtected(String name) {
        return files.containsKey(name + PROTECTED);
    }

    boolean isMarked(String pack) {
        return files.containsKey(pack + DAMAGED);
    }

    /** Fails if the listing shows that some data cannot be read. */
    public void requirePresent(ChunkStream data) throws DamagedBackupException {
        for (String pack : data.packs().keySet()) {
            if (!files.containsKey(pack + PACK)) {
                throw new DamagedBackupException(pack + PACK + " is missing");
            }
        }
    }

    String text(String name) throws IOException {
        pulse.beat();
        if (!has(name)) {
            throw new NoSuchFileException(name + MANIFEST);
        }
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
            if (isMarked(pack)
                    || size != Storage.UNKNOWN_SIZE && !size.equals(backup.packs().get(pack))) {
                return pack + PACK + " is damaged";
            }
        }
        return null;
    }

    /**
     * Describes all backups, with the damage that is known without reading their data, and then
     * what the listing could not read.
     */
    public List<BackupInfo> list() throws IOException {
        Check listed = manifest -> damage(manifest, manifest.packs().keySet());
        Map<String, BackupInfo> described = new TreeMap<>();
        for (int listing = 1; ; listing++) {
            boolean again = false;
            for (String name : names()) {
                BackupInfo earlier = described.get(name);
                if (earlier == null || earlier.damaged() != null) {
                    BackupInfo backup = describe(name, listed);
                    described.put(name, backup);
                    again |= earlier == null && backup.damaged() != null;
                }
            }
            if (!again || listing == LISTINGS) {
                break;
            }
            // A backup that is being written or deleted looks damaged for a moment, and one that a
            // retention has deleted has a successor.
            refresh();
            described.keySet().removeIf(this::isGone);
        }
        List<BackupInfo> all = new ArrayList<>(described.values());
        all.addAll(describeUnreadable());
        return all;
    }

    List<BackupInfo> describeUnreadable() {
        return unreadable.stream()
                .map(name -> BackupInfo.unreadable(name, "it cannot be read", false))
                .toList();
    }

    /** Describes a backup, which may be damaged. */
    BackupInfo describe(String name, Check check) throws IOException {
        Manifest manifest = null;
        try {
            manifest = manifest(name);
            return manifest.info(name, check.damage(manifest), isProtected(name));
        } catch (IOException e) {
            pulse.beat(); // a cancellation is no damage
            return manifest == null
                    ? BackupInfo.unreadable(name, Reasons.of(e), isProtected(name))
                    : manifest.info(name, Reasons.of(e), isProtected(name));
        }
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
        try {
            add(chunk.pack() + DAMAGED, how + "\n");
        } catch (IOException e) {
            damage.addSuppressed(e); // the place may be read-only
            files.put(chunk.pack() + DAMAGED, Storage.UNKNOWN_SIZE);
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
