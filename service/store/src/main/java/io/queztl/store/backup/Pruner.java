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
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Deletes backups: first their manifests, then the packs that no other names. It deletes nothing
 * unless the place's listing is complete, and no pack unless it has read every manifest.
 *
 * <p>It takes no lock. A writer, a reader and a protector each publish a file and then list the
 * place; a pruner deletes or marks and then lists. So at least one of the two sees the other.
 */
public final class Pruner {
    /** A younger pack that no manifest has named may belong to a backup in progress. */
    static final Duration ABANDONED = Duration.ofDays(7);

    /** How much of deleted manifests is in memory, in case they must be put back. */
    private static final long UNDO_BYTES = 64 << 20;

    private final Repository repository;
    private final Storage storage;
    private final Consumer<String> warnings;

    /** The backups whose packs are known to be in use. */
    private final Set<String> counted = new HashSet<>();

    /** Creates one for a place. */
    public Pruner(Repository repository, Consumer<String> warnings) {
        this.repository = repository;
        this.warnings = warnings;
        storage = repository.storage;
    }

    /**
     * Returns the backups that a retention does not keep. One that is damaged or dated in the
     * future displaces no other. One that is unreadable, protected or being read stays.
     *
     * @param vm a name or id; null for all
     * @param applies the others stay, and do not count
     */
    public List<String> expired(@Nullable String vm, Retention keep, Predicate<BackupInfo> applies)
            throws IOException {
        requireCompleteListing();
        Map<String, List<BackupInfo>> byId = new TreeMap<>();
        for (BackupInfo backup : repository.list()) {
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
        Instant now = repository.clock.instant();
        Set<String> held = held();
        List<String> expired = new ArrayList<>();
        for (List<BackupInfo> all : byId.values()) {
            List<BackupInfo> backups =
                    all.stream().filter(applies).filter(each -> !time(each).isAfter(now)).toList();
            Set<Instant> kept = new HashSet<>(keep.select(times(backups.stream())));
            kept.addAll(
                    keep.select(times(backups.stream().filter(each -> each.damaged() == null))));
            backups.stream()
                    .filter(each -> !kept.contains(time(each)) && !held.contains(each.name()))
                    .forEach(each -> expired.add(each.name()));
        }
        return expired;
    }

    private static Instant time(BackupInfo backup) {
        return Objects.requireNonNull(backup.taken());
    }

    private static List<Instant> times(Stream<BackupInfo> backups) {
        return backups.map(Pruner::time).toList();
    }

    private void requireCompleteListing() throws IOException {
        if (!repository.unreadable().isEmpty()) {
            throw new IOException(
                    "%s cannot be read, so nothing more is deleted; try again, or repair the place"
                            .formatted(String.join(", ", repository.unreadable())));
        }
    }

    /** Returns the backups that are protected or being read. They need not exist. */
    private Set<String> held() throws IOException {
        Set<String> held = new HashSet<>(storage.beingRead());
        repository.stems(Repository.PROTECTED).forEach(held::add);
        return held;
    }

    /** Deletes backups that a user has named; refuses those that are protected or being read. */
    public void remove(List<String> names) throws IOException {
        requireCompleteListing();
        names.forEach(repository::require);
        Set<String> held = held();
        names.stream().filter(held::contains).forEach(this::refuse);
        Set<String> deleted = Set.copyOf(delete(names));
        names.stream().filter(name -> !deleted.contains(name)).forEach(this::refuse);
    }

    private void refuse(String name) {
        throw new CommandException(
                ErrorCode.CONFLICT,
                repository.isProtected(name)
                        ? "backup '%s' is protected; run 'queztl backup unprotect' first."
                                .formatted(name)
                        : ("backup '%s' is being read; wait for that, or if its reader was killed,"
                                        + " run 'queztl backup unprotect'.")
                                .formatted(name));
    }

    /**
     * Deletes backups, and what interrupted ones have left.
     *
     * @return those that have not become protected or been opened meanwhile
     */
    public List<String> delete(List<String> names) throws IOException {
        requireCompleteListing();
        // The order matters: a writer of these packs that has ended has its manifest in the next
        // list.
        Set<String> unnamed =
                new HashSet<>(repository.stems(Repository.PACK).filter(Chunk::isPack).toList());
        counted.clear();
        boolean alone = storage.hasNoOtherWriter();
        if (!alone) {
            Instant limit = repository.clock.instant().minus(ABANDONED);
            unnamed.removeIf(pack -> PackWriter.begun(pack).isAfter(limit));
        }
        Set<String> released = new HashSet<>();
        List<String> deleted = new ArrayList<>();
        Iterator<String> rest = names.iterator();
        do {
            deleted.addAll(deleteManifests(rest, released));
        } while (rest.hasNext());
        Set<String> unused = new HashSet<>(released);
        unused.addAll(unnamed);
        if (!subtractUsed(unused)) {
            return deleted;
        }
        List<String> abandoned = unused.stream().filter(pack -> !released.contains(pack)).toList();
        if (alone || abandoned.isEmpty() || announce(abandoned, unused)) {
            free(unused);
        }
        return deleted;
    }

    /** Deletes the manifests of superseded attempts, unless they are protected or being read. */
    void withdraw(Set<String> names) throws IOException {
        List<String> _ = deleteManifests(names.iterator(), new HashSet<>());
    }

    /** Deletes the next few manifests, adds their packs to a set, and lists the place again. */
    private List<String> deleteManifests(Iterator<String> names, Set<String> released)
            throws IOException {
        List<String> batch = new ArrayList<>();
        Map<String, String> texts = new HashMap<>();
        for (long bytes = 0; bytes < UNDO_BYTES && names.hasNext(); ) {
            String name = names.next();
            batch.add(name);
            try {
                String text = repository.text(name);
                released.addAll(Manifest.decode(text, name).packs().keySet());
                texts.put(name, text);
                bytes += text.length();
            } catch (IOException e) {
                repository.pulse.beat();
                Log.debug(Pruner.class, "reading a backup before its deletion", e);
            }
        }
        storage.delete(batch.stream().map(name -> name + Repository.MANIFEST).toList());
        repository.refresh();
        for (String name : held()) {
            if (texts.get(name) instanceof String text) {
                repository.add(name + Repository.MANIFEST, text);
                batch.remove(name);
            }
        }
        return batch;
    }

    /** Removes the packs that are in use from a set; returns false if that cannot be known. */
    private boolean subtractUsed(Set<String> packs) throws IOException {
        String obstacle = "backups are being deleted by another command";
        for (int listing = 0; listing < Repository.LISTINGS; listing++) {
            requireCompleteListing();
            Map<String, String> failures = readManifests(packs);
            if (failures.isEmpty()) {
                Set<String> missing = held();
                missing.removeAll(counted);
                if (missing.isEmpty()) {
                    return true;
                }
                obstacle = "backup '%s' is in use, but missing".formatted(Collections.min(missing));
                break;
            }
            // Another pruner may have deleted them, after seeing a backup that is built on them.
            repository.refresh();
            failures.keySet().removeIf(name -> !repository.has(name));
            if (!failures.isEmpty()) {
                obstacle = failures.values().iterator().next();
                break;
            }
        }
        warnings.accept("no space is freed while " + obstacle);
        return false;
    }

    /** Returns a clause for each backup that cannot be read. */
    private Map<String, String> readManifests(Set<String> packs) throws IOException {
        Map<String, String> failures = new TreeMap<>();
        for (String name : repository.names()) {
            try {
                if (!counted.contains(name)) {
                    repository.manifest(name).packs().keySet().forEach(packs::remove);
                    counted.add(name);
                }
            } catch (IOException e) {
                repository.pulse.beat();
                failures.put(name, "backup '%s' cannot be read: %s".formatted(name, Reasons.of(e)));
            }
        }
        return failures;
    }

    /**
     * Packs may only seem old, by a wrong clock. A writer that still has them finds these marks
     * when it commits, or else its manifest is found here.
     */
    private boolean announce(List<String> abandoned, Set<String> unused) throws IOException {
        for (String pack : abandoned) {
            repository.add(pack + Repository.DAMAGED, "is being deleted\n");
        }
        repository.refresh();
        boolean known = subtractUsed(unused);
        storage.delete(
                abandoned.stream()
                        .filter(pack -> !known || !unused.contains(pack))
                        .map(pack -> pack + Repository.DAMAGED)
                        .toList());
        return known;
    }

    private void free(Set<String> packs) throws IOException {
        if (!packs.isEmpty()) {
            // The marks go last, so that a writer sees either them or the gaps.
            storage.delete(
                    Stream.of(Repository.PACK, Repository.DAMAGED)
                            .flatMap(suffix ->
                                    packs.stream().filter(Chunk::isPack).map(pack -> pack + suffix))
                            .toList());
            storage.reclaim();
        }
    }
}
