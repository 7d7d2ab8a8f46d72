package io.queztl.node;

import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.guests.oci.GuestSummary;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Finds the VMs of a node. Persistent VMs are in the store, and running VMs have a control socket;
 * this class joins the two.
 */
final class VmCatalog {
    private final Home home;
    private final VmStore store;
    private volatile @Nullable RuntimeFolder sockets;

    VmCatalog(Home home) {
        this.home = home;
        store = VmStore.of(home);
    }

    VmStore store() {
        return store;
    }

    /** Opened on first use: calls that need only the store work without a runtime folder. */
    RuntimeFolder sockets() {
        RuntimeFolder open = sockets;
        if (open == null) {
            open = RuntimeFolder.of(home);
            sockets = open;
        }
        return open;
    }

    static CommandException notFound(String vm) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "there is no VM '%s'; 'queztl ps -a' lists the VMs.".formatted(vm));
    }

    /**
     * Returns a persistent VM.
     *
     * @throws CommandException if there is none, or only a transient one
     */
    StoredVm persistent(String vm) {
        StoredVm stored = store.find(vm);
        if (stored == null) {
            throw isTransient(vm) ? VmRef.notPersistent(vm) : notFound(vm);
        }
        return stored;
    }

    /** Returns whether a VM that no running persistent VM accounts for answers to this name. */
    boolean isTransient(String name) {
        try (ControlClient _ = ControlClient.connect(sockets(), name)) {
            StoredVm stored = store.find(name);
            return stored == null ? !isOfHiddenCopy(name) : !stored.running();
        } catch (CommandException e) {
            return false;
        }
    }

    /**
     * Tests a control socket for which the store has found no VM. Around a hand-over, the runner of
     * a copy that is arriving or has left has one; by now that copy may be deleted, with its
     * socket.
     */
    private boolean isOfHiddenCopy(String name) {
        return store.hasFolderNamed(name) || !Files.exists(sockets().socket(name));
    }

    /**
     * Checks that a VM can be given a name.
     *
     * @throws CommandException if it is invalid, or another VM has it
     */
    void requireFree(String name) {
        VmStore.checkName(name);
        StoredVm other = store.find(name);
        if (other != null && name.equals(other.name()) || isTransient(name)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "there is a VM '%s' already; choose another name.".formatted(name));
        }
    }

    @Nullable VmPresence presence(String vm) {
        StoredVm stored = store.find(vm);
        boolean running = stored != null && stored.running();
        if (!running && isTransient(vm)) {
            return new VmPresence(null, true, false);
        }
        if (stored == null) {
            return null;
        }
        // The place is read last: it says 'left' before the lock is released.
        boolean here = stored.place().state() == Place.State.HERE;
        return here && !stored.exists() ? null : new VmPresence(stored.id(), running, !here);
    }

    List<VmInfo> list(boolean all) throws IOException {
        Map<String, Operation.@Nullable Summary> running = new LinkedHashMap<>();
        for (String name : sockets().names()) {
            running.put(name, summary(name));
        }
        return list(all, running);
    }

    /** Queries all running VMs at once. */
    List<VmInfo> list(boolean all, Duration limit) throws IOException, InterruptedException {
        long end = System.nanoTime() + limit.toNanos();
        Map<String, Future<Operation.@Nullable Summary>> queries = new LinkedHashMap<>();
        for (String name : sockets().names()) {
            FutureTask<Operation.@Nullable Summary> query = new FutureTask<>(() -> summary(name));
            Thread.startVirtualThread(query);
            queries.put(name, query);
        }
        Map<String, Operation.@Nullable Summary> running = new LinkedHashMap<>();
        for (var query : queries.entrySet()) {
            try {
                running.put(
                        query.getKey(),
                        query.getValue().get(end - System.nanoTime(), TimeUnit.NANOSECONDS));
            } catch (ExecutionException | TimeoutException e) {
                running.put(query.getKey(), silent(query.getKey()));
            }
        }
        return list(all, running);
    }

    private static Operation.Summary silent(String name) {
        return new Operation.Summary(name, null, VmInfo.SILENT, null, null, null, null);
    }

    private List<VmInfo> list(boolean all, Map<String, Operation.@Nullable Summary> running) {
        List<VmInfo> vms = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (var each : running.entrySet()) {
            String name = each.getKey();
            Operation.Summary summary = each.getValue();
            if (summary != null) {
                StoredVm stored = store.find(name);
                // A transient VM may have the name of a stopped one.
                if (stored != null && name.equals(stored.title()) && stored.running()) {
                    seen.add(stored.id());
                    vms.add(info(summary, stored));
                } else if (stored != null || !isOfHiddenCopy(name)) {
                    vms.add(info(summary, null));
                }
            }
        }
        if (all) {
            for (StoredVm stored : store.list()) {
                if (!seen.contains(stored.id())) {
                    VmInfo info = info(summaryFromFiles(stored), stored);
                    if (stored.exists()) {
                        vms.add(info);
                    }
                }
            }
        }
        return vms;
    }

    @Nullable VmInfo find(String vm) {
        StoredVm stored = store.find(vm);
        StoredVm running = stored != null && stored.running() ? stored : null;
        Operation.Summary summary = summary(running == null ? vm : running.title());
        if (summary != null && (stored != null || !isOfHiddenCopy(vm))) {
            return info(summary, running);
        }
        return stored == null ? null : info(summaryFromFiles(stored), stored);
    }

    private static VmInfo info(Operation.Summary vm, @Nullable StoredVm stored) {
        VmMetadata metadata = stored == null ? null : stored.metadata();
        VmRun run = stored == null ? null : stored.run();
        boolean runs = vm.pid() != null || vm.state().equals(VmInfo.SILENT);
        VmRun over = runs ? null : run;
        return new VmInfo(
                vm.name(),
                vm.pid(),
                vm.state(),
                vm.reason(),
                vm.cpus(),
                vm.memoryBytes(),
                vm.uptimeSeconds(),
                vm.ports(),
                stored == null ? null : stored.id(),
                metadata == null ? null : metadata.created().toString(),
                run == null ? null : run.started().toString(),
                over == null ? null : Objects.toString(over.ended(), null),
                over == null ? null : over.status(),
                over == null ? null : over.outcome(),
                metadata == null ? null : metadata.restart().toString(),
                runs ? health(vm, stored) : null,
                null,
                stored == null ? null : CheckpointStatus.info(stored),
                vm.image(),
                vm.command(),
                metadata == null || metadata.labels().isEmpty() ? null : metadata.labels(),
                vm.accelerator(),
                vm.acceleratorReason(),
                vm.confinement());
    }

    /** For a VM that does not answer, the store may have the last result. */
    private static @Nullable String health(Operation.Summary vm, @Nullable StoredVm stored) {
        Health last = vm.health() == null && stored != null ? stored.health() : null;
        return last == null ? vm.health() : last.status().text();
    }

    /** The state of a VM that has no control socket. */
    private Operation.Summary summaryFromFiles(StoredVm vm) {
        String state;
        String reason = null;
        if (!vm.running()) {
            reason = VmDamage.of(vm, home);
            state =
                    reason != null
                            ? VmInfo.DAMAGED
                            : vm.run() == null ? VmInfo.CREATED : VmInfo.ENDED;
        } else if (unreachable(vm) != null) {
            state = VmInfo.SILENT;
            reason = "its control socket is gone; 'queztl stop --force' ends it";
        } else {
            state = VmInfo.STARTING;
        }
        GuestSummary guest = guest(vm);
        return new Operation.Summary(
                vm.title(),
                null,
                state,
                reason,
                null,
                null,
                null,
                null,
                null,
                guest == null ? null : guest.image(),
                guest == null ? null : guest.command(),
                null,
                null,
                null);
    }

    private @Nullable GuestSummary guest(StoredVm vm) {
        try {
            return GuestSummary.of(
                    VmSpecJson.read(vm.description(), home).guest(), vm.folder(), home);
        } catch (CommandException e) {
            return null; // it is damaged, or has just been deleted
        }
    }

    /**
     * Returns the runner of a running VM whose control socket has been deleted, as happens at
     * logout; null if the VM is in any other state.
     */
    @Nullable ProcessHandle unreachable(StoredVm vm) {
        if (Files.exists(sockets().socket(vm.title()))) {
            return null;
        }
        VmRun run = vm.run();
        if (run == null || run.ended() != null) {
            return null;
        }
        // The record may be of a killed run, whose pid another program has by now.
        return ProcessHandle.of(run.pid())
                .filter(process -> VmLock.isOpenIn(process, vm))
                .orElse(null);
    }

    /** Queries a running VM; null if it has ended in the meantime. */
    private Operation.@Nullable Summary summary(String name) {
        RuntimeFolder folder = sockets();
        try (ControlClient client = ControlClient.connect(folder, name)) {
            try {
                return Operations.ask(client, new Operation.Info());
            } catch (CommandException e) {
                return client.silent() ? silent(name) : null;
            }
        } catch (CommandException e) {
            return null;
        }
    }

    /**
     * Connects to the control socket of a VM.
     *
     * @throws CommandException if the VM is not running
     */
    ControlClient connect(String vm) {
        RuntimeFolder folder = sockets();
        try {
            return ControlClient.connect(folder, vm);
        } catch (CommandException e) {
            StoredVm stored = store.find(vm);
            if (stored == null) {
                throw e;
            }
            if (!stored.running()) {
                throw notRunning(stored.title());
            }
            return ControlClient.connect(folder, stored.title());
        }
    }

    static CommandException notRunning(String name) {
        return new CommandException(
                ErrorCode.NOT_FOUND,
                "VM '%s' is not running; start it with 'queztl start %s'.".formatted(name, name));
    }
}
