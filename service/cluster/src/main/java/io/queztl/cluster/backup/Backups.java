package io.queztl.cluster.backup;

import io.queztl.api.Node;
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
import io.queztl.api.task.TaskLog;
import io.queztl.api.task.Warnings;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.backup.Places.Mode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.node.LocalNode;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.KnownPlaces;
import io.queztl.store.backup.Pruner;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.Storages;
import io.queztl.store.backup.Verifier;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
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
    private final ScheduleStore book;
    private final Places places;
    private final BackupTasks tasks;
    private final Schedules schedules;
    private final ScheduleEditor editor;
    private final Scheduler scheduler;
    private final Semaphore wakeUps = new Semaphore(0);
    private volatile @Nullable Thread thread;
    private volatile TaskLog taskLog = TaskLog.NONE;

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
        book = new ScheduleStore(local.home(), members, wakeUps::release);
        places = new Places(storages, clock, book, members);
        tasks = new BackupTasks(local, node, members, places, book, results, clock, log);
        schedules = new Schedules(local.store(), members, book, results, clock);
        editor = new ScheduleEditor(node, members, book, this::prepare, clock);
        scheduler = new Scheduler(schedules::duties, this::runTask, book, results, clock, log);
    }

    private void runTask(Duty duty, boolean verification, BackupJob job)
            throws InterruptedException {
        taskLog.run(
                verification ? "verify backups" : "backup",
                duty.target().name(),
                "schedule " + duty.schedule(),
                progress ->
                        tasks.run(
                                duty,
                                verification,
                                job,
                                warnings(progress).andThen(clause -> log.warn(clause + "."))));
    }

    /** Starts to follow the schedules, and lists their work as tasks. */
    public void start(TaskLog listed) {
        taskLog = listed;
        thread =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-schedules")
                        .start(() -> scheduler.run(wakeUps));
    }

    /** Does what is due now, and waits for it; for a caller that does not {@link #start} this. */
    public void runDue() throws InterruptedException {

        for (Thread lane : scheduler.startDue(schedules.duties())) {
            lane.join();
        }
    }

    /** Returns whether a schedule needs the daemon. */
    public boolean needed() {
        return schedules.any();
    }

    /** Returns the part of one membership. */
    public ClusterPart join(Cluster cluster) {
        BackupPart part = new BackupPart(cluster, book, places);
        cluster.peerServer().add(BackupPeer.class, part);
        return part;
    }

    @Override
    public void close() {
        if (thread instanceof Thread running) {
            running.interrupt();
        }
    }

    private static Consumer<String> warnings(Consumer<String> progress) {
        return Warnings.to(progress);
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
            return in(place, members.service(owner).create(vm, place, full, progress));
        }
        return in(
                place,
                tasks.take(local.resolve(vm).persistentId(), place, full, warnings(progress)));
    }

    /** Returns the result of a use of a place, which is known from now on. */
    private <T> T in(BackupPlace place, T result) {
        KnownPlaces.add(local.home(), place);
        return result;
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
                .filter(vm -> vm.matches(selection))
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
        return in(place, tasks.takeCluster(place));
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
        List<Restored> vms =
                places.run(
                        "restore '%s' from".formatted(request),
                        place,
                        Mode.EXISTING,
                        (repository, job) -> {
                            try (Restore restore = restoring(repository, request, progress)) {
                                return restore.vms(members, job, failures, progress);
                            }
                        });
        for (Restored vm : vms) {
            if (!vm.copy()) {
                editor.transfer(vm.backup().manifest().id(), vm.id(), warnings(progress));
            }
        }
        if (request.start()) {
            new StartOrder(vms, request.isSingle()).run(node, progress);
        }
        if (!failures.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT, String.join("; ", failures) + "; the rest is restored.");
        }
        return vms.stream().map(Restored::name).toList();
    }

    private BackupChoice choice(Repository repository, Consumer<String> warnings) {
        return new BackupChoice(repository, members.names(), clock.instant(), warnings);
    }

    private Restore restoring(
            Repository repository, RestoreRequest request, Consumer<String> progress) {
        return new Restore(
                node,
                local.home(),
                repository,
                request,
                choice(repository, warnings(progress)),
                warnings(progress));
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
                        return files.list(recursive, choice(repository, log::warn), log::warn);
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
                                        stream.output(),
                                        choice(repository, warnings(stream::line)),
                                        warnings(stream::line));
                                return true;
                            }
                        }));
    }

    @Override
    public List<BackupInfo> list(BackupPlace place) throws InterruptedException {
        return in(
                place,
                named(
                        places.run(
                                "read the backups in",
                                place,
                                Mode.EXISTING,
                                (repository, _) -> repository.list())));
    }

    private List<BackupInfo> named(List<BackupInfo> backups) {
        Map<String, String> names = members.names();
        return backups.stream().map(backup -> backup.named(names)).toList();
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
        return named(all);
    }

    @Override
    public List<String> prune(
            @Nullable String vm,
            BackupPlace place,
            Retention keep,
            boolean dryRun,
            Consumer<String> progress)
            throws InterruptedException {
        Map<String, String> names = members.names();
        String id = vm == null ? null : BackupChoice.idOf(vm, names);
        String subject = id == null ? vm : id;
        // A name in a backup no longer stands for a VM that has been renamed.
        Predicate<BackupInfo> applies =
                backup ->
                        subject == null
                                || subject.equals(backup.id())
                                || !names.containsKey(backup.id());
        return places.run(
                "prune the backups in",
                place,
                Mode.EXISTING,
                (repository, _) -> {
                    Pruner pruner = new Pruner(repository, warnings(progress));
                    List<String> expired = pruner.expired(subject, keep, applies);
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

    /** The place of a single VM need only exist on that VM's node. */
    private void prepare(BackupPlace place, Collection<String> vms) throws InterruptedException {
        if (vms.size() == 1 && owner(vms.iterator().next()) instanceof String owner) {
            members.peer(owner).prepare(place);
        } else {
            places.prepare(place);
        }
    }

    @Override
    public String setSchedule(ScheduleRequest request, Consumer<String> progress)
            throws InterruptedException {
        schedules.upgrade();
        return editor.set(request, warnings(progress));
    }

    @Override
    public void removeSchedule(String name, Consumer<String> progress) throws InterruptedException {
        schedules.upgrade();
        editor.remove(name, warnings(progress));
    }

    @Override
    public List<String> removeSchedules(
            VmSelection selection, @Nullable BackupPlace place, Consumer<String> progress)
            throws InterruptedException {
        schedules.upgrade();
        return editor.remove(selection, place, warnings(progress));
    }

    @Override
    public List<ScheduleInfo> schedules(boolean allNodes) throws InterruptedException {
        return schedules.list(allNodes, scheduler);
    }
}
