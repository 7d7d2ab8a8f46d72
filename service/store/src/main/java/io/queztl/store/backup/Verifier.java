package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.linux.Log;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reads all data of backups. It marks damaged packs, and unmarks those that were repaired. */
public final class Verifier {
    private final Repository repository;

    /** The indexes whose chunks are all intact; backups share most of them. */
    private final Set<Chunk> intact = new HashSet<>();

    /** For each backup, the packs of which a chunk is damaged, or has not been read. */
    private final Map<String, Set<String>> doubts = new HashMap<>();

    /** Creates one for a place. */
    public Verifier(Repository repository) {
        this.repository = repository;
    }

    /** Reports on all backups, and on whatever the listing could not read. */
    public List<BackupInfo> verifyAll() throws IOException {
        List<BackupInfo> all = new ArrayList<>();
        // A retention can replace them all meanwhile.
        for (int listing = 0; listing < Repository.LISTINGS && all.isEmpty(); listing++) {
            all.addAll(verify(repository.names()));
        }
        all.addAll(repository.describeUnreadable());
        return all;
    }

    /** Reports on backups, except for those that are deleted meanwhile. */
    public List<BackupInfo> verify(List<String> names) throws IOException {
        List<BackupInfo> all = new ArrayList<>();
        Set<String> marked = new HashSet<>();
        for (String name : names) {
            all.add(
                    repository.describe(
                            name,
                            manifest -> {
                                verify(name, manifest);
                                manifest.packs().keySet().stream()
                                        .filter(repository::isMarked)
                                        .forEach(marked::add);
                                return null;
                            }));
        }
        if (!marked.isEmpty()) {
            unmark(marked);
        }
        if (all.stream().anyMatch(each -> each.damaged() != null)) {
            repository.refresh();
            all.removeIf(each -> repository.isGone(each.name()));
        }
        return all;
    }

    /** Another backup may use the damaged part of a pack, so all its users are read first. */
    private void unmark(Set<String> packs) throws IOException {
        try {
            for (String name : repository.names()) {
                readIfItUses(name, packs);
            }
            repository.refresh();
            doubts.keySet().removeIf(repository::isGone);
            doubts.values().forEach(packs::removeAll);
            if (repository.unreadable().isEmpty()) {
                repository.storage.delete(
                        packs.stream().map(pack -> pack + Repository.DAMAGED).toList());
            }
        } catch (IOException e) {
            repository.pulse.beat();
            Log.warn(
                    Verifier.class,
                    "cannot remove the marks of repaired backups",
                    e,
                    "they are still listed as damaged; run 'queztl backup verify' again");
        }
    }

    private void readIfItUses(String name, Set<String> packs) throws IOException {
        try {
            Manifest manifest = repository.manifest(name);
            if (packs.stream().anyMatch(manifest.packs()::containsKey)) {
                read(name, manifest);
            }
        } catch (IOException e) {
            repository.refresh();
            if (!repository.isGone(name)) {
                throw e;
            }
        }
    }

    private void verify(String name, Manifest manifest) throws IOException {
        Map<String, IOException> failures = read(name, manifest);
        if (!failures.isEmpty()) {
            throw failures.values().iterator().next();
        }
    }

    /** Continues after damage, so that all damaged packs get their marks. */
    private Map<String, IOException> read(String name, Manifest manifest) throws IOException {
        Set<String> doubted = doubts.computeIfAbsent(name, _ -> new HashSet<>());
        Map<String, IOException> failures = new LinkedHashMap<>();
        for (ChunkStream stream : manifest.streams()) {
            for (Chunk index : stream.indexes()) {
                if (intact.contains(index.at(0))) {
                    continue;
                }
                if (!isIntact(index, failures)) {
                    doubted.addAll(stream.packs().keySet());
                    continue;
                }
                boolean whole = true;
                for (Chunk chunk : repository.entries(index).values()) {
                    whole &= isIntact(chunk, failures);
                }
                if (whole) {
                    intact.add(index.at(0));
                }
            }
        }
        doubted.addAll(failures.keySet());
        return failures;
    }

    private boolean isIntact(Chunk chunk, Map<String, IOException> failures) throws IOException {
        try {
            if (!failures.containsKey(chunk.pack())) {
                repository.read(chunk);
            }
        } catch (DamagedBackupException e) {
            failures.put(chunk.pack(), e);
        }
        return !failures.containsKey(chunk.pack());
    }
}
