package io.queztl.store.backup;

import io.queztl.linux.Log;
import io.queztl.store.transfer.Content;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * What a new backup can use of earlier ones: its VM's last, and the unchanging files of all VMs.
 */
final class Precedents {
    final List<Manifest.Part> parts = new ArrayList<>();
    final Map<String, Manifest.Folder> folders = new HashMap<>();

    /** The size of each of their packs. */
    final Map<String, Long> sizes = new HashMap<>();

    /** The packs that are more than half obsolete. Their other chunks are stored again. */
    final Set<String> retired = new HashSet<>();

    /** The backups that the new one relies on until it is committed. */
    final Set<String> used = new HashSet<>();

    private final Map<String, Found> byDigest = new HashMap<>();

    private record Found(String backup, ChunkStream data) {}

    /**
     * Reads the last backup of each VM; one that is dated in the future only if it has no other.
     */
    void load(Repository repository, String subject) {
        Map<String, String> newest = new TreeMap<>();
        Instant now = repository.clock.instant();
        for (String name : repository.names()) {
            if (!repository.doubtful.contains(name)) {
                newest.merge(
                        Repository.subject(name),
                        name,
                        (older, newer) -> Repository.isAfter(newer, now) ? older : newer);
            }
        }
        newest.forEach((each, name) -> {
            try {
                add(repository, name, each.equals(subject));
            } catch (IOException e) {
                Log.warn(
                        Precedents.class,
                        "cannot read the earlier backup " + name,
                        e,
                        "this one shares no data with it; run 'queztl backup verify'");
            }
        });
    }

    private void add(Repository repository, String name, boolean own) throws IOException {
        Manifest backup = repository.manifest(name);
        if (!(backup.vm() instanceof Manifest.Vm vm)) {
            return;
        }
        sizes.putAll(backup.packs());
        Predicate<ChunkStream> intact =
                data -> repository.damage(backup, data.packs().keySet()) == null;
        vm.fixed()
                .filter(file ->
                        intact.test(file.data())
                                && (own || !byDigest.containsKey(file.content().digest())))
                .forEach(file ->
                        byDigest.put(file.content().digest(), new Found(name, file.data())));
        if (own) {
            used.add(name);
            vm.parts().stream().filter(part -> intact.test(part.data())).forEach(parts::add);
            vm.folders().stream()
                    .filter(folder -> intact.test(folder.data()))
                    .forEach(folder -> folders.put(folder.name(), folder));
            Map<String, Long> live = new HashMap<>();
            vm.changing()
                    .forEach(data ->
                            data.packs()
                                    .forEach((pack, bytes) -> live.merge(pack, bytes, Long::sum)));
            live.entrySet()
                    .removeIf(pack -> 2 * pack.getValue() >= sizes.getOrDefault(pack.getKey(), 0L));
            retired.addAll(live.keySet());
        }
    }

    /** Returns the data of an unchanging file; null if no backup has it. */
    @Nullable ChunkStream use(Content content) {
        Found found = byDigest.get(content.digest());
        if (found == null) {
            return null;
        }
        used.add(found.backup());
        return found.data();
    }
}
