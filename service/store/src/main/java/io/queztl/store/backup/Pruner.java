package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.Retention;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Deletes backups: first their manifests, then the packs that no other names. It takes no lock;
 * {@link BackupWriter#commit} notices if a backup in progress has lost what it relies on.
 */
public final class Pruner {
    /** A younger pack that no manifest has named may belong to a backup in progress. */
    private static final Duration ABANDONED = Duration.ofDays(7);

    private static final Pattern PACK = Pattern.compile("\\b[0-9a-f]{24}\\b");

    private final Repository repository;

    /** Creates one for a place. */
    public Pruner(Repository repository) {
        this.repository = repository;
    }

    /**
     * Returns the backups that a retention does not keep. A damaged one never displaces an intact
     * one, and one that cannot be read stays.
     *
     * @param vm a name or id; null for all
     */
    public List<String> expired(@Nullable String vm, Retention keep) throws IOException {
        Map<String, List<BackupInfo>> byId = new TreeMap<>();
        for (String name : repository.names()) {
            BackupInfo backup = repository.describe(name, false);
            if (backup.id() instanceof String id
                    && (vm == null || vm.equals(id) || vm.equals(backup.vm()))) {
                byId.computeIfAbsent(id, _ -> new ArrayList<>()).add(backup);
            }
        }
        if (vm != null && byId.isEmpty()) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no backup of VM '%s' in that place; 'queztl backup ls' lists them."
                            .formatted(vm));
        }
        List<String> expired = new ArrayList<>();
        for (List<BackupInfo> backups : byId.values()) {
            Set<Instant> kept = new HashSet<>(keep.select(times(backups.stream())));
            kept.addAll(
                    keep.select(times(backups.stream().filter(each -> each.damaged() == null))));
            backups.stream()
                    .filter(each -> !kept.contains(each.taken()))
                    .forEach(each -> expired.add(each.name()));
        }
        return expired;
    }

    private static List<Instant> times(Stream<BackupInfo> backups) {
        return backups.map(each -> Objects.requireNonNull(each.taken())).toList();
    }

    /** Deletes backups, and what interrupted ones have left. */
    public void delete(List<String> names, Consumer<String> warnings) throws IOException {
        names.forEach(repository::require);
        // The order matters: a writer of these packs that has ended has its manifest in the next
        // list.
        Set<String> unused =
                new HashSet<>(repository.stems(Repository.PACK).filter(Chunk::isPack).toList());
        if (!repository.storage.hasNoOtherWriter()) {
            unused.removeIf(pack -> PackWriter.begun(pack).plus(ABANDONED).isAfter(Instant.now()));
        }
        for (String name : names) {
            try {
                unused.addAll(packs(name));
            } catch (IOException e) {
                Log.debug(Pruner.class, "reading a backup before its deletion", e);
            }
        }
        repository.storage.delete(names.stream().map(name -> name + Repository.MANIFEST).toList());
        repository.refresh();
        for (String name : repository.names()) {
            try {
                unused.removeAll(packs(name));
            } catch (IOException e) {
                warnings.accept(
                        "no space is freed while backup '%s' cannot be read: %s"
                                .formatted(name, Reasons.of(e)));
                return;
            }
        }
        if (!unused.isEmpty()) {
            repository.storage.delete(
                    unused.stream()
                            .filter(Chunk::isPack)
                            .flatMap(pack ->
                                    Stream.of(pack + Repository.PACK, pack + Repository.DAMAGED))
                            .toList());
            repository.storage.reclaim();
        }
    }

    /** A damaged manifest keeps the packs that it seems to name, in case it can be repaired. */
    private Set<String> packs(String name) throws IOException {
        repository.pulse.beat();
        try {
            return repository.manifest(name).packs().keySet();
        } catch (DamagedBackupException e) {
            return PACK.matcher(repository.text(name))
                    .results()
                    .map(MatchResult::group)
                    .collect(Collectors.toSet());
        }
    }
}
