package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.MigratableImage;
import io.queztl.store.transfer.TreeSink;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sends the units in which a checkpoint differs from the one that a holder has. If the VM's process
 * knows what it has written since, only those units are read. Otherwise all are read, and compared
 * with the holder's hashes. So no restart, rollback, migration or failover has to carry a record of
 * changes along, and none causes a full copy.
 */
public final class DeltaSender {
    private final Holder holder;
    private final TreeSink out;
    private final byte[] buffer = new byte[DiskUnits.UNIT];

    /** The holder's checkpoint. */
    @FunctionalInterface
    public interface Holder {
        /** See {@link CheckpointCopy#hashes}. */
        CheckpointCopy.@Nullable Hashes hashes(String key, int from) throws IOException;
    }

    /**
     * The data of a part.
     *
     * @param incremental whether the selected units are those written since the holder's part with
     *     the same target; otherwise they are all that may differ from the backing file
     */
    public record Source(Checkpoint.Part part, DiskUnits units, boolean incremental) {}

    /** Creates a sender whose messages go to {@link CopyUpdate#receive}. */
    public DeltaSender(Holder holder, TreeSink out) {
        this.holder = holder;
        this.out = out;
    }

    /**
     * Sends one checkpoint.
     *
     * @param sources in the order of its parts
     * @param parent the holder's checkpoint; null if it has none
     */
    public void send(List<Source> sources, @Nullable Checkpoint parent) throws IOException {
        for (int position = 0; position < sources.size(); position++) {
            Source source = sources.get(position);
            Checkpoint.Part old = parent == null ? null : parent.part(source.part().target());
            if (source.part().equals(old)) {
                continue;
            }
            if (!source.incremental()) {
                compare(position, source, old != null);
            } else if (old == null) {
                throw new IOException("the holder lacks the disk that the changes are based on");
            } else {
                BitSet units = source.units().units();
                for (int unit = units.nextSetBit(0); unit >= 0; unit = units.nextSetBit(unit + 1)) {
                    out.send(read(position, source, unit).encode());
                }
            }
        }
    }

    private void compare(int position, Source source, boolean held) throws IOException {
        String key = source.part().target().key();
        BitSet selected = source.units().units();
        CheckpointCopy.Hashes next = held ? hashes(key, 0) : null;
        for (int number = 0; ; number++) {
            int own = selected.nextSetBit(number * UnitIndex.UNITS);
            if (own < 0 && next == null) {
                return;
            }
            number =
                    Math.min(
                            own < 0 ? Integer.MAX_VALUE : own / UnitIndex.UNITS,
                            next == null ? Integer.MAX_VALUE : next.number());
            UnitIndex theirs = new UnitIndex();
            if (next != null && next.number() == number) {
                theirs = decode(next);
                next = hashes(key, number + 1);
            }
            int first = number * UnitIndex.UNITS;
            for (int unit = first; unit < first + UnitIndex.UNITS; unit++) {
                if (selected.get(unit)) {
                    if (!isKnownEqual(source, unit, theirs)) {
                        sendIfDifferent(read(position, source, unit), theirs);
                    }
                } else if (theirs.slot(unit) != UnitIndex.ABSENT) {
                    out.send(
                            UnitMessage.withoutData(UnitMessage.Kind.ABSENT, position, unit)
                                    .encode());
                }
            }
            out.send(UnitMessage.withoutData(UnitMessage.Kind.SAME, position, first).encode());
        }
    }

    private CheckpointCopy.@Nullable Hashes hashes(String key, int from) throws IOException {
        CheckpointCopy.Hashes found = holder.hashes(key, from);
        if (found != null
                && (found.number() < from
                        || found.number()
                                >= MigratableImage.MAX_BYTES / DiskUnits.UNIT / UnitIndex.UNITS)) {
            throw invalidHashes();
        }
        return found;
    }

    private static UnitIndex decode(CheckpointCopy.Hashes hashes) throws IOException {
        try {
            byte[] bytes = Base64.getDecoder().decode(hashes.entries());
            if (bytes.length != DiskUnits.UNIT) {
                throw invalidHashes();
            }
            return new UnitIndex(bytes);
        } catch (IllegalArgumentException e) {
            throw invalidHashes();
        }
    }

    private static IOException invalidHashes() {
        return new IOException("the holder has sent invalid hashes");
    }

    private static boolean isKnownEqual(Source source, int unit, UnitIndex theirs)
            throws IOException {
        return source.units() instanceof HashedUnits stored
                && theirs.slot(unit) > 0
                && Arrays.equals(stored.hash(unit), theirs.hash(unit));
    }

    private void sendIfDifferent(UnitMessage message, UnitIndex theirs) throws IOException {
        int slot = theirs.slot(message.unit());
        boolean same =
                switch (message.kind()) {
                    case DATA ->
                            slot > 0 && Arrays.equals(theirs.hash(message.unit()), message.hash());
                    case ZEROS -> slot == UnitIndex.ZEROS;
                    case ABSENT, SAME -> slot == UnitIndex.ABSENT;
                };
        if (!same) {
            out.send(message.encode());
        }
    }

    /** The message is valid until the next call. */
    private UnitMessage read(int position, Source source, int unit) throws IOException {
        boolean inside = unit < source.part().units();
        if (inside && source.units().read(unit, buffer)) {
            return new UnitMessage(
                    UnitMessage.Kind.DATA, position, unit, UnitIndex.hash(buffer), buffer);
        }
        return UnitMessage.withoutData(
                inside && source.part().target().backing() != null
                        ? UnitMessage.Kind.ZEROS
                        : UnitMessage.Kind.ABSENT,
                position,
                unit);
    }
}
