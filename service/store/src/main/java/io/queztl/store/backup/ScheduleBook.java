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
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The backup schedules of a node or cluster, and the places that it has used. In a cluster, it is a
 * copy of the replicated state, to which it adds the secrets of the places. Immutable.
 *
 * @param schedules by name
 * @param places the {@linkplain BackupPlace#key keys} of the places that have existed
 * @param source null if the schedules are this node's own, which a cluster has yet to adopt
 */
public record ScheduleBook(
        Map<String, Entry> schedules, Set<String> places, @Nullable Source source) {
    /** The book before its first change. */
    public static final ScheduleBook EMPTY = new ScheduleBook(Map.of(), Set.of(), null);

    /** The id of a cluster, and the index of its state. */
    public record Source(String cluster, long index) {}

    /**
     * The last change of a schedule.
     *
     * @param revision of two changes of one schedule, the higher one is the later
     * @param change random; it identifies the change, and decides between equal revisions
     * @param plan null if the schedule has been removed
     * @param id tells it from earlier and later schedules of its name; null if 0.5.0 has created it
     * @param secretsId identifies the secrets of its place, if they are stored apart from it
     */
    public record Entry(
            long revision,
            String change,
            @Nullable Plan plan,
            @Nullable String id,
            @Nullable String secretsId) {
        /**
         * Returns the entry that follows another under its name.
         *
         * @param plan null to remove the schedule
         */
        public static Entry after(@Nullable Entry last, @Nullable Plan plan, Instant now) {
            long revision = Math.max(last == null ? 0 : last.revision + 1, now.toEpochMilli());
            String change = UUID.randomUUID().toString();
            if (last == null || last.plan == null) {
                return new Entry(revision, change, plan, change, null);
            }
            boolean samePlace = plan != null && plan.place.equals(last.plan.place);
            return new Entry(
                    revision,
                    change,
                    plan,
                    last.id,
                    samePlace ? last.withoutSecrets().secretsId : null);
        }

        /** Returns whether it is a later change than another. */
        public boolean supersedes(Entry other) {
            return revision == other.revision
                    ? change.compareTo(other.change) > 0
                    : revision > other.revision;
        }

        /** Returns it as a cluster's state has it. */
        public Entry withoutSecrets() {
            return plan == null || plan.place.equals(plan.place.withoutSecrets())
                    ? this
                    : new Entry(
                            revision,
                            change,
                            plan.at(plan.place.withoutSecrets()),
                            id,
                            secretsId == null ? change : secretsId);
        }

        /** Returns it with its place, if that is among these by the ids of their secrets. */
        public Entry withSecrets(Map<String, BackupPlace> known) {
            return plan != null
                            && secretsId != null
                            && known.get(secretsId) instanceof BackupPlace place
                    ? with(plan.at(place))
                    : this;
        }

        /** Returns its place by the id of its secrets; nothing if it has none of them. */
        public Map<String, BackupPlace> knownSecrets() {
            return plan != null
                            && !equals(withoutSecrets())
                            && withoutSecrets().secretsId instanceof String key
                    ? Map.of(key, plan.place)
                    : Map.of();
        }

        /** Returns whether its place needs secrets that it does not have. */
        public boolean lacksSecrets() {
            return secretsId != null && knownSecrets().isEmpty();
        }

        /** Returns it with only what 0.5.0 would pass on to other members. */
        public Entry asOfPreviousRelease() {
            Plan byName =
                    plan == null
                            ? null
                            : new Plan(
                                    plan.selection,
                                    plan.ids,
                                    plan.place,
                                    plan.everySeconds,
                                    plan.keep,
                                    plan.verifyEverySeconds,
                                    false);
            return new Entry(revision, change, byName, null, null);
        }

        private Entry with(Plan other) {
            return new Entry(revision, change, other, id, secretsId);
        }
    }

    /**
     * What a schedule does.
     *
     * @param ids of the VMs that had the selection's names when it was set
     * @param keep null to keep all
     * @param verifyEverySeconds 0 for never
     * @param byId false in a plan of 0.5.0, which also covers other VMs that take those names
     */
    public record Plan(
            VmSelection selection,
            Map<String, String> ids,
            BackupPlace place,
            long everySeconds,
            @Nullable Retention keep,
            long verifyEverySeconds,
            boolean byId) {
        /** Copies the map. */
        public Plan {
            ids = Map.copyOf(ids);
        }

        /** Returns the id of a VM in its selection; empty if it is not known. */
        public String idOf(String vm) {
            return ids.getOrDefault(vm, "");
        }

        /** Returns its selection with the names that its VMs have now, which are given by id. */
        public VmSelection selection(Map<String, String> names) {
            return selection.named(
                    selection.vms().stream().map(vm -> names.getOrDefault(idOf(vm), vm)).toList());
        }

        /** Returns a copy that names other VMs, whose ids are given by name. */
        public Plan of(Map<String, String> vms) {
            return new Plan(
                    selection.named(List.copyOf(vms.keySet())),
                    vms,
                    place,
                    everySeconds,
                    keep,
                    verifyEverySeconds,
                    true);
        }

        /**
         * Returns a plan that covers the same VMs by their ids alone, under their present names.
         */
        public Plan bound(Map<String, String> names) {
            Map<String, String> vms = new HashMap<>();
            selection.vms().stream()
                    .filter(vm -> !names.containsKey(idOf(vm)))
                    .forEach(vm -> vms.put(vm, idOf(vm)));
            names.forEach((id, name) -> {
                if (ids.containsValue(id) || (!byId && selection.vms().contains(name))) {
                    vms.put(name, id);
                }
            });
            return of(vms);
        }

        private Plan at(BackupPlace other) {
            return new Plan(selection, ids, other, everySeconds, keep, verifyEverySeconds, byId);
        }
    }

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

    /** Returns the places that have secrets, by the ids of those. */
    public Map<String, BackupPlace> secrets() {
        Map<String, BackupPlace> known = new HashMap<>();
        schedules.values().forEach(entry -> known.putAll(entry.knownSecrets()));
        return known;
    }

    /** Returns a copy with a later change of a schedule. */
    public ScheduleBook with(String name, Entry entry) {
        Set<String> used =
                entry.plan() instanceof Plan plan ? Set.of(plan.place().key()) : Set.of();
        return merge(new ScheduleBook(Map.of(name, entry), used, null));
    }

    /** Returns a copy that knows a place. */
    public ScheduleBook with(BackupPlace place) {
        Set<String> keys = new HashSet<>(places);
        keys.add(place.key());
        return new ScheduleBook(schedules, keys, source);
    }

    /** Returns whether it has a plan of 0.5.0 that is not {@linkplain Plan#bound bound} yet. */
    public boolean isUnbound() {
        return plans().values().stream().anyMatch(plan -> !plan.byId());
    }

    /** Returns a copy whose plans of 0.5.0 are {@linkplain Plan#bound bound}. */
    public ScheduleBook bound(Map<String, String> names) {
        Map<String, Entry> entries = new HashMap<>(schedules);
        entries.replaceAll((_, entry) ->
                entry.plan() instanceof Plan plan && !plan.byId()
                        ? entry.with(plan.bound(names))
                        : entry);
        return new ScheduleBook(entries, places, source);
    }

    /** Returns a book of this node's own with the later changes of both. */
    public ScheduleBook merge(ScheduleBook other) {
        Map<String, Entry> entries = new HashMap<>(schedules);
        other.schedules.forEach((name, entry) ->
                entries.merge(name, entry, (own, given) -> given.supersedes(own) ? given : own));
        Set<String> keys = new HashSet<>(places);
        keys.addAll(other.places);
        return new ScheduleBook(entries, keys, null);
    }
}
