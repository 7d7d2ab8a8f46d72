package io.queztl.node;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.api.spec.Volume;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.node.process.ForkedRunner;
import io.queztl.node.process.RunnerConnection;
import io.queztl.node.process.StandbyRunner;
import io.queztl.store.pool.PoolKey;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.TransientLogs;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Starts detached VMs: sends a {@link LaunchRequest} to a pool worker, else to a standby or new
 * runner process, and follows its {@link LaunchEvent}s until the guest's command runs. It neither
 * creates nor removes stored VMs.
 *
 * <p>Every start returns the VM's name, passes whole lines for standard error to {@code progress},
 * and throws a {@link CommandException} if the VM or its command does not start. In the second case
 * a stored VM has a recorded run.
 */
public final class Launcher {
    /** A guest that hangs or is paused before its command counts as started after this time. */
    private static final Duration COMMAND_TIMEOUT = Duration.ofMinutes(10);

    /** With the value {@code off}, {@link #withStandby} has no effect. */
    private static final String STANDBY = "QUEZTL_STANDBY";

    private final Home home;
    private final @Nullable Long parent;
    private final @Nullable StandbyRunner standby;

    /** Starts runners with the folders and the environment of {@code home}. */
    public Launcher(Home home) {
        this(home, null, null);
    }

    private Launcher(Home home, @Nullable Long parent, @Nullable StandbyRunner standby) {
        this.home = home;
        this.parent = parent;
        this.standby = standby;
    }

    /**
     * Has a new standby runner fork once.
     *
     * @throws IOException if this host does not allow that
     */
    public static void tryFork(Home home) throws IOException {
        StandbyRunner.tryFork(home);
    }

    /** Returns a launcher whose VMs end when the process {@code pid} does. */
    public Launcher withParent(long pid) {
        return new Launcher(home, pid, standby);
    }

    /**
     * Returns a launcher that has a runner ready for the next container, for some minutes after
     * each one. That runner ends with this process.
     */
    public Launcher withStandby() {
        return "off".equals(home.environment().get(STANDBY)) || QueztlProgram.isTraining()
                ? this
                : new Launcher(home, parent, new StandbyRunner(home, QueztlProgram.Standby.START));
    }

    /** See {@link LocalNode#expect}. */
    void expect(VmSpec spec) {
        if (standby != null) {
            LaunchRequest example = LaunchRequest.foreground(VmDefinition.of(spec), false);
            standby.prepareFirst(LaunchJson.write(example, home));
        }
    }

    /** Starts a stored VM under its own name. */
    public String start(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        return startAs(vm, vm.title(), progress);
    }

    /**
     * Starts a stored VM that gets its name when its guest starts. The name of a running VM is
     * refused; a VM that has ended loses it.
     *
     * @param name null for any free name
     */
    public String startAs(StoredVm vm, @Nullable String name, Consumer<String> progress)
            throws IOException, InterruptedException {
        vm.requireHere();
        VmDamage.requireStartable(vm, home);
        // Two starts would share the log, so the second one waits, and is then refused.
        try (LockFile _ = LockFile.exclusive(vm.folder().resolve(MigrationFiles.STARTING))) {
            if (vm.running()) {
                VmLock.take(vm).close(); // a copy or a rename holds it only for a moment
            }
            VmDefinition definition = StoredDefinition.read(vm, home).named(name);
            definition = definition.withFolder(vm.workingFolder());
            LogMarks.endRun(vm.log());
            return launch(definition, vm.id(), vm.log(), isPristine(vm), progress);
        }
    }

    /** Starts a VM that is not stored. Only its log outlives it. */
    public String startTransient(VmDefinition vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        Path log = TransientLogs.create(home);
        try {
            return launch(vm, null, log, true, progress);
        } catch (CommandException e) {
            Files.deleteIfExists(log); // the runner renames it when the guest starts
            throw e;
        }
    }

    /** Whether a guest that a pool has booted from the image can stand in for this VM. */
    private static boolean isPristine(StoredVm vm) throws IOException {
        return vm.run() == null
                && PendingFiles.list(vm).isEmpty()
                && !RestoredState.of(vm.folder()).exists();
    }

    private String launch(
            VmDefinition vm,
            @Nullable String id,
            Path log,
            boolean pristine,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        RuntimeFolder.of(home); // fails if no command could reach the VM
        LaunchRequest request = new LaunchRequest(vm, id, log, parent, false, null);
        long logStart = log.toFile().length();
        try (RunnerConnection runner = connect(request, log, pristine)) {
            String name = follow(runner, progress);
            if (name == null) {
                throw runner.crashed(log, logStart);
            }
            AotCache.make(home);
            if (standbyFor(vm) instanceof StandbyRunner next) {
                next.prepareWhenIdle(LaunchJson.write(example(request), home));
            }
            return name;
        } catch (CommandException e) {
            throw VolumeHolders.explain(home, id, vm.spec().devices(DiskConfig.class), e);
        }
    }

    /**
     * Returns the request of a similar VM that has only the image, the size and the kinds of
     * devices: later runners inherit the standby runner's memory.
     */
    static LaunchRequest example(LaunchRequest request) {
        VmSpec spec = request.vm().spec();
        Guest.Image image = (Guest.Image) spec.guest();
        ImageOverrides user = new ImageOverrides(Map.of(), null, image.changes().user(), null);
        Guest plain =
                Guest.Image.of(image.image(), List.of("true"), user, image.linux())
                        .pulled(image.pull());
        List<Volume> volumes =
                IntStream.range(0, spec.devices(ShareConfig.class).size())
                        .mapToObj(n -> Volume.of(Path.of("/"), "/mnt/" + n, false))
                        .toList();
        VmSpecBuilder similar =
                spec.toBuilder()
                        .name(null)
                        .guest(plain)
                        .devices(Volume.shares(volumes))
                        .mounts(Volume.paths(volumes));
        if (!spec.devices(AgentConfig.class).isEmpty()) {
            similar.agent();
        }
        if (!spec.devices(NetConfig.class).isEmpty()) {
            similar.network(new Membership(Membership.DEFAULT, List.of(), null));
        }
        return LaunchRequest.foreground(VmDefinition.of(similar.build()), false);
    }

    private @Nullable StandbyRunner standbyFor(VmDefinition vm) {
        VmSpec spec = vm.spec();
        return spec.guest() instanceof Guest.Image
                        && spec.inspection().isNone()
                        && spec.devices().stream().allMatch(Launcher::suitsStandby)
                ? standby
                : null;
    }

    /** Unlike a pool's worker, the standby runner has the environment of this process. */
    private static boolean suitsStandby(DeviceConfig device) {
        return PoolKey.isAnywhere(device)
                || device instanceof DiskConfig disk && disk.location().startsWith("/");
    }

    private RunnerConnection connect(LaunchRequest request, Path log, boolean pristine) {
        DescriptorSocket worker = new PoolClient(home).offer(request, pristine);
        if (worker != null) {
            return RunnerConnection.toWorker(worker);
        }
        if (standbyFor(request.vm()) instanceof StandbyRunner runner
                && runner.fork() instanceof ForkedRunner fork) {
            Log.debugf(Launcher.class, "the standby runner's fork %d runs the VM", fork.pid());
            return RunnerConnection.toFork(home, fork, request);
        }
        Log.debugf(Launcher.class, "starting a runner, which logs to %s", log);
        try {
            return RunnerConnection.toNewProcess(home, request, log);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot start the VM's process: %s.".formatted(Reasons.of(e)),
                    e);
        }
    }

    /** Returns the VM's name; null if the runner has ended before its guest started. */
    private static @Nullable String follow(RunnerConnection runner, Consumer<String> progress)
            throws InterruptedException {
        String name = null;
        while (true) {
            switch (name == null ? runner.next() : runner.next(COMMAND_TIMEOUT)) {
                case LaunchEvent.Progress line -> progress.accept(line.text());
                case LaunchEvent.Started started -> name = started.name();
                case LaunchEvent.Failed failed -> {
                    // Until it has ended, a pool worker holds the disk that a new start needs.
                    runner.awaitExit();
                    throw failed.exception();
                }
                case LaunchEvent.Running _, LaunchEvent.Exited _, LaunchEvent.Listening _ -> {
                    return name;
                }
                case null -> {
                    return name; // if it had started, it was killed since, or it hangs
                }
            }
        }
    }
}
