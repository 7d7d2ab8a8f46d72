package io.queztl.node;

import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** Shuts a node's guests down before their host, and lets them start again. */
public final class HostPower {
    /** How long the last checkpoints of the VMs with {@code --ha} may take. */
    private static final Duration CHECKPOINT_LIMIT = Duration.ofSeconds(30);

    private static final int POLL_MILLIS = 100;

    /** A VM may have been starting when the first ones were listed. */
    private static final int PASSES = 2;

    private final LocalNode node;
    private final VmCatalog catalog;

    /** Creates the switch of a node. */
    public HostPower(LocalNode node) {
        this.node = node;
        catalog = new VmCatalog(node.home());
    }

    /** It holds the id of the host's boot, since a runtime folder may outlast that. */
    private static Path marker(Home home) {
        return RuntimeFolder.of(home).path().resolve(".host-stopping");
    }

    /** Whether restart policies and failover must start no VM on this node. */
    public static boolean isStopping(Home home) {
        try {
            return Files.readString(marker(home)).equals(bootId());
        } catch (IOException e) {
            return false; // there is no marker
        }
    }

    private static String bootId() throws IOException {
        Path file = Path.of("/proc/sys/kernel/random/boot_id");
        return Files.exists(file) ? Files.readString(file) : "";
    }

    /** Lets restart policies and failover start VMs again. */
    public void start() throws IOException {
        Files.deleteIfExists(marker(node.home()));
    }

    /**
     * Shuts all running guests down at the same time, and holds back restarts until {@link #start}.
     *
     * @param progress receives lines for standard error, from several threads
     * @return whether all have ended
     */
    public boolean stop(Consumer<String> progress) throws IOException, InterruptedException {
        Files.writeString(marker(node.home()), bootId());
        Set<String> seen = new HashSet<>();
        AtomicBoolean complete = new AtomicBoolean(true);
        for (int pass = 0; pass < PASSES; pass++) {
            List<Thread> stops = new ArrayList<>();
            for (VmInfo vm : node.list(false)) {
                if (seen.add(vm.key())) {
                    stops.add(
                            Thread.ofPlatform()
                                    .name("queztl-host-stop")
                                    .start(() -> {
                                        if (!shutDown(vm, progress)) {
                                            complete.set(false);
                                        }
                                    }));
                }
            }
            for (Thread stop : stops) {
                stop.join();
            }
        }
        return complete.get();
    }

    private boolean shutDown(VmInfo vm, Consumer<String> progress) {
        progress.accept("queztl: shutting down VM '%s' ...".formatted(vm.name()));
        try {
            if (vm.id() instanceof String id) {
                shutDown(catalog.persistent(id), progress);
            } else {
                try (VmStopper stopper = VmStopper.ofTransient(catalog, vm.name())) {
                    boolean _ = stopper.stopWithHost();
                }
            }
            return true;
        } catch (IOException | CommandException e) {
            if (e instanceof CommandException known && known.code() == ErrorCode.NOT_FOUND) {
                return true; // it has ended by itself
            }
            progress.accept(
                    "queztl: cannot shut down VM '%s': %s".formatted(vm.name(), e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private void shutDown(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        boolean wanted = vm.metadata().wanted();
        try (VmStopper stopper = VmStopper.ofPersistent(catalog, vm)) {
            if (!stopper.stopWithHost() && wanted && !vm.metadata().wanted()) {
                node.store().interrupted(vm, true);
            }
        }
        if (!awaitCheckpoint(vm)) {
            progress.accept(
                    "queztl: warning: the last checkpoint of VM '%s' has not reached the other nodes; a failover would lose its last writes."
                            .formatted(vm.title()));
        }
    }

    /** Returns false if a failover would use a checkpoint from before the VM's end. */
    private boolean awaitCheckpoint(StoredVm vm) throws InterruptedException {
        Instant ended = vm.run() instanceof VmRun run ? run.ended() : null;
        long limit = System.nanoTime() + CHECKPOINT_LIMIT.toNanos();
        while (ended != null
                && StoredDefinition.placement(vm).failsOver()
                && CheckpointStatus.read(vm) instanceof CheckpointStatus status
                && status.taken() instanceof Instant taken
                && taken.isBefore(ended)) {
            if (System.nanoTime() - limit > 0 || !new DaemonClient(node.home()).isRunning()) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }
}
