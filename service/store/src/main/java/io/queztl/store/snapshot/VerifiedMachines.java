package io.queztl.store.snapshot;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.BootClock;
import io.queztl.linux.DataMap;
import io.queztl.linux.Log;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Verifies the checksums of saved machines, once for each start of the host and again if a file has
 * changed. Disks are left out. A note lists the last machines that have passed, one on each line;
 * losing it costs only time.
 */
public final class VerifiedMachines {
    private static final int MOST_SNAPSHOTS = 64;

    private VerifiedMachines() {}

    /** Returns whether an entry of the boot cache is intact. */
    public static boolean isEntryWhole(SavedMachine machine, Path folder) {
        return isWhole(
                machine, folder, "unix:ino,size,ctime", folder.resolveSibling("verified"), 1);
    }

    /**
     * Checks a snapshot before a guest runs from it.
     *
     * @throws VmException if it is damaged
     */
    public static void requireWhole(Path snapshot, Home home) {
        SavedMachine machine = SavedMachine.in(snapshot);
        SnapshotStore.Place before = SnapshotStore.Place.of(snapshot);
        Path note = CacheFolder.of(home).root().resolve(".verified");
        // Each restore links the files, which changes their ctime.
        if (isWhole(
                machine, snapshot, "unix:dev,ino,size,lastModifiedTime", note, MOST_SNAPSHOTS)) {
            return;
        }
        List<String> faults = machine.faults(0, List.of());
        boolean replaced =
                faults.isEmpty() || !Objects.equals(before, SnapshotStore.Place.of(snapshot));
        throw machine.unusable(
                new IOException(
                        replaced
                                ? "it was replaced while it was being read; try again"
                                : faults.getFirst()));
    }

    private static boolean isWhole(
            SavedMachine machine, Path folder, String attributes, Path note, int most) {
        String stamp;
        List<String> passed;
        try {
            stamp = stamp(folder, attributes);
            passed =
                    new ArrayList<>(
                            Files.exists(note)
                                    ? Files.readString(note, StandardCharsets.ISO_8859_1)
                                            .lines()
                                            .toList()
                                    : List.of());
        } catch (IOException e) {
            return machine.isWhole();
        }
        if (passed.contains(stamp)) {
            return true;
        }
        if (!machine.isWhole()) {
            return false;
        }
        passed.addFirst(stamp);
        try {
            Files.write(
                    note,
                    passed.subList(0, Math.min(most, passed.size())),
                    StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            Log.debug(VerifiedMachines.class, "the note of a verified machine", e);
        }
        return true;
    }

    private static String stamp(Path folder, String attributes) throws IOException {
        StringBuilder stamp = new StringBuilder().append(BootClock.bootId());
        String[] names = Objects.requireNonNullElse(folder.toFile().list(), new String[0]);
        for (String name : new TreeSet<>(List.of(names))) {
            Path file = folder.resolve(name);
            if (!name.startsWith("disk") && !DataMap.isMap(file)) {
                stamp.append(' ')
                        .append(name)
                        .append(new TreeMap<>(Files.readAttributes(file, attributes)));
            }
        }
        return stamp.toString();
    }
}
