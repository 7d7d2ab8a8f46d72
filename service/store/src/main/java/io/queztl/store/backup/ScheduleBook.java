package io.queztl.store.backup;

import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The backup schedules of a node or cluster, and the places that it has used. Every member has a
 * copy; copies can be merged in any order, and then become equal. Immutable.
 *
 * @param schedules by name
 * @param places the {@linkplain BackupPlace#key keys} of the places that have existed
 */
public record ScheduleBook(Map<String, Entry> schedules, Set<String> places) {
    /** The book before its first change. */
    public static final ScheduleBook EMPTY = new ScheduleBook(Map.of(), Set.of());

    /**
     * The last change of a schedule.
     *
     * @param revision the higher one wins
     * @param change random; it identifies the change, and decides between equal revisions
     * @param plan null if the schedule has been removed
     */
    public record Entry(long revision, String change, @Nullable Plan plan) {}

    /**
     * What a schedule does.
     *
     * @param ids of the VMs that had the selection's names when it was set, so that it follows them
     *     when they are renamed
     * @param keep null to keep all
     * @param verifyEverySeconds 0 for never
     */
    public record Plan(
            VmSelection selection,
            Map<String, String> ids,
            BackupPlace place,
            long everySeconds,
            @Nullable Retention keep,
            long verifyEverySeconds) {}

    /** Copies the collections. */
    public ScheduleBook {
        schedules = Map.copyOf(schedules);
        places = Set.copyOf(places);
    }

    private static Path file(Home home) {
        return DataFolder.of(home).resolve("schedules/book.json");
    }

    /**
     * Reads a node's copy.
     *
     * @throws CommandException if it is damaged
     */
    public static ScheduleBook read(Home home) {
        try {
            return VmFile.read(file(home), ScheduleBook.class);
        } catch (NoSuchFileException e) {
            return EMPTY;
        } catch (IOException | CommandException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read the backup schedules in %s: %s; restore that file, or delete it and set them again."
                            .formatted(file(home), Reasons.of(e)),
                    e);
        }
    }

    /** Durably replaces a node's copy. */
    public void write(Home home) {
        Path folder = Objects.requireNonNull(file(home).getParent());
        try {
            DataFolder.createPrivate(folder);
            VmFile.write(file(home), this);
        } catch (IOException e) {
            throw DataFolder.refused(folder, "cannot store the backup schedules", e);
        }
    }

    /** Returns the schedules that have not been removed, by name. */
    public SortedMap<String, Plan> plans() {
        SortedMap<String, Plan> plans = new TreeMap<>();
        schedules.forEach((name, entry) -> {
            if (entry.plan() instanceof Plan plan) {
                plans.put(name, plan);
            }
        });
        return plans;
    }

    /** Returns what identifies the last change of a schedule; empty if there was none. */
    public String change(String name) {
        return schedules.get(name) instanceof Entry entry ? entry.change() : "";
    }

    /** Returns a copy in which a schedule is set; null removes it. */
    public ScheduleBook with(String name, @Nullable Plan plan, Instant now) {
        long last = schedules.get(name) instanceof Entry entry ? entry.revision() : 0;
        Entry next =
                new Entry(
                        Math.max(last + 1, now.toEpochMilli()), UUID.randomUUID().toString(), plan);
        ScheduleBook changed = merge(new ScheduleBook(Map.of(name, next), Set.of()));
        return plan == null ? changed : changed.with(plan.place());
    }

    /** Returns a copy that knows a place. */
    public ScheduleBook with(BackupPlace place) {
        return merge(new ScheduleBook(Map.of(), Set.of(place.key())));
    }

    /** Returns a book with the changes of both. */
    public ScheduleBook merge(ScheduleBook other) {
        BinaryOperator<Entry> newer =
                BinaryOperator.maxBy(
                        Comparator.comparingLong(Entry::revision).thenComparing(Entry::change));
        Map<String, Entry> entries = new HashMap<>(schedules);
        other.schedules.forEach((name, entry) -> entries.merge(name, entry, newer));
        Set<String> keys = new HashSet<>(places);
        keys.addAll(other.places);
        return new ScheduleBook(entries, keys);
    }
}
