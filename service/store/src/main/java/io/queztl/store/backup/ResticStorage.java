package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Backups in a repository of restic: each file is a snapshot with the tag {@code queztl}. */
final class ResticStorage implements Storage {
    private static final Duration QUERY = Duration.ofMinutes(5);
    private static final Duration TRANSFER = Duration.ofHours(2);
    private static final Duration PRUNE = Duration.ofHours(24);

    /** A reader does without its mark rather than wait for long; the place may be read-only. */
    private static final Duration MARK = Duration.ofMinutes(1);

    private static final String INIT_LOCK = ".queztl-init.lock";
    private static final Duration LOCK_POLL = Duration.ofMillis(100);

    private static final String TAG = "queztl";
    private static final Pattern ID = Pattern.compile("[0-9a-f]{64}");

    /** A reader's mark: the backup, seconds since 1970, and a random number. */
    private static final Pattern READER = Pattern.compile("(.+)\\.(\\d{1,12})-\\w+\\.reading");

    private static final int IDS_PER_COMMAND = 1000;

    /** Fetched packs stay within this size, and leave the next one free. */
    private static final long FETCHED_BYTES = 8L << 30, RESERVE_BYTES = 1L << 30;

    private final Path work;

    /** The repository, if that is a folder. */
    private final @Nullable Path folder;

    /** Each command takes about a second, so manifests are cached here, by their snapshots' ids. */
    private final Path manifests;

    private final Restic restic;

    /** Removes this instance's marks, also after a cancellation. */
    private final Restic closer;

    private final InstantSource clock;

    /** By the file's name. Two processes can publish the same mark. */
    private final Map<String, List<String>> snapshots = new HashMap<>();

    /** The least recently used first. */
    private final LinkedHashSet<Path> fetched = new LinkedHashSet<>();

    private final List<String> reading = new ArrayList<>();

    ResticStorage(BackupPlace place, Home home, boolean uncached, InstantSource clock, Pulse pulse)
            throws IOException {
        this.clock = clock;
        folder =
                place.repository() instanceof String repository
                                && repository.matches("(local:)?/.*")
                        ? Path.of(repository.replaceFirst("^local:", ""))
                        : null;
        Path cache = DataFolder.createPrivate(CacheFolder.of(home).root().resolve("backups"));
        work = WorkFolder.make(cache, ".new-");
        manifests = uncached ? work : cache;
        restic = new Restic(place, home, work, !uncached, pulse);
        closer = new Restic(place, home, work, !uncached, () -> {});
    }

    /**
     * restic takes no lock for this, and two hosts that do it together ruin the repository. In a
     * folder, which they may share by a network file system, they take one of Queztl's.
     */
    void create(Pulse pulse) throws IOException {
        restic.requireUsable();
        if (folder == null) {
            init();
            return;
        }
        DataFolder.createPrivate(folder);
        try (LockFile _ = awaitLock(folder.resolve(INIT_LOCK), pulse)) {
            if (Files.notExists(folder.resolve("config"))) {
                init();
            }
        }
    }

    private static LockFile awaitLock(Path file, Pulse pulse) throws IOException {
        long end = System.nanoTime() + QUERY.toNanos();
        do {
            if (LockFile.tryExclusive(file) instanceof LockFile lock) {
                return lock;
            }
            pulse.beat();
            LockSupport.parkNanos(LOCK_POLL.toNanos());
        } while (System.nanoTime() - end < 0);
        throw new IOException("another host is still creating the repository; try again");
    }

    private void init() throws IOException {
        restic.run(QUERY, null, List.of("init"));
        if (ids("keys").size() != 1) {
            throw new IOException(
                    "another host has created the repository at the same time, which ruins it; empty it, and run 'queztl backup init' once");
        }
    }

    private Set<String> ids(String kind) throws IOException {
        return Files.readAllLines(restic.run(QUERY, null, List.of("list", "--no-lock", kind)))
                .stream()
                .filter(ID.asMatchPredicate())
                .collect(Collectors.toCollection(TreeSet::new));
    }

    /**
     * restic leaves out the snapshots that it cannot load, or all if its listing fails, and still
     * succeeds. It does warn then, but also of harmless things, such as a snapshot that has just
     * been deleted.
     */
    @Override
    public Listing list() throws IOException {
        restic.requireUsable();
        Set<String> unreadable = new TreeSet<>();
        loadSnapshots();
        if (restic.hasWarned()) {
            unreadable.addAll(ids("snapshots"));
            unreadable.removeAll(loadSnapshots());
            if (!unreadable.isEmpty()) {
                unreadable.retainAll(ids("snapshots"));
            }
        }
        Map<String, Long> sizes = new TreeMap<>();
        snapshots.keySet().forEach(name -> sizes.put(name, UNKNOWN_SIZE));
        return new Listing(
                sizes, unreadable.stream().map("restic-snapshot-%.8s"::formatted).toList());
    }

    /** Returns the ids of all that restic has loaded, also of those that are not Queztl's. */
    private Set<String> loadSnapshots() throws IOException {
        Set<String> loaded = new HashSet<>();
        List<?> all = listSnapshots();
        snapshots.clear();
        for (Object each : all) {
            JsonObject snapshot = JsonObject.of(each);
            String id = snapshot.text("id");
            String path = String.join("", snapshot.texts("paths"));
            loaded.add(id);
            if (ID.matcher(id).matches() && snapshot.texts("tags").contains(TAG)) {
                String name = path.substring(path.lastIndexOf('/') + 1);
                snapshots.computeIfAbsent(name, _ -> new ArrayList<>()).add(id);
            }
        }
        return loaded;
    }

    private List<?> listSnapshots() throws IOException {
        try {
            Path output = restic.run(QUERY, null, List.of("snapshots", "--no-lock", "--json"));
            return switch (Json.parse(Files.readString(output))) {
                case null -> List.of();
                case List<?> all -> all;
                default -> throw new IOException("restic's list of snapshots is no array");
            };
        } catch (Json.SyntaxException e) {
            throw new IOException("restic's list of snapshots is invalid", e);
        } catch (IOException e) {
            throw ForeignErrors.isMissingResticRepository(e)
                    ? new MissingPlaceException(Reasons.of(e))
                    : e;
        }
    }

    @Override
    public Path fetch(String name) throws IOException {
        if (!(snapshots.get(name) instanceof List<String> ids)) {
            throw new NoSuchFileException(name);
        }
        String id = ids.getFirst();
        boolean manifest = name.endsWith(Repository.MANIFEST);
        Path file = (manifest ? manifests : work).resolve(id);
        if (!Files.exists(file)) {
            makeRoom();
            Path output = restic.run(TRANSFER, null, List.of("dump", "--no-lock", id, "/" + name));
            if (manifest) {
                DurableFiles.publishOver(output, file);
            } else {
                Files.move(output, file);
            }
        }
        if (!manifest) {
            fetched.addLast(file);
        }
        return file;
    }

    private void makeRoom() throws IOException {
        long bytes = fetched.stream().mapToLong(file -> file.toFile().length()).sum();
        while (!fetched.isEmpty()
                && (bytes > FETCHED_BYTES || work.toFile().getUsableSpace() < RESERVE_BYTES)) {
            Path oldest = fetched.removeFirst();
            bytes -= Files.size(oldest);
            // A reader may have it open, and it frees the space when it closes the file.
            Files.delete(oldest);
        }
    }

    @Override
    public Path draft(String name) {
        return work.resolve(name);
    }

    @Override
    public void publish(String name) throws IOException {
        publish(name, TRANSFER);
    }

    private void publish(String name, Duration limit) throws IOException {
        restic.run(
                limit,
                draft(name),
                List.of(
                        "backup",
                        "--tag=" + TAG,
                        "--host=queztl",
                        "--stdin",
                        "--stdin-filename=" + name));
        Files.delete(draft(name));
    }

    @Override
    public void delete(Collection<String> names) throws IOException {
        forget(names, restic, TRANSFER);
    }

    private void forget(Collection<String> names, Restic program, Duration limit)
            throws IOException {
        List<String> ids =
                names.stream()
                        .flatMap(name -> snapshots.getOrDefault(name, List.of()).stream())
                        .toList();
        for (int i = 0; i < ids.size(); i += IDS_PER_COMMAND) {
            List<String> command = new ArrayList<>(List.of("forget"));
            command.addAll(ids.subList(i, Math.min(ids.size(), i + IDS_PER_COMMAND)));
            program.run(limit, null, command);
        }
        if (folder != null && !ids.isEmpty()) {
            // restic does not sync a deletion, which a power cut would then undo.
            DurableFiles.syncFolder(folder.resolve("snapshots"));
        }
        for (String id : ids) {
            Files.deleteIfExists(manifests.resolve(id));
        }
    }

    /** restic moves data when it prunes, which would fail a reader; the next call catches up. */
    @Override
    public void reclaim() throws IOException {
        if (beingRead().isEmpty()) {
            delete(readers().map(MatchResult::group).toList());
            restic.run(PRUNE, null, List.of("prune"));
        }
    }

    @Override
    public boolean hasNoOtherWriter() {
        return false;
    }

    @Override
    public void markRead(String backup) throws IOException {
        String name =
                "%s.%d-%x.reading"
                        .formatted(
                                backup,
                                clock.instant().getEpochSecond(),
                                new SecureRandom().nextLong());
        Files.writeString(draft(name), backup + "\n");
        publish(name, MARK);
        reading.add(name);
    }

    private Stream<Matcher> readers() {
        return snapshots.keySet().stream().map(READER::matcher).filter(Matcher::matches);
    }

    @Override
    public Set<String> beingRead() {
        long limit = clock.instant().minus(Pruner.ABANDONED).getEpochSecond();
        return readers()
                .filter(mark -> Long.parseLong(mark.group(2)) > limit)
                .map(mark -> mark.group(1))
                .collect(Collectors.toSet());
    }

    @Override
    public void forgetReaders(String backup) throws IOException {
        delete(
                readers()
                        .filter(mark -> mark.group(1).equals(backup))
                        .map(MatchResult::group)
                        .toList());
    }

    @Override
    public void close() {
        try {
            forget(reading, closer, MARK);
        } catch (IOException e) {
            Log.warn(
                    ResticStorage.class,
                    "cannot remove the marks " + reading,
                    e,
                    "those backups stay for a week; 'queztl backup unprotect' releases them");
        }
        FileTrees.deleteQuietly(work);
    }
}
