package io.queztl.vmm.snapshot;

import io.queztl.images.disk.Images;
import io.queztl.linux.DataMap;
import io.queztl.linux.HostFile;
import io.queztl.machine.compute.ComputeService;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.memory.Backing;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A machine that was put down: a folder with its states, its memory and its disks. */
public final class SavedMachine {
    private static final String STATE = "state";

    private final Path folder;

    /** Which folder that was when the memory was opened: another one may take its name. */
    private @Nullable Object opened;

    private SavedMachine(Path folder) {
        this.folder = folder;
    }

    /**
     * Begins to save a machine.
     *
     * @param folder made here; it must not exist
     * @param durable have the files on the disk when it is complete, whatever happens to the host
     */
    public static Draft write(Path folder, boolean durable) throws IOException {
        // Guest memory is private, so other users get no access.
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        return new Draft(folder, durable);
    }

    /**
     * Begins to save what has changed since a machine was saved. Files of that one get a name in
     * the new folder, too, and so it may be deleted. If the host cannot do that, if its memory is
     * damaged, or if there are too many changes of changes already, everything will be saved.
     *
     * @param folder made here; it must not exist
     * @param earlier a state that the machine has had; it was complete then
     */
    public static Draft write(Path folder, SavedMachine earlier) throws IOException {
        Draft draft = write(folder, true);
        try {
            int changes = earlier.changes();
            if (changes < StateFile.MAX_CHANGES) {
                for (String name : earlier.shared()) {
                    Files.createLink(folder.resolve(name), earlier.folder.resolve(name));
                    DataMap.copy(earlier.folder.resolve(name), folder.resolve(name));
                }
                SavedMemory.open(folder, changes).close();
                draft.changes = changes + 1;
            }
        } catch (IOException | UnsupportedOperationException e) {
            draft.deleteFiles();
        }
        return draft;
    }

    /**
     * Saves this machine again with all incremental changes merged: its memory, and each disk's
     * changes relative to its lowest backing file.
     *
     * @param to created here; it must not exist
     * @throws IOException if something is missing or damaged, or the host is out of space
     */
    public void merge(Path to) throws IOException, InterruptedException {
        int changes = changes();
        List<Integer> disks =
                shared().stream()
                        .filter(name -> name.matches("disk\\d+\\.qcow2"))
                        .map(name -> Integer.valueOf(name.replaceAll("disk|[.]qcow2", "")))
                        .toList();
        try (Draft draft = write(to, true)) {
            try (SavedMemory memory = SavedMemory.open(folder, changes)) {
                MemoryFile.write(to.resolve(SavedMemory.name(0)), memory);
            }
            for (int disk : disks) {
                Images.merge(folder.resolve(diskName(disk, changes)), draft.disk(disk));
            }
            SavedPowerOn powerOn = SavedPowerOn.in(folder);
            if (powerOn.exists()) {
                powerOn.copyTo(to);
            }
            new SavedGpu(folder).copyTo(to);
            StateFile.merge(folder.resolve(STATE), to.resolve(STATE));
            draft.complete = true;
        }
    }

    /** What those that are saved later have in common with this one. */
    private List<String> shared() throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches("(memory|disk|" + SavedPowerOn.NAME + ").*"))
                    .toList();
        }
    }

    /** One that is being written. If it is closed before it is complete, it is deleted. */
    public static final class Draft implements AutoCloseable {
        private final Path folder;
        private final boolean durable;

        /** How many files of changes the memory will have, and each disk. */
        private int changes;

        private int checksum;
        private boolean complete;
        private volatile boolean givenUp;

        private Draft(Path folder, boolean durable) {
            this.folder = folder;
            this.durable = durable;
        }

        /**
         * Writes the memory.
         *
         * @param memory does not change meanwhile
         */
        public void memory(HostFile memory) throws IOException {
            Path file = folder.resolve(SavedMemory.name(changes));
            if (changes == 0) {
                checksum = MemoryFile.write(file, memory, durable, () -> givenUp);
            } else {
                try (SavedMemory earlier = SavedMemory.open(folder, changes - 1)) {
                    checksum = MemoryChanges.write(file, memory, earlier, () -> givenUp);
                }
            }
        }

        /** Returns an empty file without a name, on the snapshot's file system. */
        public HostFile scratchFile() throws IOException {
            Path file = Files.createFile(folder.resolve("scratch"));
            try {
                return HostFile.open(file.toString(), false);
            } finally {
                Files.delete(file);
            }
        }

        /** Writes the state of the GPU, which is at rest. */
        public void gpu(ComputeService gpu) throws IOException {
            new SavedGpu(folder).write(gpu);
        }

        /** Abandons the save: the thread that writes the memory stops soon. Any thread may call. */
        public void giveUp() {
            givenUp = true;
        }

        /** Where the copy of a disk goes, a qcow2. */
        public Path disk(int index) {
            return folder.resolve(diskName(index, changes));
        }

        /** The copy of the disk as it was earlier, if only changes are to be saved; else null. */
        public @Nullable Path earlierDisk(int index) {
            return changes == 0 ? null : folder.resolve(diskName(index, changes - 1));
        }

        /**
         * Writes what a reset brings the machine back to, unless an earlier one has it already.
         *
         * @param memory does not change meanwhile
         */
        public void powerOn(MachineState state, HostFile memory) throws IOException {
            SavedPowerOn powerOn = SavedPowerOn.in(folder);
            if (!powerOn.exists()) {
                powerOn.write(state, memory, durable);
            }
        }

        /** Writes the states, when everything else is there. */
        public void complete(MachineState state) throws IOException {
            if (durable) {
                new SavedGpu(folder).force();
            }
            StateFile.write(folder.resolve(STATE), state, checksum, changes, durable);
            complete = true;
        }

        @Override
        public void close() throws IOException {
            if (!complete) {
                deleteFiles();
                Files.delete(folder);
            }
        }

        private void deleteFiles() throws IOException {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
                for (Path file : files) {
                    Files.delete(file);
                }
            }
        }
    }

    private static String diskName(int index, int change) {
        return change == 0
                ? "disk%d.qcow2".formatted(index)
                : "disk%d.%d.qcow2".formatted(index, change);
    }

    /** How many files of changes the memory has, and each disk. */
    private int changes() throws IOException {
        Path file = folder.resolve(STATE);
        try {
            return StateFile.changes(file);
        } catch (IOException e) {
            throw fault(file, e);
        }
    }

    /** One that {@link #write} has written; nothing is read yet. */
    public static SavedMachine in(Path folder) {
        return new SavedMachine(folder);
    }

    /**
     * Opens the memory for the machine that is restored from this snapshot.
     *
     * @throws IOException if it cannot be used; the message is the end of an error message
     */
    public Backing memory() throws IOException {
        opened = identity();
        return SavedMemory.open(folder, changes()).backing();
    }

    /** Returns the folder's identity; null if the folder is gone or cannot be identified. */
    private @Nullable Object identity() {
        try {
            BasicFileAttributes found = Files.readAttributes(folder, BasicFileAttributes.class);
            Object key = found.fileKey();
            return key == null ? null : List.of(key, found.creationTime());
        } catch (IOException e) {
            return null;
        }
    }

    /**
     * Returns the memory files, from the lowest to this snapshot's own; the lower ones were written
     * for earlier snapshots.
     *
     * @throws IOException if they cannot be determined; the message is the end of an error message
     */
    public List<Path> memoryFiles() throws IOException {
        return IntStream.rangeClosed(0, changes())
                .mapToObj(SavedMemory::name)
                .map(folder::resolve)
                .toList();
    }

    /** Whether the machine had a part of that name. */
    public boolean hasPart(String name) throws IOException {
        return StateFile.find(folder.resolve(STATE), name) != null;
    }

    /**
     * Reads the state of the first vCPU alone.
     *
     * @throws IOException if it is missing or damaged
     */
    public CpuState firstCpu() throws IOException {
        ByteBuffer state = StateFile.find(folder.resolve(STATE), "cpu0");
        if (state == null) {
            throw new IOException("it has no vCPU");
        }
        try {
            return StateBinder.record(CpuState.class, StateReader.read(state));
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new IOException("it is invalid: " + e.getMessage(), e);
        }
    }

    /**
     * Reads the states.
     *
     * @param types what the state of each part is to be
     * @throws IOException if they cannot be read, with an error message if they are damaged or of
     *     another machine than the memory
     */
    public MachineState state(Map<String, Class<? extends Record>> types) throws IOException {
        MachineState state = StateFile.read(folder.resolve(STATE), types);
        Object now = identity();
        if (opened != null && now != null && !opened.equals(now)) {
            throw new IOException("it was replaced while it was being read; try again");
        }
        return state;
    }

    /**
     * Restores the GPU.
     *
     * @throws IOException if its file cannot be used; the message is the end of an error message
     */
    public void gpu(ComputeService gpu) throws IOException {
        new SavedGpu(folder).load(gpu);
    }

    /** What a reset brings the machine back to; null if that ends it. */
    public @Nullable SavedPowerOn powerOn() {
        SavedPowerOn powerOn = SavedPowerOn.in(folder);
        return powerOn.exists() ? powerOn : null;
    }

    /**
     * Whether a saved machine has a copy of such a disk. What is on a server and read-only stays
     * there: its guest has changed nothing.
     */
    public static boolean has(DiskConfig disk) {
        return !disk.format().remote() || !disk.readOnly();
    }

    /**
     * Creates a disk for one machine that is restored from this snapshot, as an overlay of the
     * saved disk.
     *
     * @param index of the disk in configuration order, starting at 0
     * @param disk its configuration in the saved machine
     * @param file created here; it may be deleted once the machine is built
     * @return the configuration to use in place of {@code disk}
     * @throws IOException if it cannot be created, with a message for the user if the saved disk is
     *     damaged
     */
    public DiskConfig disk(int index, DiskConfig disk, Path file) throws IOException {
        if (!has(disk)) {
            return disk;
        }
        int changes;
        try {
            changes = changes();
        } catch (IOException e) {
            throw unusable(e);
        }
        Images.createOverlay(file, folder.resolve(diskName(index, changes)));
        return disk.overlaid(file.toString());
    }

    /**
     * Returns the qcow2 file with a disk's saved content.
     *
     * @param index of the disk in configuration order, starting at 0
     * @throws IOException if it cannot be determined; the message is the end of an error message
     */
    public Path diskFile(int index) throws IOException {
        return folder.resolve(diskName(index, changes()));
    }

    /** Reads states and memory and compares their checksums, but not what the states say. */
    public boolean isWhole() {
        try (SavedMemory memory = SavedMemory.open(folder, changes())) {
            SavedPowerOn powerOn = powerOn();
            if (powerOn != null) {
                powerOn.check();
            }
            new SavedGpu(folder).check();
            return StateFile.memory(folder.resolve(STATE)) == memory.checksum();
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns the devices for one machine that is restored from this snapshot, with each disk
     * replaced by {@link #disk}.
     *
     * @param devices those of the saved machine
     * @param overlays a folder for the machine's disk writes; it may be deleted once the machine is
     *     built
     * @throws IOException if a disk cannot be used, with a message for the user if it is damaged
     */
    public List<DeviceConfig> devices(List<DeviceConfig> devices, Path overlays)
            throws IOException {
        List<DeviceConfig> own = new ArrayList<>();
        int disks = 0;
        for (DeviceConfig device : devices) {
            if (device instanceof DiskConfig disk) {
                Path file = overlays.resolve("own%d.qcow2".formatted(disks));
                own.add(disk(disks++, disk, file));
            } else {
                own.add(device);
            }
        }
        return own;
    }

    /**
     * Reads all of it and says what is wrong, without a machine.
     *
     * @param memoryBytes the RAM that it has at least
     * @param disks in the order of the configuration
     * @return the ends of error messages; empty if nothing is wrong
     */
    public List<String> faults(long memoryBytes, List<DiskConfig> disks) {
        List<String> faults = new ArrayList<>();
        int changes;
        Integer stated = null;
        try {
            changes = changes();
        } catch (IOException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
        try {
            stated = StateFile.check(folder.resolve(STATE));
        } catch (IOException e) {
            faults.add(String.valueOf(fault(folder.resolve(STATE), e).getMessage()));
        }
        try (SavedMemory memory = SavedMemory.open(folder, changes)) {
            if (memory.length() < memoryBytes) {
                faults.add(
                        "cannot use 'memory': it has %d bytes instead of %d"
                                .formatted(memory.length(), memoryBytes));
            } else if (stated != null && stated != memory.checksum()) {
                faults.add("'memory' is damaged: its checksum is wrong");
            }
        } catch (IOException e) {
            faults.add(String.valueOf(e.getMessage()));
        }
        SavedPowerOn powerOn = powerOn();
        if (powerOn != null) {
            try {
                powerOn.check();
            } catch (IOException e) {
                faults.add(String.valueOf(e.getMessage()));
            }
        }
        try {
            new SavedGpu(folder).check();
        } catch (IOException e) {
            faults.add(String.valueOf(e.getMessage()));
        }
        for (int i = 0; i < disks.size(); i++) {
            if (has(disks.get(i))) {
                Path disk = folder.resolve(diskName(i, changes));
                try {
                    Images.checkCopy(disk);
                } catch (IOException e) {
                    faults.add(String.valueOf(fault(disk, e).getMessage()));
                }
            }
        }
        return faults;
    }

    /** What is wrong with a file, as the end of an error message. */
    static IOException fault(Path file, Exception e) {
        String name = String.valueOf(file.getFileName());
        return new IOException(
                Files.exists(file)
                        ? "cannot use '%s': %s".formatted(name, e.getMessage())
                        : "'%s' is missing".formatted(name),
                e);
    }

    /** That it cannot be restored. */
    public VmException unusable(Exception reason) {
        return new VmException(
                VmException.Code.HOST,
                "cannot restore the VM saved in %s: %s.".formatted(this, reason.getMessage()),
                reason);
    }

    /** Where it is. */
    @Override
    public String toString() {
        return folder.toString();
    }
}
