package io.queztl.vmm.builder;

import io.queztl.devices.power.GenerationId;
import io.queztl.images.disk.CopyBeforeWrite;
import io.queztl.images.disk.MigratableImage;
import io.queztl.linux.HostFile;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamFile;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.vcpu.VcpuThread;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The internals of a machine for the package {@code vmm.migration}, which is the only intended user
 * besides checkpoints and tests. One thread drives a migration, from {@link #begin} to {@link
 * #allowClose}.
 */
public final class MigrationAccess {
    private volatile @Nullable Long dateOffset;

    private final VirtualMachine machine;
    private final Board board;
    private final Saver saver;
    private final Accelerator accelerator;

    MigrationAccess(VirtualMachine machine, Board board, Saver saver, Accelerator accelerator) {
        this.machine = machine;
        this.board = board;
        this.saver = saver;
        this.accelerator = accelerator;
    }

    /** What the machine was built from. */
    public VmConfig config() {
        return board.config;
    }

    /** The guest's memory. */
    public GuestMemory memory() {
        return board.memory;
    }

    /**
     * The file behind the guest's memory.
     *
     * @throws VmException on a host without such files
     */
    public RamFile ram() {
        RamFile ram = board.memory.file();
        if (ram == null) {
            throw new VmException(
                    VmException.Code.HOST, "VMs can be migrated only on a Linux host.");
        }
        return ram;
    }

    /** What runs the vCPUs. */
    public Accelerator accelerator() {
        return accelerator;
    }

    /** The vCPUs, with their dirty log and translated code. */
    public VmCpus cpus() {
        return board.accelerated;
    }

    /** The disks, in the order of the configuration. */
    public List<MigratableImage> disks() {
        return List.copyOf(board.images);
    }

    /** A disk as the guest writes it, for a checkpoint. */
    public CopyBeforeWrite writtenDisk(int index) {
        return board.disks.get(index).image();
    }

    /** The number of a disk in the changes that a mirror receives. */
    public int diskNumber(int index) {
        return board.mirrored.get(index).number();
    }

    /** The firmware's variables, for a checkpoint; empty if there are none. */
    public byte[] variables() {
        return board.variables == null ? new byte[0] : board.variables.content();
    }

    /** The device that holds the generation ID. */
    public GenerationId generation() {
        return board.generation;
    }

    /** The class of each part's state, by the part's name. */
    public Map<String, Class<? extends Record>> partTypes() {
        return board.parts.types();
    }

    /** The names of the parts, in restore order. */
    public List<String> partNames() {
        return board.parts.names();
    }

    /** Whether the machine has been started. */
    public boolean started() {
        return machine.started();
    }

    /**
     * Waits for a snapshot in progress. Snapshots, disk copies and resizing are refused until
     * {@link #finish}, and closing the machine waits for {@link #allowClose}.
     *
     * @throws VmException if another migration has not finished
     */
    public void begin() throws InterruptedException {
        saver.beginMigration();
    }

    /** Lets the machine be closed; called by the thread that called {@link #begin}. */
    public void allowClose() {
        saver.allowClose();
    }

    /** Allows snapshots and other migrations again. Any thread may call. */
    public void finish() {
        saver.endMigration();
    }

    /** Ends the VM, unless it has ended. */
    public void end(Outcome outcome) {
        board.end(outcome);
    }

    /** Closes the file of the firmware's variables, if there is one. */
    public void detachVariables() throws IOException {
        if (board.variables != null) {
            board.variables.detach();
        }
    }

    /** Opens the file of the firmware's variables, if there is one, and brings it up to date. */
    public void attachVariables() throws IOException {
        VariableStore variables = board.variables;
        if (variables != null) {
            variables.attach();
            if (variables.stale()) {
                throw new IOException("cannot write the file of the firmware's variables");
            }
        }
    }

    // ---- at the source

    /** Makes {@link #ram} show the guest's memory; this may pause the guest a few times. */
    public void settleRam() throws InterruptedException {
        saver.settleRam(ram());
    }

    /** Runs a task between two resets, each of which rewrites all memory. */
    public void betweenResets(Runnable task) {
        saver.undisturbed(task);
    }

    /** Warms up the code of {@link Pause#state} while the guest runs. */
    public void warmUp() {
        saver.rehearseState();
    }

    /**
     * Pauses vCPUs, clock and devices.
     *
     * @throws VmException if a device does not finish its requests
     */
    public Pause pause() throws InterruptedException {
        return new Pause(saver.quiesce());
    }

    /** Runs a task with vCPUs and devices paused, between snapshots; not if the VM has ended. */
    public void whilePaused(Runnable task) throws InterruptedException {
        saver.standing(task);
    }

    /** Keeps the whole machine paused. It is never closed once the guest runs elsewhere. */
    public final class Pause implements AutoCloseable {
        private final Quiesce quiesce;

        private Pause(Quiesce quiesce) {
            this.quiesce = quiesce;
        }

        /** The state of everything but memory and disks. */
        public MachineState state() {
            return board.state();
        }

        /** Writes out what the guest has printed, which is in no state record. */
        public void flushOutput() {
            machine.flush(VirtualMachine.STOPPED_FLUSH_MILLIS);
        }

        /** How long the guest has been paused. */
        public long nanos() {
            return quiesce.nanos();
        }

        /** Resumes the devices, and the vCPUs unless the user has paused them. */
        @Override
        public void close() {
            quiesce.close();
        }
    }

    /** What a reset brings the machine back to; the machine owns the file. */
    public record PowerOnState(MachineState state, HostFile memory) {}

    /** Returns null if a reset ends the machine. */
    public @Nullable PowerOnState powerOn() {
        PowerOn first = machine.powerOn();
        return first == null ? null : new PowerOnState(first.state(), first.memory());
    }

    // ---- at the target

    /** Makes a guest reset restart the machine from this state. */
    public void powerOn(PowerOnState first) {
        machine.powerOn(new PowerOn(first.state(), first.memory()));
    }

    /**
     * Restores all parts; they stay paused.
     *
     * @throws IllegalArgumentException if the state is invalid or belongs to another machine
     */
    public void restore(MachineState state) {
        board.restore(state);
    }

    /** Starts the vCPUs' threads, which wait for {@link #start}. */
    public void startThreads() {
        machine.vcpus().forEach(VcpuThread::start);
    }

    /**
     * Has the start advance the guest's clock by the downtime, so that its date is right at once.
     *
     * @param offsetNanos how far the date was ahead of the clock at the source
     */
    public void countDowntime(long offsetNanos) {
        dateOffset = offsetNanos;
    }

    private void release(boolean paused) {
        if (!paused && dateOffset instanceof Long offset) {
            long due = board.clock.wallNanos() - offset;
            if (due - board.clock.nanos() < Holds.MAX_STEP_NANOS) {
                board.clock.advanceTo(due);
            }
        }
        machine.release(paused);
    }

    /**
     * Returns a task that starts the machine as the same one that ran at the source.
     *
     * @param paused whether the user had paused it there
     */
    public Runnable starter(boolean paused) {
        Runnable release = () -> release(paused);
        return () -> saver.undisturbed(release);
    }
}
