package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.FileId;
import java.security.SecureRandom;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The {@link FileId} of each node, and the node of each. Plain arrays, since there may be millions.
 */
final class Identities {
    private static final int FIRST = 64;

    /**
     * In {@link #next}: the node has no identity. The root, node 0, never has one, and ends a
     * chain.
     */
    private static final int ABSENT = -1;

    /** Odd and unknown to the guest. */
    private final long spread = new SecureRandom().nextLong() | 1;

    private long[] inodes = {};
    private int[] births = {};
    private int[] devices = {};
    private int[] next = {};
    private int[] chains = {};

    Identities() {
        grow(FIRST);
    }

    /** Null if it has none. */
    @Nullable FileId of(int node) {
        return node < next.length && next[node] != ABSENT
                ? new FileId(inodes[node], births[node], devices[node])
                : null;
    }

    /** The node of a file; 0 if there is none. */
    int node(FileId file) {
        int at = chains[chain(file.inode())];
        while (at != 0 && !new FileId(inodes[at], births[at], devices[at]).matches(file)) {
            at = next[at];
        }
        return at;
    }

    void put(int node, FileId file) {
        remove(node);
        if (node >= next.length) {
            grow(Integer.highestOneBit(node) * 2);
        }
        inodes[node] = file.inode();
        births[node] = file.birth();
        devices[node] = file.device();
        link(node);
    }

    void remove(int node) {
        if (node >= next.length || next[node] == ABSENT) {
            return;
        }
        int chain = chain(inodes[node]);
        if (chains[chain] == node) {
            chains[chain] = next[node];
        } else {
            int at = chains[chain];
            while (next[at] != node) {
                at = next[at];
            }
            next[at] = next[node];
        }
        next[node] = ABSENT;
    }

    private int chain(long inode) {
        return (int) (inode * spread >>> Long.numberOfLeadingZeros(chains.length - 1));
    }

    private void link(int node) {
        int chain = chain(inodes[node]);
        next[node] = chains[chain];
        chains[chain] = node;
    }

    private void grow(int length) {
        int before = next.length;
        inodes = Arrays.copyOf(inodes, length);
        births = Arrays.copyOf(births, length);
        devices = Arrays.copyOf(devices, length);
        next = Arrays.copyOf(next, length);
        Arrays.fill(next, before, length, ABSENT);
        chains = new int[length];
        for (int node = 1; node < before; node++) {
            if (next[node] != ABSENT) {
                link(node);
            }
        }
    }
}
