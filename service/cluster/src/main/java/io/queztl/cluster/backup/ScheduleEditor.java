package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmRef;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Sha256;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.ScheduleBook.Entry;
import io.queztl.store.backup.ScheduleBook.Plan;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates, changes and removes schedules. Each command plans its change on the latest book, and
 * plans it again if another command was faster. Thread-safe.
 */
final class ScheduleEditor {
    private static final long DEFAULT_VERIFY_SECONDS = Duration.ofDays(7).toSeconds();
    private static final int ATTEMPTS = 10;

    private final Node node;
    private final Members members;
    private final ScheduleStore store;
    private final Preparation preparation;
    private final InstantSource clock;

    /** Checks that the VMs with these ids can be backed up to a place. */
    @FunctionalInterface
    interface Preparation {
        void prepare(BackupPlace place, Collection<String> vms) throws InterruptedException;
    }

    /** Returns null if the book has changed meanwhile. */
    @FunctionalInterface
    private interface Attempt<T> {
        @Nullable T run(ScheduleBook book) throws InterruptedException;
    }

    ScheduleEditor(
            Node node,
            Members members,
            ScheduleStore store,
            Preparation preparation,
            InstantSource clock) {
        this.node = node;
        this.members = members;
        this.store = store;
        this.preparation = preparation;
        this.clock = clock;
    }

    private <T> T repeat(Attempt<T> attempt) throws InterruptedException {
        for (int i = 0; i < ATTEMPTS; i++) {
            if (attempt.run(store.latest()) instanceof T result) {
                return result;
            }
        }
        throw new CommandException(
                ErrorCode.CONFLICT, "other commands keep changing that schedule; try again.");
    }

    private boolean put(
            ScheduleBook book, String name, @Nullable Plan plan, Consumer<String> warnings)
            throws InterruptedException {
        return store.put(
                book,
                name,
                Entry.after(book.schedules().get(name), plan, clock.instant()),
                warnings);
    }

    /**
     * Returns the names of the schedules that have exactly this selection now.
     *
     * @param place null for any
     * @param names of all VMs, by id
     */
    static List<String> having(
            ScheduleBook book,
            VmSelection selection,
            @Nullable BackupPlace place,
            Map<String, String> names) {
        SortedMap<String, Plan> plans = book.plans();
        plans.values()
                .removeIf(plan ->
                        !plan.selection(names).equals(selection)
                                || (place != null && !place.key().equals(plan.place().key())));
        return List.copyOf(plans.keySet());
    }

    /** All nodes derive the same name, so the same command on several makes one schedule. */
    static String freeName(ScheduleBook book, Plan plan) {
        String stem =
                plan.selection().toString().replaceAll("[^\\w.]+", "-").replaceFirst("^-", "");
        return Stream.iterate(Sha256.hex(plan.selection() + " " + plan.place().key()), Sha256::hex)
                .map(hash -> "%.40s-%.8s".formatted(stem, hash))
                .filter(name -> !book.plans().containsKey(name))
                .findFirst()
                .orElseThrow();
    }

    /**
     * Returns the ids of the VMs that a user has named, by their present names.
     *
     * @param known a name that no VM has now means the VM that it meant in one of these
     */
    private Map<String, String> resolve(
            VmSelection given, Collection<Plan> known, Map<String, String> names) {
        Map<String, String> ids = new TreeMap<>();
        for (String vm : given.vms()) {
            Optional<Plan> earlier =
                    known.stream().filter(plan -> plan.selection().vms().contains(vm)).findFirst();
            if (earlier.isPresent() && node.find(vm) == null) {
                String id = earlier.get().idOf(vm);
                ids.put(names.getOrDefault(id, vm), id);
            } else {
                VmRef found = node.resolve(vm);
                ids.put(found.name(), found.persistentId());
            }
        }
        return ids;
    }

    /** Stores a schedule, and returns its name. */
    String set(ScheduleRequest request, Consumer<String> warnings) throws InterruptedException {
        if (request.selection().cluster()) {
            Cluster _ = members.require();
        }
        return repeat(book -> set(book, request, warnings));
    }

    private @Nullable String set(
            ScheduleBook book, ScheduleRequest request, Consumer<String> warnings)
            throws InterruptedException {
        Map<String, String> names = members.names();
        SortedMap<String, Plan> plans = book.plans();
        SortedMap<String, Plan> replaceable = book.plans();
        replaceable
                .keySet()
                .removeIf(each ->
                        !request.replace()
                                || (request.name() != null && !each.equals(request.name())));
        Map<String, String> ids = resolve(request.selection(), replaceable.values(), names);
        VmSelection selection = request.selection().named(List.copyOf(ids.keySet()));
        List<String> similar = having(book, selection, request.place(), names);
        String name = request.name() == null && request.replace() ? only(similar) : request.name();
        Plan old = name == null ? null : replaceable.get(name);
        Plan plan = plan(request, selection, ids, old);
        String twin =
                (name == null ? similar : List.of(name))
                        .stream()
                                .filter(each ->
                                        plans.get(each) instanceof Plan other
                                                && other.bound(names).equals(plan))
                                .findFirst()
                                .orElse(null);
        if (twin == null && old == null && name != null && plans.get(name) instanceof Plan other) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a schedule '%s' already, for %s to %s; choose another name, or add --replace."
                            .formatted(name, other.selection(names), other.place()));
        }
        // Only now is the place created: later, a missing one is a missing mount.
        preparation.prepare(
                plan.place(), ids.values().stream().filter(names::containsKey).toList());
        if (twin != null && !request.replace()) {
            return twin;
        }
        String chosen = name == null ? freeName(book, plan) : name;
        if (!put(book, chosen, plan, warnings)) {
            return null;
        }
        if (old == null && !similar.isEmpty()) {
            warnings.accept(
                    "schedule '%s' is added beside '%s', which stays as it is; --replace changes a schedule"
                            .formatted(chosen, String.join("', '", similar)));
        }
        if (plan.keep() instanceof Retention keep
                && request.keep() instanceof RetentionChange given
                && keep.exceeds(given)) {
            warnings.accept(
                    "schedule '%s' keeps %s, partly as before; give 0 to end a part"
                            .formatted(chosen, keep.nonZero()));
        }
        return chosen;
    }

    private static @Nullable String only(List<String> similar) {
        if (similar.size() > 1) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the schedules %s all have these VMs and this place; choose one with --name."
                            .formatted(String.join(", ", similar)));
        }
        return similar.isEmpty() ? null : similar.getFirst();
    }

    private static Plan plan(
            ScheduleRequest request,
            VmSelection selection,
            Map<String, String> ids,
            @Nullable Plan old) {
        // A client that changes a schedule by its name knows the place only as it is listed.
        BackupPlace place =
                old != null
                                && request.name() != null
                                && request.place().equals(old.place().withoutSecrets())
                        ? old.place()
                        : request.place();
        return new Plan(
                selection,
                ids,
                place,
                request.everySeconds(),
                request.keep() instanceof RetentionChange keep
                        ? keep.over(old == null ? null : old.keep())
                        : null,
                Objects.requireNonNullElse(
                        request.verifyEverySeconds(),
                        old == null ? DEFAULT_VERIFY_SECONDS : old.verifyEverySeconds()),
                true);
    }

    void remove(String name, Consumer<String> warnings) throws InterruptedException {
        repeat(book -> {
            if (!book.plans().containsKey(name)) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND,
                        "there is no schedule '%s'; 'queztl backup schedule' lists them."
                                .formatted(name));
            }
            return put(book, name, null, warnings) ? name : null;
        });
    }

    /** Removes the schedules that have exactly this selection, and returns their names. */
    List<String> remove(VmSelection given, @Nullable BackupPlace place, Consumer<String> warnings)
            throws InterruptedException {
        ScheduleBook book = store.latest();
        Map<String, String> names = members.names();
        VmSelection selection =
                given.named(List.copyOf(resolve(given, book.plans().values(), names).keySet()));
        List<String> found = having(book, selection, place, names);
        for (String name : found) {
            remove(name, warnings);
        }
        if (found.isEmpty()) {
            warnings.accept(
                    "no schedule is for exactly %s; 'queztl backup schedule' lists them"
                            .formatted(given));
        }
        return found;
    }

    /** Has the schedules of a deleted VM cover the VM that has been restored from its backup. */
    void transfer(String deleted, String restored, Consumer<String> warnings)
            throws InterruptedException {
        try {
            for (Map.Entry<String, Plan> each : store.read().plans().entrySet()) {
                if (each.getValue().ids().containsValue(deleted)
                        && !members.names().containsKey(deleted)) {
                    repeat(book ->
                            transfer(book, each.getKey(), deleted, restored, warnings)
                                    ? restored
                                    : null);
                }
            }
        } catch (CommandException e) {
            warnings.accept(
                    "the schedules of the deleted VM may not cover the restored one: "
                            + String.valueOf(e.getMessage()).replaceFirst("\\.$", ""));
        }
    }

    private boolean transfer(
            ScheduleBook book,
            String name,
            String deleted,
            String restored,
            Consumer<String> warnings)
            throws InterruptedException {
        if (!(book.plans().get(name) instanceof Plan plan) || !plan.byId()) {
            return true;
        }
        Map<String, String> ids = new HashMap<>(plan.ids());
        ids.replaceAll((_, id) -> id.equals(deleted) ? restored : id);
        return put(book, name, plan.of(ids), warnings);
    }
}
