package io.queztl.images.tar;

import io.queztl.images.archive.TarHeader;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.TarReader;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.UUID;

/**
 * Extracts an archive from a guest. All entries must be beneath one top-level name, which is
 * renamed on extraction. Nothing outside it can be touched: {@link HostFolder} follows no symbolic
 * links, not even the archive's own. Devices, FIFOs, sockets and pax headers are rejected, and
 * setuid and setgid bits are dropped. Existing files are replaced, and folders are merged.
 */
public final class TarExtractor {
    private static final int BUFFER = 1 << 16;
    private static final int PERMISSIONS = 0777;
    private static final int WRITE_ONLY = 1;
    private static final int EEXIST = 17;

    /** The bytes of a long name or link target, with its final zero. */
    private static final int MAX_NAME_BYTES = 4096;

    private final HostFolder folder;
    private final String from;
    private final String to;
    private final byte[] buffer = new byte[BUFFER];

    /**
     * @param folder where to extract
     * @param from the first component of all paths in the archive
     * @param to its new name; both have one character per byte
     */
    public TarExtractor(HostFolder folder, String from, String to) {
        this.folder = folder;
        this.from = from;
        this.to = to;
    }

    /** A folder whose mode and time are set last, because the mode may make it read-only. */
    private record Later(String path, int mode, long modified) {}

    /**
     * Extracts an archive.
     *
     * @return the number of entries
     * @throws IOException if writing fails or an entry is rejected; earlier entries stay extracted
     */
    public long unpack(InputStream in) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            Extraction extraction = new Extraction(arena.allocate(BUFFER));
            TarReader.read(in, extraction);
            extraction.folders.forEach(this::finish);
            return extraction.count;
        }
    }

    /** Creates the file {@code name} in a folder. */
    private interface Creation {
        void create(HostFolder.Entry parent, String name) throws IOException;
    }

    /** The entries of one archive. */
    private final class Extraction implements TarReader.Entries {
        private final MemorySegment memory;
        private final Deque<Later> folders = new ArrayDeque<>();
        private long count;

        Extraction(MemorySegment memory) {
            this.memory = memory;
        }

        @Override
        public void check(TarHeader header) throws IOException {
            byte type = header.type();
            if (type == 'x' || type == 'g') {
                throw new TarException("it has pax headers, which are not supported");
            }
            if ((type == 'L' || type == 'K') && header.size() > MAX_NAME_BYTES) {
                throw new TarException("a name is too long");
            }
            if (type == 'V') {
                throw new TarException("it has a volume label, which is not supported");
            }
        }

        private void create(String path, Creation creation) throws IOException {
            try (HostFolder.Entry parent = folder.find(parent(path))) {
                creation.create(parent, last(path));
            } catch (LinuxException e) {
                throw new TarException("cannot write '%s' (%s)".formatted(path, e.getMessage()));
            }
            count++;
        }

        @Override
        public void file(String entry, FileNode node, InputStream in, long size)
                throws IOException {
            create(path(entry), (parent, name) -> write(node, parent, name, in, size));
        }

        @Override
        public void add(String entry, FileNode node) throws IOException {
            String path = path(entry);
            switch (node.kind()) {
                case DIRECTORY -> {
                    create(path, TarExtractor::makeFolder);
                    folders.push(new Later(path, node.permissions() & PERMISSIONS, node.seconds()));
                }
                case SYMBOLIC_LINK ->
                        create(
                                path,
                                (parent, name) -> {
                                    remove(parent, name);
                                    parent.symlink(name, node.target());
                                });
                default -> throw new TarException("'%s' is a device or a FIFO".formatted(path));
            }
        }

        @Override
        public void link(String entry, String existing) throws IOException {
            String path = path(entry);
            String target = path(existing);
            create(
                    path,
                    (parent, name) -> {
                        if (!target.equals(path)) {
                            remove(parent, name);
                            try (HostFolder.Entry other = folder.find(parent(target))) {
                                other.link(last(target), parent, name);
                            }
                        }
                    });
        }

        /** An existing file is replaced only when the new one is complete. */
        private void write(
                FileNode node, HostFolder.Entry parent, String name, InputStream in, long size)
                throws IOException {
            String part = ".queztl-" + UUID.randomUUID();
            boolean done = false;
            // Private until it has its final mode.
            try (HostFolder.OpenFile file = parent.create(part, WRITE_ONLY, 0600)) {
                copy(in, size, file, memory);
                file.mode(node.permissions() & PERMISSIONS);
                file.times(times(node.seconds()));
                parent.rename(part, parent, name);
                done = true;
            } finally {
                if (!done) {
                    remove(parent, part);
                }
            }
        }
    }

    /** Validates a path in the archive, and maps it to its destination. */
    private String path(String name) throws TarException {
        StringBuilder path = new StringBuilder();
        for (String part : name.split("/")) {
            if (part.isEmpty() && !path.isEmpty() || part.equals(".")) {
                continue;
            }
            if (part.isEmpty() || part.equals("..") || part.indexOf('\0') >= 0) {
                throw new TarException("'%s' points outside the destination".formatted(name));
            }
            if (path.isEmpty() && !part.equals(from)) {
                throw new TarException("'%s' was not requested".formatted(name));
            }
            path.append(path.isEmpty() ? to : "/" + part);
        }
        if (path.isEmpty()) {
            throw new TarException("an entry has no name");
        }
        return path.toString();
    }

    private static String parent(String path) {
        int slash = path.lastIndexOf('/');
        return slash < 0 ? "" : path.substring(0, slash);
    }

    private static String last(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    private static void makeFolder(HostFolder.Entry parent, String name) throws TarException {
        try {
            parent.mkdir(name, 0700);
        } catch (LinuxException e) {
            if (e.errno() != EEXIST || type(parent, name) != FileStatus.DIRECTORY) {
                throw e;
            }
        }
    }

    private static int type(HostFolder.Entry parent, String name) {
        try (HostFolder.Entry there = parent.find(name)) {
            return there.status().type();
        }
    }

    private static void remove(HostFolder.Entry parent, String name) {
        try {
            parent.unlink(name, false);
        } catch (LinuxException e) {
            if (e.errno() != HostFolder.ENOENT) {
                throw e;
            }
        }
    }

    private void copy(InputStream in, long size, HostFolder.OpenFile file, MemorySegment memory)
            throws IOException {
        long position = 0;
        while (position < size) {
            int n = in.read(buffer, 0, (int) Math.min(BUFFER, size - position));
            if (n < 0) {
                throw new EOFException("it ends too early");
            }
            MemorySegment.copy(buffer, 0, memory, ValueLayout.JAVA_BYTE, 0, n);
            int done = 0;
            while (done < n) {
                long[] offset = {done};
                long[] length = {n - done};
                done += (int) file.data().write(position + done, memory, offset, length, 1);
            }
            position += n;
        }
    }

    private void finish(Later later) {
        try (HostFolder.Entry entry = folder.find(later.path())) {
            // The archive may have put something else in its place.
            if (entry.status().type() == FileStatus.DIRECTORY) {
                entry.mode(later.mode());
                entry.times(times(later.modified()));
            }
        } catch (LinuxException e) {
            // The archive has replaced that folder.
        }
    }

    private static long[] times(long modified) {
        return new long[] {modified, 0, modified, 0};
    }
}
