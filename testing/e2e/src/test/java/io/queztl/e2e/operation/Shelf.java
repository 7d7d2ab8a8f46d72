package io.queztl.e2e.operation;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The backups that a {@link Place} must have, and what may delete them. */
final class Shelf {
    /** Longer than a schedule goes on with a turn that it has begun. */
    static final Duration TURN = Duration.ofMinutes(1);

    /** By name, in the order in which they became known. */
    final Map<String, Backup> backups = new LinkedHashMap<>();

    final List<Retention> retentions = new ArrayList<>();

    /** Whether a request has found or created the place. */
    boolean used;

    /** Whether a file has been damaged, and no verification has passed since its repair. */
    boolean suspect;

    /** Whether that has ever happened. */
    boolean repaired;

    /** When a user last asked to delete backups. */
    Instant deletion = Instant.MIN;

    /** When the place was last compared with this. */
    Instant compared = Instant.now();

    /** A retention that a user has stated, by {@code prune} or in a schedule. */
    static final class Retention {
        final Predicate<Backup> applies;
        final Keep keep;

        /** The date at which it was applied; null for a schedule's, which has no single one. */
        final @Nullable Instant date;

        /** When it has certainly ended. */
        Instant until = Instant.MAX;

        Retention(Predicate<Backup> applies, Keep keep, @Nullable Instant date) {
            this.applies = applies;
            this.keep = keep;
            this.date = date;
        }
    }

    /** Returns the backups of the VMs that had a name, the oldest first. */
    List<Backup> of(String vm) {
        return backups.values().stream().filter(each -> each.vm.equals(vm)).toList();
    }

    /**
     * Returns the backups that a listing lacks, although nothing may have deleted them.
     *
     * @param latest the latest date that a host has seen since the last comparison
     */
    List<String> lost(Set<String> listed, Instant latest) {
        return backups.values().stream()
                .filter(each -> !listed.contains(each.name) && !mayGo(each, latest))
                .filter(each -> !isRepeated(each, listed))
                .map(each -> each.name)
                .toList();
    }

    /** A writer replaces an attempt that raced with a deletion (docs/formats/backups.md). */
    private boolean isRepeated(Backup attempt, Set<String> listed) {
        Predicate<Backup> replaces =
                each ->
                        each.id.equals(attempt.id)
                                && each.schedule.equals(attempt.schedule)
                                && each.taken.isAfter(attempt.taken)
                                && each.taken.isBefore(attempt.taken.plus(TURN));
        return !attempt.protectedByUser
                && attempt.attempted instanceof Instant begun
                && deletion.isAfter(begun)
                && deletion.isBefore(begun.plus(TURN.multipliedBy(2)))
                && backups.values().stream()
                        .filter(each -> listed.contains(each.name))
                        .anyMatch(replaces);
    }

    private boolean mayGo(Backup backup, Instant latest) {
        Predicate<Retention> expires =
                each ->
                        each.applies.test(backup)
                                && !each.keep.keeps(
                                        backup.taken,
                                        rivals(backup, each),
                                        Objects.requireNonNullElse(each.date, latest));
        return !backup.protectedByUser && (backup.doomed || retentions.stream().anyMatch(expires));
    }

    private List<Instant> rivals(Backup backup, Retention retention) {
        return backups.values().stream()
                .filter(each -> each.id.equals(backup.id) && retention.applies.test(each))
                .map(each -> each.taken)
                .toList();
    }

    /**
     * Accepts what a prune has reported while the place could not be compared. The newer backups
     * that it has kept may be a schedule's, and gone before a listing shows them.
     */
    void prunedUnseen(List<String> deleted) {
        if (retentions.stream().anyMatch(each -> each.date == null && each.keep.last() > 0)) {
            backups.values().forEach(each -> each.doomed |= deleted.contains(each.name));
        }
    }

    /** Accepts a listing that was requested at some time. */
    void accept(Set<String> listed, Instant requested) {
        backups.keySet().retainAll(listed);
        retentions.removeIf(each -> each.until.isBefore(requested));
        compared = requested;
    }
}
