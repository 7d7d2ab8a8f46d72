package io.queztl.runner;

import io.queztl.api.control.ControlServer;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.MemoryPromise;
import io.queztl.base.process.OpenJars;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.machine.memory.RamFile;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.anchor.AnchorProcess;
import io.queztl.runner.boot.RebootSettings;
import io.queztl.runner.confine.VmAccess;
import io.queztl.runner.console.GuestEndpoints;
import io.queztl.runner.console.GuestStreams;
import io.queztl.runner.console.InitChannel;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.control.ControlService;
import io.queztl.runner.control.ControlSocket;
import io.queztl.runner.control.DeviceControl;
import io.queztl.runner.control.GuestEnd;
import io.queztl.runner.control.HealthProbes;
import io.queztl.runner.control.ResourceControl;
import io.queztl.runner.control.RunningVm;
import io.queztl.runner.control.Snapshotter;
import io.queztl.runner.control.TerminalControl;
import io.queztl.runner.cpu.DemandWatch;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.runner.cpu.LockupReport;
import io.queztl.runner.cpu.MemoryGuard;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.runner.cpu.TranslationCache;
import io.queztl.runner.journal.DiskJournal;
import io.queztl.runner.migration.IncomingMigration;
import io.queztl.runner.migration.MigrationControl;
import io.queztl.runner.migration.SourceVm;
import io.queztl.runner.relay.FileEvents;
import io.queztl.runner.relay.Relays;
import io.queztl.runner.screen.ScreenService;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.ContainerCopy;
import io.queztl.runner.start.KvmTrial;
import io.queztl.runner.start.PrebootedGuest;
import io.queztl.runner.start.StartContext;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.VmLock;
import io.queztl.store.volume.VolumeLocks;
import io.queztl.vmm.builder.Display;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.gdb.GdbServer;
import java.io.IOException;
import java.io.PrintStream;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Takes a built VM from its start to its end, whatever its source: attaches the streams, serves the
 * control socket, starts the vCPUs and waits. Runs on the thread that called the runner.
 */
final class GuestRun {
    private final StartContext context;
    private final VmSpec spec;
    private final StdioMode stdio;
    private final BuiltVm built;
    private final VirtualMachine vm;
    private final ControlSocket socket;
    private final MemoryPromise promise;
    private final VolumeLocks volumes;
    private final RunListener listener;
    private final DiskJournal journal;
    private final @Nullable PrebootedGuest prebooted;

    /** Completes when the guest has received its command or settings. */
    private final CompletableFuture<Void> handedOff;

    /** Completes when the VM is recorded as running, and its vCPUs are started. */
    private final CompletableFuture<Void> announced = new CompletableFuture<>();

    /** The agent, if it stays available for {@code exec} and health checks. */
    private final @Nullable GuestAgent lastingAgent;

    private final CountDownLatch confined = new CountDownLatch(1);

    /** Opens when the guest has ended, its output is written and its disks are closed. */
    private final CountDownLatch finished = new CountDownLatch(1);

    private final GuestStreams streams;
    private final GuestEndpoints endpoints;
    private final InitChannel init;
    private final GuestEnd end;
    private final TranslationCache translations;
    private final @Nullable ScreenService screen;
    private @Nullable CommandWatch commandWatch;
    private @Nullable Thread memoryGuard;
    private @Nullable DemandWatch demandWatch;
    private volatile @Nullable Relays relays;

    /** The migration that brings the guest, if it does not start here. */
    private final @Nullable IncomingMigration incoming;

    /** Null unless the VM can migrate. */
    private @Nullable MigrationControl migrations;

    /** Null until the control socket is served. */
    private @Nullable RunningVm running;

    /** Null until then, too. It follows the devices that are added and removed. */
    private volatile @Nullable Snapshotter snapshotter;

    private boolean stopsAtOnce;

    GuestRun(
            StartContext context,
            BuiltVm built,
            ControlSocket socket,
            MemoryPromise promise,
            VolumeLocks volumes,
            RunListener listener,
            @Nullable IncomingMigration incoming,
            DiskJournal journal) {
        this.journal = journal;
        this.incoming = incoming;
        this.context = context;
        this.built = built;
        this.socket = socket;
        this.promise = promise;
        this.volumes = volumes;
        this.listener = listener;
        spec = context.spec();
        stdio = context.stdio();
        vm = built.vm();
        translations = new TranslationCache(context.home(), built.accelerator());
        prebooted = PrebootedGuest.of(built, spec, stdio, context.lock() != null);
        handedOff =
                prebooted == null ? CompletableFuture.completedFuture(null) : prebooted.handedOff();
        // On a terminal, the agent may exist only to deliver the command.
        boolean lasts =
                prebooted == null || stdio.piped() || !spec.devices(AgentConfig.class).isEmpty();
        lastingAgent = (incoming == null ? lasts : incoming.setup().agent()) ? built.agent() : null;
        boolean deferred = prebooted != null && prebooted.holdsInput();
        boolean disposable = prebooted != null && deferred && prebooted.isDisposable();
        streams = new GuestStreams(vm, stdio, built.agent(), deferred, disposable, this::quit);
        endpoints = new GuestEndpoints(vm, built.status());
        boolean restored = built.phase() == BuiltVm.Phase.TO_RESTORE;
        init = new InitChannel(vm, built.status(), restored, endpoints, handedOff);
        end = new GuestEnd(vm, spec.guest(), this::config, init, lastingAgent, streams.command());
        Display display = vm.peripherals().display();
        screen =
                display == null
                        ? null
                        : new ScreenService(
                                context.home(),
                                spec.devices(DisplayConfig.class).getFirst(),
                                display);
    }

    private VmConfig config() {
        return snapshotter instanceof Snapshotter present ? present.config() : built.config();
    }

    /** Whether anything that the guest writes outlives this run. */
    boolean keepsData() {
        return end.writesOutside()
                || (context.lock() instanceof VmLock lock && !lock.vm().isDisposable());
    }

    /** Has {@link #awaitEnd} stop the VM before its first instruction. */
    void stopAtOnce() {
        stopsAtOnce = true;
    }

    /**
     * Starts the guest and waits until it has ended and its output is written.
     *
     * @param health null for no health check
     * @param dropPrivileges false if this process must be able to start other VMs afterwards
     */
    Ending awaitEnd(@Nullable HealthCheck health, boolean dropPrivileges)
            throws IOException, InterruptedException {
        OpenJars.holdSoon();
        if (incoming != null) {
            restore();
            VmAccess.confine(context, built, spec.name(), incoming.copiedVolumes());
            if (RunningVm.isContainer(spec)) {
                vm.migration().countDowntime(incoming.setup().clockOffsetNanos());
            }
            followAtReboot(incoming.setup().size());
            incoming.run(vm, socket, journal);
        }
        Thread memory =
                IdleMemory.watch(
                        built.accelerator()::dropCold,
                        translations::release,
                        vm::trim,
                        built.accelerator().isKvm() ? vm::useHugePages : () -> {});
        Outcome outcome;
        OptionalInt pipedStatus;
        try (ShutdownHook _ = ShutdownHook.add("queztl-shutdown", this::shutDown);
                streams;
                screen;
                Relays _ = startRelays();
                FileEvents _ = startFileEvents();
                HealthProbes probes =
                        HealthProbes.start(
                                health,
                                spec.guest(),
                                context.lock(),
                                vm,
                                lastingAgent,
                                handedOff)) {
            if (incoming == null) {
                start(probes, dropPrivileges);
            } else {
                confined.countDown();
                attach(probes);
                incoming.record();
            }
            outcome = vm.awaitExit();
            if (outcome instanceof Outcome.PoweredOff) {
                LastData.sendRest(vm);
                outcome = end.replacesForceStop() ? new Outcome.Stopped() : outcome;
            }
            if (migrations != null && migrations.awaitEnd() instanceof AnchorProcess anchor) {
                listener.migrated(anchor);
                outcome = new Outcome.Migrated();
            }
            vm.flush();
            pipedStatus = streams.finish(outcome);
            if (outcome instanceof Outcome.PoweredOff) {
                translations.finish(listener.isDetached());
            }
        } finally {
            translations.close();
            memory.interrupt();
            if (memoryGuard != null) {
                memoryGuard.interrupt();
            }
            if (demandWatch != null) {
                demandWatch.close();
            }
        }
        vm.finish();
        return ending(outcome, pipedStatus);
    }

    private @Nullable FileEvents startFileEvents() {
        List<ShareConfig> shares = spec.devices(ShareConfig.class);
        GuestAgent agent = spec.guest() instanceof Guest.Image ? built.agent() : lastingAgent;
        return shares.isEmpty() || agent == null
                ? null
                : FileEvents.start(
                        vm,
                        shares,
                        agent,
                        incoming == null ? announced : incoming.arrived(),
                        this::report);
    }

    private @Nullable Relays startRelays() {
        RelaySettings settings = RelaySettings.of(spec.guest());
        if (settings != null) {
            relays = Relays.start(context.home(), settings, lastingAgent, announced, this::report);
        }
        return relays;
    }

    private void start(@Nullable HealthProbes probes, boolean dropPrivileges)
            throws IOException, InterruptedException {
        // Before any input is consumed or the VM is announced: a snapshot may be damaged.
        restore();
        if (built.phase() != BuiltVm.Phase.PAUSED) {
            vm.restore();
        }
        if (dropPrivileges) {
            translations.load();
        } else {
            translations.loadReadOnly();
        }
        // A confined process could not build the VM again.
        boolean trial = !Privileges.isStrict() && KvmTrial.applies(built, spec);
        if (trial) {
            startVcpus(dropPrivileges);
            KvmTrial.await(built, spec);
        }
        ContainerCopy copy = ContainerCopy.prepare(context, built);
        attach(probes);
        String name = socket.name();
        if (name != null) {
            announce(name);
        }
        if (copy != null) {
            copy.replayOutput();
        }
        if (dropPrivileges) {
            VmAccess.confine(context, built, name, List.of());
        }
        confined.countDown();
        if (!trial) {
            startVcpus(dropPrivileges);
        }
        handOff();
        announced.complete(null);
    }

    /** A request that made files before the process is confined could not finish them. */
    private ControlServer.Handler onceConfined(ControlServer.Handler service) {
        return (command, arguments, connection) -> {
            // The listener may ask for these while it announces the VM.
            if (!command.equals("info") && !command.equals("display")) {
                boolean _ = confined.await(1, TimeUnit.MINUTES);
            }
            service.serve(command, arguments, connection);
        };
    }

    /** Connects the streams and the control socket. */
    private void attach(@Nullable HealthProbes probes) throws IOException {
        LastData.collect(vm, built.status());
        built.console().lockups().onMessage(new LockupReport(vm, this::report)::report);
        if (context.lock() instanceof VmLock lock) {
            built.status().onOutOfMemory(lock::outOfMemory);
            built.status().whenEnded(() -> skipShutdown(lock));
        }
        streams.start(spec.guest().commanded(), built.status());
        endpoints.serve(spec, incoming == null && spec.guest() instanceof Guest.Saved);
        if (socket.name() instanceof String name) {
            if (screen != null) {
                screen.start(name, incoming != null);
            }
            socket.serve(onceConfined(controlService(probes)));
        }
    }

    /** A guest need not write to a disk that is about to be deleted. */
    private void skipShutdown(VmLock lock) {
        if (spec.guest() instanceof Guest.Image && !end.holdsWrites() && lock.vm().isDisposable()) {
            vm.switchOff();
        }
    }

    /** Reports a command that failed to start, and lets the boot cache finish writing. */
    void finish(Ending ending, int status) throws InterruptedException {
        // A reset is a reboot, unless the guest had a command to finish.
        boolean rebooted = ending.outcome() instanceof Outcome.Reset && !ending.commanded();
        if (built.accelerator().isKvm() && KvmTrial.crash(ending.outcome()) != null && !rebooted) {
            warn(
                    "the guest ran under KVM; to try the software CPU, add '--accel software' or set QUEZTL_ACCEL=software.");
        }
        if (commandWatch != null) {
            commandWatch.ended(ending, status);
        }
        if (prebooted != null) {
            prebooted.awaitCached(ending.outcome() instanceof Outcome.Stopped);
        }
    }

    /** Lets a process that a signal is ending exit. */
    void closed() {
        finished.countDown();
    }

    private Termination termination() {
        return new Termination(context.home(), socket.name(), vm, this::report);
    }

    /** Runs when the user types Ctrl-A x. */
    private void quit() {
        streams.close(); // the guest may take a while to flush
        try {
            termination().kill(end);
        } catch (InterruptedException e) {
            vm.stop();
        }
    }

    /** Runs when a signal ends this process. A guest that has data to keep first shuts down. */
    private void shutDown() {
        boolean runs = (incoming == null ? announced : incoming.arrived()).isDone();
        try {
            if (runs && listener.isDetached() && listener.parent() == null) {
                termination().withHost(listener);
            } else if (runs && (end.writesOutside() || end.hasPeers())) {
                if (end.writesOutside()) {
                    termination().stop(end);
                } else {
                    termination().kill(end);
                }
                boolean _ = finished.await(Termination.CLOSING.toSeconds(), TimeUnit.SECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        streams.close();
        vm.stop();
        if (screen != null) {
            screen.close();
        }
        socket.unlink();
        LastData.awaitAtSignal(vm, relays);
    }

    private void restore() {
        if (spec.restarts() && !vm.restarts()) {
            warn(
                    "a reboot ends this VM: its snapshot was taken by an earlier version of Queztl"
                            + " and has no boot state.");
        }
        if (built.phase() == BuiltVm.Phase.TO_RESTORE) {
            vm.restore();
        }
    }

    private ControlServer.Handler controlService(@Nullable HealthProbes probes) throws IOException {
        if (stdio.io().terminal() != null && vm.peripherals().console() == null) {
            init.followWindow(stdio.io());
        }
        vm.peripherals().onPaused(this::pausedByWatchdog);
        RunningVm running =
                new RunningVm(
                        context.home(),
                        socket,
                        context.lock(),
                        vm,
                        built.accelerator(),
                        spec,
                        lastingAgent,
                        init,
                        handedOff);
        this.running = running;
        ResourceControl resources = new ResourceControl(running, built.config(), spec, promise);
        if (incoming == null) {
            init.startClockSync();
        } else {
            init.startClockSync(incoming.setup().clockOffsetNanos());
            running.uptime(incoming.uptime());
            resources.continueAt(incoming.setup().size());
        }
        // A GPU's buffers are memory of this process too, and have their own limit.
        if ((spec.maximum().elastic() != null || spec.maximum().hasSlots())
                && spec.devices(GpuConfig.class).isEmpty()
                && vm.ramFile() instanceof RamFile ram) {
            memoryGuard = MemoryGuard.watch(ram, resources::elasticLimit, this::endForMemory);
        }
        if (spec.maximum().elastic() instanceof VmSpec.Elastic elastic) {
            demandWatch =
                    DemandWatch.start(
                            elastic.onDemand() ? vm::freeGuestBytes : () -> -1, init::checkMemory);
        }
        Snapshotter snapshots =
                new Snapshotter(
                        context.home(),
                        context.vmFolder(),
                        spec,
                        resources::withElasticSize,
                        stdio.piped(),
                        built.config(),
                        vm,
                        built.origin(),
                        translations::keep);
        snapshotter = snapshots;
        followDefinition(resources, snapshots);
        ControlService service =
                new ControlService(
                        running,
                        end,
                        resources,
                        new TerminalControl(running, stdio, streams.command()),
                        snapshots,
                        context.lock() instanceof VmLock own
                                ? new DeviceControl(
                                        context.home(),
                                        own,
                                        running,
                                        snapshots,
                                        volumes,
                                        stdio.io().err())
                                : null,
                        probes,
                        screen);
        VmLock lock = context.lock();
        if (lock == null || !listener.isDetached()) {
            return service;
        }
        SourceVm source =
                new SourceVm(
                        context.home(),
                        lock,
                        spec,
                        built,
                        running,
                        resources,
                        snapshots,
                        init,
                        lastingAgent != null,
                        listener.parent(),
                        journal);
        migrations =
                new MigrationControl(
                        source, service, incoming == null ? announced : incoming.arrived());
        return migrations;
    }

    /** A guest that has migrated may reboot before its control socket is served. */
    private void followAtReboot(Operation.SizeState size) {
        CgroupLimits limits = CgroupLimits.of(spec, size.memoryBytes(), spec.limits().cpuPercent());
        RebootSettings settings =
                new RebootSettings(
                        built.config().devices(), spec.mounts(), (int) size.cpus(), limits);
        vm.beforeReboot(linux -> settings.applyTo(linux, built.agent(), spec));
    }

    /** Makes a restored guest agree with the VM's definition, and a guest that reboots. */
    private void followDefinition(ResourceControl resources, Snapshotter snapshots)
            throws IOException {
        if (spec.restarts()) {
            vm.beforeReboot(linux ->
                    resources
                            .rebootSettings(snapshots.config().devices(), snapshots.mounts())
                            .applyTo(linux, built.agent(), spec));
        }
        if (built.phase() == BuiltVm.Phase.TO_RESTORE
                && spec.guest() instanceof Guest.Saved
                && spec.maximum().elastic() == null
                && context.lock() instanceof VmLock lock) {
            if (RestoredState.of(lock.vm().folder()).willRollBack()) {
                resources.applyDefinedSize(spec, lastingAgent);
            } else {
                resources.recordRestoredSize(spec);
            }
        }
    }

    private void endForMemory() {
        report("the guest has taken far more memory than its limit, and is stopped.");
        built.status().reportOutOfMemory();
        vm.stop();
    }

    private void pausedByWatchdog() {
        report("the watchdog has paused the guest; see 'queztl resume'.");
    }

    private void announce(String name) {
        VmLock lock = context.lock();
        try {
            if (lock != null) {
                lock.started(name, line -> warn(line + "."));
                if (spec.guest() instanceof Guest.Saved) {
                    RestoredState.of(lock.vm().folder()).markResumed();
                }
            }
            commandWatch = CommandWatch.start(spec, built.status(), handedOff, lock, listener);
            listener.guestStarted(name, commandWatch != null);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot write the log or the state of VM '%s': %s."
                            .formatted(name, Reasons.of(e)),
                    e);
        }
    }

    private void startVcpus(boolean dropPrivileges) {
        if (dropPrivileges) {
            Privileges.drop();
        }
        Integer gdbPort = spec.inspection().gdb();
        if (stopsAtOnce) {
            vm.startPaused();
            vm.stop();
        } else if (built.phase() == BuiltVm.Phase.PAUSED) {
            vm.resume();
        } else if (gdbPort == null) {
            vm.start();
        } else {
            startForGdb(gdbPort);
        }
    }

    private void startForGdb(int port) {
        try {
            GdbServer server = vm.debug(port);
            vm.startPaused();
            warn("waiting for GDB: target remote 127.0.0.1:" + server.port());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot listen on port %d of 127.0.0.1 (%s); choose another for --gdb."
                            .formatted(port, e.getMessage()));
        }
    }

    private void handOff() {
        GuestAgent agent = built.agent();
        if (prebooted != null) {
            if (prebooted.holdsInput()) {
                handedOff.thenRun(streams::commandSent);
            }
            prebooted.start();
        } else if (built.phase() == BuiltVm.Phase.TO_RESTORE) {
            if (agent != null) {
                agent.resume();
            }
            if (!stdio.piped()) {
                init.reseed();
            }
        }
    }

    private Ending ending(Outcome outcome, OptionalInt pipedStatus) {
        SelectedAccelerator accelerator = built.accelerator();
        PrintStream err = stdio.io().err();
        accelerator.instruments().report(err, vm.statistics());
        String checked = accelerator.checked();
        if (checked != null) {
            warn("--check: " + checked);
        }
        String difference = accelerator.difference();
        if (difference != null) {
            err.print(difference);
        }
        StatusPort port = built.status();
        return new Ending(
                outcome,
                spec.guest().commanded(),
                pipedStatus.isPresent() ? pipedStatus : port.status(),
                port.isOutOfMemory(),
                difference != null,
                running instanceof RunningVm served && served.stopsWithHost());
    }

    /** Prints a warning, and adds it to the VM's events. */
    private void report(String message) {
        warn(message);
        Log.recordPrinted(message);
    }

    private void warn(String message) {
        stdio.io().err().println("queztl: " + message);
    }
}
