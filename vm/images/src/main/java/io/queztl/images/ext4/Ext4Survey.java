package io.queztl.images.ext4;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * One pass over the directories and inodes of a file system, which reads no file. It finds what is
 * as in an earlier state of the same file system: Linux changes no file without a new change time
 * in its inode.
 */
public final class Ext4Survey {
    /** So many inodes are read and compared together. */
    private static final int RUN = Long.SIZE;

    private final Ext4Reader files;
    private final @Nullable Ext4Reader earlier;

    /** The parent of each directory; 0 for the root. */
    private final Map<Long, Long> parents = new HashMap<>();

    private final Set<Long> touchedTrees = new HashSet<>();
    private final Deque<Ext4Inode> unread = new ArrayDeque<>();

    /** By the number of their first inode. */
    private final Map<Long, Run> runs = new HashMap<>();

    /** What is known of neighbouring inodes, with a bit for each. */
    private static final class Run {
        final Map<Long, Ext4Inode> directories = new HashMap<>();
        long unchanged;
        long linked;
    }

    /**
     * Makes the pass.
     *
     * @param earlier if it is null or another file system, everything counts as changed
     */
    public Ext4Survey(Ext4Reader files, @Nullable Ext4Reader earlier) throws IOException {
        this.files = files;
        this.earlier =
                earlier != null
                                && earlier.uuid().equals(files.uuid())
                                && earlier.inodeSize() == Ext4Layout.INODE_BYTES
                                && files.inodeSize() == Ext4Layout.INODE_BYTES
                        ? earlier
                        : null;
        add(Ext4Layout.ROOT_INODE, 0);
        List<Long> children = new ArrayList<>();
        while (unread.pollLast() instanceof Ext4Inode directory) {
            children.clear();
            files.entries(
                    directory,
                    (name, number) ->
                            name.equals(".") || name.equals("..") || children.add(number));
            for (long child : children) {
                add(child, directory.number());
            }
        }
    }

    private void add(long number, long parent) throws IOException {
        Run run = runOf(number);
        Ext4Inode directory = run.directories.get(number);
        if (directory != null) {
            if (parents.put(number, parent) != null) {
                throw files.damaged(directory);
            }
            unread.add(directory);
        }
        if (((run.linked | ~run.unchanged) & bit(number)) != 0) {
            long tree = directory != null ? number : parent;
            while (touchedTrees.add(tree)) {
                tree = parents.getOrDefault(tree, 0L);
            }
        }
    }

    /** Whether a directory and all below it is unchanged, and has no file with a second name. */
    public boolean isUnchangedTree(long directory) {
        return !touchedTrees.contains(directory);
    }

    /** Whether an inode is unchanged, except for the time of its last access. */
    public boolean isUnchanged(long number) throws IOException {
        return (runOf(number).unchanged & bit(number)) != 0;
    }

    private long bit(long number) {
        return 1L << files.indexInGroup(number) % RUN;
    }

    private Run runOf(long number) throws IOException {
        long first = number - files.indexInGroup(number) % RUN;
        Run run = runs.get(first);
        if (run == null) {
            run = read(first);
            runs.put(first, run);
        }
        return run;
    }

    private Run read(long first) throws IOException {
        ByteBuffer now = files.inodes(first, RUN);
        ByteBuffer was =
                earlier == null || first > earlier.inodeCount()
                        ? ByteBuffer.allocate(0)
                        : earlier.inodes(first, RUN);
        boolean same = now.equals(was);
        int size = files.inodeSize();
        Run run = new Run();
        for (int i = 0, at = 0; at < now.limit(); i++, at += size) {
            if (same || at < was.limit() && isSame(was.slice(at, size), now.slice(at, size))) {
                run.unchanged |= 1L << i;
            }
            int type = now.getShort(at + Ext4Layout.I_MODE) & Ext4Layout.TYPE_MASK;
            if (type == Ext4Layout.TYPE_DIRECTORY) {
                // A copy, so that the whole table does not stay in memory.
                ByteBuffer own = ByteBuffer.allocate(size).order(now.order()).put(0, now, at, size);
                run.directories.put(first + i, Ext4Inode.of(first + i, own));
            } else if (now.getShort(at + Ext4Layout.I_LINKS) != 1) {
                run.linked |= 1L << i;
            }
        }
        return run;
    }

    private static boolean isSame(ByteBuffer was, ByteBuffer now) {
        return was.equals(now) || withoutAccess(was).equals(withoutAccess(now));
    }

    private static ByteBuffer withoutAccess(ByteBuffer inode) {
        return ByteBuffer.allocate(inode.limit())
                .put(0, inode, 0, inode.limit())
                .putInt(Ext4Layout.I_ACCESS_TIME, 0)
                .putInt(Ext4Layout.I_ACCESS_TIME_EXTRA, 0);
    }
}
