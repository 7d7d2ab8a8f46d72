package io.queztl.node.migration;

import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.control.Operation;
import io.queztl.api.migration.ListenRange;
import io.queztl.api.migration.MigrationIds;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.MigrationStatus.Phase;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.Anchors;
import io.queztl.store.vm.IncomingLock;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The migrations of a node by itself. A migration within the node needs no cluster and no daemon:
 * it replaces the VM's process by one of the calling Queztl. Other requests go to the daemon.
 */
public final class LocalMigrations implements MigrationService {
    private static final int POLL_MILLIS = 10;

    private final Home home;
    private final Supplier<MigrationService> daemon;
    private final MigrationEndpoint endpoint;
    private final TargetLauncher launcher;

    /**
     * Creates the service.
     *
     * @param daemon serves the requests that concern other nodes
     */
    public LocalMigrations(Home home, Supplier<MigrationService> daemon) {
        this.home = home;
        this.daemon = daemon;
        endpoint = new MigrationEndpoint(home);
        launcher = new TargetLauncher(home);
    }

    @Override
    public MigrationResult migrate(
            String vm,
            @Nullable String node,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        if (node != null || isElsewhere(vm)) {
            return cluster().migrate(vm, node, options, progress);
        }
        long start = System.nanoTime();
        StoredVm stored = persistent(vm);
        stored.requireHere();
        String name = stored.title();
        if (!stored.running()) {
            // Its next start uses this Queztl anyway.
            return new MigrationResult(name, null, null, false, 0, 0, 0, 0, 0);
        }
        if (options.check()) {
            progress.accept(new MigrationProgress(name, "checking", 0, 0, 0, 0));
            launcher.check(describe(stored), options);
            return new MigrationResult(name, null, null, true, millisSince(start), 0, 0, 0, 0);
        }
        MigrationStatus status = follow(stored, begin(stored, options, progress), progress);
        return new MigrationResult(
                name,
                null,
                null,
                true,
                millisSince(start),
                status.downtimeMicros(),
                status.sentBytes(),
                status.round(),
                anchoredConnections(stored));
    }

    private boolean isElsewhere(String vm) {
        return MemberFile.exists(home) && VmStore.of(home).find(vm) == null;
    }

    private int anchoredConnections(StoredVm vm) throws IOException {
        return Anchors.of(home).list().stream()
                .filter(anchor -> anchor.vmId().equals(vm.id()))
                .mapToInt(Anchors.Entry::connections)
                .sum();
    }

    private static long millisSince(long nanos) {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanos);
    }

    private StoredVm persistent(String vm) throws IOException {
        StoredVm stored = VmStore.of(home).find(vm);
        if ((stored == null || !stored.running()) && RuntimeFolder.of(home).names().contains(vm)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot migrate VM '%s': it runs in the foreground or with --rm; only VMs of 'queztl run -d' migrate."
                            .formatted(vm));
        }
        return stored == null ? VmStore.of(home).get(vm) : stored;
    }

    private RunnerDescription describe(StoredVm vm) {
        RunnerDescription source = endpoint.describe(vm.id());
        source.requireMigratable(true);
        return source;
    }

    /** Starts the target and the migration, and returns the migration's id. */
    private String begin(
            StoredVm vm, MigrationOptions options, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        try (LockFile _ = LockFile.exclusive(vm.folder().resolve(MigrationFiles.STARTING))) {
            RunnerDescription source = describe(vm);
            // A command that was killed here may have left its target waiting.
            IncomingLock.Holder earlier = IncomingLock.holder(vm);
            if (earlier != null) {
                endpoint.settle(vm.id(), earlier.migration());
            }
            MigrationFiles.of(vm).deleteOldVerdicts();
            progress.accept(new MigrationProgress(vm.title(), "preparing", 0, 0, 0, 0));
            String id = MigrationIds.forSameNode();
            MigrationTicket ticket = MigrationTicket.issue(vm.place().epoch());
            ListenRange loopback = ListenRange.LOOPBACK;
            try {
                ReceiveRequest receive =
                        new ReceiveRequest(id, ticket, loopback, Map.of(), List.of());
                int port = launcher.receive(vm, receive, source.parent());
                endpoint.send(
                        vm.id(),
                        new SendRequest(
                                id,
                                source.revision(),
                                ticket,
                                loopback.host(),
                                port,
                                anchorPorts(),
                                options,
                                List.of()));
                return id;
            } catch (CommandException e) {
                endpoint.settle(vm.id(), id);
                throw e;
            }
        }
    }

    /** Waits for the end of a migration, and returns its last status if it has completed. */
    private MigrationStatus follow(StoredVm vm, String id, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        MigrationStatus status = endpoint.status(vm.id(), id);
        while (isUnderWay(vm, status)) {
            if (status.phase().active()) {
                progress.accept(status.progress(vm.title()));
            } else {
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
            status = endpoint.status(vm.id(), id);
        }
        boolean ran = endpoint.settle(vm.id(), id);
        // The source records the status just before it exits.
        status = Objects.requireNonNullElse(MigrationFiles.of(vm).recorded(id), status);
        if (ran && (status.phase() == Phase.COMPLETED || hasSurvived(vm))) {
            return status;
        }
        String error = status.error();
        throw new CommandException(
                status.phase() == Phase.CANCELLED ? ErrorCode.CONFLICT : ErrorCode.HOST_FAILURE,
                error != null
                        ? error
                        : "VM '%s' has ended during its migration; 'queztl start %s' boots it again."
                                .formatted(vm.title(), vm.title()));
    }

    /** The source was killed, or has lost its connection. The target answers after post-copy. */
    private boolean hasSurvived(StoredVm vm) {
        try {
            endpoint.describe(vm.id());
            return true;
        } catch (CommandException e) {
            return false;
        }
    }

    /** Once the target has the control socket, the source can be observed only by its lock. */
    private static boolean isUnderWay(StoredVm vm, MigrationStatus status) {
        if (status.phase() != Phase.UNKNOWN) {
            return status.phase().active() || status.phase() == Phase.UNDECIDED;
        }
        IncomingLock.Holder target = IncomingLock.holder(vm);
        return target != null
                && target.migration().equals(status.migration())
                && MigrationFiles.of(vm).hasSource();
    }

    @Override
    public void forceCancel(String vm) throws InterruptedException {
        cluster().forceCancel(vm);
    }

    @Override
    public void cancel(String vm) throws InterruptedException {
        if (MemberFile.exists(home)) {
            daemon.get().cancel(vm);
            return;
        }
        StoredVm stored = VmStore.of(home).get(vm);
        if (!endpoint.ask(stored, new Operation.MigrationCancel(null)).cancelled()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot cancel the migration of VM '%s': the target has taken it over."
                            .formatted(stored.title()));
        }
    }

    @Override
    public DrainResult drain(
            String node, MigrationOptions options, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        return cluster().drain(node, options, progress);
    }

    @Override
    public void undrain(String node) throws InterruptedException {
        cluster().undrain(node);
    }

    private MigrationService cluster() {
        if (!MemberFile.exists(home)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "this node is not in a cluster; create one with 'queztl cluster init'.");
        }
        return daemon.get();
    }

    /**
     * A member uses its node's address even within the node, since the next migration may leave it.
     */
    private ListenRange anchorPorts() {
        if (!(MemberFile.withoutKey(home) instanceof MemberFile member)) {
            return ListenRange.LOOPBACK;
        }
        NodeAddress address = member.address();
        return new ListenRange(
                address.host(), address.firstMigrationPort(), address.lastMigrationPort());
    }
}
