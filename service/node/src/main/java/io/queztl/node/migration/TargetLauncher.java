package io.queztl.node.migration;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.TargetCheck;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.QueztlProgram;
import io.queztl.node.process.RunnerConnection;
import io.queztl.node.process.StandbyRunner;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.TransientLogs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Starts the runners at the target of a migration. */
final class TargetLauncher {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(5);

    private final Home home;

    /** The checks that have passed. A host's CPU and memory do not change, and each costs a JVM. */
    private final Set<TargetCheck> passed = ConcurrentHashMap.newKeySet();

    private final StandbyRunner standby;

    TargetLauncher(Home home) {
        this.home = home;
        standby = new StandbyRunner(home, QueztlProgram.Standby.MIGRATION);
    }

    StandbyRunner standby() {
        return standby;
    }

    /** Asks a runner, since only runners know the accelerators. */
    void check(RunnerDescription source, MigrationOptions options)
            throws IOException, InterruptedException {
        TargetCheck check = source.requirements().with(options);
        if (passed.contains(check)) {
            return;
        }
        VmSpec spec = PoolKey.anyVm().named(source.name());
        Path log = TransientLogs.create(home);
        try {
            launch(
                    new LaunchRequest(VmDefinition.of(spec), null, log, null, true, null, check),
                    log);
            passed.add(check);
        } finally {
            Files.deleteIfExists(log);
        }
    }

    /**
     * Starts a runner that waits for a VM, and returns its port.
     *
     * @param parent the process that the VM ends with, or null
     */
    int receive(StoredVm vm, ReceiveRequest request, @Nullable Long parent)
            throws IOException, InterruptedException {
        VmDefinition definition =
                StoredDefinition.read(vm, home).named(vm.title()).withFolder(vm.workingFolder());
        Path log = MigrationFiles.of(vm).targetLog();
        Files.deleteIfExists(log);
        LaunchEvent event =
                launch(
                        new LaunchRequest(definition, vm.id(), log, parent, true, null, request),
                        log);
        AotCache.make(home);
        return ((LaunchEvent.Listening) event).port();
    }

    /** Returns the runner's last event. */
    private LaunchEvent launch(LaunchRequest request, Path log)
            throws IOException, InterruptedException {
        // A migration within one node is an upgrade, and needs a process of the newest Queztl.
        Process waiting =
                request.migration() instanceof ReceiveRequest receive && !receive.sameNode()
                        ? standby.take()
                        : null;
        try (RunnerConnection runner =
                waiting == null
                        ? RunnerConnection.toNewProcess(home, request, log)
                        : RunnerConnection.toProcess(home, waiting, request)) {
            while (true) {
                switch (runner.next(START_TIMEOUT)) {
                    case LaunchEvent.Progress _ -> {}
                    case LaunchEvent.Failed failed -> {
                        runner.awaitExit();
                        throw new CommandException(failed.code(), failed.message());
                    }
                    case null -> throw runner.crashed(log, 0);
                    case LaunchEvent last -> {
                        return last;
                    }
                }
            }
        }
    }
}
