package io.queztl.store.vm;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A VM of a {@link VmStore}. It is a view: each method reads the current files.
 *
 * @param id 64 hexadecimal digits that never change
 * @param name null before it is named and while it is being deleted
 * @param folder holds all its files
 */
public record StoredVm(String id, @Nullable String name, Path folder) implements Log.Subject {
    /** The file with the request by which a client of Docker's API has created the VM. */
    public static final String CONTAINER = "container.json";

    static final String METADATA = "vm.json";
    static final String DESCRIPTION = "spec.json";
    static final String RUN = "run.json";
    static final String HEALTH = "health.json";
    static final String PLACE = "place.json";

    private static final String NEWCOMER = ".newcomer";
    private static final String DISPOSABLE = ".disposable";

    /** How many digits of the id are shown. */
    private static final int SHORT = 12;

    /** Returns the name for messages and lists: the short id if the VM has no name. */
    @Override
    public String title() {
        return name == null ? id.substring(0, SHORT) : name;
    }

    /** Returns the path of its VM description, in the format of {@code queztl run --spec}. */
    public Path description() {
        return folder.resolve(DESCRIPTION);
    }

    /** Returns the path of its log. */
    public Path log() {
        return folder.resolve("log");
    }

    /**
     * Reads its metadata. A VM that is damaged or has just been deleted gets defaults without
     * labels and restart policy, so that lists do not fail; {@link #metadataDamage} gives the
     * reason.
     */
    public VmMetadata metadata() {
        try {
            return VmFile.read(folder.resolve(METADATA), VmMetadata.class);
        } catch (IOException e) {
            return new VmMetadata(Instant.EPOCH, folder, Restart.NO, false, Map.of());
        }
    }

    /**
     * Returns the folder that the VM was created in, or its own if this user cannot enter that one:
     * most VMs need nothing from it.
     */
    public Path workingFolder() {
        Path created = metadata().folder();
        return Files.isDirectory(created) && Files.isExecutable(created) ? created : folder;
    }

    /** Returns false if it has been deleted. A folder with only a disk is a draft, not yet a VM. */
    public boolean exists() {
        return has(METADATA) || has(DESCRIPTION) || has(RUN);
    }

    private boolean has(String file) {
        return Files.exists(folder.resolve(file), LinkOption.NOFOLLOW_LINKS);
    }

    /** Returns why {@link #metadata} cannot be read; null if nothing is wrong. */
    public @Nullable String metadataDamage() {
        return damage(METADATA, VmMetadata.class);
    }

    /** Why its last run cannot be read; null if it can, or there was none. */
    public @Nullable String runDamage() {
        return has(RUN) ? damage(RUN, VmRun.class) : null;
    }

    private @Nullable String damage(String file, Class<?> type) {
        try {
            VmFile.read(folder.resolve(file), type);
            return null;
        } catch (NoSuchFileException e) {
            return file + " is missing";
        } catch (IOException e) {
            return file + " cannot be read: " + Reasons.of(e);
        }
    }

    /**
     * Returns a value that changes whenever the metadata is written, as at every start; costs one
     * stat.
     */
    public Object revision() {
        return revision(folder.resolve(METADATA));
    }

    /** Like {@link #revision()}, but it also changes with the description. */
    public Object definitionRevision() {
        return List.of(revision(), revision(description()));
    }

    private static Object revision(Path path) {
        try {
            BasicFileAttributes file = Files.readAttributes(path, BasicFileAttributes.class);
            return List.of(
                    Objects.requireNonNullElse(file.fileKey(), ""),
                    file.lastModifiedTime(),
                    file.size());
        } catch (IOException e) {
            return List.of();
        }
    }

    /** Returns whether it was started or stopped, or its metadata written, in the last moments. */
    public boolean changedWithin(long millis) {
        return System.currentTimeMillis() - folder.resolve(METADATA).toFile().lastModified()
                < millis;
    }

    /** Replaces the metadata; the caller excludes concurrent writers. */
    void metadata(VmMetadata metadata) throws IOException {
        String damage = metadataDamage();
        if (damage != null) {
            // The file may be of a newer version, or worth repairing.
            throw new FileSystemException(folder.toString(), null, damage);
        }
        VmFile.write(folder.resolve(METADATA), metadata);
    }

    /**
     * Reads its place. A file that cannot be read counts as {@code LEAVING}: the VM is listed, but
     * does not start, since it may be running on another node.
     */
    public Place place() {
        if (!has(PLACE)) {
            return Place.FIRST;
        }
        try {
            return VmFile.read(folder.resolve(PLACE), Place.class);
        } catch (NoSuchFileException e) {
            return Place.FIRST; // the VM has just been deleted
        } catch (IOException e) {
            return Place.FIRST.with(Place.State.LEAVING);
        }
    }

    /** Durably replaces its place. */
    public void place(Place place) throws IOException {
        VmFile.write(folder.resolve(PLACE), place);
    }

    /** Returns why {@link #place()} cannot be read; null if nothing is wrong. */
    public @Nullable String placeDamage() {
        return has(PLACE) ? damage(PLACE, Place.class) : null;
    }

    /** Returns whether the VM belongs to this node, and no migration to another is under way. */
    public boolean isHere() {
        return place().state() == Place.State.HERE;
    }

    /**
     * Refuses a VM that is not {@link #isHere}.
     *
     * @throws CommandException that says where it is
     */
    public void requireHere() {
        Place.State state = place().state();
        if (state == Place.State.HERE) {
            return;
        }
        if (state == Place.State.LEFT) {
            throw migrated();
        }
        String damage = placeDamage();
        throw new CommandException(
                ErrorCode.CONFLICT,
                damage != null
                        ? "VM '%s' may be on another node: %s; repair or delete that file in %s."
                                .formatted(title(), damage, folder)
                        : "VM '%s' is migrating; wait for the migration to end, or cancel it."
                                .formatted(title()));
    }

    /** Returns the error for a request to a VM that has left this node. */
    public CommandException migrated() {
        return new CommandException(
                ErrorCode.NOT_FOUND, "VM '%s' has migrated to another node.".formatted(title()));
    }

    /**
     * Returns whether it has come from outside the node's cluster, and waits for a record there.
     */
    public boolean isNewcomer() {
        return has(NEWCOMER);
    }

    /** Durably sets what {@link #isNewcomer} returns. */
    public void newcomer(boolean waiting) throws IOException {
        if (waiting) {
            DurableFiles.write(folder.resolve(NEWCOMER), "");
        } else {
            DurableFiles.delete(folder.resolve(NEWCOMER));
        }
    }

    /** Notes that it will be removed when its command exits by itself. The note may get lost. */
    public void markDisposable() throws IOException {
        Files.write(folder.resolve(DISPOSABLE), new byte[0]);
    }

    /**
     * Returns whether its disk is of no use once its command exits. A stop may be part of a
     * restart.
     */
    public boolean isDisposable() {
        return has(DISPOSABLE) && metadata().wanted();
    }

    /** Returns whether a process holds its {@link VmLock}. */
    public boolean running() {
        return VmLock.exists(folder);
    }

    /** Its last run; null if it has never been started, or the record is damaged. */
    public @Nullable VmRun run() {
        if (!Files.exists(folder.resolve(RUN))) {
            return null;
        }
        // Checked first: a runner records the end before it releases the lock.
        boolean running = running();
        try {
            VmRun run = VmFile.read(folder.resolve(RUN), VmRun.class);
            return running ? run : run.killed();
        } catch (IOException e) {
            return null;
        }
    }

    void run(VmRun run) throws IOException {
        VmFile.write(folder.resolve(RUN), run);
    }

    /** Records the end of a run, even if the VM has ended because the disk is full. */
    void ended(VmRun run) throws IOException {
        try {
            run(run);
        } catch (IOException e) {
            VmFile.overwrite(folder.resolve(RUN), run);
        }
    }

    /** Returns its health in its last run; null if it has no health check. */
    public @Nullable Health health() {
        try {
            return VmFile.read(folder.resolve(HEALTH), Health.class);
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            return Health.UNKNOWN; // the next check rewrites it
        }
    }

    void health(Health health) throws IOException {
        VmFile.writeUnsynced(folder.resolve(HEALTH), health);
    }

    /** Warns of a failure, unless the VM has just been deleted; see {@link Log#warn}. */
    public void warn(Class<?> where, String what, Throwable why, String consequence) {
        if (exists()) {
            Log.warn(where, this, "VM '%s': %s".formatted(title(), what), why, consequence);
        } else {
            Log.debug(where, what, why);
        }
    }

    @Override
    public void recordWarning(String message) {
        VmStore.of(this).journal().noteWarning(this, message);
    }
}
