package io.queztl.runner;

import io.queztl.api.control.ControlServer;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.AttachedInput;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.OpenJars;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.Progress;
import io.queztl.base.process.ShutdownHook;
import io.queztl.devices.net.user.PortForward;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.oci.ImageStore;
import io.queztl.node.Launcher;
import io.queztl.node.NetworkUse;
import io.queztl.node.VolumeUse;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.boot.BootFiles;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.console.ConsoleInput;
import io.queztl.runner.console.GuestStreams;
import io.queztl.runner.console.InitChannel;
import io.queztl.runner.console.StatusPort;
import io.queztl.runner.console.StdioMode;
import io.queztl.runner.control.ControlSocket;
import io.queztl.runner.control.DiskReports;
import io.queztl.runner.control.HealthProbes;
import io.queztl.runner.control.RunningVm;
import io.queztl.runner.control.Snapshotter;
import io.queztl.runner.cpu.IdleMemory;
import io.queztl.runner.cpu.Instruments;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.runner.start.BootCache;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.EntrypointCache;
import io.queztl.runner.start.NetworkAccess;
import io.queztl.runner.start.PrebootedGuest;
import io.queztl.runner.start.ReadyVm;
import io.queztl.runner.start.VmFactory;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.builder.VmNetworks;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.gdb.GdbServer;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * One VM of this process, from what is wanted to its end: prepared, built, its console on the
 * standard streams, within reach of other commands by its name.
 */
public final class VmRunner {
    private static final String RECORDED = "queztl.training";

    /** How many digits of an id are enough. */
    private static final int SHORT_ID = 12;

    private final VmSpec spec;
    private final StdioMode attachment;
    private final HostIo io;
    private final Consumer<String> progress;
    private final Instruments instruments;
    private final SelectedAccelerator processor;
    private final @Nullable VmLock hold;
    private final VmFactory maker;

    /** How a new VM is to be asked whether it is well; its image says what this leaves out. */
    private @Nullable HealthCheckSpec health;

    /** By which other VMs find this one. */
    private Supplier<List<String>> names = List::of;

    /** What a pool has made ready for this run; null for a VM that is still to be made. */
    private final @Nullable ReadyVm ready;

    /** Nobody else is to hear of the VM, and this process keeps its privileges. */
    private boolean rehearses;

    /** What the VM goes on from, noted before anything is read of it. */
    private final SnapshotStore.@Nullable Place origin;

    /**
     * How a VM has ended.
     *
     * @param outcome of the machine
     * @param commanded whether the guest was to run a command
     * @param status of that command, if it has told one
     * @param outOfMemory whether the guest's kernel killed it for want of memory
     * @param differs translated code and the interpreter do, which ended the VM
     */
    public record Ending(
            Outcome outcome,
            boolean commanded,
            OptionalInt status,
            boolean outOfMemory,
            boolean differs) {}

    /**
     * @param streams what the guest's console or command gets
     * @param progress told what takes long before the guest starts, a line each
     */
    public VmRunner(VmSpec spec, HostIo streams, Consumer<String> progress) {
        this(spec, streams, progress, null);
    }

    /**
     * The same for a VM that is there also when it does not run.
     *
     * @param hold of it; null if it ends with its run
     */
    public VmRunner(VmSpec spec, HostIo streams, Consumer<String> progress, @Nullable VmLock hold) {
        this(spec, streams, progress, hold, null);
    }

    /** The same for a VM of a pool, which must be one of those that {@code spec} could have. */
    public VmRunner(VmSpec spec, HostIo streams, ReadyVm ready, @Nullable VmLock hold) {
        this(spec, streams, line -> {}, hold, ready);
    }

    private VmRunner(
            VmSpec spec,
            HostIo streams,
            Consumer<String> progress,
            @Nullable VmLock hold,
            @Nullable ReadyVm ready) {
        this.spec = spec;
        this.ready = ready;
        this.hold = hold;
        this.progress = progress;
        origin =
                spec.guest() instanceof Guest.Saved saved
                        ? SnapshotStore.Place.of(saved.snapshot())
                        : null;
        attachment = StdioMode.of(spec, streams);
        io = attachment.io();
        instruments =
                ready == null ? new Instruments(spec.inspection().counters()) : ready.instruments();
        processor =
                ready == null
                        ? SelectedAccelerator.of(
                                spec, instruments, line -> io.err().println("queztl: " + line))
                        : ready.processor();
        maker =
                new VmFactory(
                        spec, attachment, progress, processor, instruments, () -> names.get());
    }

    /**
     * Has the guest of a new VM asked whether it is well, if it has an agent for that.
     *
     * @param order what is wanted of that; its image says what is left out. Null if nobody wants to
     *     know
     */
    public VmRunner asking(@Nullable HealthCheckSpec order) {
        health = order;
        return this;
    }

    /** Starts what takes a while of the first VM of a process; returns at once. */
    public static void prepare() {
        SoftwareAccelerator.prepare();
    }

    /**
     * Runs the VM.
     *
     * @param last says how it ended, and with which status. Only then is the VM gone for others:
     *     who follows what it prints has that, too.
     * @return that status
     */
    public int run(ToIntFunction<Ending> last) throws IOException, InterruptedException {
        try (VolumeUse.Locks _ = VolumeUse.lock(spec)) {
            return prepareAndRun(last);
        }
    }

    private int prepareAndRun(ToIntFunction<Ending> last) throws IOException, InterruptedException {
        if (ready != null) {
            try (ControlSocket socket = ControlSocket.reserve(spec.name(), io)) {
                return run(ready, null, socket, last);
            }
        }
        String accelerator = processor.accelerator().name();
        EntrypointCache command =
                rehearses ? null : EntrypointCache.of(spec, attachment, hold, accelerator);
        if (command != null) {
            return run(command, last);
        }
        Path home = hold == null ? null : hold.vm().folder();
        BootCache warm = maker.warmStart(home);
        try (BootFiles preparation = new BootFiles(spec, attachment, home, progress)) {
            SavedMachine kept = warm == null ? null : warm.find();
            // A disk is this run's own, wherever its guest begins.
            boolean files = kept == null || !(spec.guest() instanceof Guest.Stock);
            VmConfig config =
                    files
                            ? preparation.config(processor.accelerator())
                            : preparation.booted(processor.accelerator());
            Path kernel = config.kernel();
            if (kernel != null && !(spec.guest() instanceof Guest.Saved)) {
                instruments.kernel(kernel);
            }
            begins(config);
            DiskReports disks = new DiskReports(spec.devices(DiskConfig.class));
            try (ControlSocket socket = rehearses ? null : ControlSocket.reserve(spec.name(), io)) {
                names = () -> names(socket);
                BuiltVm made = kept == null || warm == null ? null : maker.goOn(config, kept, warm);
                if (made != null) {
                    return run(config, made, preparation, null, disks, socket, last);
                }
                if (!files) {
                    config = preparation.config(processor.accelerator());
                }
                return run(config, maker.make(config), preparation, warm, disks, socket, last);
            }
        }
    }

    private int run(EntrypointCache start, ToIntFunction<Ending> last)
            throws IOException, InterruptedException {
        try (ControlSocket socket = ControlSocket.reserve(spec.name(), io)) {
            ReadyVm there = start.make(io, progress);
            begins(there.config());
            return new VmRunner(spec, io, there, hold)
                    .asking(health)
                    .run(there, start.keep(), socket, last);
        }
    }

    /** All that a guest needs is there. */
    private void begins(VmConfig config) {
        Progress.end();
        String warning = MachineBuilder.warning(config);
        if (!warning.isEmpty()) {
            io.err().println("queztl: " + warning);
        }
    }

    /** Runs a guest of ours to its end, so that a later one finds a JVM that has done it all. */
    public void rehearse() throws IOException, InterruptedException {
        rehearses = true;
        int _ = run(ending -> ExitStatus.OK);
    }

    /**
     * @param keep where the guest can be kept before it has the command; null to leave that out
     */
    private int run(
            ReadyVm there,
            @Nullable BootCache keep,
            @Nullable ControlSocket socket,
            ToIntFunction<Ending> last)
            throws IOException, InterruptedException {
        try (BootFiles preparation = new BootFiles(spec, attachment, null, progress)) {
            names = () -> names(socket);
            DiskReports disks = new DiskReports(spec.devices(DiskConfig.class));
            return run(connected(there), there.made(), preparation, keep, disks, socket, last);
        }
    }

    /** Has the ports and networks that this run asks for lead to its guest. */
    private VmConfig connected(ReadyVm there) {
        VmNetworks own = there.made().vm().networks();
        List<Membership> networks = NetworkUse.networks(spec);
        own.join(new NetworkAccess(Home.current(), names), networks);
        List<DeviceConfig> devices = new ArrayList<>(there.config().devices());
        devices.replaceAll(each -> each instanceof NetConfig net ? net.in(networks) : each);
        PublishedPorts.publish(devices, PublishedPorts.of(spec.devices()));
        if (spec.guest() instanceof Guest.Image image && image.publishAll()) {
            CacheFolder cache = CacheFolder.of(Home.current());
            PublishedPorts.publishAll(
                    devices, DeferredEntrypoint.pulled(image, cache).config().ports());
        }
        List<PortForward> ports = PublishedPorts.of(devices);
        if (!ports.isEmpty()) {
            own.forward(ports);
        }
        return there.config().withDevices(devices);
    }

    /**
     * @param warm where the guest can be kept for later runs; null to leave that out
     */
    private int run(
            VmConfig config,
            BuiltVm made,
            BootFiles preparation,
            @Nullable BootCache warm,
            DiskReports disks,
            @Nullable ControlSocket socket,
            ToIntFunction<Ending> last)
            throws IOException, InterruptedException {
        // What it boots is in its memory now.
        preparation.close();
        ControlServer server = null;
        StatusPort status = made.status();
        GuestAgent agent = made.agent();
        try (VirtualMachine vm = made.vm()) {
            disks.watch(vm.peripherals().disks(), spec.patience(), io);
            vm.limit(spec.limits());
            vm.peripherals().onRefused(line -> io.err().println("queztl: " + line + "."));
            PublishedPorts.tellChosen(config, vm, io.err());
            PrebootedGuest waiting = waiting(made, preparation);
            // On a terminal it may be there only to tell the guest what it is for.
            boolean stays =
                    waiting == null
                            || attachment.piped()
                            || !spec.devices(AgentConfig.class).isEmpty();
            GuestAgent lasting = stays ? agent : null;
            boolean held = waiting != null && waiting.holdsStreams();
            boolean forgets = waiting != null && held && waiting.forgets();
            GuestStreams streams = new GuestStreams(vm, attachment, agent, held, forgets);
            Runnable end =
                    () -> {
                        streams.close();
                        vm.stop();
                        if (socket != null) {
                            socket.close();
                        }
                    };
            OpenJars.holdSoon();
            Thread memory = IdleMemory.watch(processor::dropCold, vm::trim);
            Outcome outcome;
            OptionalInt told;
            CompletableFuture<Void> begun =
                    waiting == null ? CompletableFuture.completedFuture(null) : waiting.begun();
            StartReport report =
                    socket == null ? null : StartReport.watch(spec, status, begun, hold);
            try (ShutdownHook _ = ShutdownHook.add("queztl-shutdown", end);
                    streams;
                    HealthProbes probes =
                            HealthProbes.start(
                                    healthCheck(),
                                    ProcessSettings.of(spec.guest()),
                                    hold,
                                    vm,
                                    lasting,
                                    begun)) {
                // Before anything is read that the guest is to have.
                restore(vm, agent);
                streams.start(spec.guest().commanded(), status);
                if (socket != null) {
                    server = serve(socket, config, made, lasting, probes, begun, streams.command());
                    Launcher.started(socket.name(), hold, report != null, io.err());
                }
                if (!rehearses) {
                    Privileges.drop();
                }
                start(vm);
                if (waiting != null) {
                    if (held) {
                        waiting.begun().thenRun(streams::begun);
                    }
                    waiting.begin(warm, made.console());
                } else if (spec.guest() instanceof Guest.Saved && agent != null) {
                    agent.goOn();
                }
                outcome = vm.awaitExit();
                vm.flush();
                told = streams.finish(outcome);
            } finally {
                memory.interrupt();
            }
            vm.finish();
            instruments.report(io.err(), vm.statistics());
            Ending ending =
                    ending(
                            outcome,
                            told.isPresent() ? told : status.status(),
                            status.isOutOfMemory());
            int result = last.applyAsInt(ending);
            if (report != null) {
                report.ended(ending, result);
            }
            if (waiting != null) {
                waiting.end(outcome instanceof Outcome.Stopped);
            }
            if (isRecorded() && warm != null) {
                rehearse(config, warm);
            }
            sayGuestRan();
            return result;
        } finally {
            // Whoever waits for the end finds the disks closed.
            if (server != null) {
                server.close();
            }
        }
    }

    /** How the guest is asked whether it is well; null if it is not. */
    private @Nullable HealthCheck healthCheck() {
        HealthCheckSpec order = health;
        if (order == null) {
            return hold == null ? null : hold.vm().facts().health();
        }
        if (spec.guest() instanceof Guest.Image image) {
            ImageStore.Image own =
                    hold == null
                            ? DeferredEntrypoint.pulled(image, CacheFolder.of(Home.current()))
                            : ImageStore.kept(
                                    ImageReference.parse(image.image()), hold.vm().folder());
            order = order.or(own.config().health());
        }
        HealthCheck check = order.check();
        if (hold != null && check != null) {
            hold.check(check);
        }
        return check;
    }

    /** The guest, if it waits for what it is for. */
    private @Nullable PrebootedGuest waiting(BuiltVm made, BootFiles preparation)
            throws IOException {
        GuestAgent agent = made.agent();
        if (agent == null || !PrebootedGuest.fits(spec)) {
            return null;
        }
        if (ready != null && spec.guest() instanceof Guest.Image image) {
            GuestProgram program = preparation.program(image);
            return new PrebootedGuest(
                    made.vm(), agent, made.status(), spec, attachment, program, hold != null);
        }
        return new PrebootedGuest(
                made.vm(),
                agent,
                made.status(),
                spec,
                attachment,
                preparation.particulars(),
                hold != null);
    }

    /** By which other VMs find this one, as they would with Docker. */
    private List<String> names(@Nullable ControlSocket socket) {
        List<String> all = new ArrayList<>();
        if (socket != null) {
            all.add(socket.name());
        }
        String hostName =
                switch (spec.guest()) {
                    case Guest.Image image -> image.hostName();
                    case Guest.Debian debian -> debian.firstBoot().hostName();
                    default -> null;
                };
        if (hostName != null) {
            all.add(hostName);
        }
        if (hold != null) {
            all.add(hold.vm().id().substring(0, SHORT_ID));
        }
        return all;
    }

    private ControlServer serve(
            ControlSocket socket,
            VmConfig config,
            BuiltVm made,
            @Nullable GuestAgent agent,
            @Nullable HealthProbes probes,
            CompletableFuture<Void> begun,
            @Nullable AgentSession command) {
        VirtualMachine vm = made.vm();
        RunningVm running =
                new RunningVm(
                        socket.name(),
                        vm,
                        config,
                        spec,
                        agent,
                        probes,
                        new Snapshotter(spec, attachment.piped(), config, vm, origin),
                        begun);
        running.orders(
                new InitChannel(vm, made.status(), spec.guest() instanceof Guest.Saved, begun));
        if (hold != null) {
            running.onChanged(change ->
                    // Of the others some may be for this run alone.
                    hold.describe(
                            VmSpecJson.write(
                                    change.apply(VmSpecJson.read(hold.vm().description())))));
        }
        running.onRenamed(wanted -> {
            if (hold == null) {
                socket.rename(wanted);
            } else {
                hold.rename(wanted, () -> socket.rename(wanted));
            }
        });
        if (command != null) {
            boolean reads = attachment.reads() && io.in() instanceof AttachedInput;
            running.command(command, reads ? (AttachedInput) io.in() : null);
        }
        if (!attachment.piped()) {
            running.terminal(ConsoleInput.of(vm, null));
        }
        vm.peripherals().onPaused(this::pausedByWatchdog);
        return socket.serve((name, arguments, connection) -> {
            if (hold != null && Operations.ends(name)) {
                hold.unwanted();
            }
            Operations.serve(running, name, arguments, connection);
        });
    }

    /** Before anybody hears of the VM: a snapshot may turn out to be damaged. */
    private void restore(VirtualMachine vm, @Nullable GuestAgent agent) {
        if (spec.restarts() && !vm.restarts()) {
            io.err()
                    .println(
                            "queztl: a reboot ends this VM: its snapshot is of an earlier Queztl, and has"
                                    + " nothing to boot.");
        }
        if (spec.guest() instanceof Guest.Saved saved) {
            if (agent != null && saved.script() != null) {
                agent.first(saved.script());
            }
            vm.restore();
        }
    }

    private void start(VirtualMachine vm) {
        if (ready != null && ready.stands()) {
            vm.resume();
            return;
        }
        Integer port = spec.inspection().gdb();
        if (port == null) {
            vm.start();
            return;
        }
        try {
            GdbServer server = vm.debug(port);
            vm.startPaused();
            io.err().println("queztl: waiting for GDB: target remote 127.0.0.1:" + server.port());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "port %d of 127.0.0.1 cannot be listened on (%s); choose another for --gdb."
                            .formatted(port, e.getMessage()));
        }
    }

    private void pausedByWatchdog() {
        io.err().println("queztl: the watchdog has paused the guest; see 'queztl resume'.");
    }

    /**
     * Whether the JVM records this process for its cache, which the script {@code queztl} makes.
     */
    public static boolean isRecorded() {
        return System.getProperty(RECORDED) != null;
    }

    /** What later runs do with a guest that this one has kept is recorded, and what restores do. */
    private void rehearse(VmConfig config, BootCache warm) {
        VmSpec _ = VmSpecJson.read(VmSpecJson.write(spec), "this run");
        SavedMachine kept = warm.find();
        BuiltVm made = kept == null ? null : maker.goOn(config, kept, warm);
        if (made != null) {
            made.vm().close();
        }
    }

    /** For the script {@code queztl}: what the JVM has recorded of this run is worth a cache. */
    private static void sayGuestRan() {
        String file = System.getProperty(RECORDED);
        if (file != null) {
            try {
                Files.createFile(Path.of(file));
            } catch (IOException e) {
                // The next run records again.
            }
        }
    }

    private Ending ending(Outcome outcome, OptionalInt status, boolean outOfMemory) {
        String checked = processor.checked();
        if (checked != null) {
            io.err().println("queztl: --check: " + checked);
        }
        String difference = processor.difference();
        if (difference != null) {
            io.err().print(difference);
        }
        return new Ending(
                outcome, spec.guest().commanded(), status, outOfMemory, difference != null);
    }
}
