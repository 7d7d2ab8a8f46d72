package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.*;

import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Arrays;

/**
 * The paths that a guest knows. They are a tree, so that the rename of a directory is one change
 * for all that is beneath it; a path that was removed stays dead, whatever gets its name later.
 *
 * <p>A guest that caches names keeps a number for each file that it has ever seen, a million after
 * a {@code find}. So a path is no object but a number, its row in a few arrays, found by a hash
 * table over parent and name whose chains go through the rows.
 */
public final class PathTree {
    /** The shared folder. */
    public static final int ROOT = 0;

    /** The longest path that the host takes, in bytes. */
    private static final int MAX_PATH = 4095;

    /** Where a row has no parent, no next one in its chain, or a chain is empty. */
    private static final int NONE = -1;

    /** What a row takes beside its name: four numbers, the reference and the array's header. */
    private static final int ROW_BYTES = 48;

    private static final int FIRST_ROWS = 64;
    private static final byte[] NO_NAME = {};

    /** A random seed, so that a guest cannot choose file names that all hash to one chain. */
    private final int seed = new SecureRandom().nextInt();

    private final long mostBytes;
    private int[] parent = new int[FIRST_ROWS];
    private int[] uses = new int[FIRST_ROWS];
    private int[] next = new int[FIRST_ROWS]; // in the chain, or of the free rows
    private byte[][] names = new byte[FIRST_ROWS][];
    private int[] chains = new int[FIRST_ROWS];
    private int rows = 1;
    private int free = NONE;
    private int nodes;
    private long bytes;

    /**
     * @param mostBytes how much memory all paths together may take
     */
    public PathTree(long mostBytes) {
        this.mostBytes = mostBytes;
        Arrays.fill(chains, NONE);
        parent[ROOT] = NONE;
        names[ROOT] = NO_NAME;
    }

    /**
     * The directory above; that of the root is the root.
     *
     * @throws ShareException ENOENT if the path was removed
     */
    public int parent(int node) {
        if (node == ROOT) {
            return ROOT;
        }
        if (parent[node] == NONE) {
            throw new ShareException(ENOENT);
        }
        return parent[node];
    }

    /** Whether a path has lost its own name. */
    public boolean isRemoved(int node) {
        return node != ROOT && parent[node] == NONE;
    }

    /** The last name of a path. */
    public String name(int node) {
        return new String(names[node], StandardCharsets.ISO_8859_1);
    }

    /** True unless the path, or one above, was removed. */
    public boolean alive(int node) {
        int at = node;
        while (parent[at] != NONE) {
            at = parent[at];
        }
        return at == ROOT;
    }

    /**
     * The path as names with {@code /} between them.
     *
     * @throws ShareException ENOENT if it was removed, ENAMETOOLONG if it has become too long
     */
    public String path(int node) {
        int length = 0;
        int at = node;
        for (; parent[at] != NONE; at = parent[at]) {
            length += names[at].length + 1;
            if (length > MAX_PATH + 1) {
                throw new ShareException(ENAMETOOLONG);
            }
        }
        if (at != ROOT) {
            throw new ShareException(ENOENT);
        }
        byte[] path = new byte[Math.max(0, length - 1)];
        int end = path.length;
        for (at = node; at != ROOT; at = parent[at]) {
            byte[] name = names[at];
            end -= name.length;
            System.arraycopy(name, 0, path, end, name.length);
            if (end > 0) {
                path[--end] = '/';
            }
        }
        return new String(path, StandardCharsets.ISO_8859_1);
    }

    /**
     * Returns a path in a directory, retained for the caller.
     *
     * @throws ShareException ENFILE if there are too many
     */
    public int child(int directory, String name) {
        int node = find(directory, name);
        if (node == NONE) {
            byte[] raw = name.getBytes(StandardCharsets.ISO_8859_1);
            if (bytes + ROW_BYTES + raw.length > mostBytes) {
                throw new ShareException(ENFILE);
            }
            node = newRow();
            nodes++;
            bytes += ROW_BYTES + raw.length;
            names[node] = raw;
            uses[node] = 0;
            attach(directory, node);
            keep(directory);
        }
        keep(node);
        return node;
    }

    private int newRow() {
        if (free != NONE) {
            int row = free;
            free = next[row];
            return row;
        }
        if (rows == parent.length) {
            int more = rows * 2;
            parent = Arrays.copyOf(parent, more);
            uses = Arrays.copyOf(uses, more);
            next = Arrays.copyOf(next, more);
            names = Arrays.copyOf(names, more);
            chains = new int[more];
            Arrays.fill(chains, NONE);
            for (int row = 1; row < rows; row++) {
                if (parent[row] != NONE) {
                    link(row);
                }
            }
        }
        return rows++;
    }

    private int chain(int directory, byte[] name) {
        int hash = seed + directory;
        for (byte b : name) {
            hash = hash * 31 + (b & 0xff);
        }
        return spread(hash);
    }

    private int chain(int directory, String name) {
        int hash = seed + directory;
        for (int i = 0; i < name.length(); i++) {
            hash = hash * 31 + name.charAt(i);
        }
        return spread(hash);
    }

    private int spread(int hash) {
        int mixed = (hash ^ hash >>> 15) * 0x2c1b_3c6d ^ seed;
        return (mixed ^ mixed >>> 16) & chains.length - 1;
    }

    /** The path of a name in a directory, not retained; negative if there is none. */
    public int find(int directory, String name) {
        for (int at = chains[chain(directory, name)]; at != NONE; at = next[at]) {
            if (parent[at] == directory && same(names[at], name)) {
                return at;
            }
        }
        return NONE;
    }

    private static boolean same(byte[] a, String b) {
        if (a.length != b.length()) {
            return false;
        }
        for (int i = 0; i < a.length; i++) {
            if ((a[i] & 0xff) != b.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    private void link(int node) {
        int chain = chain(parent[node], names[node]);
        next[node] = chains[chain];
        chains[chain] = node;
    }

    private void attach(int directory, int node) {
        parent[node] = directory;
        link(node);
    }

    private void detach(int node) {
        int chain = chain(parent[node], names[node]);
        if (chains[chain] == node) {
            chains[chain] = next[node];
        } else {
            int at = chains[chain];
            while (next[at] != node) {
                at = next[at];
            }
            next[at] = next[node];
        }
        parent[node] = NONE;
    }

    /** Adds a use of a path. */
    public void keep(int node) {
        uses[node]++;
    }

    /** Ends a use of a path; its number is free after the last. */
    public void release(int released) {
        int node = released;
        while (--uses[node] == 0 && node != ROOT) {
            int above = parent[node];
            if (above != NONE) {
                detach(node);
            }
            nodes--;
            bytes -= ROW_BYTES + names[node].length;
            names[node] = NO_NAME;
            next[node] = free;
            free = node;
            if (above == NONE) {
                return;
            }
            node = above;
        }
    }

    /** A name was removed from a directory. */
    public void removed(int directory, String name) {
        int node = find(directory, name);
        if (node != NONE) {
            detach(node);
            release(directory);
        }
    }

    /** A name was changed; what had the new one is gone. */
    public void renamed(int directory, String name, int newDirectory, String newName) {
        if (directory == newDirectory && name.equals(newName)) {
            return;
        }
        int node = find(directory, name);
        if (node == NONE || isWithin(newDirectory, node)) {
            // The second happens if the host has moved these directories unnoticed.
            removed(directory, name);
            removed(newDirectory, newName);
        } else {
            move(node, newDirectory, newName);
        }
    }

    /**
     * Gives a path, also a removed one, another place; what was there is gone. See {@link
     * #isWithin}.
     */
    public void move(int node, int directory, String name) {
        if (find(directory, name) == node) {
            return;
        }
        keep(directory);
        removed(directory, name);
        int above = parent[node];
        if (above != NONE) {
            detach(node);
        }
        byte[] raw = name.getBytes(StandardCharsets.ISO_8859_1);
        bytes += raw.length - names[node].length;
        names[node] = raw;
        attach(directory, node);
        if (above != NONE) {
            release(above);
        }
    }

    /** Whether a path is another, or beneath it; that other cannot move there. */
    public boolean isWithin(int node, int other) {
        int at = node;
        while (at != other && at != NONE) {
            at = parent[at];
        }
        return at == other;
    }

    /** Two names were exchanged. */
    public void exchanged(int directory, String name, int otherDirectory, String otherName) {
        String aside = "/"; // no file has this name
        renamed(directory, name, directory, aside);
        renamed(otherDirectory, otherName, directory, name);
        renamed(directory, aside, otherDirectory, otherName);
    }

    /** Paths beside the root, for tests. */
    public int nodes() {
        return nodes;
    }
}
