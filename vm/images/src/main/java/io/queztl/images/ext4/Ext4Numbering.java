package io.queztl.images.ext4;

import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The inodes of a tree that is being written, with their numbers and link counts. */
final class Ext4Numbering {
    static final int MAX_LINKS = 65000;

    /** What becomes an inode. */
    static final class Inode {
        final int number;
        final FileNode node;
        final String path;
        final int parent;
        int links;

        private Inode(int number, FileNode node, String path, int parent) {
            this.number = number;
            this.node = node;
            this.path = path;
            this.parent = parent;
        }
    }

    /** By their numbers. */
    final List<Inode> ordered = new ArrayList<>();

    /** Bit 0 is inode 1. The reserved ones count as used. */
    final BitSet used = new BitSet();

    private final Map<FileNode, Inode> inodes = new IdentityHashMap<>();

    /**
     * @param bySerial whether numbers follow {@link FileNode#serial}; else they have no gaps
     */
    Ext4Numbering(FileTree tree, boolean bySerial) throws IOException {
        used.set(0, Ext4Layout.FIRST_INODE - 1);
        Inode root = add(new Inode(Ext4Layout.ROOT_INODE, tree.root(), "/", Ext4Layout.ROOT_INODE));
        root.links = 2;
        List<Inode> open = new ArrayList<>(List.of(root));
        while (!open.isEmpty()) {
            Inode folder = open.removeLast();
            String prefix = folder == root ? "/" : folder.path + "/";
            for (Map.Entry<String, FileNode> each : folder.node.children().entrySet()) {
                FileNode node = each.getValue();
                Inode inode = inodes.get(node);
                if (inode == null) {
                    int serial = bySerial ? node.serial() : ordered.size();
                    int number = Ext4Layout.FIRST_INODE - 1 + serial;
                    inode = add(new Inode(number, node, prefix + each.getKey(), folder.number));
                    if (node.kind() == FileNode.Kind.DIRECTORY) {
                        inode.links = 1;
                        folder.links++;
                        open.add(inode);
                    }
                }
                inode.links++;
                if (inode.links > MAX_LINKS && node.kind() != FileNode.Kind.DIRECTORY) {
                    throw new IOException(
                            FileTree.shown(inode.path) + " has more hard links than ext4 allows");
                }
            }
        }
        ordered.sort(Comparator.comparingInt(inode -> inode.number));
    }

    private Inode add(Inode inode) {
        inodes.put(inode.node, inode);
        ordered.add(inode);
        used.set(inode.number - 1);
        return inode;
    }

    int numberOf(FileNode node) {
        return Objects.requireNonNull(inodes.get(node)).number;
    }
}
