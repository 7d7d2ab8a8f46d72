package io.queztl.store.checkpoint;

import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A checkpoint on its way into a {@link CheckpointCopy}, whose lock guards it. Nothing of it counts
 * before {@link #commit}.
 */
public final class CopyUpdate implements AutoCloseable {
    private final CheckpointCopy copy;
    private final CopyStorage storage;
    private final Checkpoint next;

    /** The indexes of each part, by their numbers. */
    private final List<TreeMap<Integer, CopyRoot.Index>> indexes = new ArrayList<>();

    /** The slots of the last checkpoint, which must not be written. */
    private final BitSet committed;

    private final BitSet written = new BitSet();

    /** The slots of the next checkpoint. */
    private final BitSet slots = new BitSet();

    private int lastSlot;
    private int part = -1;
    private int unit = -1;

    /** The index of {@link #unit}, until it is written. */
    private @Nullable UnitIndex index;

    CopyUpdate(
            CheckpointCopy copy,
            CopyStorage storage,
            Checkpoint next,
            @Nullable CopyRoot parent,
            BitSet committed)
            throws IOException {
        this.copy = copy;
        this.storage = storage;
        this.next = next;
        this.committed = committed;
        next.parts().forEach(_ -> indexes.add(new TreeMap<>()));
        slots.set(0);
        if (parent != null) {
            inherit(parent);
        }
    }

    private void inherit(CopyRoot parent) throws IOException {
        slots.or(committed);
        List<Checkpoint.Target> targets =
                next.parts().stream().map(Checkpoint.Part::target).toList();
        for (Checkpoint.Part old : parent.checkpoint().parts()) {
            int position = targets.indexOf(old.target());
            for (CopyRoot.Index stored : parent.of(old.target().key())) {
                if (position >= 0) {
                    indexes.get(position).put(stored.number(), stored);
                } else {
                    BitSet dropped = new BitSet();
                    copy.index(stored).addSlots(dropped);
                    slots.andNot(dropped);
                    slots.clear(stored.slot());
                }
            }
        }
    }

    BitSet written() {
        return written;
    }

    /** Applies a message of a {@link DeltaSender}. A failure ends the update. */
    public void receive(byte[] bytes) throws IOException {
        try {
            UnitMessage message = UnitMessage.decode(bytes);
            synchronized (copy) {
                copy.requireCurrent(this);
                if (message.kind() != UnitMessage.Kind.SAME) {
                    apply(message);
                }
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    private void apply(UnitMessage message) throws IOException {
        UnitIndex entries = advanceTo(message);
        if (entries.slot(unit) > 0) {
            slots.clear(entries.slot(unit));
        }
        int slot =
                switch (message.kind()) {
                    case DATA -> write(message.data());
                    case ZEROS -> UnitIndex.ZEROS;
                    case ABSENT, SAME -> UnitIndex.ABSENT;
                };
        entries.set(unit, slot, message.hash());
    }

    /** Returns the index of a message's unit. */
    private UnitIndex advanceTo(UnitMessage message) throws IOException {
        boolean ascends = message.part() > part || message.part() == part && message.unit() > unit;
        if (!ascends
                || message.part() < 0
                || message.part() >= indexes.size()
                || message.unit() < 0
                || message.kind() != UnitMessage.Kind.ABSENT
                        && message.unit() >= next.parts().get(message.part()).units()) {
            throw new IOException("a unit of the checkpoint is out of order, or outside its disk");
        }
        int number = message.unit() / UnitIndex.UNITS;
        if (message.part() != part || number != unit / UnitIndex.UNITS) {
            writeIndex();
        }
        part = message.part();
        unit = message.unit();
        if (index == null) {
            CopyRoot.Index old = indexes.get(part).remove(number);
            index = old == null ? new UnitIndex() : copy.index(old);
            if (old != null) {
                slots.clear(old.slot());
            }
        }
        return index;
    }

    private void writeIndex() throws IOException {
        if (index != null && !index.isEmpty()) {
            int number = unit / UnitIndex.UNITS;
            String hash = HexFormat.of().formatHex(UnitIndex.hash(index.bytes()));
            indexes.get(part).put(number, new CopyRoot.Index(number, write(index.bytes()), hash));
        }
        index = null;
    }

    private int write(byte[] data) throws IOException {
        lastSlot = committed.nextClearBit(lastSlot + 1);
        written.set(lastSlot);
        slots.set(lastSlot);
        storage.write(lastSlot, data);
        return lastSlot;
    }

    /** Work that no other update may come between. */
    @FunctionalInterface
    public interface Step {
        /** Does it. */
        void run() throws IOException;
    }

    /**
     * Makes this the copy's checkpoint, atomically and durably.
     *
     * @param before creates the other files that it needs
     * @param after deletes those that only its predecessor needed
     */
    public void commit(Step before, Step after) throws IOException {
        synchronized (copy) {
            try {
                copy.requireCurrent(this);
                before.run();
                writeIndex();
                Map<String, List<CopyRoot.Index>> all = new TreeMap<>();
                for (int i = 0; i < indexes.size(); i++) {
                    all.put(
                            next.parts().get(i).target().key(),
                            List.copyOf(indexes.get(i).values()));
                }
                copy.commit(new CopyRoot(next, all), slots);
                after.run();
            } finally {
                close();
            }
        }
    }

    /** Gives the update up, unless it is committed. */
    @Override
    public void close() {
        copy.abort(this);
    }
}
