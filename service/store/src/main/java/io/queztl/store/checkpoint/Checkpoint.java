package io.queztl.store.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.MigratableImage;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.store.transfer.Content;
import io.queztl.store.vm.VmMetadata;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Describes one checkpoint: all that is needed to create a VM's folder, except the data.
 *
 * @param name the VM's
 * @param epoch of the VM, when the checkpoint was taken
 * @param sequence identifies it, and orders the checkpoints that have the same lineage, or none
 * @param taken it has all that the guest had written by then
 * @param spec the VM's description; paths in the VM's folder are relative
 * @param needsImage whether its boot needs the image of the image store
 * @param contents the unchanging files, by their paths in the folder
 * @param lineage null if it has passed through a Queztl that does not know lineages
 * @param journal null unless the VM was running, with mirrored disks
 */
public record Checkpoint(
        String name,
        long epoch,
        long sequence,
        Instant taken,
        VmMetadata metadata,
        String spec,
        boolean needsImage,
        Map<String, Content> contents,
        List<Part> parts,
        @Nullable Lineage lineage,
        @Nullable Mark journal) {
    /**
     * Where a journal continues a checkpoint.
     *
     * @param disks the numbers that its changes have for the parts, by {@link Target#key}
     */
    public record Mark(Position position, Map<String, Integer> disks) {}

    /** What a part is restored as. */
    public enum Kind {
        /** A file in the VM's folder. */
        FILE,
        /** A disk in the VM's folder. */
        DISK,
        /** The disk volume with the part's name. */
        VOLUME
    }

    /**
     * A disk or file whose data is kept in units.
     *
     * @param name its path in the VM's folder, unless its kind says otherwise
     * @param backing what the units that are not stored read as, relative to the part; null for
     *     zeros
     * @param labels those of a volume
     */
    public record Target(
            Kind kind,
            String name,
            ImageFormat format,
            UnlockedImage.@Nullable Backing backing,
            Map<String, String> labels) {
        /** Returns what identifies a part in successive checkpoints. */
        public String key() {
            return kind + ":" + name;
        }
    }

    /**
     * A target as of this checkpoint.
     *
     * @param stamp changes with the data; only the VM's node interprets it
     */
    public record Part(Target target, long size, String stamp) {
        /** Checks the size. */
        public Part {
            if (size < 0 || size > MigratableImage.MAX_BYTES) {
                throw new IllegalArgumentException("invalid size " + size);
            }
        }

        int units() {
            return (int) Math.ceilDiv(size, DiskUnits.UNIT);
        }
    }

    /** Copies the collections. */
    public Checkpoint {
        contents = Map.copyOf(contents);
        parts = List.copyOf(parts);
        if (parts.stream().map(part -> part.target().key()).distinct().count() != parts.size()) {
            throw new IllegalArgumentException("two parts have the same name");
        }
    }

    /** Returns the newest of one or more checkpoints of a VM. */
    public static Checkpoint newest(Collection<Checkpoint> all) {
        boolean counted = all.stream().allMatch(each -> each.lineage != null);
        return Collections.max(
                all,
                Comparator.comparingLong(Checkpoint::epoch)
                        .thenComparingLong(
                                each -> counted && each.lineage != null ? each.lineage.number() : 0)
                        .thenComparingLong(Checkpoint::sequence));
    }

    /** Returns the part for a target; null if there is none, or it has another backing file. */
    public @Nullable Part part(Target target) {
        return parts.stream().filter(part -> part.target().equals(target)).findAny().orElse(null);
    }

    /** Returns its place in the stream of the VM's changes; null if it has none. */
    public @Nullable Position position() {
        return journal == null ? null : journal.position();
    }

    /** Returns false if the VM has no local disk. */
    public boolean hasDiskData() {
        return parts.stream().anyMatch(part -> part.target().kind() != Kind.FILE);
    }

    /** Returns a copy with the description that another node needs. */
    public Checkpoint withSpec(String other) {
        return new Checkpoint(
                name,
                epoch,
                sequence,
                taken,
                metadata,
                other,
                needsImage,
                contents,
                parts,
                lineage,
                journal);
    }

    /** Returns a copy with another lineage. */
    public Checkpoint withLineage(@Nullable Lineage other) {
        return new Checkpoint(
                name,
                epoch,
                sequence,
                taken,
                metadata,
                spec,
                needsImage,
                contents,
                parts,
                other,
                journal);
    }

    /** Returns whether another checkpoint restores the same VM, whenever it was taken. */
    public boolean hasSameContent(Checkpoint other) {
        return name.equals(other.name)
                && epoch == other.epoch
                && metadata.equals(other.metadata)
                && spec.equals(other.spec)
                && needsImage == other.needsImage
                && contents.equals(other.contents)
                && parts.equals(other.parts)
                && Objects.equals(journal, other.journal);
    }
}
