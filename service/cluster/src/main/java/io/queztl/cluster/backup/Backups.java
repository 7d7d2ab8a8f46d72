package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmRef;
import io.queztl.api.backup.BackupFile;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupService;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.backup.Places.Mode;
import io.queztl.cluster.member.Cluster;
import io.queztl.node.LocalNode;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.Pruner;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.Storages;
import io.queztl.store.backup.Verifier;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A daemon's {@link BackupService}. A call for the VM of another member goes to that member. */
public final class Backups implements BackupService, AutoCloseable {
    private final LocalNode local;
    private final Node node;
    private final NodeLog log;
    private final InstantSource clock;
    private final Members members;
    private final SharedBook book;
    private final Places places;
    private final BackupTasks tasks;
    private final Schedules schedules;
    private final Scheduler scheduler;
    private final Semaphore wakeUps = new Semaphore(0);
    private final List<Thread> threads = new CopyOnWriteArrayList<>();

    /**
     * What backups need of a cluster.
     *
     * @param registry registers a new VM under an id
     */
    public record Membership(Cluster cluster, Function<String, VmRegistry> registry) {}

    /**
     * Creates the service.
     *
     * @param node reaches all VMs that the daemon's clients can see
     * @param membership returns null while the node is in no cluster
     * @param clock dates backups, and decides what is due and what has expired
     */
    public Backups(
            LocalNode local,
            Node node,
            Supplier<@Nullable Membership> membership,
            Storages storages,
            InstantSource clock,
            NodeLog log) {
        this.local = local;
        this.node = node;
        this.clock = clock;
        this.log = log;
        Results results = new Results(local.home());
        members = new Members(local.home(), membership);
        book = new SharedBook(local.home(), members, wakeUps::release);
        places = new Places(storages, clock, book, members);
        tasks = new BackupTasks(local, node, members, places, book, results, clock, log);
        schedules = new Schedules(local.store(), members, book, results, clock);
        scheduler = new Scheduler(schedules::duties, tasks::run, book, results, clock, log);
    }

    /** Starts to follow the schedules. */
    public void start() {
        Thread.Builder builder = Thread.ofPlatform().daemon().name("queztl-schedules");
        threads.add(builder.start(() -> scheduler.run(wakeUps)));
        threads.add(builder.start(() -> book.run(log)));
    }

    /** Does what is due now, and waits for it; for a caller that does not {@link #start} this. */
    public void runDue() throws InterruptedException {
        book.exchange();
        for (Thread lane : scheduler.startDue(schedules.duties())) {
            lane.join();
        }
    }

    /** Returns whether a schedule needs the daemon. */
    public boolean needed() {
        return schedules.any();
    }

    /** Returns what the other members call. */
    public BackupPeer peer() {
        return new BackupPeer() {
            @Override
            public ScheduleBook exchange(ScheduleBook other) {
                return book.merge(other);
            }

            @Override
            public boolean claim(String place, String member) {
                return places.claim(place, member);
            }

            @Override
            public void release(String place, String member) {
                places.release(place, member);
            }

            @Override
            public void prepare(BackupPlace place) throws InterruptedException {
                places.run("schedule backups to", place, Mode.FIRST_USE, (_, _) -> true);
            }
        };
    }

    @Override
    public void close() {
        threads.forEach(Thread::interrupt);
    }

    private static Consumer<String> warnings(Consumer<String> progress) {
        return clause -> progress.accept("queztl: warning: " + clause + ".");
    }

    /** Returns the other member that has a VM; null if it is here. */
    private @Nullable String owner(String vm) {
        return local.presence(vm) == null
                        && members.cluster() instanceof Cluster cluster
                        && node.get(vm).node() instanceof String owner
                        && !owner.equals(cluster.self())
                ? owner
                : null;
    }

    @Override
    public void init(BackupPlace place) throws InterruptedException {
        places.run("create", place, Mode.INIT, (_, _) -> true);
    }

    @Override
    public BackupInfo create(String vm, BackupPlace place, boolean full, Consumer<String> progress)
            throws InterruptedException {
        if (owner(vm) instanceof String owner) {
            progress.accept(
                    "queztl: node '%s' has the VM, and writes to %s.".formatted(owner, place));
            return members.service(owner).create(vm, place, full, progress);
        }
        return tasks.take(local.resolve(vm).persistentId(), place, full, warnings(progress));
    }

    @Override
    public void createAll(
            VmSelection selection,
            BackupPlace place,
            boolean full,
            Consumer<BackupInfo> taken,
            Consumer<String> progress)
            throws InterruptedException {
        Set<String> ids = new LinkedHashSet<>();
        selection.vms().forEach(vm -> ids.add(node.resolve(vm).persistentId()));
        Stream.concat(Target.of(local.store()).stream(), members.vms().stream())
                .filter(vm -> vm.isIn(selection))
                .sorted(Comparator.comparing(Target::name))
                .forEach(vm -> ids.add(vm.id()));
        if (selection.cluster() || (selection.all() && members.cluster() != null)) {
            taken.accept(createOfCluster(place));
        } else if (ids.isEmpty()) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "no VM matches %s; 'queztl ps -a' lists them.".formatted(selection));
        }
        List<CommandException> failures = new ArrayList<>();
        for (String id : ids) {
            try {
                taken.accept(create(id, place, full, progress));
            } catch (CommandException e) {
                failures.add(e);
            }
        }
        if (!failures.isEmpty()) {
            throw new CommandException(
                    failures.getFirst().code(),
                    failures.stream().map(Throwable::getMessage).collect(Collectors.joining(" ")));
        }
    }

    @Override
    public BackupInfo createOfCluster(BackupPlace place) throws InterruptedException {
        return tasks.takeCluster(place);
    }

    @Override
    public @Nullable String restore(
            String backup, BackupPlace place, @Nullable String name, Consumer<String> progress)
            throws InterruptedException {
        List<String> vms = restoreAll(RestoreRequest.of(backup, name), place, progress);
        return vms.isEmpty() ? null : vms.getFirst();
    }

    @Override
    public List<String> restoreAll(
            RestoreRequest request, BackupPlace place, Consumer<String> progress)
            throws InterruptedException {
        List<String> failures = new ArrayList<>();
        List<String> vms =
                places.run(
                        "restore '%s' from".formatted(request),
                        place,
                        Mode.EXISTING,
                        (repository, job) -> {
                            try (Restore restore = restoring(repository, request, progress)) {
                                return restore.vms(members, job, failures, progress);
                            }
                        });
        if (request.start()) {
            StartOrder.start(node, vms, progress, warnings(progress));
        }
        if (!failures.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT, String.join("; ", failures) + "; the rest is restored.");
        }
        return vms;
    }

    private Restore restoring(
            Repository repository, RestoreRequest request, Consumer<String> progress) {
        return new Restore(node, local.home(), repository, request, clock, warnings(progress));
    }

    @Override
    public String restoreVolume(
            String backup,
            BackupPlace place,
            String volume,
            @Nullable String name,
            Consumer<String> progress)
            throws InterruptedException {
        return places.run(
                "restore volume '%s' from".formatted(volume),
                place,
                Mode.EXISTING,
                (repository, job) -> {
                    try (Restore restore =
                            restoring(repository, RestoreRequest.of(backup, name), progress)) {
                        return restore.volume(volume, job);
                    }
                });
    }

    @Override
    public List<BackupFile> files(BackupPath path, BackupPlace place, boolean recursive)
            throws InterruptedException {
        return places.run(
                "list the files of '%s' in".formatted(path.backup()),
                place,
                Mode.EXISTING,
                (repository, _) -> {
                    try (FileRestore files = new FileRestore(local.home(), repository, path)) {
                        return files.list(recursive, clock.instant(), log::warn);
                    }
                });
    }

    @Override
    public VmStream extract(BackupPath path, BackupPlace place) throws InterruptedException {
        return ArchiveStream.start(stream ->
                places.run(
                        "read the files of '%s' in".formatted(path.backup()),
                        place,
                        Mode.EXISTING,
                        (repository, _) -> {
                            try (FileRestore files =
                                    new FileRestore(local.home(), repository, path)) {
                                files.archive(
                                        stream.output(), clock.instant(), warnings(stream::line));
                                return true;
                            }
                        }));
    }

    @Override
    public List<BackupInfo> list(BackupPlace place) throws InterruptedException {
        return places.run(
                "read the backups in", place, Mode.EXISTING, (repository, _) -> repository.list());
    }

    @Override
    public List<BackupInfo> verify(List<String> backups, BackupPlace place)
            throws InterruptedException {
        List<BackupInfo> all =
                places.run(
                        "read the backups in",
                        place,
                        Mode.UNCACHED,
                        (repository, _) -> {
                            if (backups.isEmpty()) {
                                return new Verifier(repository).verifyAll();
                            }
                            repository.hold(backups, log::warn);
                            return new Verifier(repository).verify(backups);
                        });
        if (all.isEmpty()) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no backup to verify in %s; check the place.".formatted(place));
        }
        return all;
    }

    @Override
    public List<String> prune(
            @Nullable String vm,
            BackupPlace place,
            Retention keep,
            boolean dryRun,
            Consumer<String> progress)
            throws InterruptedException {
        return places.run(
                "prune the backups in",
                place,
                Mode.EXISTING,
                (repository, _) -> {
                    Pruner pruner = new Pruner(repository, warnings(progress));
                    List<String> expired = pruner.expired(vm, keep, _ -> true);
                    return dryRun ? expired : pruner.delete(expired);
                });
    }

    @Override
    public void remove(List<String> backups, BackupPlace place, Consumer<String> progress)
            throws InterruptedException {
        change(
                "delete backups in",
                place,
                repository -> new Pruner(repository, warnings(progress)).remove(backups));
    }

    @Override
    public void protect(List<String> backups, BackupPlace place) throws InterruptedException {
        change("protect backups in", place, repository -> repository.protect(backups));
    }

    @Override
    public void unprotect(List<String> backups, BackupPlace place) throws InterruptedException {
        change("unprotect backups in", place, repository -> repository.unprotect(backups));
    }

    @FunctionalInterface
    private interface Change {
        void apply(Repository repository) throws IOException;
    }

    private void change(String what, BackupPlace place, Change change) throws InterruptedException {
        places.run(
                what,
                place,
                Mode.EXISTING,
                (repository, _) -> {
                    change.apply(repository);
                    return true;
                });
    }

    /** A selection with names in place of ids, and the ids of those VMs that exist. */
    private record Resolved(VmSelection selection, Map<String, String> ids) {}

    /** A name that neither a VM nor a schedule has is taken for a mistake. */
    private Resolved resolve(VmSelection given) {
        schedules.refresh();
        List<String> names = new ArrayList<>();
        Map<String, String> ids = new TreeMap<>();
        for (String vm : given.vms()) {
            if (schedules.mentions(vm) && node.find(vm) == null) {
                names.add(vm);
            } else {
                VmRef found = node.resolve(vm);
                names.add(found.name());
                ids.put(found.name(), found.persistentId());
            }
        }
        return new Resolved(given.named(names), ids);
    }

    @Override
    public String setSchedule(ScheduleRequest given, Consumer<String> progress)
            throws InterruptedException {
        ScheduleRequest request = schedules.withStoredSecrets(given);
        if (request.selection().cluster()) {
            Cluster _ = members.require();
        }
        Resolved resolved = resolve(request.selection());
        List<String> ids = List.copyOf(resolved.ids().values());
        // Only now is the place created: later, a missing one is a missing mount.
        if (ids.size() == 1 && owner(ids.getFirst()) instanceof String owner) {
            members.peer(owner).prepare(request.place());
        } else {
            peer().prepare(request.place());
        }
        return schedules.set(request, resolved.selection(), resolved.ids(), warnings(progress));
    }

    @Override
    public void removeSchedule(String name, Consumer<String> progress) {
        schedules.refresh();
        schedules.remove(name, warnings(progress));
    }

    @Override
    public List<String> removeSchedules(
            VmSelection selection, @Nullable BackupPlace place, Consumer<String> progress)
            throws InterruptedException {
        Resolved resolved = resolve(selection);
        List<String> removed =
                schedules.remove(
                        schedules.asStored(resolved.selection(), resolved.ids(), place),
                        place,
                        warnings(progress));
        if (removed.isEmpty()) {
            warnings(progress)
                    .accept(
                            "no schedule is for exactly %s; 'queztl backup schedule' lists them"
                                    .formatted(selection));
        }
        return removed;
    }

    @Override
    public List<ScheduleInfo> schedules(boolean allNodes) throws InterruptedException {
        return schedules.list(allNodes, scheduler);
    }
}
