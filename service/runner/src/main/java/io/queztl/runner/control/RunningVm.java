package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.GuestSummary;
import io.queztl.images.disk.NoRoomException;
import io.queztl.linux.Log;
import io.queztl.runner.agent.ContainerFreezer;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.console.InitChannel;
import io.queztl.runner.cpu.SelectedAccelerator;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.builder.SaveListener;
import io.queztl.vmm.builder.VirtualMachine;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The name and life cycle of the VM that this process runs: pause, resume, stop and rename. Any
 * thread may call it; its monitor serializes these operations and changes of networks.
 */
public final class RunningVm {
    /** How long a resume waits for a write that had found the host's disk full. */
    private static final long RETRY_MILLIS = 2_000;

    /** How long a request waits for the guest to receive its command. */
    private static final int START_SECONDS = 30;

    private static final long BUTTON_MILLIS = 3_000;
    private static final int BUTTON_REPEATS = 200;

    private static final String NO_LEASE = "its node's lease has run out";

    private final Home home;
    private final ControlSocket socket;
    private final @Nullable VmLock lock;
    private final VirtualMachine machine;
    private final SelectedAccelerator accelerator;
    private final @Nullable GuestAgent agent;

    /** Null unless the guest is a container with an agent. */
    private final @Nullable ContainerFreezer freezer;

    private final InitChannel init;
    private final Future<Void> handedOff;
    private final ProcessSettings settings;
    private final Guest guest;
    private final Object showingLimits = new Object();
    private @Nullable GuestSummary summary; // guarded by this
    private volatile String name;
    private volatile long startedNanos = System.nanoTime();
    private volatile boolean pausedByMigration;
    private volatile boolean stopsWithHost;
    private volatile boolean repeatsButton;

    /**
     * Wraps a machine that is about to start.
     *
     * @param socket with the name reserved
     * @param lock of a persistent VM, or null
     * @param agent null if the VM has none
     * @param handedOff completes when the guest has received its command or settings
     */
    public RunningVm(
            Home home,
            ControlSocket socket,
            @Nullable VmLock lock,
            VirtualMachine machine,
            SelectedAccelerator accelerator,
            VmSpec spec,
            @Nullable GuestAgent agent,
            InitChannel init,
            Future<Void> handedOff) {
        this.home = home;
        this.socket = socket;
        this.lock = lock;
        this.machine = machine;
        this.accelerator = accelerator;
        this.agent = agent;
        this.init = init;
        this.handedOff = handedOff;
        name = Objects.requireNonNull(socket.name());
        guest = spec.guest();
        settings = ProcessSettings.of(guest);
        // A debugger can resume the machine without this class.
        freezer =
                agent != null && isContainer(spec) && spec.inspection().gdb() == null
                        ? agent.freezer()
                        : null;
        if (isContainer(spec) && spec.timeScale() == null) {
            machine.countHolds();
        }
        if (freezer != null) {
            machine.onSave(new FrozenWhileSaved(freezer));
        }
    }

    /** Whether a VM runs the command of an image. */
    public static boolean isContainer(VmSpec spec) {
        Guest origin = spec.guest() instanceof Guest.Saved saved ? saved.origin() : spec.guest();
        return origin instanceof Guest.Image image && !image.init();
    }

    /**
     * The working directory that the user has given a container; empty for the image's. A cached
     * guest knows only that one.
     */
    public static String workingFolder(Guest guest) {
        Guest origin = guest instanceof Guest.Saved saved ? saved.origin() : guest;
        return origin instanceof Guest.Image image
                        && image.changes().workingFolder() instanceof String folder
                ? folder
                : "";
    }

    /** Keeps the programs of a restored container from running before its date is set. */
    private final class FrozenWhileSaved implements SaveListener {
        private final ContainerFreezer container;
        private boolean frozen;

        FrozenWhileSaved(ContainerFreezer container) {
            this.container = container;
        }

        @Override
        public void beforeState() throws InterruptedException {
            frozen = agentAnswers();
            if (frozen) {
                container.freeze();
            }
        }

        @Override
        public void afterState() {
            if (frozen && !machine.paused()) {
                container.thaw();
            }
        }
    }

    private boolean agentAnswers() {
        return agent != null && agent.isReady() && !machine.paused() && pauseReason() == null;
    }

    /** Whether a client or a debugger has paused the VM, or its container. */
    boolean isPaused() {
        return machine.paused() || freezer != null && freezer.isSuspended();
    }

    /** What the VM runs. It is looked up on first use, so that a start does not wait for it. */
    synchronized GuestSummary summary() {
        if (summary == null) {
            summary = GuestSummary.of(guest, lock == null ? null : lock.vm().folder(), home);
        }
        return summary;
    }

    /** The current name. */
    public String name() {
        return name;
    }

    /** How long the guest has run, including the time before a migration. */
    public Duration uptime() {
        return Duration.ofNanos(System.nanoTime() - startedNanos);
    }

    /** Continues the uptime of a guest that has migrated into this process. */
    public void uptime(Duration soFar) {
        startedNanos = System.nanoTime() - soFar.toNanos();
    }

    /** Sets whether the VM waits for the verdict of a migration's target. */
    public void pausedByMigration(boolean paused) {
        pausedByMigration = paused;
    }

    /** Why the VM is paused although no client paused it; null if it is not. */
    @Nullable String pauseReason() {
        NoRoomException full = diskFull();
        if (full != null) {
            return String.valueOf(full.getMessage());
        }
        if (pausedByMigration) {
            return "the target of its migration does not answer";
        }
        return machine.isPermitted() ? null : NO_LEASE;
    }

    /** Whether the guest has received its command or settings. */
    public boolean isHandedOff() {
        return handedOff.isDone();
    }

    VirtualMachine machine() {
        return machine;
    }

    SelectedAccelerator accelerator() {
        return accelerator;
    }

    InitChannel init() {
        return init;
    }

    /** Where programs of {@code exec} start; empty for the agent's folder. */
    String workingFolder() {
        return workingFolder(guest);
    }

    /** The settings that programs of {@code exec} start with. */
    ProcessSettings settings() {
        return settings;
    }

    /** Updates the limits in a container's cgroup; in the background, since it may be paused. */
    void showLimits(Supplier<CgroupLimits> limits) {
        if (agent instanceof GuestAgent running && origin() instanceof Guest.Image) {
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-agent")
                    .start(() -> showLimits(running, limits));
        }
    }

    private void showLimits(GuestAgent running, Supplier<CgroupLimits> limits) {
        synchronized (showingLimits) {
            applyLimits(running, limits, START_SECONDS, machine::ended);
        }
    }

    /** A paused guest runs the script when it resumes, so the lack of a status is no failure. */
    static void applyLimits(
            GuestAgent agent, Supplier<CgroupLimits> limits, int seconds, BooleanSupplier ended) {
        try {
            agent.await(seconds, seconds);
            int status = agent.runScript(limits.get().updateScript()).orElse(0);
            if (status != 0) {
                throw new ControlException("the guest's script has ended with status " + status);
            }
        } catch (ControlException | InterruptedException e) {
            if (ended.getAsBoolean()) {
                Log.debug(RunningVm.class, "an update of the cgroup's limits", e);
            } else {
                Log.warn(
                        RunningVm.class,
                        "cannot apply the new limits to the guest's cgroup",
                        e,
                        "its programs still see the old ones; repeat the update");
            }
        }
    }

    /** The failure that has paused the VM if the host's disk is full, or null. */
    private @Nullable NoRoomException diskFull() {
        return machine.peripherals().disks().reason();
    }

    /**
     * Returns the guest's agent.
     *
     * @throws ControlException if the VM is paused or has no agent
     */
    GuestAgent agent() throws ControlException {
        return agent(false);
    }

    /** Like {@link #agent()}; Queztl's own scripts also run beside a suspended container. */
    synchronized GuestAgent agent(boolean forScript) throws ControlException {
        requireUnpaused(forScript);
        if (agent == null) {
            throw new ControlException(
                    "VM '%s' has no agent; start it with 'queztl run --agent'.".formatted(name));
        }
        return agent;
    }

    /** The agents that can bring new vCPUs and memory online. */
    GuestOnlining onlining() {
        boolean ours = origin() instanceof Guest.Debian || origin() instanceof Guest.Distro;
        return new GuestOnlining(agent, ours, machine.peripherals().qemuAgent());
    }

    /**
     * Checks that the guest runs.
     *
     * @param forScript a suspended container does not matter
     */
    synchronized void requireUnpaused(boolean forScript) throws ControlException {
        if (forScript ? machine.paused() : isPaused()) {
            throw new ControlException(
                    "VM '%s' is paused; resume it with 'queztl resume %s'.".formatted(name, name));
        }
        NoRoomException full = diskFull();
        if (full != null) {
            throw new ControlException(
                    "VM '%s' is paused: %s; %s.".formatted(name, full.getMessage(), full.remedy()));
        }
        requirePermit();
    }

    private void requirePermit() throws ControlException {
        if (!machine.isPermitted()) {
            throw new ControlException(
                    "VM '%s' is paused: %s; see 'queztl cluster status'."
                            .formatted(name, NO_LEASE));
        }
    }

    /** Stops the vCPUs and the guest's clock. */
    synchronized void pause() throws InterruptedException {
        if (freezer != null && agentAnswers()) {
            freezer.freeze();
        }
        machine.pause();
    }

    /** Stops a container's processes while its clocks run on; pauses any other guest. */
    synchronized void suspend() throws InterruptedException {
        if (freezer == null || !agentAnswers() || !freezer.suspend(machine.clock())) {
            if (freezer != null && !machine.paused()) {
                Log.warn(
                        RunningVm.class,
                        "the guest has not confirmed the pause of its container, so the whole VM is paused; its monotonic clock stops until it resumes.");
            }
            machine.pause();
        }
    }

    /** A migration carries only the pause of the whole machine. */
    public synchronized void pauseIfSuspended() throws InterruptedException {
        if (isPaused() && !machine.paused()) {
            machine.pause();
        }
    }

    /**
     * Resumes the vCPUs and the guest's clock.
     *
     * @throws ControlException if the host's disk is still full, or GDB has paused the VM
     */
    void resume() throws ControlException, InterruptedException {
        synchronized (this) {
            if (machine.debugged()) {
                throw new ControlException(
                        "VM '%s' is paused by GDB; continue or detach in GDB.".formatted(name));
            }
            if (freezer != null && isPaused()) {
                freezer.resume(machine.paused());
            }
            if (machine.paused()) {
                machine.resume();
                init.syncClock();
            }
        }
        requirePermit();
        NoRoomException full = machine.peripherals().disks().retry(RETRY_MILLIS);
        if (full != null) {
            throw new ControlException(
                    "cannot resume VM '%s': %s; %s."
                            .formatted(name, full.getMessage(), full.remedy()));
        }
    }

    /**
     * Stops the VM: at once if forced, otherwise by its power button.
     *
     * @throws ControlException if the VM is paused, so that the guest would not see the button
     */
    void stop(boolean force) throws ControlException {
        suppressRestart();
        if (force) {
            machine.stop();
        } else {
            pressPowerButton();
        }
    }

    /**
     * Carries out an {@link Operation.Kill}.
     *
     * @throws ControlException if the guest cannot flush its files
     */
    void kill(GuestEnd end, boolean discard) throws ControlException, InterruptedException {
        suppressRestart();
        if (discard && end.stopIfClean()) {
            return;
        }
        // The target of such a migration may be running the guest.
        if (!pausedByMigration) {
            resume();
        }
        if (pausedByMigration || !end.kill(discard)) {
            throw new ControlException(
                    "the guest of VM '%s' cannot be asked to flush its files; use --force."
                            .formatted(name));
        }
    }

    /** Presses the power button, and leaves the restart policy in force. */
    void stopWithHost() throws ControlException {
        stopsWithHost = true;
        pressPowerButton();
    }

    /** Whether the VM was asked to end because its host shuts down. */
    public boolean stopsWithHost() {
        return stopsWithHost;
    }

    private synchronized void pressPowerButton() throws ControlException {
        NoRoomException full = diskFull();
        if (full != null) {
            throw new ControlException(
                    "cannot stop VM '%s' while it is paused: %s; %s, or use --force."
                            .formatted(name, full.getMessage(), full.remedy()));
        }
        if (isPaused()) {
            throw new ControlException(
                    "VM '%s' is paused and cannot see its power button; resume it, or use --force."
                            .formatted(name));
        }
        requirePermit();
        machine.powerButton();
        // Queztl's own init does not handle ACPI events.
        init.stop(settings.stopSignal());
        if (!repeatsButton
                && (origin() instanceof Guest.Debian || origin() instanceof Guest.Distro)) {
            repeatsButton = true;
            Thread.ofPlatform().daemon().name("queztl-button").start(this::repeatPowerButton);
        }
    }

    /**
     * A distribution ignores the button until late in its boot. Other guests get one press, since a
     * second may mean something else to them.
     */
    private void repeatPowerButton() {
        try {
            for (int i = 0; i < BUTTON_REPEATS && !machine.ended(); i++) {
                Thread.sleep(BUTTON_MILLIS);
                synchronized (this) {
                    if (!machine.ended() && !isPaused()) {
                        machine.powerButton();
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        repeatsButton = false;
    }

    /** Refuses a snapshot of a Debian whose copies would all draw the same random numbers. */
    void requireReseeding() throws ControlException {
        if (guest instanceof Guest.Debian
                && agent == null
                && machine.migration().generation().value().length == 0) {
            throw new ControlException(
                    ("cannot save VM '%s': without the agent, each copy would draw the same random"
                                    + " numbers; start it with 'queztl run --agent'.")
                            .formatted(name()));
        }
    }

    private Guest origin() {
        return guest instanceof Guest.Saved saved ? saved.origin() : guest;
    }

    /** Has the agent power the guest off. */
    void shutdown() throws ControlException, InterruptedException {
        suppressRestart();
        GuestAgent running = agent();
        running.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        running.shutdown();
    }

    /** Records that the user requested the stop, so that no restart policy undoes it. */
    private void suppressRestart() {
        if (lock != null && !stopsWithHost) {
            lock.suppressRestart();
        }
    }

    /**
     * Waits until the guest's command has started.
     *
     * @throws ControlException on timeout
     */
    void awaitCommand() throws ControlException, InterruptedException {
        awaitHandoff();
        if (agent != null) {
            agent.await(START_SECONDS, START_SECONDS);
        }
    }

    /**
     * Waits until a pre-booted guest has received its command or settings. A snapshot must wait for
     * this, since the process that restores it could not send them.
     *
     * @throws ControlException on timeout
     */
    void awaitHandoff() throws ControlException, InterruptedException {
        try {
            handedOff.get(START_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            throw new ControlException(
                    "VM '%s' is not up yet; try again in a moment.".formatted(name), e);
        }
    }

    /**
     * Renames the VM: its socket, its entry in the store and its host name in networks.
     *
     * @throws ControlException if the name is invalid or in use
     */
    synchronized void rename(String newName) throws ControlException {
        try {
            if (lock == null) {
                socket.rename(newName);
            } else {
                lock.rename(newName, () -> socket.rename(newName));
            }
        } catch (CommandException e) {
            throw new ControlException(e);
        }
        machine.networks().rename(name, newName);
        name = newName;
    }

    /**
     * Applies a change to the stored spec of a persistent VM, for its next start. The running spec
     * is not written, since parts of it may apply to this run only.
     *
     * @throws ControlException if the change cannot be stored
     */
    void persist(UnaryOperator<VmSpec> change) throws ControlException {
        try {
            store(change);
        } catch (CommandException e) {
            throw new ControlException(
                    "the change lasts only until the VM stops: %s Check the data folder's disk, and repeat the change for the stopped VM."
                            .formatted(e.getMessage()),
                    e);
        }
    }

    /** Like {@link #persist}, where no client waits for the result. */
    void persistOrWarn(UnaryOperator<VmSpec> change) {
        try {
            store(change);
        } catch (CommandException e) {
            Objects.requireNonNull(lock)
                    .vm()
                    .warn(
                            RunningVm.class,
                            "cannot record a change",
                            e,
                            "its next start has other settings; check the data folder's disk");
        }
    }

    private synchronized void store(UnaryOperator<VmSpec> change) {
        if (lock != null) {
            VmSpec stored = VmSpecJson.read(lock.vm().description(), home);
            VmSpec changed = change.apply(stored);
            if (!changed.equals(stored)) {
                Descriptions.write(lock, changed, home);
            }
        }
    }

    /** Returns the stored spec of a persistent VM, or null. */
    synchronized @Nullable VmSpec stored() {
        return lock == null ? null : VmSpecJson.read(lock.vm().description(), home);
    }
}
