package io.queztl.cluster.backup;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.BackupService;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.Failpoints;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.TokenChange;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.BackupWriter;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Pruner;
import io.queztl.store.backup.Repository.Mode;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A daemon's {@link BackupService}. A call for the VM of another member goes to that member. */
public final class Backups implements BackupService, AutoCloseable {
    private static final String WARNING = "warning: ";

    private static final String CLUSTER = "cluster";
    private static final int ATTEMPTS = 3;

    private final LocalNode local;
    private final Home home;
    private final Node node;
    private final Supplier<@Nullable Membership> membership;
    private final NodeLog log;
    private final Schedules schedules;
    private final Thread scheduler;

    /**
     * What backups need of a cluster.
     *
     * @param registry registers a new VM under an id
     */
    public record Membership(Cluster cluster, Function<String, VmRegistry> registry) {
        private BackupService of(String member) {
            return cluster.peers().service(member, Node.class).backups();
        }
    }

    /**
     * Creates the service.
     *
     * @param node reaches all VMs that the daemon's clients can see
     * @param membership returns null while the node is in no cluster
     */
    public Backups(
            LocalNode local, Node node, Supplier<@Nullable Membership> membership, NodeLog log) {
        this.local = local;
        this.node = node;
        this.membership = membership;
        this.log = log;
        home = local.home();
        schedules = new Schedules(local.store(), this::runSchedule, log);
        scheduler = Thread.ofPlatform().daemon().name("queztl-schedules").unstarted(schedules::run);
    }

    /** Starts to follow the schedules. */
    public void start() {
        scheduler.start();
    }

    /** Returns whether a schedule needs the daemon. */
    public boolean needed() {
        return schedules.any();
    }

    @Override
    public void close() {
        scheduler.interrupt();
    }

    /** Returns the other member that has a VM; null if it is here. */
    private @Nullable String owner(String vm) {
        return local.presence(vm) == null
                        && membership.get() instanceof Membership member
                        && node.get(vm).node() instanceof String owner
                        && !owner.equals(member.cluster().self())
                ? owner
                : null;
    }

    private Membership member() {
        if (membership.get() instanceof Membership member) {
            return member;
        }
        throw MemberFile.notAMember();
    }

    private StoredVm stored(String vm) {
        return local.store().get(local.resolve(vm).persistentId());
    }

    @Override
    public BackupInfo create(String vm, BackupPlace place, boolean full, Consumer<String> progress)
            throws InterruptedException {
        if (owner(vm) instanceof String owner) {
            progress.accept(
                    "queztl: node '%s' has the VM, and writes to %s.".formatted(owner, place));
            return member().of(owner).create(vm, place, full, progress);
        }
        return take(stored(vm), place, Mode.CREATE, full, progress);
    }

    private BackupInfo take(
            StoredVm vm, BackupPlace place, Mode mode, boolean full, Consumer<String> progress)
            throws InterruptedException {
        return BackupJob.run(
                "back VM '%s' up to".formatted(vm.title()),
                place,
                home,
                mode,
                (repository, job) -> {
                    for (int attempt = 1; ; attempt++) {
                        try (BackupWriter writer =
                                new BackupWriter(
                                        repository, vm.title(), full || attempt == ATTEMPTS)) {
                            return new VmBackup(local, vm, writer, progress).take(job);
                        } catch (DamagedBackupException e) {
                            if (attempt == ATTEMPTS) {
                                throw e;
                            }
                            BackupJob.warnings(progress)
                                    .accept(e.getMessage() + "; starting again without it");
                            repository.refresh();
                        }
                    }
                });
    }

    private void runSchedule(StoredVm vm, BackupSchedule schedule) throws InterruptedException {
        Consumer<String> lines = this::logProgress;
        log.accept(
                "took backup %s."
                        .formatted(take(vm, schedule.place(), Mode.EXISTING, false, lines).name()));
        if (schedule.keep() instanceof Retention keep) {
            prune(vm.id(), schedule.place(), keep, false, lines);
        }
    }

    @Override
    public BackupInfo createOfCluster(BackupPlace place) throws InterruptedException {
        ClusterState state = member().cluster().store().current();
        if (!(node.cluster().status() instanceof ClusterStatus status)) {
            throw MemberFile.notAMember();
        }
        String configuration =
                Configuration.ofCluster(
                                node,
                                status,
                                status.quorum() ? member().cluster().store().latest() : state)
                        .encode(home);
        return BackupJob.run(
                "back the cluster up to",
                place,
                home,
                Mode.CREATE,
                (repository, _) -> {
                    try (BackupWriter writer = new BackupWriter(repository, CLUSTER, true)) {
                        return writer.commit(
                                status.id(),
                                Instant.now().truncatedTo(ChronoUnit.MILLIS),
                                CLUSTER,
                                null,
                                configuration);
                    }
                });
    }

    @Override
    public @Nullable String restore(
            String backup, BackupPlace place, @Nullable String name, Consumer<String> progress)
            throws InterruptedException {
        return BackupJob.<@Nullable String>run(
                "restore '%s' from".formatted(backup),
                place,
                home,
                Mode.EXISTING,
                (repository, job) -> {
                    Manifest manifest = repository.manifest(backup);
                    Configuration configuration =
                            Configuration.decode(manifest.configuration(), home);
                    if (!(manifest.vm() instanceof Manifest.Vm vm)) {
                        restoreCluster(configuration, name, progress);
                        return null;
                    }
                    String free = requireFree(Objects.requireNonNullElse(name, vm.name()));
                    try (VmRestore restore =
                            new VmRestore(
                                    node, home, repository, vm, BackupJob.warnings(progress))) {
                        restore.stage();
                        Failpoints.reach(home, "backup-staged");
                        job.beat();
                        configuration.apply(node, progress).forEach(BackupJob.warnings(progress));
                        return restore.publish(
                                requireFree(free),
                                membership.get() instanceof Membership member
                                        ? member.registry().apply(restore.id())
                                        : VmRegistry.NONE,
                                progress);
                    }
                });
    }

    private String requireFree(String name) {
        VmStore.checkName(name);
        if (node.find(name) instanceof VmInfo other && other.name().equals(name)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a VM '%s' already; choose another name with --name.".formatted(name));
        }
        return name;
    }

    private void restoreCluster(
            Configuration configuration, @Nullable String name, Consumer<String> progress)
            throws InterruptedException {
        if (name != null) {
            throw CommandException.usage(
                    "the backup of a cluster has no VM to name; leave --name out.");
        }
        ClusterStore store = member().cluster().store();
        for (Map.Entry<String, TokenInfo> token : configuration.tokens().entrySet()) {
            store.commit(new TokenChange.AdoptClientToken(token.getKey(), token.getValue()));
        }
        List<String> failures = configuration.apply(node, progress);
        if (!failures.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT, String.join("; ", failures) + "; the rest is restored.");
        }
    }

    @Override
    public List<BackupInfo> list(BackupPlace place) throws InterruptedException {
        return describe(List.of(), place, Mode.EXISTING);
    }

    @Override
    public List<BackupInfo> verify(List<String> backups, BackupPlace place)
            throws InterruptedException {
        return describe(backups, place, Mode.VERIFY);
    }

    private List<BackupInfo> describe(List<String> backups, BackupPlace place, Mode mode)
            throws InterruptedException {
        return BackupJob.run(
                "read the backups in",
                place,
                home,
                mode,
                (repository, _) -> {
                    backups.forEach(repository::require);
                    List<BackupInfo> all = new ArrayList<>();
                    for (String name : backups.isEmpty() ? repository.names() : backups) {
                        all.add(repository.describe(name, mode == Mode.VERIFY));
                    }
                    return all;
                });
    }

    @Override
    public List<String> prune(
            @Nullable String vm,
            BackupPlace place,
            Retention keep,
            boolean dryRun,
            Consumer<String> progress)
            throws InterruptedException {
        return BackupJob.run(
                "prune the backups in",
                place,
                home,
                Mode.EXISTING,
                (repository, _) -> {
                    Pruner pruner = new Pruner(repository);
                    List<String> expired = pruner.expired(vm, keep);
                    if (!dryRun) {
                        pruner.delete(expired, BackupJob.warnings(progress));
                    }
                    return expired;
                });
    }

    @Override
    public void remove(List<String> backups, BackupPlace place, Consumer<String> progress)
            throws InterruptedException {
        BackupJob.run(
                "delete backups in",
                place,
                home,
                Mode.EXISTING,
                (repository, _) -> {
                    new Pruner(repository).delete(backups, BackupJob.warnings(progress));
                    return backups;
                });
    }

    @Override
    public void schedule(String vm, @Nullable BackupSchedule schedule) throws InterruptedException {
        if (owner(vm) instanceof String owner) {
            member().of(owner).schedule(vm, schedule);
            return;
        }
        StoredVm stored = stored(vm);
        if (schedule != null) {
            // Only now is the place created: later, a missing one is a missing mount.
            BackupJob.run(
                    "schedule backups to", schedule.place(), home, Mode.CREATE, (_, _) -> true);
        }
        schedules.set(stored, schedule);
    }

    @Override
    public List<ScheduleInfo> schedules(boolean allNodes) throws InterruptedException {
        List<ScheduleInfo> all = new ArrayList<>(StoredSchedule.list(local.store()));
        if (allNodes && node.cluster().status() instanceof ClusterStatus status) {
            for (NodeInfo other : status.nodes()) {
                try {
                    if (other.reachable() && !other.name().equals(status.self())) {
                        all.addAll(member().of(other.name()).schedules(false));
                    }
                } catch (CommandException e) {
                    Log.warn(
                            Backups.class,
                            "cannot list the backup schedules of node '%s'".formatted(other.name()),
                            e,
                            "they are missing from the list; see 'queztl cluster status'");
                }
            }
        }
        all.sort(Comparator.comparing(ScheduleInfo::vm));
        return all;
    }

    /** A scheduled backup has no client for the lines of its standard error. */
    private void logProgress(String line) {
        String text = line.replaceFirst("^queztl: ", "");
        if (text.startsWith(WARNING)) {
            log.warn(text.substring(WARNING.length()));
        } else {
            log.accept(text);
        }
    }
}
