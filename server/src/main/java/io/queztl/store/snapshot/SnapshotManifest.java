package io.queztl.store.snapshot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.json.Json;
import io.queztl.linux.DurableFiles;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What a snapshot says of itself, in {@code snapshot.json}; {@code docs/formats/snapshot.md}.
 *
 * @param vm what the VM was called
 * @param taken when
 * @param queztl the version that took it; null if that is not known
 * @param piped its command has pipes, which the agent carries
 * @param spec the VM, with all that was left to chance
 */
public record SnapshotManifest(
        String vm, Instant taken, @Nullable String queztl, boolean piped, VmSpec spec) {
    private static final String FILE = "snapshot.json";
    private static final long VERSION = 1;
    private static final String DISKS = "diskChecksums";

    /** The last member: the CRC32C of the text before it. The first snapshots had none. */
    private static final String CHECKSUM = ",\"crc32c\":";

    /** The most that is read of the file. */
    public static final long MAX_BYTES = 32 << 20;

    /**
     * Writes it into the folder of a snapshot.
     *
     * @param disks as {@link DiskChecksums} has them; empty for a snapshot that is not kept
     */
    public void write(Path folder, Map<String, Long> disks) throws IOException {
        Map<String, @Nullable Object> members = members();
        members.put(DISKS, disks);
        String text = Json.write(members).replaceFirst("}$", "");
        byte[] bytes =
                "%s%s%d}\n"
                        .formatted(text, CHECKSUM, checksum(text))
                        .getBytes(StandardCharsets.UTF_8);
        if (bytes.length > MAX_BYTES) {
            throw new IOException("its description exceeds 32 MiB");
        }
        DurableFiles.write(folder.resolve(FILE), bytes);
    }

    /** The checksums of a snapshot's disk files by name; empty if it has none, or is unreadable. */
    public static Map<String, Long> diskChecksums(Path folder) {
        Map<String, Long> sums = new LinkedHashMap<>();
        try {
            if (Json.parse(Files.readString(folder.resolve(FILE))) instanceof Map<?, ?> members
                    && members.get(DISKS) instanceof Map<?, ?> disks) {
                disks.forEach((name, sum) ->
                        sums.put(String.valueOf(name), sum instanceof Long n ? n : -1L));
            }
        } catch (IOException | Json.SyntaxException e) {
            // read() reports it.
        }
        return sums;
    }

    private static long checksum(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.UTF_8));
        return crc.getValue();
    }

    /** The members of the object that is in the file. */
    public Map<String, @Nullable Object> members() {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("version", VERSION);
        members.put("vm", vm);
        members.put("taken", taken.toString());
        if (queztl != null) {
            members.put("queztl", queztl);
        }
        members.put("piped", piped);
        members.put("spec", VmSpecJson.members(spec));
        return members;
    }

    /**
     * Reads that of a snapshot.
     *
     * @throws CommandException if it makes no sense, or is of a newer Queztl
     */
    public static SnapshotManifest read(Path folder) {
        Path file = folder.resolve(FILE);
        try {
            if (Files.size(file) > MAX_BYTES) {
                throw wrong(folder, "its description is too long");
            }
            return parse(folder, Files.readString(file));
        } catch (NoSuchFileException e) {
            throw wrong(folder, FILE + " is missing");
        } catch (IOException | Json.SyntaxException | DateTimeParseException e) {
            throw wrong(folder, "%s makes no sense: %s".formatted(FILE, e.getMessage()));
        }
    }

    /**
     * The same for a list: it also looks whether state, memory and disks are there, but reads none.
     *
     * @throws CommandException if it is damaged
     */
    public static SnapshotManifest listed(Path folder) {
        SnapshotManifest snapshot = read(folder);
        try {
            List<Path> files = new ArrayList<>(SavedMachine.in(folder).memoryFiles());
            for (String name : diskChecksums(folder).keySet()) {
                if (name.matches("[\\w.]+")) {
                    files.add(folder.resolve(name));
                }
            }
            for (Path file : files) {
                if (!Files.isRegularFile(file) || Files.size(file) == 0) {
                    throw wrong(folder, "'%s' is missing or empty".formatted(file.getFileName()));
                }
            }
        } catch (IOException e) {
            throw wrong(folder, CacheFolder.reason(e));
        }
        return snapshot;
    }

    private static SnapshotManifest parse(Path folder, String text) throws Json.SyntaxException {
        int end = text.lastIndexOf(CHECKSUM);
        if (end >= 0 && !text.startsWith(CHECKSUM + checksum(text.substring(0, end)) + "}", end)) {
            throw wrong(folder, FILE + " is damaged: its checksum is wrong");
        }
        if (!(Json.parse(text) instanceof Map<?, ?> members)) {
            throw wrong(folder, FILE + " has no object");
        }
        Object version = members.get("version");
        if (!Objects.equals(version, VERSION)) {
            throw wrong(
                    folder,
                    "it has format version %s, this Queztl knows %d".formatted(version, VERSION));
        }
        if (members.get("vm") instanceof String vm
                && members.get("taken") instanceof String taken
                && members.get("piped") instanceof Boolean piped
                && members.get("spec") instanceof Map<?, ?> spec) {
            String queztl = members.get("queztl") instanceof String known ? known : null;
            if (vm.chars().anyMatch(Character::isISOControl)
                    || queztl != null && queztl.chars().anyMatch(Character::isISOControl)) {
                throw wrong(folder, FILE + " has control characters in a name");
            }
            return new SnapshotManifest(
                    vm, Instant.parse(taken), queztl, piped, spec(folder, spec));
        }
        throw wrong(folder, FILE + " lacks a part");
    }

    private static VmSpec spec(Path folder, Map<?, ?> members) {
        try {
            return VmSpecJson.read(Json.write(members), FILE);
        } catch (CommandException e) {
            throw wrong(folder, String.valueOf(e.getMessage()).replaceFirst("[.]$", ""));
        }
    }

    /**
     * Reads all of a snapshot and says what is wrong with it.
     *
     * @return a sentence for each fault; none if it can be restored
     */
    public static List<String> faults(Path folder) {
        VmSpec spec;
        try {
            spec = read(folder).spec();
        } catch (CommandException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
        List<String> faults =
                SavedMachine.in(folder).faults(spec.mostMemory(), spec.devices(DiskConfig.class));
        if (faults.isEmpty()) {
            faults = DiskChecksums.faults(folder, diskChecksums(folder));
        }
        return faults.stream()
                .map(fault -> String.valueOf(wrong(folder, fault).getMessage()))
                .toList();
    }

    /**
     * Whether a snapshot has changes over what an older one had.
     *
     * @throws IOException if it is damaged
     */
    public static boolean changed(Path folder) throws IOException {
        return SavedMachine.in(folder).memoryFiles().size() > 1;
    }

    /**
     * Writes the same snapshot with all changes in one.
     *
     * @param to made here; it must not exist
     */
    public static void merge(Path folder, Path to) throws IOException, InterruptedException {
        SnapshotManifest same = read(folder);
        // New checksums over damaged data would hide the damage.
        List<String> faults = DiskChecksums.faults(folder, diskChecksums(folder));
        if (!faults.isEmpty()) {
            throw new IOException(faults.getFirst());
        }
        SavedMachine.in(folder).merge(to);
        same.write(to, DiskChecksums.of(to, folder, diskChecksums(folder)));
    }

    private static CommandException wrong(Path folder, String reason) {
        return new CommandException(
                ErrorCode.BAD_IMAGE,
                "the snapshot %s cannot be used: %s."
                        .formatted(folder.getFileName(), reason.replaceAll("\\p{Cc}", "?")));
    }

    /**
     * The VM that goes on from there.
     *
     * @param folder of the snapshot
     * @param name of the VM, or null
     */
    public VmSpec restored(Path folder, @Nullable String name) {
        return restored(folder, name, spec.devices(), null);
    }

    /** The same for one that can run beside the VM that was saved, and beside others like it. */
    public VmSpec copied(Path folder, String name) {
        CloneIdentity own = CloneIdentity.of(spec, name);
        return restored(folder, name, own.devices(), own.script());
    }

    private VmSpec restored(
            Path folder,
            @Nullable String name,
            List<DeviceConfig> devices,
            @Nullable String script) {
        return spec.with(name, new Guest.Saved(folder, spec.guest(), piped, script), devices);
    }
}
