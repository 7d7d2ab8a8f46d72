package io.queztl.store.vm;

import io.queztl.api.spec.Restart;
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
 * A VM of a {@link VmStore}. It is a view: every question is answered by the files as they are now.
 *
 * @param id what it is known by for ever: 64 hexadecimal digits
 * @param name what it is called; null once another VM has taken its name, or while it is deleted
 * @param folder with all that belongs to it
 */
public record StoredVm(String id, @Nullable String name, Path folder) {
    static final String FACTS = "vm.json";
    static final String DESCRIPTION = "spec.json";
    private static final String RUN = "run.json";
    private static final String HEALTH = "health.json";

    /** How many digits of the id are shown. */
    private static final int SHORT = 12;

    /** What people and messages call it. */
    public String title() {
        return name == null ? id.substring(0, SHORT) : name;
    }

    /** The file that describes it, as {@code queztl run --spec} takes it. */
    public Path description() {
        return folder.resolve(DESCRIPTION);
    }

    /** The file with what it has printed. */
    public Path log() {
        return folder.resolve("log");
    }

    /**
     * What is kept beside its description. A VM that is damaged, or has just been deleted, has no
     * labels and no restart policy, so that lists go on; {@link #factsDamage} tells why.
     */
    public VmMetadata facts() {
        try {
            return VmFile.read(folder.resolve(FACTS), VmMetadata.class);
        } catch (IOException e) {
            return new VmMetadata(Instant.EPOCH, folder, Restart.NO, false, Map.of());
        }
    }

    /** Whether it has not been deleted. A folder with a disk alone is a draft, and no VM yet. */
    public boolean exists() {
        return has(FACTS) || has(DESCRIPTION) || has(RUN);
    }

    private boolean has(String file) {
        return Files.exists(folder.resolve(file), LinkOption.NOFOLLOW_LINKS);
    }

    /** Why {@link #facts} cannot be read; null if they can. */
    public @Nullable String factsDamage() {
        return damage(FACTS, VmMetadata.class);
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
            return file + " cannot be read: " + reason(e);
        }
    }

    /** A value that changes whenever its facts are written, as at every start; costs one stat. */
    public Object revision() {
        try {
            BasicFileAttributes file =
                    Files.readAttributes(folder.resolve(FACTS), BasicFileAttributes.class);
            return List.of(
                    Objects.requireNonNullElse(file.fileKey(), ""),
                    file.lastModifiedTime(),
                    file.size());
        } catch (IOException e) {
            return List.of();
        }
    }

    /** Keeps something else; others who do the same at that moment have to be kept out. */
    void facts(VmMetadata facts) throws IOException {
        String damage = factsDamage();
        if (damage != null) {
            // The file may be of a newer version, or worth repairing.
            throw new FileSystemException(folder.toString(), null, damage);
        }
        VmFile.write(folder.resolve(FACTS), facts);
    }

    /** Whether a process has it. */
    public boolean running() {
        return VmLock.exists(folder);
    }

    /** Its last run; null if it has never been started, or the record is damaged. */
    public @Nullable VmRun run() {
        if (!Files.exists(folder.resolve(RUN))) {
            return null;
        }
        // Asked first: a process says how its VM has ended before it lets go of it.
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

    /** How it is in its last run; null if nobody has wanted to know. */
    public @Nullable Health health() {
        try {
            return VmFile.read(folder.resolve(HEALTH), Health.class);
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            return Health.UNKNOWN; // the next check says more
        }
    }

    void health(Health health) throws IOException {
        VmFile.writeForNow(folder.resolve(HEALTH), health);
    }

    static String reason(IOException e) {
        return e instanceof FileSystemException known && known.getReason() != null
                ? known.getReason()
                : e.getClass() == IOException.class
                        ? String.valueOf(e.getMessage())
                        : e.getClass().getSimpleName();
    }

    /** Records as the members of JSON objects, as they are in the files. */
    public static Map<String, @Nullable Object> members(Record record) {
        return VmFile.members(record);
    }
}
