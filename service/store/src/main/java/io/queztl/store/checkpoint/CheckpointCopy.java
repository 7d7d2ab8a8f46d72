package io.queztl.store.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskUnits;
import io.queztl.store.journal.Journal;
import io.queztl.store.journal.JournalFormat;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The last checkpoint of one VM on one holder. Data and indexes are in the slots of one file. An
 * update writes only free slots, and then replaces the {@link CopyRoot}. So a crash or a full disk
 * at any step leaves one whole checkpoint, and the {@link Journal} beside it has the changes since.
 *
 * <p>Thread-safe. A new update ends the one in progress, whose sender may be dead.
 */
public final class CheckpointCopy implements AutoCloseable {
    private static final long SEGMENT_BYTES = 32 << 20;

    private final CopyStorage storage;
    private final Journal journal;

    // guarded by this
    private boolean loaded;
    private boolean closed;
    private @Nullable CopyRoot root;

    /** The slots that the root leads to, and slot 0, which stands for none. */
    private final BitSet used = new BitSet();

    private long epoch;
    private @Nullable String damage;
    private @Nullable CopyUpdate update;

    /** Stored data does not match its checksum. */
    public static final class DamagedException extends IOException {
        private static final long serialVersionUID = 1L;

        DamagedException(String reason) {
            super("the checkpoint is damaged: " + reason);
        }
    }

    /**
     * The hashes of consecutive units.
     *
     * @param entries a {@link UnitIndex} in Base64
     */
    public record Hashes(int number, String entries) {}

    CheckpointCopy(CopyStorage storage) throws IOException {
        this.storage = storage;
        journal = new Journal(storage.segments(), SEGMENT_BYTES);
    }

    /** Opens the copy in a folder, which is created if it is missing. */
    public static CheckpointCopy open(Path folder) throws IOException {
        FolderStorage storage = new FolderStorage(folder);
        try {
            return new CheckpointCopy(storage);
        } catch (IOException e) {
            storage.close();
            throw e;
        }
    }

    private void load() throws IOException {
        if (closed) {
            throw new IOException("the checkpoint has been deleted, or the daemon is stopping");
        }
        if (loaded) {
            return;
        }
        epoch = storage.epoch();
        root = null;
        used.clear();
        used.set(0);
        try {
            if (storage.root() instanceof byte[] bytes) {
                CopyRoot stored = CopyRoot.decode(bytes);
                for (List<CopyRoot.Index> indexes : stored.indexes().values()) {
                    for (CopyRoot.Index index : indexes) {
                        used.set(index.slot());
                        index(index).addSlots(used);
                    }
                }
                root = stored;
            }
            // What an interrupted update has written.
            BitSet free = (BitSet) used.clone();
            free.flip(0, used.length());
            release(free);
            storage.release(used.length(), Integer.MAX_VALUE);
        } catch (DamagedException e) {
            damaged(e);
        }
        journal.fence(epoch);
        journal.base(root == null || damage != null ? null : root.checkpoint().position());
        loaded = true;
    }

    private DamagedException damaged(DamagedException e) {
        damage = e.getMessage();
        journal.base(null);
        return e;
    }

    private void release(BitSet slots) throws IOException {
        for (int from = slots.nextSetBit(0); from >= 0; ) {
            int to = slots.nextClearBit(from);
            storage.release(from, to);
            from = slots.nextSetBit(to);
        }
    }

    private void read(int slot, byte[] hash, byte[] target) throws IOException {
        storage.read(slot, target);
        if (!Arrays.equals(UnitIndex.hash(target), hash)) {
            throw damaged(new DamagedException("slot %d has a wrong checksum".formatted(slot)));
        }
    }

    /** Reads an index; the caller holds the lock. */
    UnitIndex index(CopyRoot.Index index) throws IOException {
        byte[] bytes = new byte[DiskUnits.UNIT];
        read(index.slot(), HexFormat.of().parseHex(index.hash()), bytes);
        return new UnitIndex(bytes);
    }

    /** Returns the checkpoint; null if there is none, or it is known to be damaged. */
    public synchronized @Nullable Checkpoint checkpoint() throws IOException {
        load();
        return root == null || damage != null ? null : root.checkpoint();
    }

    /** Returns what is known to be wrong with the stored checkpoint; null if nothing is. */
    public synchronized @Nullable String damage() {
        return damage;
    }

    /** Returns the lowest epoch whose updates are accepted. */
    public synchronized long epoch() throws IOException {
        load();
        return epoch;
    }

    /** Refuses updates of lower epochs from now on, durably, including one in progress. */
    public synchronized void fence(long lowest) throws IOException {
        if (lowest > epoch()) {
            setEpoch(lowest);
        }
    }

    /**
     * Lowers the epoch after a recovery of the cluster, unless it is no longer {@code expected}.
     */
    public synchronized void unfence(long expected, long lowest) throws IOException {
        if (epoch() == expected) {
            setEpoch(lowest);
        }
    }

    private void setEpoch(long lowest) throws IOException {
        abort(update);
        journal.fence(lowest);
        loaded = false; // in case it fails
        storage.epoch(lowest);
        epoch = lowest;
        loaded = true;
    }

    private CopyRoot rootOf(long sequence) throws IOException {
        load();
        if (root == null || root.checkpoint().sequence() != sequence) {
            throw new IOException("the checkpoint has been replaced meanwhile");
        }
        return root;
    }

    /** Returns a part's first index with at least this number; null if there is none. */
    public synchronized @Nullable Hashes hashes(long sequence, String key, int from)
            throws IOException {
        for (CopyRoot.Index index : rootOf(sequence).of(key)) {
            if (index.number() >= from) {
                return new Hashes(
                        index.number(), Base64.getEncoder().encodeToString(index(index).bytes()));
            }
        }
        return null;
    }

    /**
     * Begins to store the next checkpoint.
     *
     * @param parent the sequence of the checkpoint that it changes; null to start from nothing
     * @param senderEpoch the epoch that entitles the sender
     */
    public synchronized CopyUpdate begin(Checkpoint next, @Nullable Long parent, long senderEpoch)
            throws IOException {
        if (senderEpoch < epoch()) {
            throw new IOException(
                    "the checkpoint is of epoch %d, and the VM has reached epoch %d"
                            .formatted(senderEpoch, epoch));
        }
        abort(update);
        fence(senderEpoch);
        if (parent != null && damage != null) {
            throw new IOException(damage);
        }
        update = new CopyUpdate(this, storage, next, parent == null ? null : rootOf(parent), used);
        return update;
    }

    /**
     * Begins to store the changes after a position. An update of a lower epoch ends, since its
     * checkpoint would replace them.
     */
    public synchronized Journal.Writer append(Position after, long senderEpoch) throws IOException {
        fence(senderEpoch);
        return journal.open(after, senderEpoch);
    }

    /** See {@link Journal#reach}. */
    public synchronized @Nullable Position reach() throws IOException {
        load();
        return journal.reach();
    }

    /** Reads the changes that continue a checkpoint, unless that has been replaced. */
    public void replay(Checkpoint stored, Journal.Sink sink) throws IOException {
        try {
            if (stored.position() instanceof Position from) {
                journal.replay(from, sink);
            }
        } catch (JournalFormat.InvalidException e) {
            synchronized (this) {
                throw damaged(new DamagedException(String.valueOf(e.getMessage())));
            }
        }
    }

    /** Refuses an update that has ended; the caller holds the lock. */
    void requireCurrent(CopyUpdate asking) throws IOException {
        if (update != asking) {
            throw new IOException("a failover or a later checkpoint has superseded the checkpoint");
        }
    }

    /**
     * Makes the update in progress the checkpoint; the caller holds the lock.
     *
     * @param slots those that the new root leads to
     */
    void commit(CopyRoot next, BitSet slots) throws IOException {
        storage.sync();
        // If this fails, either root may be stored, and only the storage can tell.
        update = null;
        loaded = false;
        storage.root(next.encode());
        BitSet freed = (BitSet) used.clone();
        freed.andNot(slots);
        used.clear();
        used.or(slots);
        root = next;
        damage = null;
        loaded = true;
        journal.truncate(next.checkpoint().position());
        release(freed);
    }

    /** Ends an update, unless it has ended, and gives back its space. */
    synchronized void abort(@Nullable CopyUpdate ending) {
        if (ending != null && ending == update) {
            update = null;
            try {
                release(ending.written());
            } catch (IOException e) {
                // The slots are free in any case, and the next update writes them.
            }
        }
    }

    /** Returns the stored units of a part. Reads fail once the checkpoint has been replaced. */
    public synchronized DiskUnits read(long sequence, Checkpoint.Part part) throws IOException {
        return new StoredUnits(sequence, part, rootOf(sequence).of(part.target().key()));
    }

    /** Reads all data, so that damage is found while the VM's node can still repair it. */
    public void verify() throws IOException {
        Checkpoint stored = checkpoint();
        byte[] buffer = new byte[DiskUnits.UNIT];
        for (int i = 0; stored != null && i < stored.parts().size(); i++) {
            String key = stored.parts().get(i).target().key();
            for (int from = 0; from >= 0; ) {
                from = verify(key, from, buffer);
            }
        }
    }

    /** Checks a few units of whichever checkpoint is current; returns the next unit, or -1. */
    private synchronized int verify(String key, int from, byte[] buffer) throws IOException {
        load();
        for (CopyRoot.Index stored : root == null ? List.<CopyRoot.Index>of() : root.of(key)) {
            if (stored.number() >= from / UnitIndex.UNITS) {
                UnitIndex index = index(stored);
                int first = Math.max(from, stored.number() * UnitIndex.UNITS);
                int end = first + UnitIndex.UNITS / 16;
                for (int unit = first; unit < end; unit++) {
                    if (index.slot(unit) > 0) {
                        read(index.slot(unit), index.hash(unit), buffer);
                    }
                }
                return end;
            }
        }
        return -1;
    }

    @Override
    public synchronized void close() throws IOException {
        if (!closed) {
            abort(update);
            journal.fence(Long.MAX_VALUE);
            closed = true;
            storage.close();
        }
    }

    private final class StoredUnits implements HashedUnits {
        private final long sequence;
        private final Checkpoint.Part part;
        private final Map<Integer, CopyRoot.Index> indexes = new HashMap<>();
        private UnitIndex current = new UnitIndex();
        private int number = -1;

        StoredUnits(long sequence, Checkpoint.Part part, List<CopyRoot.Index> stored) {
            this.sequence = sequence;
            this.part = part;
            stored.forEach(index -> indexes.put(index.number(), index));
        }

        @Override
        public long size() {
            return part.size();
        }

        private UnitIndex indexAt(int wanted) throws IOException {
            synchronized (CheckpointCopy.this) {
                rootOf(sequence);
                if (number != wanted) {
                    CopyRoot.Index stored = indexes.get(wanted);
                    current = stored == null ? new UnitIndex() : index(stored);
                    number = wanted;
                }
                return current;
            }
        }

        @Override
        public BitSet units() throws IOException {
            BitSet units = new BitSet();
            for (int each : indexes.keySet()) {
                indexAt(each).addUnits(each, units);
            }
            return units;
        }

        @Override
        public byte[] hash(int unit) throws IOException {
            return indexAt(unit / UnitIndex.UNITS).hash(unit);
        }

        @Override
        public boolean read(int unit, byte[] target) throws IOException {
            synchronized (CheckpointCopy.this) {
                UnitIndex index = indexAt(unit / UnitIndex.UNITS);
                if (index.slot(unit) > 0) {
                    CheckpointCopy.this.read(index.slot(unit), index.hash(unit), target);
                }
                return index.slot(unit) > 0;
            }
        }

        @Override
        public void close() {}
    }
}
