package io.queztl.api.resource;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.base.CommandException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The named volumes of a node. On a member of a cluster, a name that this node lacks means the
 * volume of another node, except for {@link #list}, {@link #find} and {@link #unused}. Failures are
 * {@link CommandException}s.
 */
public interface VolumeService {
    /** Creates a volume. If it exists, returns it unchanged, as Docker does. */
    VolumeInfo create(String name, Map<String, String> labels);

    /**
     * Creates a volume whose files are those of a folder of the host. Deleting the volume keeps
     * them. If it exists, returns it unchanged.
     *
     * @throws CommandException if there is no such folder
     */
    VolumeInfo createOnFolder(String name, Map<String, String> labels, Path folder);

    /**
     * Creates a disk volume: an empty ext4 file system on a disk of its own, for one VM at a time.
     * If it exists, returns it unchanged.
     *
     * @throws CommandException if a folder volume has the name
     */
    VolumeInfo createDisk(String name, Map<String, String> labels, long bytes);

    /**
     * Enlarges a disk volume. The next VM that mounts it writable enlarges its file system.
     *
     * @throws CommandException if a running VM uses it
     */
    VolumeInfo resize(String name, long bytes);

    /** All volumes, including damaged ones, sorted by name. */
    List<VolumeInfo> list();

    /** Returns a volume, which may be damaged, or null if it does not exist. */
    @Nullable VolumeInfo find(String name);

    /**
     * Returns a volume, which may be damaged.
     *
     * @throws CommandException if it does not exist
     */
    VolumeInfo get(String name);

    /**
     * The names of the persistent VMs that use a volume. If only other VMs use it, the list has the
     * single entry "a running VM".
     */
    List<String> users(String name);

    /** The {@link #users} of each volume of {@link #list}, by its name. */
    Map<String, List<String>> usersOfAll();

    /** The undamaged volumes that no VM uses. */
    List<VolumeInfo> unused();

    /**
     * Deletes a volume and its data.
     *
     * @throws CommandException if it does not exist, or a VM uses it
     */
    void remove(String name);

    /**
     * Deletes those of these volumes that exist and that no VM uses.
     *
     * @param removed receives the name of each that was deleted
     */
    void removeUnused(List<String> names, Consumer<String> removed);

    /** The volumes that hold data on the other members that answer, by name and node. */
    List<VolumeInfo> elsewhere();

    /**
     * Like {@link #find}, but also on the other members.
     *
     * @throws CommandException if several have it, or one that does not answer may
     */
    @Nullable VolumeInfo locate(String name);

    /**
     * Moves a volume that no VM uses to a member.
     *
     * @param node null for this one
     */
    VolumeInfo move(String name, @Nullable String node, Consumer<MigrationProgress> progress);

    /**
     * Renames a volume, also in the stopped VMs that use it.
     *
     * @throws CommandException if a running VM uses it, or the new name is taken
     */
    VolumeInfo rename(String name, String newName);
}
