package io.queztl.vmm.builder;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.node.Distribution;
import io.queztl.machine.state.Snapshottable;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/** Saves a running machine, and runs the other tasks that need its devices and memory paused. */
final class Saver {
    /** How long a device may take to end what it is at before the machine is saved. */
    private static final long DEVICE_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** Roughly how long the machine may be paused in each step of {@link #settle}. */
    private static final long SETTLE_NANOS = TimeUnit.MILLISECONDS.toNanos(3);

    private static final long LOCK_POLL_MILLIS = 50;

    private final VirtualMachine machine;
    private final Board board;
    private final BooleanSupplier started;

    /** For one snapshot at a time; comes before {@link #ramAtWork}. */
    private final ReentrantLock saving = new ReentrantLock();

    /** Held by code that needs RAM to match its file, which it does not during a snapshot. */
    private final ReentrantLock ramAtWork = new ReentrantLock();

    /** The machine's longest pause since the snapshot began. */
    private long stoodNanos; // guarded by ramAtWork

    /** Excludes snapshots and trimming; it outlasts {@link #saving} while the result is open. */
    private volatile boolean migrating;

    /** Gives up the snapshot at work. */
    private volatile Runnable giveUp = () -> {};

    /**
     * @param started whether the machine is
     */
    Saver(VirtualMachine machine, Board board, BooleanSupplier started) {
        this.machine = machine;
        this.board = board;
        this.started = started;
        RamFile ram = board.memory.file();
        if (ram != null) {
            ram.onSettlingRequest(() ->
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-settle")
                            .start(() -> settleOnRequest(ram)));
        }
    }

    private void settleOnRequest(RamFile ram) {
        ramAtWork.lock();
        try {
            if (!machine.ended()) {
                settle(ram);
            }
        } catch (InterruptedException | VmException | LinuxException e) {
            // The guest runs as before, only slower.
        } finally {
            ramAtWork.unlock();
        }
    }

    /** Runs what {@link #save} needs once. */
    void prepare() {
        rehearseState();
        RamFile.rehearse();
    }

    /** Warms up the code that takes and compares the machine's state. */
    void rehearseState() {
        Map<Snapshottable<?>, Record> cpus = new HashMap<>();
        if (!board.accelerated.readableWhileRunning()) {
            try (VirtualMachine.Hold _ = machine.hold()) {
                board.cpus.forEach(cpu -> cpus.put(cpu, cpu.state()));
                cpus.put(board.apics, board.apics.state());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
        board.parts.rehearse(cpus);
    }

    /** Runs a task while the machine is not being paused for a save or a reset. */
    void undisturbed(Runnable task) {
        ramAtWork.lock();
        try {
            task.run();
        } finally {
            ramAtWork.unlock();
        }
    }

    /** Runs a task with the machine paused, unless the machine has ended. */
    void standing(Runnable task) throws InterruptedException {
        ramAtWork.lock();
        try (Quiesce _ = stand(DEVICE_NANOS)) {
            if (!machine.ended()) {
                task.run();
            }
        } finally {
            ramAtWork.unlock();
        }
    }

    /** Makes the folder, when it is this thread's turn. */
    interface Beginning {
        SavedMachine.Draft draft() throws IOException;
    }

    /**
     * Saves the machine.
     *
     * @param sources the disks to include
     * @param listener is not called for a distributed machine
     * @param whenTaken run once the saved state is fixed, while the files are being written
     * @param inRow whether the next snapshot may be incremental to this one
     * @return the longest single pause, in nanoseconds
     */
    long save(
            Beginning beginning,
            List<DiskCopies.Source> sources,
            SaveListener listener,
            Runnable whenTaken,
            boolean inRow)
            throws IOException, InterruptedException {
        RamFile ram = board.memory.file();
        if (ram == null) {
            throw new VmException(VmException.Code.HOST, "VMs can be saved only on a Linux host.");
        }
        AssignedDevices.checkNone(board.config, "save the VM");
        lockSaving("save the VM");
        try (SavedMachine.Draft draft = beginning.draft();
                DiskCopies disks = new DiskCopies(sources, draft)) {
            giveUp = ending(draft, disks);
            checkNotEnded();
            machine.restore();
            // Warm up, so that this code does not run for the first time while the machine is
            // paused.
            prepare();
            // The devices may be revealed as soon as the state is taken.
            Set<String> hidden = board.hiddenParts;
            Distribution nodes = board.accelerated.distribution();
            Taken taken =
                    nodes == null
                            ? save(ram, draft, disks, listener, whenTaken)
                            : save(nodes, draft, disks, whenTaken);
            PowerOn first = machine.powerOn();
            if (first != null) {
                first.save(draft, hidden);
            }
            disks.await();
            draft.complete(Board.without(hidden, taken.state()));
            if (inRow) {
                disks.keep();
            }
            return taken.stoodNanos();
        } finally {
            giveUp = () -> {};
            saving.unlock();
        }
    }

    private static Runnable ending(SavedMachine.Draft draft, DiskCopies disks) {
        return () -> {
            draft.giveUp();
            disks.close();
        };
    }

    private record Taken(MachineState state, long stoodNanos) {}

    /** Saves the memory; the disks are being copied when it returns. */
    private Taken save(
            RamFile ram,
            SavedMachine.Draft draft,
            DiskCopies disks,
            SaveListener listener,
            Runnable taken)
            throws IOException, InterruptedException {
        ramAtWork.lockInterruptibly();
        try {
            stoodNanos = 0;
            settle(ram);
            MachineState state;
            HostFile memory;
            try {
                listener.beforeState();
                try (Quiesce _ = stand(DEVICE_NANOS)) {
                    checkNotEnded();
                    state = board.state();
                    if (board.compute != null) {
                        draft.gpu(board.compute);
                    }
                    memory = ram.freeze();
                    disks.begin();
                }
            } finally {
                listener.afterState();
            }
            try (memory) {
                taken.run();
                // What the guest had printed by then is no part of its state.
                machine.flush(VirtualMachine.STOPPED_FLUSH_MILLIS);
                draft.memory(memory);
            } finally {
                settle(ram);
            }
            return new Taken(state, stoodNanos);
        } finally {
            ramAtWork.unlock();
        }
    }

    /** Saves the memory of all nodes. The machine is paused until they have sent it. */
    private Taken save(
            Distribution nodes, SavedMachine.Draft draft, DiskCopies disks, Runnable taken)
            throws IOException, InterruptedException {
        ramAtWork.lockInterruptibly();
        try (HostFile memory = draft.scratchFile()) {
            stoodNanos = 0;
            MachineState state;
            try (Quiesce _ = stand(DEVICE_NANOS)) {
                checkNotEnded();
                state = board.state();
                nodes.copyMemory(memory);
                disks.begin();
            }
            taken.run();
            machine.flush(VirtualMachine.STOPPED_FLUSH_MILLIS);
            draft.memory(memory);
            return new Taken(state, stoodNanos);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            ramAtWork.unlock();
        }
    }

    private void checkNotEnded() {
        if (machine.ended()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION, "cannot save the VM: it has already exited.");
        }
    }

    /** Has RAM be its file again, in steps between which the machine runs. */
    private void settle(RamFile ram) throws InterruptedException {
        ram.prepare();
        while (!ram.live()) {
            try (Quiesce _ = stand(DEVICE_NANOS)) {
                ram.settle(SETTLE_NANOS);
            }
        }
    }

    /** Pauses the whole machine; see {@link Quiesce}. */
    private Quiesce stand(long nanos) throws InterruptedException {
        return new Quiesce(
                migrating ? "migrate" : "save",
                machine,
                board.devices,
                board.compute,
                started,
                stood -> stoodNanos = Math.max(stoodNanos, stood),
                nanos);
    }

    private void lockSaving(String action) throws InterruptedException {
        do {
            checkNotMigrating(action);
        } while (!saving.tryLock(LOCK_POLL_MILLIS, TimeUnit.MILLISECONDS));
        if (migrating) {
            saving.unlock();
            throw migrating(action);
        }
    }

    /** Refuses an action, such as "resize the disk", during a migration. */
    void checkNotMigrating(String action) {
        if (migrating) {
            throw migrating(action);
        }
    }

    private static VmException migrating(String action) {
        return new VmException(
                VmException.Code.CONFIGURATION,
                "cannot %s: the VM is being migrated; try again afterwards.".formatted(action));
    }

    /**
     * Waits for a snapshot in progress, and refuses others until {@link #endMigration}. The machine
     * is not closed until this thread calls {@link #allowClose}.
     */
    void beginMigration() throws InterruptedException {
        AssignedDevices.checkNone(board.config, "migrate the VM");
        lockSaving("start a migration");
        migrating = true;
    }

    void allowClose() {
        saving.unlock();
    }

    void endMigration() {
        migrating = false;
    }

    /** Makes the file behind RAM show the guest's memory, which it does not after a restore. */
    void settleRam(RamFile ram) throws InterruptedException {
        ramAtWork.lockInterruptibly();
        try {
            settle(ram);
        } finally {
            ramAtWork.unlock();
        }
    }

    /** Pauses the machine between two resets, until the result is closed by any thread. */
    Quiesce quiesce() throws InterruptedException {
        while (true) {
            ramAtWork.lockInterruptibly();
            try {
                Quiesce paused = stand(DEVICE_NANOS);
                // A reset that the guest has requested is in no state record.
                if (!machine.resetPending() || machine.ended()) {
                    return paused;
                }
                paused.close();
            } finally {
                ramAtWork.unlock();
            }
            Thread.sleep(1);
        }
    }

    /** A change of the machine's devices. */
    interface Alteration {
        void run() throws InterruptedException;
    }

    /** Runs one between snapshots, migrations and resets. */
    void alter(Alteration task) throws InterruptedException {
        checkNotMigrating("change the devices");
        if (!saving.tryLock(DEVICE_NANOS, TimeUnit.NANOSECONDS)) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "cannot change the devices while the VM is being saved; try again afterwards.");
        }
        ramAtWork.lock();
        try {
            checkNotMigrating("change the devices");
            if (machine.ended() || !started.getAsBoolean()) {
                throw new VmException(
                        VmException.Code.CONFIGURATION,
                        "cannot change the devices: the VM is starting or ending; try again.");
            }
            task.run();
        } finally {
            ramAtWork.unlock();
            saving.unlock();
        }
    }

    /** Copies a disk as it is now. */
    void copy(DiskCopies.Source disk, Path file) throws IOException, InterruptedException {
        lockSaving("copy the disk");
        try (DiskCopies copy = new DiskCopies(disk, file)) {
            giveUp = copy::close;
            checkNotEnded();
            ramAtWork.lockInterruptibly();
            try (Quiesce _ = stand(DEVICE_NANOS)) {
                copy.begin();
            } finally {
                ramAtWork.unlock();
            }
            copy.await();
        } finally {
            giveUp = () -> {};
            saving.unlock();
        }
    }

    /** See {@link VirtualMachine#useHugePages}. */
    void useHugePages() throws InterruptedException {
        RamFile ram = board.memory.file();
        if (ram == null || board.memory.hasUnseenWrites() || !ramAtWork.tryLock()) {
            return;
        }
        try {
            BooleanSupplier cancelled =
                    () -> machine.ended() || migrating || ramAtWork.hasQueuedThreads();
            if (started.getAsBoolean() && !cancelled.getAsBoolean()) {
                settle(ram);
                ram.collapse(cancelled);
            }
        } catch (VmException | LinuxException e) {
            // The guest runs as before, only slower.
        } finally {
            ramAtWork.unlock();
        }
    }

    /** See {@link VirtualMachine#trim}. */
    void trim() throws InterruptedException {
        RamFile ram = board.memory.file();
        // Pages of a distributed VM can arrive while it is paused, and an IOMMU holds those of
        // a VM with assigned devices.
        if (ram == null
                || board.memory.isDistributed()
                || board.memory.hasUnseenWrites()
                || !ramAtWork.tryLock()) {
            return;
        }
        try {
            for (int piece = 0; piece >= 0 && !machine.ended() && !migrating; ) {
                try (Quiesce _ = stand(0)) {
                    piece = ram.trim(piece);
                }
            }
        } catch (VmException | LinuxException e) {
            // It is not idle, or the host has no descriptor left. Nothing is lost.
        } finally {
            ramAtWork.unlock();
        }
    }

    /**
     * Releases the machine's parts once no save or reset needs them.
     *
     * @param stopped true to abandon a save in progress, whose result is no longer needed
     */
    void close(boolean stopped) {
        if (stopped) {
            giveUp.run();
        }
        saving.lock();
        ramAtWork.lock();
        try {
            board.closer.close();
        } finally {
            ramAtWork.unlock();
            saving.unlock();
        }
    }
}
