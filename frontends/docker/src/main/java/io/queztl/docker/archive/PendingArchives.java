package io.queztl.docker.archive;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.images.tree.FileNode;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** The files that were copied into a stopped container, and that its next start will unpack. */
record PendingArchives(StoredVm vm) {
    private interface Visitor {
        /**
         * @param path absolute, a character for each byte; empty for the root
         */
        void visit(String path, TarArchiveEntry entry, InputStream content) throws IOException;
    }

    private void scan(Visitor visitor) throws IOException {
        for (ContainerSetup.Archive archive : PendingFiles.list(vm)) {
            try (TarArchiveInputStream tar =
                    new TarArchiveInputStream(
                            new BufferedInputStream(PendingFiles.open(vm, archive)),
                            "ISO-8859-1")) {
                for (TarArchiveEntry entry; (entry = tar.getNextEntry()) != null; ) {
                    visitor.visit(
                            clean(DiskFolder.bytes(archive.path()) + "/" + entry.getName()),
                            entry,
                            tar);
                }
            }
        }
    }

    private static String clean(String path) {
        Deque<String> names = new ArrayDeque<>();
        for (String name : path.split("/", -1)) {
            if (name.equals("..")) {
                String _ = names.pollLast();
            } else if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        return names.isEmpty() ? "" : "/" + String.join("/", names);
    }

    /**
     * Returns the file that the archives leave at a path; null if they have none there or below.
     */
    @Nullable FileNode find(String path) throws IOException {
        String wanted = clean(DiskFolder.bytes(path));
        AtomicReference<@Nullable FileNode> found = new AtomicReference<>();
        scan((name, entry, _) -> {
            if (name.equals(wanted)) {
                FileNode.Kind kind =
                        entry.isDirectory()
                                ? FileNode.Kind.DIRECTORY
                                : entry.isSymbolicLink()
                                        ? FileNode.Kind.SYMBOLIC_LINK
                                        : FileNode.Kind.FILE;
                found.set(
                        new FileNode(kind, entry.getMode() & 07777)
                                .changed(
                                        entry.getLastModifiedTime().toInstant().getEpochSecond(), 0)
                                .holding(0, entry.getSize())
                                .pointingTo(entry.isSymbolicLink() ? entry.getLinkName() : ""));
            } else if (found.get() == null && name.startsWith(wanted + "/")) {
                found.set(new FileNode(FileNode.Kind.DIRECTORY, 0755));
            }
        });
        return found.get();
    }

    /** Adds what the archives have at and below a path to an archive, under a name. */
    void copy(String path, String name, TarArchiveOutputStream tar) throws IOException {
        String top = clean(DiskFolder.bytes(path));
        int[] versions = {0};
        scan((each, _, _) -> versions[0] += each.equals(top) ? 1 : 0);
        scan((each, entry, content) -> {
            // A client that asks for one file reads only one entry.
            if (each.startsWith(top + "/") || each.equals(top) && --versions[0] == 0) {
                String link =
                        entry.isLink()
                                ? clean(
                                        each.substring(
                                                        0,
                                                        each.length()
                                                                - clean(entry.getName()).length())
                                                + "/"
                                                + entry.getLinkName())
                                : "";
                if (link.startsWith(top + "/")) {
                    entry.setLinkName(DiskFolder.bytes(name) + link.substring(top.length()));
                }
                entry.clearExtraPaxHeaders();
                entry.setName(
                        DiskFolder.bytes(name)
                                + each.substring(top.length())
                                + (entry.isDirectory() ? "/" : ""));
                tar.putArchiveEntry(entry);
                content.transferTo(tar);
                tar.closeArchiveEntry();
            }
        });
    }
}
