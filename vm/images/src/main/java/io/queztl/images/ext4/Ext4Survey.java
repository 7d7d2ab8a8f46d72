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
    private final Ext4Reader files;
    private final @Nullable Ext4Reader earlier;

    /** The parent of each directory; 0 for the root. */
    private final Map<Long, Long> parents = new HashMap<>();

    private final Set<Long> touchedTrees = new HashSet<>();
    private final Set<Long> linked = new HashSet<>();
    private final Deque<Ext4Inode> unread = new ArrayDeque<>();
    private long bytes;

    /**
     * Makes the pass.
     *
     * @param earlier if it is null or another file system, everything counts as changed
     */
    public Ext4Survey(Ext4Reader files, @Nullable Ext4Reader earlier) throws IOException {
        this.files = files;
        this.earlier = earlier != null && earlier.uuid().equals(files.uuid()) ? earlier : null;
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
        ByteBuffer raw = files.inodeBytes(number);
        Ext4Inode inode = Ext4Inode.of(number, raw);
        boolean hasLinks = !inode.directory() && raw.getShort(Ext4Layout.I_LINKS) != 1;
        if (inode.directory()) {
            if (parents.put(number, parent) != null) {
                throw files.damaged(inode);
            }
            unread.add(inode);
        } else if (inode.file() && (!hasLinks || linked.add(number))) {
            bytes += inode.size();
        }
        if (hasLinks || !isUnchanged(number, raw)) {
            long tree = inode.directory() ? number : parent;
            while (touchedTrees.add(tree)) {
                tree = parents.getOrDefault(tree, 0L);
            }
        }
    }

    /** The total size of the regular files. */
    public long bytes() {
        return bytes;
    }

    /** Whether a directory and all below it is unchanged, and has no file with a second name. */
    public boolean isUnchangedTree(long directory) {
        return !touchedTrees.contains(directory);
    }

    /** Whether an inode is unchanged, except for the time of its last access. */
    public boolean isUnchanged(long number) throws IOException {
        return isUnchanged(number, files.inodeBytes(number));
    }

    private boolean isUnchanged(long number, ByteBuffer now) throws IOException {
        if (earlier == null
                || number > earlier.inodeCount()
                || now.limit() != Ext4Layout.INODE_BYTES) {
            return false;
        }
        ByteBuffer was = earlier.inodeBytes(number);
        return was.equals(now)
                || was.limit() == now.limit() && withoutAccess(was).equals(withoutAccess(now));
    }

    private static ByteBuffer withoutAccess(ByteBuffer inode) {
        return ByteBuffer.allocate(inode.limit())
                .put(0, inode, 0, inode.limit())
                .putInt(Ext4Layout.I_ACCESS_TIME, 0)
                .putInt(Ext4Layout.I_ACCESS_TIME_EXTRA, 0);
    }
}
