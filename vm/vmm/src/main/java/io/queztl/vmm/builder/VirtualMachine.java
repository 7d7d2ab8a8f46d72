package io.queztl.vmm.builder;

import io.queztl.devices.legacy.OutputBuffer;
import io.queztl.devices.legacy.Serial;
import io.queztl.devices.power.AcpiHotplug;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.block.VirtioBlock;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.images.disk.DiskMirror;
import io.queztl.images.disk.MirroredImage;
import io.queztl.images.disk.NoRoomException;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.node.Distribution;
import io.queztl.machine.state.Snapshottable;
import io.queztl.machine.time.Clock;
import io.queztl.vmm.acpi.Smbios;
import io.queztl.vmm.boot.LoadedLinux;
import io.queztl.vmm.boot.SpareMemory;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.gdb.GdbServer;
import io.queztl.vmm.snapshot.SavedMachine;
import io.queztl.vmm.snapshot.SavedPowerOn;
import io.queztl.vmm.vcpu.VcpuThread;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A machine built by {@link MachineBuilder}. Its life cycle:
 *
 * <pre>
 *   built ──start──▶ running ◀──resume── paused
 *     │               │  └──────pause──────▲ │
 *     └──── stop ─────┴──── guest ends ──────┴──▶ ended (an Outcome) ──close──▶ gone
 * </pre>
 *
 * <p>Any thread may call any method; {@link #close} once, by the code that built the machine. The
 * first outcome counts. Devices report the guest's end on vCPU threads, so nothing here waits for a
 * vCPU except {@link #pause} and {@link #close}.
 */
public final class VirtualMachine implements AutoCloseable {
    private static final long JOIN_MILLIS = 5_000;
    private static final long FLUSH_MILLIS = 3_600_000;
    static final long STOPPED_FLUSH_MILLIS = 500;

    /** Who may hold it, beside those that ask for a {@link Hold}. */
    private enum Holder {
        /** The machine has not been started yet. */
        BUILDER,
        USER,
        /** Has stopped it, or is waited for. */
        DEBUGGER,
        /** A disk waits for room on the host. */
        DISK
    }

    private final Board board;
    private final BooleanSupplier powerButton;
    private final Accelerator accelerator;
    private final VcpuEvents events;
    private final List<VcpuThread> vcpus;
    private final Holds holds;
    private final Saver saver;
    private final MigrationAccess migration;
    private final PciSlots slots;
    private @Nullable HotDevices hotDevices; // guarded by this

    private final AtomicBoolean restarting = new AtomicBoolean();
    private volatile SaveListener saveListener = SaveListener.NONE;
    private volatile Consumer<LoadedLinux> beforeReboot = _ -> {};

    /** What a reset brings the machine back to; null if that ends it. */
    private volatile @Nullable PowerOn powerOn;

    /** True if restored from a saved machine: its initial state is not its power-on state. */
    private final boolean saved;

    /** Until its state is restored. */
    private @Nullable SavedMachine origin;

    /**
     * Takes over a board on which nothing runs yet.
     *
     * @param powerButton presses the power button
     * @param accelerator the accelerator that created its vCPUs
     * @param trace prints a line after each instruction, or null
     * @param origin the saved machine to restore, with its memory already on the board; null to
     *     boot
     */
    VirtualMachine(
            Board board,
            PciSlots slots,
            BooleanSupplier powerButton,
            Accelerator accelerator,
            @Nullable Consumer<String> trace,
            @Nullable SavedMachine origin) {
        this.origin = origin;
        saved = origin != null;
        this.board = board;
        this.slots = slots;
        this.powerButton = powerButton;
        this.accelerator = accelerator;
        events = new VcpuEvents(board);
        vcpus = board.cpus.stream().map(cpu -> new VcpuThread(cpu, events)).toList();
        if (board.hotSize != null) {
            board.hotSize.threads(vcpus);
        }
        board.inputGate.watch(() ->
                vcpus.stream().anyMatch(VcpuThread::isWorking) || board.input.isStorageBusy());
        for (VcpuThread vcpu : vcpus) {
            if (trace != null) {
                vcpu.trace(v -> trace.accept(InstructionTrace.line(v)));
            }
        }
        holds = new Holds(vcpus, board.clock, board.timers, board.compute, Holder.BUILDER);
        saver = new Saver(this, board, this::started);
        migration = new MigrationAccess(this, board, saver, accelerator);
        board.peripherals.onPause(() -> hold(Holder.USER));
        board.peripherals.disks().machine(new ForDisks());
        // Stop the vCPUs however the VM ends, even if no thread is waiting for it.
        board.exit.thenRun(() -> {
            vcpus.forEach(VcpuThread::finish);
            board.peripherals.disks().end();
            board.limiter.end();
        });
    }

    /**
     * Adds what its owner knows of the guest, and must still know after a restore, to the machine's
     * state. Before it starts.
     *
     * @param name as in all machines of this configuration
     */
    public <P extends Snapshottable<?>> P part(String name, P part) {
        return board.parts.add(name, part);
    }

    /**
     * Makes a guest reset restart the machine instead of ending it. Must be called before the start
     * and before {@link #restore}.
     *
     * @return false if this host cannot do so, or if the machine is restored or migrated from one
     *     without this setting
     * @throws VmException if that saved machine is damaged
     */
    public boolean restarts() {
        RamFile ram = board.memory.file();
        if (board.incoming != null) {
            return board.incoming.restarts();
        }
        if (powerOn != null || ram == null) {
            return powerOn != null;
        }
        PowerOn first = saved ? savedPowerOn(ram) : PowerOn.of(board, ram);
        if (first == null) {
            return false;
        }
        powerOn(first);
        return true;
    }

    /** Makes a guest reset bring the machine back to this state. */
    void powerOn(PowerOn first) {
        powerOn = board.closer.add(first);
        board.restart =
                () -> {
                    // The guest may try several ways, one after the other.
                    if (restarting.compareAndSet(false, true)) {
                        Thread.ofPlatform()
                                .daemon()
                                .name("queztl-reset")
                                .start(() -> restart(first));
                    }
                    return true;
                };
    }

    /**
     * Sets what amends the boot of Linux at each reset. It runs while the machine is paused, before
     * its parts are reset, and not for firmware or other kernels.
     */
    public void beforeReboot(Consumer<LoadedLinux> amendment) {
        beforeReboot = amendment;
    }

    /** Whether the guest has requested a reset that has not happened yet. */
    boolean resetPending() {
        return restarting.get();
    }

    /** What a reset brings it back to, if one does not end it. */
    @Nullable PowerOn powerOn() {
        return powerOn;
    }

    private @Nullable PowerOn savedPowerOn(RamFile ram) {
        SavedMachine from = origin;
        SavedPowerOn there = from == null ? null : from.powerOn();
        if (from == null || there == null) {
            return null;
        }
        try {
            return PowerOn.of(there, board, ram);
        } catch (IOException | IllegalArgumentException e) {
            throw from.unusable(e);
        }
    }

    private void endGpuSessions() {
        if (board.compute != null) {
            board.compute.endAll();
        }
    }

    /** The service of the VM's GPU, or null if it has none. */
    public @Nullable ComputeService gpu() {
        return board.compute;
    }

    private void restart(PowerOn first) {
        try {
            // A kernel that never ends would hold up the pause.
            endGpuSessions();
            saver.standing(() -> {
                endGpuSessions();
                first.restore(board, beforeReboot);
                // Before the guest runs, which may reset the machine at once.
                restarting.set(false);
            });
        } catch (InterruptedException | RuntimeException e) {
            board.end(new Outcome.Failed("cannot reset the VM: " + e));
        }
    }

    /**
     * Reads the state to restore, if any; the files are not needed afterwards. {@link #start} does
     * this if it has not been done.
     *
     * @throws VmException if the state cannot be restored
     */
    public synchronized void restore() {
        SavedMachine from = origin;
        if (from != null) {
            try {
                if (board.compute != null) {
                    from.gpu(board.compute);
                }
                board.restore(from.state(board.parts.types()));
            } catch (IOException | IllegalArgumentException e) {
                throw from.unusable(e);
            }
            origin = null;
        }
    }

    /**
     * Starts the vCPUs and the time.
     *
     * @throws VmException if it was saved, and cannot be restored
     */
    public void start() {
        restore();
        // A save in progress relies on the devices staying paused.
        saver.undisturbed(() -> {
            if (saved) {
                // Other machines may be restored from this snapshot too.
                board.generation.renew();
            }
            vcpus.forEach(VcpuThread::start);
            release(false);
        });
    }

    /** Gives a Linux that has booted for another VM the UUID of this one; before the start. */
    public void replaceUuid() {
        if (board.identity.uuid() instanceof UUID uuid) {
            Smbios.replaceUuid(board.memory, uuid);
        }
    }

    /** Completes the start, once the vCPUs' threads exist. */
    void release(boolean paused) {
        // What a restored device had to do waits for this.
        board.devices.forEach(VirtioDevice::resume);
        board.atStart.forEach(Runnable::run);
        board.atStart.clear();
        if (paused) {
            holds.add(Holder.USER);
            holds.release(Holder.BUILDER);
        } else {
            holds.release(Holder.BUILDER, Holder.USER);
        }
    }

    /** Whether the machine has been started. */
    boolean started() {
        return !holds.by(Holder.BUILDER);
    }

    /** Whether the guest cannot see the PCI devices yet; see {@link MachineBuilder#bare}. */
    public boolean isBare() {
        return !board.hiddenParts.isEmpty();
    }

    /** Lets the guest of a started bare machine find the devices, when it scans the bus. */
    public void revealDevices() {
        board.hiddenParts = Set.of();
        slots.hideAll(false);
    }

    /** Attaches and detaches disks and network interfaces. */
    public synchronized HotDevices hotDevices() {
        if (hotDevices == null) {
            hotDevices = new HotDevices(this, board, slots, saver);
        }
        return hotDevices;
    }

    /** The slots for vCPUs and memory; null if the machine has none. */
    public @Nullable AcpiHotplug sizeSlots() {
        return board.hotSize == null ? null : board.hotSize.slots();
    }

    /** The internals that a migration works with. */
    public MigrationAccess migration() {
        return migration;
    }

    /** Starts the vCPUs' threads; nothing runs before a debugger says so, or leaves. */
    public void startPaused() {
        holds.add(Holder.DEBUGGER);
        start();
    }

    /** Whether the user or a debugger has paused the VM. */
    public boolean paused() {
        return holds.by(Holder.USER, Holder.DEBUGGER);
    }

    /** Whether only a debugger can resume the VM. */
    public boolean debugged() {
        return holds.by(Holder.DEBUGGER);
    }

    /** Pauses all vCPUs at an instruction boundary, and the clock; returns once they are paused. */
    public void pause() throws InterruptedException {
        board.input.pause(() -> holds.hold(Holder.USER));
    }

    /**
     * Resumes the clock and the vCPUs. If a disk is waiting for space, they resume once it has
     * space; if a debugger has stopped them, once the debugger continues.
     */
    public void resume() {
        holds.release(Holder.USER);
    }

    /**
     * Pauses the VM until the result is closed, regardless of other pauses and resumes. Returns
     * once the VM is paused.
     */
    public Hold hold() throws InterruptedException {
        Hold hold = new Hold();
        hold.since = holds.hold(hold);
        return hold;
    }

    /** Has the clock make up for each short {@link Hold}, so that the guest's date stays right. */
    public void countHolds() {
        holds.count(Hold.class::isInstance);
    }

    /** Keeps a VM paused; see {@link VirtualMachine#hold}. */
    public final class Hold implements AutoCloseable {
        private long since;

        private Hold() {}

        /**
         * Returns how many nanoseconds the guest has been paused, not counting the time it took to
         * pause.
         */
        long nanos() {
            return System.nanoTime() - since;
        }

        /** Resumes the VM, unless it has other holders. */
        @Override
        public void close() {
            holds.release(this);
        }
    }

    /**
     * Saves the current state of the machine and its disks. The machine is paused repeatedly for a
     * few milliseconds, not for as long as the files are written; only one thread saves at a time.
     *
     * @param folder created here, for {@link SavedMachine}; it must not exist
     * @return the longest single pause, in nanoseconds
     * @throws IOException if the host cannot store it, or the machine is stopped during the save
     * @throws VmException if the machine has ended, has a disk that cannot be saved, or a device
     *     request takes too long
     */
    public long save(Path folder) throws IOException, InterruptedException {
        return saver.save(
                () -> SavedMachine.write(folder, true), board.disks, saveListener, () -> {}, false);
    }

    /**
     * Saves one snapshot of a series, each of which can hold only the changes since the previous
     * one.
     *
     * @param earlier the snapshot that this method saved last or, for the first call, the one that
     *     the machine was restored from; null to save everything
     */
    public long save(Path folder, @Nullable SavedMachine earlier)
            throws IOException, InterruptedException {
        return saver.save(
                () ->
                        earlier == null
                                ? SavedMachine.write(folder, true)
                                : SavedMachine.write(folder, earlier),
                board.disks,
                saveListener,
                () -> {},
                true);
    }

    /**
     * Like {@link #save(Path)}, for files that can be recreated: they are not synced to disk, and
     * the save is abandoned if the thread is interrupted. Disks are omitted, so that a guest that
     * has not accessed them can be restored with other disks.
     *
     * @param taken run once the saved state is fixed, while the files are being written
     */
    public void keep(Path folder, Runnable taken) throws IOException, InterruptedException {
        keep(folder, List.of(), taken);
    }

    /** Like {@link #keep}, but includes the disks. */
    public void keepWithDisks(Path folder, Runnable taken)
            throws IOException, InterruptedException {
        keep(folder, board.disks, taken);
    }

    /** Like {@link #keep}, but includes the first disk. */
    public void keepWithRootDisk(Path folder, Runnable taken)
            throws IOException, InterruptedException {
        keep(folder, List.of(board.disks.getFirst()), taken);
    }

    private void keep(Path folder, List<DiskCopies.Source> disks, Runnable taken)
            throws IOException, InterruptedException {
        saver.save(() -> SavedMachine.write(folder, false), disks, SaveListener.NONE, taken, false);
    }

    /** Sets the listener of {@link #save}. */
    public void onSave(SaveListener listener) {
        saveListener = listener;
    }

    /** Warms up the code that {@link #save} uses, to shorten the pause when it is called. */
    public void prepareSaving() {
        saver.prepare();
    }

    /**
     * Starts building a copy of this machine that resumes from the current state; this machine
     * keeps running. The two share memory copy-on-write. The copy's configuration must not name
     * resources that only one machine can have, such as a socket.
     *
     * @param folder created here; it may be deleted once the copy is built
     * @return the copy's builder, whose streams are not set yet
     * @throws VmException as {@link #save(Path)}
     */
    public MachineBuilder fork(Path folder) throws IOException, InterruptedException {
        save(folder);
        return MachineBuilder.restore(SavedMachine.in(folder), board.config, accelerator, folder)
                .slots(hotDevices().slots());
    }

    /**
     * Returns all-zero guest pages to the host. The machine is paused for this, a few milliseconds
     * at a time; if it cannot be paused quickly, nothing happens.
     */
    public void trim() throws InterruptedException {
        saver.trim();
    }

    /**
     * Moves the RAM that the guest has filled into huge pages. Restored RAM is copied first, with
     * short pauses.
     */
    public void useHugePages() throws InterruptedException {
        saver.useHugePages();
    }

    private void hold(Holder holder) {
        try {
            holds.hold(holder);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Pauses the VM while a debugger inspects it. */
    private final class ForDebugger implements GdbServer.Machine {
        @Override
        public void stand() {
            hold(Holder.DEBUGGER);
        }

        @Override
        public void goOn(List<VcpuThread> some, boolean asked) {
            if (asked) {
                holds.release(some, Holder.DEBUGGER, Holder.USER);
            } else {
                holds.release(some, Holder.DEBUGGER);
            }
        }

        @Override
        public void end() {
            stop();
        }
    }

    /** Pauses the VM while a disk waits for space on the host. */
    private final class ForDisks implements DiskWatch.Machine {
        @Override
        public void stand() {
            hold(Holder.DISK);
        }

        @Override
        public void goOn() {
            holds.release(Holder.DISK);
        }

        @Override
        public void end(Outcome outcome) {
            board.end(outcome);
        }
    }

    /**
     * Presses the power button: a guest that listens switches itself off. Its qemu-guest-agent is
     * asked too, since a desktop may only show a dialog.
     *
     * @return false if the guest has neither a driver for the button nor that agent
     */
    public boolean powerButton() {
        boolean asked =
                board.peripherals.qemuAgent() instanceof QemuAgent agent && agent.shutDown();
        return powerButton.getAsBoolean() || asked;
    }

    /** Ends the VM as if its plug was pulled; returns at once. */
    public void stop() {
        NoRoomException waiting = peripherals().disks().reason();
        board.end(waiting == null ? new Outcome.Stopped() : DiskWatch.outcome(waiting));
    }

    /** Ends the VM because a thread that the guest waits for has failed. */
    public void fail(String reason) {
        board.end(new Outcome.Failed(reason));
    }

    /** Ends the VM as if its guest, which has nothing more to do, switched it off. */
    public void switchOff() {
        board.end(new Outcome.PoweredOff());
    }

    /** Waits until the VM has ended, however that came. */
    public Outcome awaitExit() throws InterruptedException {
        try {
            return board.exit.get();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e);
        }
    }

    /** The first serial port. */
    public Serial console() {
        return board.serialPorts.getFirst();
    }

    /** The second serial port. */
    public Serial second() {
        return board.serialPorts.get(1);
    }

    /** The guest's time. */
    public Clock clock() {
        return board.clock;
    }

    /** The VirtIO devices of one kind, in the order in which they were plugged in. */
    public <T extends VirtioDevice> List<T> devices(Class<T> kind) {
        return board.devices.stream().filter(kind::isInstance).map(kind::cast).toList();
    }

    /** What its accelerator has counted; see {@link VmCpus#statistics}. */
    public Map<String, Map<String, Number>> statistics() {
        VcpuThread.bringUpToDate(vcpus);
        return board.accelerated.statistics();
    }

    /** Its other nodes; null unless it is distributed. */
    public @Nullable Distribution distribution() {
        return board.accelerated.distribution();
    }

    /** The file that holds its RAM; null on hosts without such files. */
    public @Nullable RamFile ramFile() {
        return board.memory.file();
    }

    /** The named networks that it is in. */
    public VmNetworks networks() {
        return board.networks;
    }

    /** What has gone through its disks and networks. */
    public List<Meters.Way> traffic() {
        return board.meters.traffic();
    }

    /** See {@link SpareMemory#freeBytes}; not after {@link #close}. */
    public long freeGuestBytes() {
        return new SpareMemory(board.memory).freeBytes();
    }

    /** Optional devices to work with. */
    public Peripherals peripherals() {
        return board.peripherals;
    }

    /** The most that it takes of the host. */
    public Limits limits() {
        return board.limiter.limits();
    }

    /** Sets that, from now on. */
    public void limit(Limits limits) {
        if (distribution() != null && limits.limitsCpu()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a VM with --nodes cannot have a CPU limit or CPU shares.");
        }
        board.limiter.set(limits, vcpus, board.accelerated);
    }

    /** Makes disk writes wait, and drops packets, while the VM does not have a permit. */
    public void permit(Permit permit) {
        board.limiter.permit(permit);
    }

    /** Sends the changes to its writable local disks to a mirror, for which flushes then wait. */
    public void mirror(DiskMirror mirror) {
        board.mirror = mirror;
    }

    /** Returns those disks by their locations; not while one is attached or detached. */
    public Map<String, MirroredImage> mirroredDisks() {
        Map<String, MirroredImage> disks = new HashMap<>();
        for (int i = 0; i < board.mirrored.size(); i++) {
            if (board.mirrored.get(i).needsMirror()) {
                disks.put(board.disks.get(i).config().location(), board.mirrored.get(i));
            }
        }
        return disks;
    }

    /** Returns whether it has such a disk. */
    public boolean needsMirror() {
        return board.mirrored.stream().anyMatch(MirroredImage::needsMirror);
    }

    /** Returns whether it has its permit, or needs none. */
    public boolean isPermitted() {
        return board.limiter.getAsBoolean();
    }

    /** True once an outcome is known. */
    public boolean ended() {
        return board.exit.isDone();
    }

    /** The vCPUs, in order of their index. */
    public List<VcpuThread> vcpus() {
        return vcpus;
    }

    /**
     * Returns some lines for each vCPU: its thread's stack, its registers, the code at RIP and its
     * local APIC. The VM pauses briefly; if it does not, the result has only the stacks.
     */
    public List<String> describeVcpus() throws InterruptedException {
        return VcpuReport.of(this, board);
    }

    /**
     * Copies a disk as it is now, while the guest uses it.
     *
     * @param index as for {@link #resizeDisk}
     * @param file a new qcow2; what that is an overlay of comes beside it
     * @throws VmException if there is no such disk, or it cannot be copied
     */
    public void copyDisk(int index, Path file) throws IOException, InterruptedException {
        checkDisk(index, board.disks.size());
        saver.copy(board.disks.get(index), file);
    }

    private static void checkDisk(int index, int disks) {
        if (index < 0 || index >= disks) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "disk %d does not exist: the VM has %d, numbered from 0."
                            .formatted(index, disks));
        }
    }

    /**
     * Grows a disk while the guest uses it, and notifies the guest's driver.
     *
     * @param index of the disk in configuration order, starting at 0
     * @param bytes the new size
     * @throws VmException if there is no such disk, or it cannot be given this size
     */
    public void resizeDisk(int index, long bytes) {
        List<DiskConfig> disks = board.config.devices(DiskConfig.class);
        checkDisk(index, disks.size());
        if (disks.get(index).isDisc()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "cannot resize disk %d: it is a CD-ROM.".formatted(index));
        }
        saver.checkNotMigrating("resize the disk");
        long discs = disks.stream().limit(index).filter(DiskConfig::isDisc).count();
        try {
            devices(VirtioBlock.class).get(index - (int) discs).resize(bytes);
        } catch (IOException e) {
            throw new VmException(
                    VmException.Code.HOST,
                    "cannot resize disk %d: %s.".formatted(index, e.getMessage()),
                    e);
        }
    }

    /**
     * Lets a debugger attach by GDB's remote protocol.
     *
     * @param port TCP port on the loopback interface
     * @return the stub, closed with the VM
     * @throws IOException if the port cannot be had
     */
    public GdbServer debug(int port) throws IOException {
        GdbServer server =
                board.closer.add(new GdbServer(port, vcpus, board.memory, new ForDebugger()));
        events.debugger((vcpu, touched) -> {
            // At once, or the end of another hold would let the vCPU run on.
            holds.add(Holder.DEBUGGER);
            server.stopped(vcpu, touched);
        });
        return server;
    }

    /**
     * Waits until the guest's output is written: as long as it takes, but only briefly if the VM
     * was stopped from outside, because the reader may then be gone.
     */
    public void flush() {
        flush(stopped() ? STOPPED_FLUSH_MILLIS : FLUSH_MILLIS);
    }

    /**
     * Whether the VM was ended from outside, in which case the caller should not be kept waiting.
     */
    private boolean stopped() {
        Outcome outcome = board.exit.getNow(null);
        return outcome instanceof Outcome.Stopped
                || outcome instanceof Outcome.NoRoom
                || outcome instanceof Outcome.NodeLost
                || outcome instanceof Outcome.DiskLost;
    }

    /** Waits until the guest's output is written, with a timeout. */
    void flush(long millis) {
        for (OutputBuffer output : board.peripherals.outputs()) {
            output.flush(millis);
        }
    }

    /**
     * Ends the VM if it has not ended, waits for its threads and gives everything back. A guest
     * that has switched itself off while it was being saved is saved first.
     */
    @Override
    public void close() {
        finish();
        saver.close(stopped());
    }

    /** Ends the VM and waits for its vCPUs; their counters do not change afterwards. */
    public void finish() {
        stop();
        for (VcpuThread vcpu : vcpus) {
            vcpu.join(JOIN_MILLIS);
        }
    }
}
