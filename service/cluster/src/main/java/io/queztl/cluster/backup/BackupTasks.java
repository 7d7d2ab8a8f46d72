package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.backup.Places.Mode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.BackupWriter;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Pruner;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.Verifier;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Takes the backups of this node, and does the other work of a schedule. Thread-safe. */
final class BackupTasks {
    /** The start of the name of a cluster's backup, and its state. */
    static final String CLUSTER = "cluster";

    private static final int ATTEMPTS = 3;

    private final LocalNode local;
    private final Node node;
    private final Members members;
    private final Places places;
    private final ScheduleStore book;
    private final Results results;
    private final InstantSource clock;
    private final NodeLog log;

    /** The ids of the VMs whose guests a backup has frozen or paused. */
    private final Set<String> frozen = ConcurrentHashMap.newKeySet();

    BackupTasks(
            LocalNode local,
            Node node,
            Members members,
            Places places,
            ScheduleStore book,
            Results results,
            InstantSource clock,
            NodeLog log) {
        this.local = local;
        this.node = node;
        this.members = members;
        this.places = places;
        this.book = book;
        this.results = results;
        this.clock = clock;
        this.log = log;
    }

    private static String action(String name) {
        return name.equals(Target.CLUSTER)
                ? "back the cluster up to"
                : "back VM '%s' up to".formatted(name);
    }

    /** Backs a VM of this node up. */
    BackupInfo take(String id, BackupPlace place, boolean full, Consumer<String> warnings)
            throws InterruptedException {
        StoredVm vm = local.store().get(id);
        return places.run(
                action(vm.title()),
                place,
                Mode.FIRST_USE,
                (repository, job) -> take(vm, repository, null, full, job, warnings));
    }

    private BackupInfo take(
            StoredVm vm,
            Repository repository,
            BackupWriter.@Nullable Schedule schedule,
            boolean full,
            BackupJob job,
            Consumer<String> warnings)
            throws IOException, InterruptedException {
        for (int attempt = 1; ; attempt++) {
            try (BackupWriter writer =
                    new BackupWriter(
                            repository, vm.title(), schedule, full || attempt == ATTEMPTS)) {
                BackupInfo backup =
                        new VmBackup(local, vm, writer, warnings).take(job, clock, frozen);
                results.taken(vm.id(), Objects.requireNonNull(backup.taken()));
                return backup;
            } catch (DamagedBackupException e) {
                if (attempt == ATTEMPTS) {
                    throw e;
                }
                warnings.accept(e.getMessage() + "; starting again without it");
                repository.refresh();
            }
        }
    }

    BackupInfo takeCluster(BackupPlace place) throws InterruptedException {
        Cluster _ = members.require();
        return places.run(
                action(Target.CLUSTER),
                place,
                Mode.FIRST_USE,
                (repository, _) -> takeCluster(repository, null));
    }

    private BackupInfo takeCluster(Repository repository, BackupWriter.@Nullable Schedule schedule)
            throws IOException, InterruptedException {
        ClusterStore store = members.require().store();
        if (!(node.cluster().status() instanceof ClusterStatus status)) {
            throw MemberFile.notAMember();
        }
        String configuration =
                Configuration.ofCluster(
                                node, status, status.quorum() ? store.latest() : store.current())
                        .encode(local.home());
        try (BackupWriter writer = new BackupWriter(repository, CLUSTER, schedule, true)) {
            return writer.commit(status.id(), clock.instant(), CLUSTER, null, configuration);
        }
    }

    /** Does a {@link Scheduler.Task}, and returns a sentence about its result. */
    String run(Duty duty, boolean verification, BackupJob job, Consumer<String> warnings)
            throws InterruptedException {
        Target target = duty.target();
        BackupPlace place = duty.plan().place();
        if (duty.entry().lacksSecrets()) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "cannot open %s: no node that answers has its secrets; start the other nodes, or set schedule '%s' again with --replace."
                            .formatted(place, duty.schedule()));
        }
        if (verification) {
            places.run(
                    job,
                    "verify the backups of '%s' in".formatted(target.name()),
                    place,
                    Mode.UNCACHED,
                    (repository, _) -> verify(target, repository));
            return "the backups in %s are intact.".formatted(place);
        }
        return places.run(
                job,
                action(target.name()),
                place,
                Mode.EXISTING,
                (repository, _) -> {
                    String name = take(duty, repository, job, warnings).name();
                    log.accept("took backup %s.".formatted(name));
                    int deleted = applyRetention(duty, repository, warnings).size();
                    return "created backup %s in %s%s."
                            .formatted(
                                    name,
                                    place,
                                    deleted == 0 ? "" : ", and deleted " + deleted + " expired");
                });
    }

    private BackupInfo take(
            Duty duty, Repository repository, BackupJob job, Consumer<String> warnings)
            throws IOException, InterruptedException {
        Target target = duty.target();
        if (target.isCluster()) {
            return takeCluster(repository, duty.owner());
        }
        StoredVm vm = local.store().get(target.id());
        return take(vm, repository, duty.owner(), false, job, warnings);
    }

    /** Backups that were taken by hand or by other schedules stay, also after those are removed. */
    private List<String> applyRetention(Duty duty, Repository repository, Consumer<String> warnings)
            throws IOException, InterruptedException {
        if (!(duty.plan().keep() instanceof Retention keep)) {
            return List.of();
        }
        try {
            if (!book.latest().change(duty.schedule()).equals(duty.change())) {
                return List.of(); // the user may have lengthened it
            }
        } catch (CommandException e) {
            warnings.accept(
                    "no backup expires while schedule '%s' cannot be confirmed: %s"
                            .formatted(duty.schedule(), e.getMessage())
                            .replaceFirst("\\.$", ""));
            return List.of();
        }
        Pruner pruner = new Pruner(repository, warnings);
        return pruner.delete(pruner.expired(duty.target().id(), keep, duty.owner()::owns));
    }

    private static boolean verify(Target target, Repository repository) throws IOException {
        String subject = target.isCluster() ? CLUSTER : target.name();
        List<String> names = new ArrayList<>();
        for (BackupInfo backup : repository.list()) {
            if (backup.id() == null
                    ? subject.equals(Repository.subject(backup.name()))
                    : target.id().equals(backup.id())) {
                names.add(backup.name());
            }
        }
        if (!repository.unreadable().isEmpty()) {
            throw new DamagedBackupException(
                    String.join(", ", repository.unreadable()) + " cannot be read");
        }
        if (names.isEmpty()) {
            throw new DamagedBackupException("there is none");
        }
        for (BackupInfo backup : new Verifier(repository).verify(names)) {
            if (backup.damaged() != null) {
                throw new DamagedBackupException(
                        "backup '%s' is damaged: %s".formatted(backup.name(), backup.damaged()));
            }
        }
        return true;
    }
}
