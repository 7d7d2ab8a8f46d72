package io.queztl.devices.virtio.fs;

import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;

/**
 * Copies of the guest's cached pages of the files that it has mapped for writing. Linux writes a
 * page back as a whole. The bytes that differ from its twin are the guest's stores, and only those
 * reach the host's file.
 *
 * <p>A twin must follow every other change of the guest's page, or a store of the byte that it
 * wrongly has would be lost. A page without a twin is written as a whole.
 */
final class Twins {
    private static final int PAGE = 4096;

    /** The most twins of a share. */
    static final int MOST =
            (int) (Math.min(64 << 20, Runtime.getRuntime().maxMemory() / 16) / PAGE);

    private static final class File {
        /** By offset; the page that the guest has read or written last comes last. */
        final SequencedMap<Long, byte[]> pages = new LinkedHashMap<>();

        /** Whether another process was seen to write between the guest's stores. */
        boolean contended;
    }

    private final Map<Integer, File> byNode = new HashMap<>();
    private final byte[] stored = new byte[PAGE];
    private final MemorySegment buffer = Arena.ofAuto().allocate(PAGE);
    private int count;

    /** Begins to keep twins of a node's pages. */
    void add(int node) {
        byNode.put(node, new File());
    }

    void remove(int node) {
        if (byNode.remove(node) instanceof File file) {
            count -= file.pages.size();
        }
    }

    /**
     * The guest's pages have received data, by a read or a write.
     *
     * @param valid the bytes of {@code data} that count; Linux zeroes the rest
     */
    void cached(int node, long offset, ScatterList data, long valid) {
        if (byNode.isEmpty() || !(byNode.get(node) instanceof File file)) {
            return;
        }
        for (long done = 0, bytes = data.bytes(); done < bytes; ) {
            int start = (int) (offset + done & PAGE - 1);
            int length = (int) Math.min(PAGE - start, bytes - done);
            long page = offset + done - start;
            byte[] twin = length == PAGE ? renew(file, page) : file.pages.get(page);
            if (twin != null) {
                data.slice(done, length).copyTo(MemorySegment.ofArray(twin), start);
                Arrays.fill(
                        twin,
                        start + Math.clamp(valid - done, 0, length),
                        start + length,
                        (byte) 0);
            }
            done += length;
        }
    }

    /** Returns a page's twin, or an array for a new one, which the largest file may give up. */
    private byte[] renew(File file, long page) {
        byte[] twin = file.pages.get(page);
        if (twin == null && count < MOST) {
            twin = new byte[PAGE];
            count++;
        } else if (twin == null) {
            File large =
                    file.pages.size() > MOST / byNode.size()
                            ? file
                            : Collections.max(
                                    byNode.values(), Comparator.comparingInt(f -> f.pages.size()));
            twin = large.pages.pollFirstEntry().getValue();
        }
        file.pages.putLast(page, twin);
        return twin;
    }

    /** The guest has zeroed its pages from an offset up to another, for a hole or a new length. */
    void zeroed(int node, long from, long to) {
        if (byNode.get(node) instanceof File file) {
            // Linux drops the pages in between.
            for (long page : new long[] {from & -PAGE, to & -PAGE}) {
                if (file.pages.get(page) instanceof byte[] twin) {
                    int start = Math.clamp(from - page, 0, PAGE);
                    Arrays.fill(twin, start, Math.clamp(to - page, start, PAGE), (byte) 0);
                }
            }
        }
    }

    /** Writes the stores in some pages to the host's file. They never make it longer. */
    void writeBack(int node, long offset, ScatterList data, HostFile host) {
        File file = byNode.get(node);
        long bytes = Math.min(data.bytes(), host.length() - offset);
        for (long done = 0; done < bytes; ) {
            int start = (int) (offset + done & PAGE - 1);
            int end = (int) Math.min(PAGE, start + bytes - done);
            long page = offset + done - start;
            data.slice(done, end - start).copyTo(MemorySegment.ofArray(stored), start);
            if (file != null && file.pages.get(page) instanceof byte[] twin) {
                writeChanges(file, twin, page, start, end, host);
            } else {
                write(page, start, end, host);
            }
            done += end - start;
        }
        cached(node, offset, data, Long.MAX_VALUE);
    }

    private void writeChanges(
            File file, byte[] twin, long page, int start, int end, HostFile host) {
        int last = end;
        while (last > start && stored[last - 1] == twin[last - 1]) {
            last--;
        }
        for (int at = start; at < last; ) {
            at += Arrays.mismatch(stored, at, last, twin, at, last);
            int next = at;
            while (next < last && stored[next] != twin[next]) {
                next++;
            }
            // A system call for each run would make a file's only writer a hundred times slower.
            if (next < last && !file.contended) {
                file.contended = !hasOnHost(twin, page, at, last, host);
                next = file.contended ? next : last;
            }
            write(page, at, next, host);
            at = next;
        }
    }

    private boolean hasOnHost(byte[] twin, long page, int start, int end, HostFile host) {
        long read = host.readAll(page + start, buffer.asSlice(0, end - start));
        return MemorySegment.mismatch(buffer, 0, read, MemorySegment.ofArray(twin), start, end) < 0;
    }

    private void write(long page, int start, int end, HostFile host) {
        MemorySegment.copy(MemorySegment.ofArray(stored), start, buffer, 0, end - start);
        host.writeAll(page + start, buffer.asSlice(0, end - start));
    }
}
