package io.queztl.store.checkpoint;

import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/**
 * The history of a VM's folder, as a count of its checkpoints. The folder stores it before a
 * checkpoint with it is sent. So a folder that lacks the lineage of a checkpoint has gone back in
 * time, whatever the clocks say.
 *
 * <p>Each daemon begins a branch of its own. Two copies of one folder that both continue therefore
 * never have the same lineage, although they reach the same numbers.
 *
 * @param branches the latest ones, oldest first
 */
public record Lineage(List<Branch> branches) {
    /** The lineage of a folder before its first checkpoint. */
    public static final Lineage NONE = new Lineage(List.of());

    /** The file in a VM's folder. */
    public static final String FILE = "lineage.json";

    static final int MAX_BRANCHES = 32;

    /**
     * Consecutive checkpoints of one folder.
     *
     * @param epoch that of the folder's place
     * @param last the number of the last one; numbers continue from branch to branch
     * @param whole it has those after {@code last} too; see {@link #at}
     */
    public record Branch(String id, long epoch, long last, boolean whole) {}

    /** Copies the list. */
    public Lineage {
        branches = List.copyOf(branches);
    }

    /** Reads the file of a folder; see {@link #at}. */
    public static Lineage read(StoredVm vm) throws IOException {
        try {
            return VmFile.read(vm.folder().resolve(FILE), Lineage.class);
        } catch (NoSuchFileException e) {
            return NONE;
        }
    }

    /** Durably replaces that of a folder. */
    public void write(StoredVm vm) throws IOException {
        Path file = vm.folder().resolve(FILE);
        try {
            VmFile.write(file, this);
        } catch (IOException e) {
            // A full disk still takes this, and needs its checkpoints most.
            String text = VmFile.text(this);
            int padding = (int) Math.max(0, Files.size(file) - text.length());
            Files.writeString(
                    file,
                    text + " ".repeat(padding),
                    StandardOpenOption.WRITE,
                    StandardOpenOption.SYNC);
        }
    }

    /**
     * Returns the lineage of a folder whose file has this one. A migration copies the file early,
     * so its source sends further checkpoints on a branch with the migration's id, and the target
     * has all of that branch.
     */
    public Lineage at(Place place) {
        Branch tip = branches.isEmpty() ? null : branches.getLast();
        return place.state() == Place.State.HERE
                        && place.migration() instanceof String migration
                        && (tip == null
                                || tip.id().equals(migration)
                                || tip.epoch() < place.epoch())
                ? with(new Branch(migration, place.epoch(), number(), true))
                : this;
    }

    /** Returns the number of the last checkpoint. */
    public long number() {
        return branches.isEmpty() ? 0 : branches.getLast().last();
    }

    /** Returns the lineage of the next checkpoint, which begins a branch unless it is the last. */
    public Lineage next(String branch, long epoch) {
        return with(new Branch(branch, epoch, number() + 1, false));
    }

    private Lineage with(Branch tip) {
        List<Branch> all = new ArrayList<>(branches);
        if (!all.isEmpty() && all.getLast().id().equals(tip.id())) {
            all.removeLast();
        } else if (all.size() >= MAX_BRANCHES) {
            all.removeFirst();
        }
        all.add(tip);
        return new Lineage(all);
    }

    /** Returns whether another lineage is this one or its past, so that it has no other writes. */
    public boolean includes(Lineage other) {
        if (other.branches.isEmpty() || branches.isEmpty()) {
            return other.branches.isEmpty();
        }
        Branch tip = other.branches.getLast();
        for (Branch own : branches) {
            if (own.id().equals(tip.id())) {
                return own.whole() || own.last() >= tip.last();
            }
        }
        // A migration that was planned before the first checkpoint brings no file.
        Branch first = branches.getFirst();
        return first.whole() && tip.epoch() < first.epoch()
                || branches.size() >= MAX_BRANCHES && tip.last() < first.last();
    }

    /**
     * Returns whether a checkpoint with this lineage proves that a folder has gone back in time. A
     * folder that has continued on a branch of its own has not.
     *
     * @param epoch that of the folder's place
     */
    public boolean outdates(Lineage folder, long epoch) {
        if (branches.isEmpty()) {
            return false;
        }
        long own = branches.getLast().epoch();
        return own > epoch || own == epoch && includes(folder) && !folder.includes(this);
    }
}
