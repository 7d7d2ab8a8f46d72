package io.queztl.store.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.transfer.Content;
import io.queztl.store.vm.VmFile;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Describes one backup. Its file is written last, and commits the backup.
 *
 * @param id of the VM or the cluster
 * @param state see {@link BackupInfo}
 * @param vm null for a cluster
 * @param configuration networks, and what else the backup has of its cluster, as JSON text
 * @param packs the size of each pack that it uses
 * @param schedule the name of the schedule that has taken it, if any
 * @param scheduleId see {@link BackupInfo}
 */
public record Manifest(
        String id,
        Instant taken,
        String state,
        @Nullable Vm vm,
        String configuration,
        Map<String, Long> packs,
        long addedBytes,
        @Nullable String schedule,
        @Nullable String scheduleId) {
    /**
     * A VM.
     *
     * @param spec its description; paths in its folder are relative
     * @param contents the unchanging files, by their paths in that folder
     * @param volumesCreated tells its volumes from others of the same names; empty in old backups
     */
    public record Vm(
            String name,
            VmMetadata metadata,
            String spec,
            List<Part> parts,
            List<Folder> folders,
            Map<String, Fixed> contents,
            List<Supply> supplies,
            Map<String, Instant> volumesCreated) {
        /** Returns the sorted names of its volumes. */
        public List<String> volumes() {
            Stream<String> disks =
                    parts.stream()
                            .map(each -> each.part().target())
                            .filter(target -> target.kind() == Checkpoint.Kind.VOLUME)
                            .map(Checkpoint.Target::name);
            return Stream.concat(disks, folders.stream().map(Folder::name)).sorted().toList();
        }

        Stream<ChunkStream> changing() {
            return Stream.concat(
                    parts.stream().map(Part::data), folders.stream().map(Folder::data));
        }

        Stream<Fixed> fixed() {
            return Stream.concat(
                    contents.values().stream(),
                    supplies.stream().flatMap(each -> each.files().values().stream()));
        }

        List<ChunkStream> streams() {
            return Stream.concat(changing(), fixed().map(Fixed::data)).toList();
        }
    }

    /** A disk, or a file that changes. */
    public record Part(Checkpoint.Part part, ChunkStream data) {}

    /**
     * A folder volume.
     *
     * @param indexed its files can be found without reading their data
     */
    public record Folder(
            String name, Map<String, String> labels, ChunkStream data, boolean indexed) {}

    /** A file that does not change. */
    public record Fixed(Content content, long size, boolean executable, ChunkStream data) {}

    /** A kernel, firmware or image, which a node stores for all its VMs. */
    public record Supply(String kind, String name, String digest, Map<String, Fixed> files) {}

    List<ChunkStream> streams() {
        return vm == null ? List.of() : vm.streams();
    }

    BackupInfo info(String name, @Nullable String damage, boolean isProtected) {
        return new BackupInfo(
                name,
                vm == null ? null : vm.name(),
                id,
                taken,
                state,
                streams().stream().mapToLong(ChunkStream::bytes).sum(),
                addedBytes,
                damage,
                isProtected,
                schedule,
                vm == null ? List.of() : vm.volumes(),
                vm == null ? Map.of() : vm.metadata().labels(),
                scheduleId);
    }

    private static String sum(String json) {
        byte[] bytes = json.getBytes(StandardCharsets.UTF_8);
        return Chunk.hash(bytes, bytes.length) + "\n";
    }

    byte[] encode() {
        String json = VmFile.text(this);
        return (sum(json) + json).getBytes(StandardCharsets.UTF_8);
    }

    static Manifest decode(String text, String file) throws IOException {
        String json = text.substring(text.indexOf('\n') + 1);
        if (!text.startsWith(sum(json))) {
            throw new DamagedBackupException(file + " has a wrong checksum");
        }
        return VmFile.parse(json, file, Manifest.class);
    }
}
