package io.queztl.api.resource;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A named volume.
 *
 * @param folder the host folder that guests mount
 * @param labels set by its creator; empty if it is damaged
 * @param damage what is damaged; null if nothing is
 * @param disk null unless it is a disk volume
 * @param bound whether it only names a folder of its host
 * @param node the member of the cluster that has it; null for this node
 */
public record VolumeInfo(
        String name,
        Path folder,
        Instant created,
        Map<String, String> labels,
        @Nullable String damage,
        @Nullable Disk disk,
        boolean bound,
        @Nullable String node) {
    /**
     * The disk of a disk volume, which holds an ext4 file system.
     *
     * @param location its image file, or {@code rbd:POOL/IMAGE}
     */
    public record Disk(String location, long bytes) {
        /** The size of a disk volume whose creator names none. */
        public static final long DEFAULT_BYTES = 10L << 30;

        private static final long MIN_BYTES = 32L << 20;
        private static final long MAX_BYTES = 4L << 40;

        /** Whether it is on RBD, where all nodes of the cluster reach it. */
        public boolean shared() {
            return location.startsWith("rbd:");
        }

        /**
         * Parses a size such as {@code 512M} or {@code 10G}.
         *
         * @throws CommandException if no disk volume can have it
         */
        public static long parseSize(String text) {
            try {
                return checkSize(MemorySize.parse(text));
            } catch (VmException e) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "invalid size '%s'; use a number followed by M, G or T, such as 10G."
                                .formatted(text),
                        e);
            }
        }

        /**
         * Returns its argument.
         *
         * @throws CommandException if no disk volume can have this size
         */
        public static long checkSize(long bytes) {
            if (bytes < MIN_BYTES || bytes > MAX_BYTES || bytes % (1 << 20) != 0) {
                throw CommandException.usage(
                        "the size of a disk volume must be whole MiB from 32M to 4T.");
            }
            return bytes;
        }

        /** Refuses to give the disk of a volume a size that is invalid, or less than it has. */
        public void checkGrowth(String volume, long newBytes) {
            if (checkSize(newBytes) < bytes) {
                throw CommandException.usage(
                        "cannot shrink volume '%s' from %s to %s; copy its files to a smaller volume."
                                .formatted(
                                        volume,
                                        MemorySize.format(bytes),
                                        MemorySize.format(newBytes)));
            }
        }
    }

    /** Describes a volume that is a folder. */
    public VolumeInfo(
            String name,
            Path folder,
            Instant created,
            Map<String, String> labels,
            @Nullable String damage) {
        this(name, folder, created, labels, damage, null, false, null);
    }

    /** Copies the labels. */
    public VolumeInfo {
        labels = Map.copyOf(labels);
    }

    /**
     * Returns the disk of a disk volume.
     *
     * @throws CommandException if the volume is a folder
     */
    public Disk requireDisk() {
        if (disk == null) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "volume '%s' exists and is not a disk volume; 'queztl volume create --disk' creates one under another name."
                            .formatted(name));
        }
        return disk;
    }

    /** Returns a copy that names its node. */
    public VolumeInfo on(String other) {
        return new VolumeInfo(name, folder, created, labels, damage, disk, bound, other);
    }

    /** Whether its data is in its node's data folder, and nowhere else. */
    public boolean holdsData() {
        return !bound && !shared();
    }

    /** Whether it is a disk volume on RBD. */
    public boolean shared() {
        return disk != null && disk.shared();
    }

    /** The JSON object that the command line and REST show. */
    public Map<String, Object> json() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("name", name);
        members.put("folder", folder.toString());
        members.put("created", created.toString());
        members.put("labels", labels);
        if (disk != null) {
            members.put("disk", disk.location());
            members.put("sizeBytes", disk.bytes());
        }
        if (node != null) {
            members.put("node", node);
        }
        if (damage != null) {
            members.put("damaged", damage);
        }
        return members;
    }
}
