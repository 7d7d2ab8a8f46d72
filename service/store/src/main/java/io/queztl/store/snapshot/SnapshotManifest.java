package io.queztl.store.snapshot;

import io.queztl.api.RestoreOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.NodeLayout;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.StoredVm;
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
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The description of a snapshot, in {@code snapshot.json} ({@code docs/formats/snapshot.md}).
 *
 * @param vm the name that the VM had
 * @param vmId the VM's id; empty for a transient VM, and null up to 0.5.0
 * @param queztl the version that took the snapshot; null if it is not recorded
 * @param piped whether the agent carries the streams of the guest's command
 * @param spec the VM, including the values that were chosen at random
 * @param image the metadata files of the guest's OCI image by name, which a restored VM needs to
 *     boot again; empty for other guests and in older snapshots
 * @param trusted whether a restored VM may boot the kernel and initrd files that the spec names. An
 *     imported snapshot could otherwise have any file of the host loaded into its guest.
 */
public record SnapshotManifest(
        String vm,
        @Nullable String vmId,
        Instant taken,
        @Nullable String queztl,
        boolean piped,
        VmSpec spec,
        Map<String, String> image,
        boolean trusted) {
    /** The version of the format. */
    public static final long VERSION = 1;

    /** The largest manifest that is read or written, in bytes. */
    public static final long MAX_BYTES = 32 << 20;

    private static final String FILE = "snapshot.json";
    private static final String DISKS = "diskChecksums";

    /** The last member: the CRC32C of the text before it. The oldest snapshots lack it. */
    private static final String CHECKSUM = ",\"crc32c\":";

    /**
     * Writes the manifest into the folder of a snapshot.
     *
     * @param disks from {@link DiskChecksums}; empty for a temporary snapshot
     */
    public void write(Path folder, Map<String, Long> disks, Home home) throws IOException {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("version", VERSION);
        members.put("vm", vm);
        if (vmId != null) {
            members.put("vmId", vmId);
        }
        members.put("taken", taken.toString());
        if (queztl != null) {
            members.put("queztl", queztl);
        }
        members.put("piped", piped);
        members.put("spec", VmSpecJson.members(spec, home));
        if (!image.isEmpty()) {
            members.put("image", image);
        }
        if (trusted) {
            members.put("trusted", true);
        }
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

    /** Returns the checksums of a snapshot's disk files by name; empty if none can be read. */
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

    /**
     * Reads the manifest of a snapshot.
     *
     * @throws CommandException if it is damaged, or has a newer format
     */
    public static SnapshotManifest read(Path folder, Home home) {
        Path file = folder.resolve(FILE);
        try {
            if (Files.size(file) > MAX_BYTES) {
                throw unusable(folder, "its description is too long");
            }
            return parse(folder, Files.readString(file), home);
        } catch (NoSuchFileException e) {
            throw unusable(folder, FILE + " is missing");
        } catch (IOException | Json.SyntaxException | DateTimeParseException e) {
            throw unusable(folder, "%s is invalid: %s".formatted(FILE, e.getMessage()));
        }
    }

    /**
     * Reads the manifest, and checks that the files of state, memory and disks exist.
     *
     * @throws CommandException if the snapshot is damaged
     */
    public static SnapshotManifest readComplete(Path folder, Home home) {
        SnapshotManifest manifest = read(folder, home);
        try {
            List<Path> files = new ArrayList<>(SavedMachine.in(folder).memoryFiles());
            for (String name : diskChecksums(folder).keySet()) {
                if (name.matches("[\\w.]+")) {
                    files.add(folder.resolve(name));
                }
            }
            for (Path file : files) {
                if (!Files.isRegularFile(file) || Files.size(file) == 0) {
                    throw unusable(
                            folder, "'%s' is missing or empty".formatted(file.getFileName()));
                }
            }
        } catch (IOException e) {
            throw unusable(folder, Reasons.of(e));
        }
        return manifest;
    }

    private static SnapshotManifest parse(Path folder, String text, Home home)
            throws Json.SyntaxException {
        int end = text.lastIndexOf(CHECKSUM);
        if (end >= 0 && !text.startsWith(CHECKSUM + checksum(text.substring(0, end)) + "}", end)) {
            throw unusable(folder, FILE + " is damaged: its checksum is wrong");
        }
        if (!(Json.parse(text) instanceof Map<?, ?> members)) {
            throw unusable(folder, FILE + " is not a JSON object");
        }
        Object version = members.get("version");
        if (!Objects.equals(version, VERSION)) {
            throw unusable(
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
                throw unusable(folder, FILE + " has control characters in a name");
            }
            Map<String, String> image = new TreeMap<>();
            if (members.get("image") instanceof Map<?, ?> files) {
                for (Map.Entry<?, ?> file : files.entrySet()) {
                    image.put(String.valueOf(file.getKey()), String.valueOf(file.getValue()));
                }
            }
            return new SnapshotManifest(
                    vm,
                    members.get("vmId") instanceof String id && id.matches("\\w{0,64}") ? id : null,
                    Instant.parse(taken),
                    queztl,
                    piped,
                    spec(folder, spec, home),
                    image,
                    Boolean.TRUE.equals(members.get("trusted")));
        }
        throw unusable(folder, FILE + " lacks a required field");
    }

    private static VmSpec spec(Path folder, Map<?, ?> members, Home home) {
        try {
            return VmSpecJson.read(members, FILE, home);
        } catch (CommandException e) {
            throw unusable(folder, String.valueOf(e.getMessage()).replaceFirst("[.]$", ""));
        }
    }

    /**
     * Reads and verifies all files of a snapshot.
     *
     * @return an error message for each fault; empty if the snapshot can be restored
     */
    public static List<String> faults(Path folder, Home home) {
        VmSpec spec;
        try {
            spec = read(folder, home).spec();
        } catch (CommandException e) {
            return List.of(String.valueOf(e.getMessage()));
        }
        List<String> faults =
                SavedMachine.in(folder).faults(spec.mostMemory(), spec.devices(DiskConfig.class));
        if (faults.isEmpty()) {
            faults = DiskChecksums.faults(folder, diskChecksums(folder));
        }
        return faults.stream()
                .map(fault -> String.valueOf(unusable(folder, fault).getMessage()))
                .toList();
    }

    /**
     * Returns whether a snapshot holds changes over the files of an older one.
     *
     * @throws IOException if it is damaged
     */
    public static boolean isIncremental(Path folder) throws IOException {
        return SavedMachine.in(folder).memoryFiles().size() > 1;
    }

    /**
     * Writes an incremental snapshot as a full one.
     *
     * @param to the new folder, which must not exist
     */
    public static void merge(Path folder, Path to, Home home)
            throws IOException, InterruptedException {
        SnapshotManifest manifest = read(folder, home);
        // New checksums over damaged data would hide the damage.
        List<String> faults = DiskChecksums.faults(folder, diskChecksums(folder));
        if (!faults.isEmpty()) {
            throw new IOException(faults.getFirst());
        }
        SavedMachine.in(folder).merge(to);
        manifest.write(to, DiskChecksums.of(to, folder, diskChecksums(folder)), home);
    }

    private static CommandException unusable(Path folder, String reason) {
        return new CommandException(
                ErrorCode.BAD_IMAGE,
                "snapshot '%s' cannot be used: %s."
                        .formatted(folder.getFileName(), reason.replaceAll("\\p{Cc}", "?")));
    }

    /** Sets whether an unpublished snapshot is {@link #trusted}, whatever its manifest claims. */
    public static void setTrusted(Path folder, boolean trusted, Home home) throws IOException {
        SnapshotManifest old = read(folder, home);
        if (old.trusted != trusted) {
            new SnapshotManifest(
                            old.vm,
                            old.vmId,
                            old.taken,
                            old.queztl,
                            old.piped,
                            old.spec,
                            old.image,
                            trusted)
                    .write(folder, diskChecksums(folder), home);
        }
    }

    /**
     * Returns whether the snapshot was taken of a VM. Without an id, that is the VM with its name,
     * if it existed at the time.
     */
    public boolean isOf(StoredVm candidate) {
        return vmId == null
                ? vm.equals(candidate.name())
                        && candidate.metadata().created().getEpochSecond() <= taken.getEpochSecond()
                : vmId.equals(candidate.id());
    }

    /** Returns the manifest with the ports and the accelerator that a restored VM gets. */
    public SnapshotManifest with(RestoreOptions options) {
        VmSpec changed = RestoredPorts.choose(spec, options.ports());
        if (options.nodes() != null) {
            changed =
                    changed.toBuilder()
                            .nodes(NodeLayout.restoredOn(spec.nodes(), options.nodes()))
                            .build();
        }
        if (options.accelerator() != null) {
            changed = changed.restoredUnder(options.accelerator());
        }
        return new SnapshotManifest(vm, vmId, taken, queztl, piped, changed, image, trusted);
    }

    /**
     * Returns the spec of a transient VM that resumes from the snapshot.
     *
     * @param folder of the snapshot
     * @param name of the VM, or null
     */
    public VmSpec restored(Path folder, @Nullable String name) {
        return spec.with(name, new Guest.Saved(folder, spec.guest(), piped, null), spec.devices());
    }

    /** Returns the spec of a transient fork, which can run beside the saved VM and other forks. */
    public VmSpec forked(Path folder, String name) {
        List<DeviceConfig> devices = CloneIdentity.devices(spec);
        String script = CloneIdentity.script(name, spec, devices);
        return spec.with(name, new Guest.Saved(folder, spec.guest(), piped, script), devices);
    }
}
