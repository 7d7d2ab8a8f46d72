package io.queztl.vmm.snapshot;

import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The power-on state of a saved machine that restarts when its guest resets it: the file {@code
 * power-on} with the states, and {@code power-on.memory} with the memory that boots it. It is
 * identical in all snapshots of a machine.
 */
public final class SavedPowerOn {
    /** What both files begin with. */
    static final String NAME = "power-on";

    private final Path states;
    private final Path memory;

    private SavedPowerOn(Path folder) {
        states = folder.resolve(NAME);
        memory = folder.resolve(NAME + ".memory");
    }

    /** That of a machine saved in a folder, which need not have one. */
    static SavedPowerOn in(Path folder) {
        return new SavedPowerOn(folder);
    }

    boolean exists() {
        return Files.exists(states);
    }

    /**
     * Writes it.
     *
     * @param durable as for {@link SavedMachine#write(Path, boolean)}
     * @throws IOException if the host has no room for it
     */
    void write(MachineState state, HostFile content, boolean durable) throws IOException {
        int checksum = MemoryFile.write(memory, content, durable);
        // Last: without it there is none.
        StateFile.write(states, state, checksum, 0, durable);
    }

    /** Copies the power-on state into another folder. */
    void copyTo(Path folder) throws IOException {
        SavedPowerOn copy = new SavedPowerOn(folder);
        try (HostFile content = HostFile.open(memory.toString(), true)) {
            MemoryFile.write(copy.memory, content, true);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        StateFile.merge(states, copy.states);
    }

    /**
     * Reads the states.
     *
     * @param types what the state of each part is to be
     * @throws IOException if they cannot be used, with the end of an error message
     */
    public MachineState state(Map<String, Class<? extends Record>> types) throws IOException {
        try {
            return StateFile.read(states, types);
        } catch (IOException e) {
            throw SavedMachine.fault(states, e);
        }
    }

    /**
     * Opens the memory, for the caller to close.
     *
     * @param bytes what the machine has
     * @throws IOException if it is missing or of another machine, with the end of an error message
     */
    public HostFile memory(long bytes) throws IOException {
        try {
            HostFile file = HostFile.open(memory.toString(), true);
            if (file.length() == bytes) {
                return file;
            }
            file.close();
        } catch (LinuxException e) {
            throw SavedMachine.fault(memory, e);
        }
        throw SavedMachine.fault(memory, new IOException("it belongs to another VM"));
    }

    /**
     * Reads all of it and compares the checksums.
     *
     * @throws IOException if something is wrong, with the end of an error message
     */
    void check() throws IOException {
        int stated;
        try {
            stated = StateFile.check(states);
        } catch (IOException e) {
            throw SavedMachine.fault(states, e);
        }
        try (HostFile file = HostFile.open(memory.toString(), true)) {
            MemoryChecksum checksum = new MemoryChecksum();
            SparseCopy.read(file, 0, file.length(), checksum);
            if (checksum.value() == stated) {
                return;
            }
        } catch (LinuxException e) {
            throw SavedMachine.fault(memory, e);
        }
        throw SavedMachine.fault(memory, new IOException("it is damaged: its checksum is wrong"));
    }
}
