package io.queztl.vmm.builder;

import io.queztl.devices.vfio.AssignedDevice;
import io.queztl.linux.HostFile;
import io.queztl.linux.Memfd;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.memory.RamRegion;
import io.queztl.vmm.acpi.Smbios;
import io.queztl.vmm.boot.LoadedLinux;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.SavedMachine;
import io.queztl.vmm.snapshot.SavedPowerOn;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * A machine as it is when it is switched on, with what boots it in memory: a reset brings it back
 * there. It takes as much memory as kernel and initial RAM disk, or room in the page cache if it
 * comes from a saved machine.
 */
final class PowerOn implements AutoCloseable {
    private volatile MachineState state;
    private final HostFile memory;

    /**
     * @param memory closed with this
     */
    PowerOn(MachineState state, HostFile memory) {
        this.state = state;
        this.memory = memory;
    }

    /** Notes what a board is now; nothing has run yet. */
    static PowerOn of(Board board, RamFile ram) {
        MachineState state = board.state();
        try (Memfd file = Memfd.create("queztl-power-on", ram.bytes());
                HostFile content = ram.open()) {
            HostFile memory = file.open();
            SparseCopy.copy(content, 0, ram.bytes(), memory);
            return new PowerOn(state, memory);
        }
    }

    /**
     * Loads the power-on state of a saved machine, for a board that is restored from it.
     *
     * @throws IOException if it is damaged or belongs to another machine; the message is the end of
     *     an error message
     * @throws IllegalArgumentException in those cases too
     */
    static PowerOn of(SavedPowerOn saved, Board board, RamFile ram) throws IOException {
        MachineState state = saved.state(board.parts.types());
        // What makes no sense shows now, not when the guest resets the machine.
        board.restore(state);
        MachineState whole = new MachineState(state.nanos(), board.parts.completed(state.parts()));
        return new PowerOn(whole, saved.memory(ram.bytes()));
    }

    MachineState state() {
        return state;
    }

    /** Drops the parts that the board has lost, and adds new ones, which must be untouched. */
    void follow(Board board) {
        MachineState before = state;
        state = new MachineState(before.nanos(), board.parts.completed(before.parts()));
    }

    HostFile memory() {
        return memory;
    }

    /** Adds it to a machine that is being saved. */
    void save(SavedMachine.Draft draft, Set<String> without) throws IOException {
        draft.powerOn(Board.without(without, state), memory);
    }

    /** Restores the board to its power-on state; it must be paused. */
    void restore(Board board, Consumer<LoadedLinux> amendment) {
        board.assigned.forEach(AssignedDevice::resetHardware);
        GuestMemory guest = board.memory;
        for (RamRegion region : guest.regions()) {
            // Also tells of translated code that is no longer there.
            guest.discard(region.guestPhysical(), region.bytes());
        }
        // Not by the file behind RAM, which is not what RAM shows after a restore.
        MemorySegment ram = guest.ram();
        SparseCopy.read(
                memory,
                0,
                ram.byteSize(),
                (at, pages) -> MemorySegment.copy(pages, 0, ram, at, pages.byteSize()));
        if (LoadedLinux.in(guest) instanceof LoadedLinux linux) {
            amendment.accept(linux);
            if (board.identity.uuid() instanceof UUID uuid) {
                // The memory may be that of another VM's power-on.
                Smbios.write(guest, uuid);
            }
        }
        board.reset(state);
    }

    @Override
    public void close() {
        memory.close();
    }
}
