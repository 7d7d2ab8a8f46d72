package io.queztl.cluster.checkpoint;

import io.queztl.cluster.checkpoint.CheckpointRecovery.Age;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.Place;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What a daemon knows of the lineage of one folder. It trusts the folder only while that has the
 * file which it has verified or written, so one that is replaced behind its back is compared again.
 * It has no clock and no I/O, and is not thread-safe.
 */
public final class LineageTracker {
    private final Supplier<String> ids;
    private Lineage file = Lineage.NONE;
    private long epoch = -1;
    private Lineage lineage = Lineage.NONE;
    private Age age = Age.UNKNOWN;
    private String branch = "";

    /** Creates a tracker that takes the ids of its branches from a source of unique ones. */
    public LineageTracker(Supplier<String> ids) {
        this.ids = ids;
    }

    /**
     * Notes what the folder has now, and returns its age.
     *
     * @param stored null if the file cannot be read; the next checkpoint replaces it
     */
    public Age follow(@Nullable Lineage stored, Place place) {
        boolean replaced = stored != null && !stored.equals(file);
        if (replaced || place.epoch() != epoch) {
            file = Objects.requireNonNullElse(stored, file);
            lineage = file.at(place);
            epoch = place.epoch();
            age = Age.UNKNOWN;
            branch = ids.get();
        }
        return age;
    }

    /** Returns a text that changes whenever the age becomes unknown. */
    String branch() {
        return branch;
    }

    /** Notes that the holders have been asked; their checkpoints are {@link #compare}d next. */
    public void verified() {
        age = Age.CURRENT;
    }

    /** Notes that the folder lacks something that a checkpoint has. */
    void outdate() {
        age = Age.OUTDATED;
    }

    /** Notes the lineage of a checkpoint, and returns the folder's age. */
    public Age compare(Lineage held) {
        age = held.outdates(lineage, epoch) ? Age.OUTDATED : age;
        return age;
    }

    /**
     * Returns the lineage of the next checkpoint.
     *
     * @param migration the id of the migration that the VM is in
     */
    public Lineage advance(@Nullable String migration) {
        if (migration != null) {
            branch = ids.get(); // for the time after it
        }
        lineage = lineage.next(Objects.requireNonNullElse(migration, branch), epoch);
        return lineage;
    }

    /** Notes that the folder has stored what {@link #advance} has returned. */
    public void stored() {
        file = lineage;
    }
}
