package io.queztl.devices.virtio.fs;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The checksums of the {@link Twins} for which there is no room. Such a twin is mostly what the
 * host's file still has. If another process has changed the page too, the twin is a mixture of both
 * versions, which the checksum identifies.
 */
final class PageSums {
    private static final int PAGE = Twins.PAGE;
    private static final int PAGES_OF_GROUP = 64;

    /** For 32 GiB of files, in about 75 MiB. */
    private static final int MOST_GROUPS = 8 * Twins.MOST;

    /** The mixtures of so many differences take less than a millisecond to try. */
    private static final int MOST_DIFFERENCES = 10;

    private static final long NONE = 0, OF_ZEROS = sum(Twins.ZEROS, 0);

    private record Group(int node, long number) {
        static Group of(int node, long page) {
            return new Group(node, page / PAGE / PAGES_OF_GROUP);
        }
    }

    private record Difference(int start, int length) {}

    /** The group that has changed last comes last. */
    private final SequencedMap<Group, long[]> groups = new LinkedHashMap<>();

    private final BitSet nodes = new BitSet();

    /** Stores the checksum of the page at an offset, whose twin is in an array. */
    void put(int node, long page, byte[] twin, int start) {
        Group group = Group.of(node, page);
        long[] sums = groups.get(group) instanceof long[] known ? known : new long[PAGES_OF_GROUP];
        sums[index(page)] = twin == Twins.ZEROS ? OF_ZEROS : sum(twin, start);
        groups.putLast(group, sums);
        nodes.set(node);
        if (groups.size() > MOST_GROUPS) {
            groups.pollFirstEntry();
        }
    }

    void remove(int node) {
        if (nodes.get(node)) {
            nodes.clear(node);
            groups.keySet().removeIf(group -> group.node == node);
        }
    }

    boolean hasAny(int node) {
        return nodes.get(node);
    }

    boolean has(int node, long page) {
        return hasAny(node) && get(node, page) != NONE;
    }

    boolean isOfZeros(int node, long page) {
        return get(node, page) == OF_ZEROS;
    }

    private long get(int node, long page) {
        return groups.get(Group.of(node, page)) instanceof long[] sums ? sums[index(page)] : NONE;
    }

    private static int index(long page) {
        return Math.floorMod(page / PAGE, PAGES_OF_GROUP);
    }

    private static long sum(byte[] bytes, int start) {
        CRC32C high = new CRC32C();
        CRC32 low = new CRC32();
        high.update(bytes, start, PAGE);
        low.update(bytes, start, PAGE);
        return high.getValue() << 32 | low.getValue() | 1;
    }

    /** Returns a page's twin, given the host's and the guest's versions; null if none is found. */
    byte @Nullable [] find(int node, long page, byte[] host, byte[] guest) {
        long wanted = get(node, page);
        for (byte[] usual : List.of(host, guest)) {
            if (sum(usual, 0) == wanted) {
                return usual;
            }
        }
        List<Difference> differences = differences(host, guest);
        if (differences.size() > MOST_DIFFERENCES) {
            return null;
        }
        byte[] twin = host.clone();
        // In the order of a Gray code, each mixture is one change away from the last.
        for (int i = 1; i < 1 << differences.size(); i++) {
            int bit = Integer.numberOfTrailingZeros(i);
            Difference changed = differences.get(bit);
            byte[] source = ((i ^ i >> 1) >> bit & 1) != 0 ? guest : host;
            System.arraycopy(source, changed.start, twin, changed.start, changed.length);
            if (sum(twin, 0) == wanted) {
                return twin;
            }
        }
        return null;
    }

    private static List<Difference> differences(byte[] host, byte[] guest) {
        List<Difference> found = new ArrayList<>();
        int at = 0;
        for (int equal; (equal = Arrays.mismatch(host, at, PAGE, guest, at, PAGE)) >= 0; ) {
            at += equal;
            int start = at;
            while (at < PAGE && host[at] != guest[at]) {
                at++;
            }
            found.add(new Difference(start, at - start));
        }
        return found;
    }
}
