package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.ForeignErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Backups in a repository of restic: each file is a snapshot with the tag {@code queztl}. */
final class ResticStorage implements Storage {
    private static final Duration QUERY = Duration.ofMinutes(5);
    private static final Duration TRANSFER = Duration.ofHours(2);
    private static final Duration PRUNE = Duration.ofHours(24);
    private static final String TAG = "--tag=queztl";
    private static final int IDS_PER_COMMAND = 1000;

    /** Fetched packs stay within this size, and leave the next one free. */
    private static final long FETCHED_BYTES = 8L << 30, RESERVE_BYTES = 1L << 30;

    private final Path work;

    /** Each command takes about a second, so manifests are cached here, by their snapshots' ids. */
    private final Path manifests;

    private final Restic restic;
    private final Map<String, String> snapshots = new HashMap<>();

    /** The least recently used first. */
    private final LinkedHashSet<Path> fetched = new LinkedHashSet<>();

    private boolean create;

    ResticStorage(BackupPlace place, Home home, Repository.Mode mode, Pulse pulse)
            throws IOException {
        Path cache = DataFolder.createPrivate(CacheFolder.of(home).root().resolve("backups"));
        work = WorkFolder.make(cache, ".new-");
        manifests = mode == Repository.Mode.VERIFY ? work : cache;
        create = mode == Repository.Mode.CREATE;
        restic = new Restic(place, home, work, pulse);
    }

    @Override
    public Map<String, Long> list() throws IOException {
        restic.requireUsable();
        Map<String, Long> sizes = new TreeMap<>();
        snapshots.clear();
        for (Object each : listSnapshots()) {
            JsonObject snapshot = JsonObject.of(each);
            String path = String.join("", snapshot.texts("paths"));
            if (snapshot.text("id").matches("[0-9a-f]{64}")) {
                String name = path.substring(path.lastIndexOf('/') + 1);
                snapshots.put(name, snapshot.text("id"));
                sizes.put(name, UNKNOWN_SIZE);
            }
        }
        return sizes;
    }

    private List<?> listSnapshots() throws IOException {
        try {
            Path output = restic.run(QUERY, null, List.of("snapshots", "--no-lock", "--json", TAG));
            return Json.parse(Files.readString(output)) instanceof List<?> all ? all : List.of();
        } catch (Json.SyntaxException e) {
            throw new IOException("restic's list of snapshots is invalid", e);
        } catch (IOException e) {
            if (!create || !ForeignErrors.isMissingResticRepository(e)) {
                throw e;
            }
            restic.run(QUERY, null, List.of("init"));
            return List.of();
        } finally {
            create = false;
        }
    }

    @Override
    public Path fetch(String name) throws IOException {
        String id = snapshots.get(name);
        if (id == null) {
            throw new NoSuchFileException(name);
        }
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
        restic.run(
                TRANSFER,
                draft(name),
                List.of("backup", TAG, "--host=queztl", "--stdin", "--stdin-filename=" + name));
        Files.delete(draft(name));
    }

    @Override
    public void delete(Collection<String> names) throws IOException {
        List<String> ids =
                names.stream().flatMap(name -> Stream.ofNullable(snapshots.get(name))).toList();
        for (int i = 0; i < ids.size(); i += IDS_PER_COMMAND) {
            List<String> command = new ArrayList<>(List.of("forget"));
            command.addAll(ids.subList(i, Math.min(ids.size(), i + IDS_PER_COMMAND)));
            restic.run(TRANSFER, null, command);
        }
        for (String id : ids) {
            Files.deleteIfExists(manifests.resolve(id));
        }
    }

    @Override
    public void reclaim() throws IOException {
        restic.run(PRUNE, null, List.of("prune"));
    }

    @Override
    public boolean hasNoOtherWriter() {
        return false;
    }

    @Override
    public void close() {
        FileTrees.deleteQuietly(work);
    }
}
