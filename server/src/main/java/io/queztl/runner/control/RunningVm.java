package io.queztl.runner.control;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.StatisticsReport;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.process.AttachedInput;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.virtio.balloon.BalloonStatistics;
import io.queztl.devices.virtio.balloon.VirtioBalloon;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.images.disk.NoRoomException;
import io.queztl.linux.Terminal;
import io.queztl.machine.time.TrafficMeter;
import io.queztl.node.NetworkUse;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.ConsoleInput;
import io.queztl.runner.console.InitChannel;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** A VM of this process, as the commands on its control socket see it. Any thread may call. */
public final class RunningVm {
    /** For a write that waited for room to be done. */
    private static final long RETRY_MILLIS = 2_000;

    /** For a guest to come as far as to hear what it is for. */
    private static final int BEGIN_SECONDS = 30;

    /** For a guest to read what was typed before. */
    private static final long INPUT_MILLIS = 2000;

    private static final int MAX_TERMINAL = 1000;
    private static final int MAX_SIGNAL = 64;

    /** For the guest to say what it has. */
    private static final long STATISTICS_MILLIS = 3000;

    private volatile String name;
    private final VirtualMachine machine;
    private final VmConfig config;
    private final @Nullable GuestAgent agent;
    private final @Nullable HealthProbes probes;
    private final Snapshotter snapshots;
    private final long started = System.nanoTime();
    private final Future<Void> begun;
    private final @Nullable List<String> ports;
    private @Nullable InitChannel orders; // guarded by this
    private volatile @Nullable ConsoleInput terminal;
    private volatile @Nullable AgentSession command;
    private volatile @Nullable AttachedInput input;
    private final Hotplug size;
    private final ProcessSettings settings;
    private volatile Consumer<UnaryOperator<VmSpec>> changed = change -> {};
    private volatile Consumer<String> renamed = wanted -> {};

    /**
     * @param config of the whole machine
     * @param spec what was wanted of it
     * @param agent null if it has none
     * @param probes null if nobody wants to know whether it is well
     * @param begun done when the guest knows what it is for
     */
    public RunningVm(
            String name,
            VirtualMachine machine,
            VmConfig config,
            VmSpec spec,
            @Nullable GuestAgent agent,
            @Nullable HealthProbes probes,
            Snapshotter snapshots,
            Future<Void> begun) {
        this.probes = probes;
        this.begun = begun;
        this.snapshots = snapshots;
        this.name = name;
        this.machine = machine;
        this.config = config;
        this.agent = agent;
        settings = ProcessSettings.of(spec.guest());
        size = new Hotplug(machine, config, spec);
        ports = PublishedPorts.shown(machine);
    }

    /** Where is typed what comes from elsewhere; it was not told if the guest has no terminal. */
    public void terminal(ConsoleInput input) {
        terminal = input;
    }

    /**
     * What the guest is there for, if its agent carries the streams of that.
     *
     * @param given what others give it to read; null if nobody can
     */
    public void command(AgentSession session, @Nullable AttachedInput given) {
        command = session;
        input = given;
    }

    /** How the guest's init is told things. */
    public synchronized void orders(InitChannel orders) {
        this.orders = orders;
        orders.keepTime();
    }

    /**
     * The guest's agent.
     *
     * @throws ControlException if the VM was started without a port for one, or is paused
     */
    public synchronized GuestAgent agent() throws ControlException {
        if (machine.paused()) {
            throw new ControlException(
                    "the VM '%s' is paused and runs nothing; 'queztl resume %s' lets it go on."
                            .formatted(name, name));
        }
        NoRoomException waits = waits();
        if (waits != null) {
            throw new ControlException(
                    "the VM '%s' stands and runs nothing: %s; %s."
                            .formatted(name, waits.getMessage(), waits.remedy()));
        }
        if (agent == null) {
            throw new ControlException(
                    "the VM '%s' has no agent; start it with 'queztl run --agent'."
                            .formatted(name));
        }
        return agent;
    }

    /** What programs of {@code exec} are started with. */
    public ProcessSettings settings() {
        return settings;
    }

    /** Counters of CPU and JVM. */
    public Operation.Counters statistics() {
        return new Operation.Counters(new StatisticsReport(machine.statistics()).sections());
    }

    /** What has gone through disks and networks. */
    public Operation.TrafficState traffic() {
        return new Operation.TrafficState(
                TrafficMeter.BOUNDS,
                machine.traffic().stream()
                        .map(each ->
                                new Operation.Way(
                                        each.device(),
                                        each.way(),
                                        each.traffic().bytes(),
                                        each.traffic().nanos(),
                                        each.traffic().counts()))
                        .toList());
    }

    /** What it is and does. */
    public synchronized Operation.Summary summary() {
        NoRoomException waits = waits();
        boolean stands = machine.paused() || waits != null;
        Operation.SizeState now = size.state();
        return new Operation.Summary(
                name,
                ProcessHandle.current().pid(),
                machine.ended() ? "ending" : stands ? "paused" : "running",
                waits == null ? null : String.valueOf(waits.getMessage()),
                now.cpus(),
                now.memoryBytes(),
                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - started),
                ports,
                probes == null ? null : probes.health().status().text());
    }

    /** Stops vCPUs and time. */
    public synchronized void pause() throws InterruptedException {
        machine.pause();
    }

    /** Why the VM stands without having been paused, or null: a disk waits for room. */
    private @Nullable NoRoomException waits() {
        return machine.peripherals().disks().reason();
    }

    /**
     * Lets them go on.
     *
     * @throws ControlException if a disk has still no room on the host, or a debugger holds them
     */
    public void resume() throws ControlException, InterruptedException {
        synchronized (this) {
            if (machine.debugged()) {
                throw new ControlException(
                        "the VM '%s' stands for its debugger; let it go on there, or detach."
                                .formatted(name));
            }
            if (machine.paused()) {
                machine.resume();
                if (orders != null) {
                    orders.timePassed();
                }
            }
        }
        NoRoomException waits = machine.peripherals().disks().retry(RETRY_MILLIS);
        if (waits != null) {
            throw new ControlException(
                    "the VM '%s' cannot go on: %s; %s."
                            .formatted(name, waits.getMessage(), waits.remedy()));
        }
    }

    /**
     * Presses the power button, and tells an init of ours, which sees none.
     *
     * @throws ControlException if the VM is paused, so that nobody would notice
     */
    public synchronized void powerButton() throws ControlException {
        NoRoomException waits = waits();
        if (waits != null) {
            throw new ControlException(
                    "the VM '%s' stands and sees no power button: %s; %s, or say --force."
                            .formatted(name, waits.getMessage(), waits.remedy()));
        }
        if (machine.paused()) {
            throw new ControlException(
                    "the VM '%s' is paused and sees no power button; resume it, or say --force."
                            .formatted(name));
        }
        machine.powerButton();
        if (orders != null) {
            orders.stop(settings.stopSignal());
        }
    }

    /**
     * Saves it while it runs.
     *
     * @param snapshot null for a name that is free
     * @param full whether it is to share nothing with an earlier one
     */
    public Operation.Taken snapshot(@Nullable String snapshot, boolean full)
            throws ControlException, InterruptedException {
        awaitGuest();
        return snapshots.take(name, size.state().cpus(), snapshot, full);
    }

    /**
     * Saves it while it runs, for copies.
     *
     * @throws ControlException if it cannot be saved, or has what only one VM can have
     */
    public void fork(String folder) throws ControlException, InterruptedException {
        awaitGuest();
        snapshots.forCopies(name, size.state().cpus(), folder);
    }

    /**
     * Waits until the program is there that the guest is for.
     *
     * @throws ControlException if it takes long
     */
    public void awaitCommand() throws ControlException, InterruptedException {
        awaitGuest();
        GuestAgent program = agent;
        if (program != null) {
            program.await(BEGIN_SECONDS, BEGIN_SECONDS);
        }
    }

    /** Another process could not tell a saved one what it is for. */
    private void awaitGuest() throws ControlException, InterruptedException {
        try {
            begun.get(BEGIN_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new ControlException(
                    "the VM '%s' is not up yet; try again in a moment.".formatted(name), e);
        }
    }

    /**
     * Sets its limits, if there are any to set.
     *
     * @throws ControlException if they make no sense
     */
    public Operation.LimitState limit(@Nullable String text) throws ControlException {
        if (text != null) {
            try {
                machine.limit(machine.limits().parse(text));
            } catch (VmException e) {
                throw new ControlException(e);
            }
            Limits now = machine.limits();
            changed.accept(spec -> spec.with(now));
        }
        Limits now = machine.limits();
        return new Operation.LimitState(
                now.cpuPercent(),
                now.diskBytes(),
                now.diskOperations(),
                now.netBytes(),
                now.cpuShares());
    }

    /**
     * Brings it into a named network.
     *
     * @throws ControlException if it cannot be there
     */
    public synchronized Operation.NetworkPlace connect(Operation.NetworkConnect wanted)
            throws ControlException {
        try {
            Membership place =
                    new Membership(
                            wanted.network(), wanted.aliases(), wanted.address(), wanted.links());
            int address = machine.networks().connect(place).self().address();
            changed.accept(spec -> NetworkUse.with(spec, place));
            return new Operation.NetworkPlace(Subnet.text(address));
        } catch (VmException e) {
            throw new ControlException(e);
        }
    }

    /**
     * Takes it out of one.
     *
     * @throws ControlException if it is not there
     */
    public synchronized void disconnect(String network) throws ControlException {
        try {
            machine.networks().disconnect(network);
            changed.accept(spec -> NetworkUse.without(spec, network));
        } catch (VmException e) {
            throw new ControlException(e);
        }
    }

    /**
     * Has ports of the guest's gateway lead to the host, in place of those before.
     *
     * @throws ControlException if one is none
     */
    public void hostPorts(Map<String, Integer> ports) throws ControlException {
        Map<Integer, Integer> numbers = new HashMap<>();
        for (Map.Entry<String, Integer> each : ports.entrySet()) {
            if (!(each.getKey() + " " + each.getValue())
                    .matches("[1-9][0-9]{0,4} [1-9][0-9]{0,4}")) {
                throw new ControlException(
                        "'%s' and %d are no two ports.".formatted(each.getKey(), each.getValue()));
            }
            numbers.put(Integer.valueOf(each.getKey()), each.getValue());
        }
        machine.networks().hostPorts(numbers);
    }

    /**
     * Gives the guest other CPUs and memory, if there are any to give.
     *
     * @throws ControlException if the machine has not so much, or the guest does not take it
     */
    public Operation.SizeState size(@Nullable Long cpus, @Nullable Long memoryBytes)
            throws ControlException, InterruptedException {
        if (cpus != null) {
            size.check(cpus);
        }
        if (memoryBytes != null) {
            size.memory(memoryBytes);
        }
        if (cpus != null && cpus != size.state().cpus()) {
            size.cpus(cpus, agent());
        }
        if (cpus != null || memoryBytes != null) {
            changed.accept(size::begun);
        }
        return size.state();
    }

    /** Who keeps what has changed for the next start. */
    public void onChanged(Consumer<UnaryOperator<VmSpec>> task) {
        changed = task;
    }

    /** Who has others find the VM by another name. */
    public void onRenamed(Consumer<String> task) {
        renamed = task;
    }

    /**
     * Gives it another name.
     *
     * @throws ControlException if it cannot have that
     */
    public synchronized void rename(String wanted) throws ControlException {
        try {
            renamed.accept(wanted);
        } catch (CommandException e) {
            throw new ControlException(e);
        }
        machine.networks().rename(name, wanted);
        name = wanted;
    }

    /**
     * Types on the guest's terminal, a character for each byte.
     *
     * @throws ControlException if its command has none, or does not read
     */
    public void type(String text) throws ControlException, InterruptedException {
        ConsoleInput console = terminal;
        if (console == null) {
            throw new ControlException(
                    "the VM '%s' has no terminal to type on; start it with -it.".formatted(name));
        }
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        int sent = 0;
        while (sent < bytes.length) {
            sent += console.send(bytes, sent, bytes.length - sent);
            if (sent < bytes.length && !console.awaitRoom(INPUT_MILLIS)) {
                throw new ControlException(
                        "the guest of '%s' does not read what is typed.".formatted(name));
            }
        }
    }

    /** Says how large the terminal is that the guest's is shown on, if the guest can hear it. */
    public void resizeTerminal(long rows, long columns) throws InterruptedException {
        int height = Math.clamp(rows, 1, MAX_TERMINAL);
        int width = Math.clamp(columns, 1, MAX_TERMINAL);
        ConsolePort port = machine.peripherals().console();
        AgentSession session = command;
        if (session != null) {
            session.resize(new Terminal.Size(height, width));
        } else if (port != null) {
            port.resize(width, height);
        }
    }

    /**
     * Sends the guest's command a signal.
     *
     * @throws ControlException if there is no such signal, or the guest has its command from its
     *     console
     */
    public void signal(long number) throws ControlException, InterruptedException {
        AgentSession session = command;
        if (session == null) {
            throw new ControlException(
                    "the VM '%s' has no command that takes signals; 'queztl stop %s' ends it."
                            .formatted(name, name));
        }
        if (number < 1 || number > MAX_SIGNAL) {
            throw new ControlException("there is no signal %d in Linux.".formatted(number));
        }
        session.signal((int) number);
    }

    /**
     * Gives the guest's command what comes by a connection, until that ends.
     *
     * @throws ControlException if it reads nothing
     */
    public void attach(ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        AttachedInput reader = input;
        if (reader == null) {
            throw new ControlException("the command of '%s' reads nothing.".formatted(name));
        }
        connection.answer(Map.of());
        try (connection) {
            for (; ; ) {
                ExecFrames.Frame frame = ExecFrames.read(connection);
                if (frame.kind() != ExecFrames.INPUT) {
                    return;
                }
                if (frame.data().length == 0) {
                    reader.end();
                } else if (!reader.give(frame.data())) {
                    return;
                }
            }
        } catch (EOFException e) {
            // Whoever typed has left; somebody else may come.
        }
    }

    /** Ends it at once. */
    public void unplug() {
        machine.stop();
    }

    /**
     * Makes a disk larger.
     *
     * @throws ControlException if there is no such disk, or it cannot
     */
    public void resize(long disk, long bytes) throws ControlException {
        try {
            machine.resizeDisk(Math.clamp(disk, -1, Integer.MAX_VALUE), bytes);
        } catch (VmException e) {
            throw new ControlException(e);
        }
    }

    /**
     * Copies a disk as it is.
     *
     * @throws ControlException if there is no such disk, or it cannot
     */
    public void copy(long disk, String file) throws ControlException, InterruptedException {
        try {
            machine.copyDisk(Math.clamp(disk, -1, Integer.MAX_VALUE), Path.of(file));
        } catch (VmException e) {
            throw new ControlException(e);
        } catch (IOException | InvalidPathException e) {
            throw new ControlException(
                    "the disk %d cannot be copied to %s: %s.".formatted(disk, file, e.getMessage()),
                    e);
        }
    }

    /**
     * Has the balloon hold another size, if one is given.
     *
     * @return what it holds, and what the guest says of its memory
     * @throws ControlException if there is none, or the size is that of all memory
     */
    public Operation.BalloonState balloon(@Nullable Long bytes)
            throws ControlException, InterruptedException {
        List<VirtioBalloon> balloons = machine.devices(VirtioBalloon.class);
        if (balloons.isEmpty()) {
            throw new ControlException("the VM has no balloon; start it with --balloon 0.");
        }
        VirtioBalloon balloon = balloons.getFirst();
        if (bytes != null) {
            if (bytes < 0 || bytes >= config.memoryBytes()) {
                throw new ControlException(
                        "the balloon cannot hold all of the guest's %s; give a smaller size."
                                .formatted(MemorySize.format(config.memoryBytes())));
            }
            balloon.target(bytes);
        }
        BalloonStatistics s = balloon.statistics(STATISTICS_MILLIS);
        return s == null
                ? new Operation.BalloonState(
                        balloon.target(), balloon.actual(), null, null, null, null)
                : new Operation.BalloonState(
                        balloon.target(),
                        balloon.actual(),
                        s.totalBytes(),
                        s.freeBytes(),
                        s.availableBytes(),
                        s.cachesBytes());
    }
}
