package io.queztl.store.journal;

import io.queztl.api.control.Mirroring;
import io.queztl.api.control.Mirroring.Counted;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.images.disk.DiskChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A runner's side of the {@link Journal}s: numbers the changes of its disks, keeps the latest for
 * the holders, and decides when a flush is complete. It has no clock and no I/O, and is not
 * thread-safe.
 */
public final class WriteLog {
    private final long capacity;
    private final TreeMap<Long, Entry> entries = new TreeMap<>();
    private final Map<String, Follower> followers = new TreeMap<>();

    private String stream;

    /** The number of the last change, and of the last one that is no longer kept. */
    private long last;

    private long dropped;

    /** The bytes of all changes, and of those that are no longer kept. */
    private long bytes;

    private long droppedBytes;

    /** The number up to which flushes have been requested, and have completed. */
    private long requested = -1;

    private long acknowledged = -1;
    private long sessions;
    private Counted counted;

    /**
     * @param end the log's bytes up to and including it
     */
    private record Entry(DiskChange change, long end) {}

    private static final class Follower {
        @Nullable Cursor cursor;

        /** It has the changes up to this one, unless it has a gap. */
        long stored = -1;

        long durable = JournalFormat.NO_CHECKPOINT;
        @Nullable String problem;
    }

    /**
     * Creates an empty log.
     *
     * @param capacity how many bytes are kept for holders that lag
     * @param alone see {@link Counted#alone}
     */
    public WriteLog(String stream, long capacity, boolean alone) {
        this.stream = stream;
        this.capacity = capacity;
        counted = new Counted(-1, List.of(), alone);
    }

    /** Returns the place after the last change. */
    public Position position() {
        return new Position(stream, last);
    }

    /** Continues the stream of an earlier process, before the first change. */
    public void resume(Position source) {
        begin(source.stream(), source.number());
        acknowledged = last; // the source may have completed any of its flushes
    }

    /** Begins a new stream, so that flushes wait for a holder with a new checkpoint. */
    public void restart(String other) {
        begin(other, last + 1);
    }

    private void begin(String other, long number) {
        stream = other;
        last = number;
        dropUpTo(last);
        followers.replaceAll((_, _) -> new Follower());
    }

    /** Adds a change; a holder that still lacks the oldest ones may lose its connection. */
    public void append(DiskChange change) {
        bytes += JournalFormat.size(change);
        entries.put(++last, new Entry(change, bytes));
        while (bytes - droppedBytes > capacity) {
            dropUpTo(dropped + 1);
        }
    }

    private void dropUpTo(long number) {
        while (!entries.isEmpty() && entries.firstKey() <= number) {
            droppedBytes = entries.pollFirstEntry().getValue().end();
        }
        dropped = Math.max(dropped, number);
    }

    /**
     * Returns how many bytes the best holder has yet to receive, for which writes should wait. One
     * that is current is better than one that is not.
     *
     * @param expected whether to count all that is kept while no holder is connected
     */
    public long backlog(boolean expected) {
        Cursor best = null;
        for (Follower each : followers.values()) {
            if (each.cursor instanceof Cursor cursor
                    && cursor.sent >= dropped
                    && (best == null
                            || (cursor.current == best.current
                                    ? cursor.sent > best.sent
                                    : cursor.current))) {
                best = cursor;
            }
        }
        return best != null ? best.unsent() : expected ? bytes - droppedBytes : 0;
    }

    /** Notes a flush, and returns the number that it waits for. */
    public long request() {
        requested = last;
        return last;
    }

    /** Completes a flush if a failover would keep it. */
    public boolean acknowledge(long number) {
        boolean kept = counted.alone();
        for (String node : counted.nodes()) {
            kept |= followers.get(node) instanceof Follower follower && follower.durable >= number;
        }
        if (kept) {
            acknowledged = Math.max(acknowledged, number);
        }
        return kept;
    }

    /** Sets the holders. */
    public void follow(Collection<String> nodes) {
        followers.keySet().retainAll(nodes);
        nodes.forEach(node -> followers.computeIfAbsent(node, _ -> new Follower()));
    }

    /**
     * Sets who counts. A holder that was left out stays so until the next generation, because the
     * commit that removes it may still be under way.
     */
    public void count(Counted next) {
        if (next.generation() > counted.generation()) {
            counted = next;
        } else if (next.generation() == counted.generation()) {
            counted =
                    new Counted(
                            next.generation(),
                            next.nodes().stream().filter(counted.nodes()::contains).toList(),
                            next.alone() && counted.alone());
        }
    }

    /** Returns whether every holder that is current has all changes. */
    public boolean isDrained() {
        return followers.values().stream()
                .allMatch(each -> !isCurrent(each) || each.durable >= last);
    }

    private static boolean isCurrent(Follower follower) {
        return follower.cursor != null && follower.cursor.current;
    }

    /** See {@link Mirroring.Status}. */
    public Mirroring.Status status(String writer, boolean needed) {
        List<Mirroring.Progress> holders = new ArrayList<>();
        followers.forEach((node, each) ->
                holders.add(
                        new Mirroring.Progress(
                                node,
                                each.cursor == null ? 0 : each.cursor.session,
                                isCurrent(each),
                                each.durable,
                                each.problem)));
        boolean served =
                counted.alone()
                        || holders.stream()
                                .anyMatch(each ->
                                        each.current() && counted.nodes().contains(each.node()));
        return new Mirroring.Status(
                writer,
                needed,
                counted,
                requested,
                acknowledged,
                bytes,
                requested > acknowledged && !served,
                holders);
    }

    /** Begins a connection to a holder, at the first change that it lacks and that is kept. */
    public Cursor connect(String node) throws IOException {
        Follower follower = followers.get(node);
        if (follower == null) {
            throw new IOException("it is no longer a holder");
        }
        follower.cursor = new Cursor(node, follower);
        return follower.cursor;
    }

    /** Notes why a holder has no connection. */
    public void failed(String node, String problem) {
        if (followers.get(node) instanceof Follower follower) {
            follower.problem = problem;
        }
    }

    /** How far one connection has got. */
    public final class Cursor {
        private final String node;
        private final Follower follower;
        private final Position start;
        private long sent;

        /** The last change before the last sync that was answered. */
        private long synced = -1;

        private long syncedBytes = droppedBytes;
        private long sentBytes = droppedBytes;
        private long session;
        private boolean current;

        private Cursor(String node, Follower follower) {
            this.node = node;
            this.follower = follower;
            sent = Math.max(dropped, follower.stored);
            start = new Position(stream, sent);
            if (entries.get(sent) instanceof Entry entry) {
                sentBytes = entry.end();
                syncedBytes = sentBytes;
            }
        }

        /** Returns the place after which its changes begin. */
        public Position start() {
            return start;
        }

        /** Returns the number of the last change that it has taken. */
        public long sent() {
            return sent;
        }

        /** Returns how many bytes it has yet to take. */
        public long unsent() {
            return bytes - sentBytes;
        }

        /** Returns how many bytes it has taken since the last sync. */
        public long unsynced() {
            return sentBytes - syncedBytes;
        }

        /** Returns whether a flush has been requested since the last sync, or there was none. */
        public boolean owesSync() {
            return synced < Math.max(0, requested);
        }

        /** See {@link Mirroring.Progress#current}. */
        public boolean isCurrent() {
            return current;
        }

        @SuppressWarnings("ReferenceEquality")
        private void requireValid() throws IOException {
            if (followers.get(node) != follower || follower.cursor != this) {
                throw new IOException("the VM's disks or holders have changed");
            }
        }

        /** Takes the next changes, up to about some bytes. */
        public List<DiskChange> take(long limit) throws IOException {
            requireValid();
            if (sent < dropped) {
                throw new IOException("it cannot keep up with the guest's writes");
            }
            List<DiskChange> changes = new ArrayList<>();
            long end = sentBytes + limit;
            while (sentBytes < end && entries.get(sent + 1) instanceof Entry next) {
                changes.add(next.change());
                sentBytes = next.end();
                sent++;
            }
            return changes;
        }

        /** Notes the holder's answer to a sync that has followed all that was taken. */
        public void synced(long reach) throws IOException {
            requireValid();
            session = session == 0 ? ++sessions : session;
            synced = sent;
            syncedBytes = sentBytes;
            current = reach >= sent;
            follower.stored = sent;
            follower.durable = reach;
            follower.problem = null;
            dropUpTo(followers.values().stream().mapToLong(each -> each.stored).min().orElse(-1));
        }

        /** Ends the connection. */
        @SuppressWarnings("ReferenceEquality")
        public void close() {
            if (follower.cursor == this) {
                follower.cursor = null;
            }
        }
    }
}
