package io.queztl.devices.virtio.fs;

import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Copies of the guest's cached pages of the files that it has mapped for writing. Linux writes a
 * page back as a whole. The bytes that differ from its twin are the guest's stores, and only those
 * reach the host's file.
 *
 * <p>A twin must follow every other change of the guest's page, or a store of the byte that it
 * wrongly has would be lost. Of the twins that were used least recently, only {@link PageSums}
 * remain.
 */
final class Twins {
    static final int PAGE = 4096;

    /** The most twins of a share. */
    static final int MOST =
            (int) (Math.min(64 << 20, Runtime.getRuntime().maxMemory() / 16) / PAGE);

    private static final int BULK_BYTES = 16 * PAGE;

    /** The twin of most pages of a new file. It is never changed. */
    static final byte[] ZEROS = new byte[PAGE];

    /** By node and offset; the page that the guest has read or written last comes last. */
    private final Map<Integer, SequencedMap<Long, byte[]>> byNode = new HashMap<>();

    private final List<byte[]> spare = new ArrayList<>();
    private final PageSums sums = new PageSums();
    private final IntFunction<HostFile> files;
    private final Runnable beforeWrite;
    private final MemorySegment buffer = Arena.ofAuto().allocate(PAGE);
    private ChangedBytes changes = new ChangedBytes(0);
    private final int limit;
    private int count;

    /**
     * @param files returns the readable file of a node that has twins
     * @param limit the most twins
     * @param beforeWrite runs before each system call that writes
     */
    Twins(IntFunction<HostFile> files, int limit, Runnable beforeWrite) {
        this.beforeWrite = beforeWrite;
        this.limit = limit;
        this.files = files;
    }

    /** Begins to keep twins of a node's pages. */
    void add(int node) {
        byNode.put(node, new LinkedHashMap<>());
    }

    void remove(int node) {
        if (byNode.remove(node) instanceof SequencedMap<Long, byte[]> pages) {
            count -= pages.size();
            sums.remove(node);
            spare.clear();
        }
    }

    /**
     * The guest's pages have received data, by a read or by a write that the host has yet to get.
     *
     * @param valid the bytes of {@code data} that count; Linux zeroes the rest
     */
    void cached(int node, long offset, ScatterList data, long valid) {
        if (!byNode.isEmpty() && byNode.containsKey(node)) {
            int start = (int) (offset & PAGE - 1);
            int end = load(data, start);
            Arrays.fill(changes.after, start + (int) valid, end, (byte) 0);
            follow(node, offset - start, start, end);
        }
    }

    /** Copies data to a position of {@code changes.after}, and returns its end. */
    private int load(ScatterList data, int start) {
        int end = start + (int) data.bytes();
        if (changes.after.length < end) {
            changes = new ChangedBytes(end + PAGE - 1 & -PAGE);
        }
        data.copyTo(MemorySegment.ofArray(changes.after), start);
        return end;
    }

    /** Copies a part of {@code changes.after}, which begins with a page, to the twins. */
    private void follow(int node, long first, int start, int end) {
        for (int at = 0; at < end; at += PAGE) {
            int from = Math.max(at, start);
            int to = Math.min(at + PAGE, end);
            if (to - from == PAGE) {
                boolean zeros = Arrays.equals(changes.after, from, to, ZEROS, 0, PAGE);
                put(node, first + at, zeros ? ZEROS : copy(changes.after, from));
            } else if (changeable(node, first + at) instanceof byte[] twin) {
                System.arraycopy(changes.after, from, twin, from - at, to - from);
            }
        }
    }

    /** Twins live too long for the garbage collector's liking, so their arrays are used again. */
    private byte[] copy(byte[] source, int start) {
        byte[] twin = spare.isEmpty() ? new byte[PAGE] : spare.removeLast();
        System.arraycopy(source, start, twin, 0, PAGE);
        return twin;
    }

    private void recycle(byte[] twin) {
        if (twin != ZEROS && spare.size() + count <= limit) {
            spare.add(twin);
        }
    }

    private void put(int node, long page, byte[] twin) {
        if (!(byNode.get(node) instanceof SequencedMap<Long, byte[]> pages)) {
            return;
        }
        if (pages.putLast(page, twin) instanceof byte[] earlier) {
            if (earlier != twin) {
                recycle(earlier);
            }
        } else if (++count > limit) {
            evict(node, pages);
        }
    }

    /** Reduces the oldest twin of a large file, if possible of the given one, to its checksum. */
    private void evict(int node, SequencedMap<Long, byte[]> pages) {
        int large = node;
        SequencedMap<Long, byte[]> most = pages;
        if (pages.size() <= Math.max(1, limit / byNode.size())) {
            for (Map.Entry<Integer, SequencedMap<Long, byte[]>> file : byNode.entrySet()) {
                if (file.getValue().size() > most.size()) {
                    large = file.getKey();
                    most = file.getValue();
                }
            }
        }
        Map.Entry<Long, byte[]> oldest = most.pollFirstEntry();
        sums.put(large, oldest.getKey(), oldest.getValue(), 0);
        count--;
        recycle(oldest.getValue());
    }

    /**
     * Returns a page's twin, or null.
     *
     * @param stored where {@code changes.after} has the guest's version of the page, or -1
     */
    private byte @Nullable [] find(int node, long page, int stored) {
        if (!(byNode.get(node) instanceof SequencedMap<Long, byte[]> pages)) {
            return null;
        }
        if (pages.get(page) instanceof byte[] twin) {
            return twin;
        }
        if (!sums.has(node, page)) {
            return null;
        }
        if (sums.isOfZeros(node, page)) {
            return ZEROS;
        }
        byte[] host = new byte[PAGE];
        long read = files.apply(node).readAll(page, buffer);
        MemorySegment.copy(buffer, 0, MemorySegment.ofArray(host), 0, read);
        return sums.find(
                node,
                page,
                host,
                stored < 0 ? host : Arrays.copyOfRange(changes.after, stored, stored + PAGE));
    }

    private byte @Nullable [] changeable(int node, long page) {
        if (!(find(node, page, -1) instanceof byte[] found)) {
            return null;
        }
        byte[] twin = found == ZEROS ? copy(ZEROS, 0) : found;
        put(node, page, twin);
        return twin;
    }

    /** Runs a change of the host's file for which the guest zeroes its pages between offsets. */
    void zero(int node, long from, long to, Runnable change) {
        // Linux drops the pages in between.
        long[] pages = {from & -PAGE, to & -PAGE};
        for (long page : pages) {
            changeable(node, page);
        }
        change.run();
        for (long page : pages) {
            if (changeable(node, page) instanceof byte[] twin) {
                int start = Math.clamp(from - page, 0, PAGE);
                Arrays.fill(twin, start, Math.clamp(to - page, start, PAGE), (byte) 0);
            }
        }
    }

    /**
     * Writes the stores in some pages to the host's file. They never make it longer.
     *
     * @param alone whether no other writer is known, so that a page of which nothing is known may
     *     be written as a whole
     * @return false if a page was left out, since its stores cannot be told from others' changes
     */
    boolean writeBack(int node, long offset, ScatterList data, HostFile host, boolean alone) {
        int start = (int) (offset & PAGE - 1);
        long first = offset - start;
        int end = load(data, start);
        byte[] before = changes.before;
        byte[] after = changes.after;
        Arrays.fill(after, end, end + PAGE - 1 & -PAGE, (byte) 0);
        boolean complete = true;
        for (int at = 0; at < end; at += PAGE) {
            long page = first + at;
            if (find(node, page, at) instanceof byte[] twin) {
                System.arraycopy(twin, 0, before, at, PAGE);
            } else if (alone && !sums.has(node, page)) {
                for (int i = at; i < at + PAGE; i++) {
                    before[i] = (byte) ~after[i];
                }
            } else {
                System.arraycopy(after, at, before, at, PAGE);
                complete = false;
            }
        }
        changes.write(
                host, first, start, Math.clamp(host.length() - first, start, end), beforeWrite);
        if (end >= BULK_BYTES && sums.hasAny(node)) {
            keepSums(node, first, end);
        } else {
            follow(node, first, start, end + PAGE - 1 & -PAGE);
        }
        return complete;
    }

    /** The twins of a large file that is written in bulk would soon be evicted anyway. */
    private void keepSums(int node, long first, int end) {
        for (int at = 0; at < end; at += PAGE) {
            if (byNode.get(node) instanceof SequencedMap<Long, byte[]> pages
                    && pages.remove(first + at) instanceof byte[] twin) {
                count--;
                recycle(twin);
            }
            sums.put(node, first + at, changes.after, at);
        }
    }
}
