package io.queztl.images.tree;

import io.queztl.images.archive.TarHeader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads tar archives, such as into a {@link FileTree}: POSIX ustar and pax (IEEE 1003.1, "pax
 * Interchange Format"), GNU's long names, numbers and sparse files; extended attributes by {@code
 * SCHILY.xattr} records. Names and values stay the bytes they are. Sizes and counts are bounded.
 */
public final class TarReader {
    private static final int BLOCK = TarHeader.BLOCK;
    private static final int MAX_HEADER_BYTES = 1 << 20;
    private static final String XATTR = "SCHILY.xattr.";
    private static final String SPARSE = "GNU.sparse.";

    private final InputStream in;
    private final Entries entries;
    private Map<String, byte[]> global = Map.of();
    private long extraBytes;

    /** Takes what an archive holds, in its order. */
    public interface Entries {
        /** Sees each header first, those of long names and pax records too, and may refuse it. */
        default void check(TarHeader header) throws IOException {}

        /** Takes a regular file, and reads exactly its {@code size} bytes from the stream. */
        void file(String path, FileNode node, InputStream in, long size) throws IOException;

        /** Takes a sparse file, and reads exactly the pieces of its map from the stream. */
        default void sparse(String path, FileNode node, InputStream in, SparseMap map)
                throws IOException {
            throw new IOException("the archive has a sparse file, which is not supported");
        }

        /** Takes a folder, a symbolic link, a device or a FIFO. */
        void add(String path, FileNode node) throws IOException;

        /** Takes a second name of a file that was added before. */
        void link(String path, String existing) throws IOException;
    }

    /** Takes files, sparse ones too, by {@link #add} once their bytes are in a spool. */
    public interface Files extends Entries {
        /** Where the bytes of a file go before it is added. */
        Spool spool();

        @Override
        default void file(String path, FileNode node, InputStream in, long size)
                throws IOException {
            add(path, node.holding(spool().add(in, size), size));
        }

        @Override
        default void sparse(String path, FileNode node, InputStream in, SparseMap map)
                throws IOException {
            add(path, node.holding(spool().add(in, map), map.size()));
        }
    }

    private TarReader(InputStream in, Entries entries) {
        this.in = in;
        this.entries = entries;
    }

    /**
     * Passes on all that an archive holds.
     *
     * @throws IOException if it is damaged or hostile: an error message without subject and full
     *     stop
     */
    public static void read(InputStream in, Entries entries) throws IOException {
        new TarReader(in, entries).readAll();
    }

    private void readAll() throws IOException {
        Map<String, byte[]> records = new HashMap<>();
        TarHeader header;
        while ((header = TarHeader.read(in)) != null) {
            entries.check(header);
            long size = header.size();
            switch (header.type()) {
                case 'x' -> records.putAll(pax(size));
                case 'g' -> global = pax(size);
                case 'L' -> records.put("path", longName(size));
                case 'K' -> records.put("linkpath", longName(size));
                case 'V' -> {
                    // The archive's own name.
                }
                default -> {
                    Map<String, byte[]> all = new HashMap<>(global);
                    all.putAll(records);
                    entry(header, all, size);
                    records = new HashMap<>();
                    extraBytes = 0;
                }
            }
        }
    }

    private void entry(TarHeader header, Map<String, byte[]> records, long headerSize)
            throws IOException {
        String path = text(records.getOrDefault(SPARSE + "name", records.get("path")));
        if (path == null) {
            path = header.name();
        }
        String link = text(records.get("linkpath"));
        if (link == null) {
            link = header.link();
        }
        long size = decimal(records, "size", headerSize);
        if (size < 0) {
            throw new IOException("the archive has a file of a negative size");
        }
        byte type = header.type();
        switch (type) {
            case '0', 0, '7' -> {
                // Old archives mark a folder by a slash at its name's end only.
                if (type == 0 && path.endsWith("/")) {
                    entries.add(path, node(header, FileNode.Kind.DIRECTORY, records));
                } else {
                    file(path, node(header, FileNode.Kind.FILE, records), size, records);
                }
            }
            case 'S' ->
                    sparse(path, node(header, FileNode.Kind.FILE, records), size, gnuMap(header));
            case '1' -> entries.link(path, link);
            case '2' -> {
                if (link.isEmpty() || link.length() > 4095 || link.indexOf('\0') >= 0) {
                    throw new IOException("the archive has a symbolic link with an invalid target");
                }
                entries.add(
                        path, node(header, FileNode.Kind.SYMBOLIC_LINK, records).pointingTo(link));
            }
            case '3' -> entries.add(path, device(header, FileNode.Kind.CHARACTER_DEVICE, records));
            case '4' -> entries.add(path, device(header, FileNode.Kind.BLOCK_DEVICE, records));
            case '5' -> entries.add(path, node(header, FileNode.Kind.DIRECTORY, records));
            case '6' -> entries.add(path, node(header, FileNode.Kind.FIFO, records));
            default ->
                    throw new IOException(
                            "the archive has an entry of the unknown type %d"
                                    .formatted(type & 0xff));
        }
        // The others have no bytes, whatever size their headers give.
    }

    /** Takes a file's data, which fill blocks; sparse ones say so in one of three ways. */
    private void file(String path, FileNode node, long size, Map<String, byte[]> records)
            throws IOException {
        byte[] map = records.get(SPARSE + "map");
        if (map != null) {
            sparse(path, node, size, SparseMap.parse(decimal(records, SPARSE + "size", -1), map));
        } else if (records.containsKey(SPARSE + "major")) {
            long[] read = {0};
            SparseMap own =
                    SparseMap.read(
                            decimal(records, SPARSE + "realsize", -1),
                            () -> {
                                long value = 0;
                                int b;
                                while ((b = in.read()) != '\n') {
                                    read[0]++;
                                    if (b < '0' || b > '9' || value >= 1L << 58) {
                                        throw new IOException(
                                                "the archive has a sparse file with a damaged map");
                                    }
                                    value = 10 * value + b - '0';
                                }
                                read[0]++;
                                return value;
                            });
            skip(-read[0] & (BLOCK - 1));
            sparse(path, node, size - (read[0] + BLOCK - 1 & -BLOCK), own);
        } else {
            entries.file(path, node, in, size);
            // umoci 0.4's 'insert' ends a layer without this padding, and other engines accept
            // that.
            if (size % BLOCK != 0 && in.read() >= 0) {
                skip((-size & (BLOCK - 1)) - 1);
            }
        }
    }

    private void sparse(String path, FileNode node, long stored, SparseMap map) throws IOException {
        if (map.stored() != stored) {
            throw new IOException("the archive has a sparse file with a damaged map");
        }
        entries.sparse(path, node, in, map);
        skip(-stored & (BLOCK - 1));
    }

    /** The map of GNU's own format: 4 pieces in the header, 21 in each block behind it. */
    private SparseMap gnuMap(TarHeader header) throws IOException {
        long size = header.number(483, 12);
        long[] pieces = new long[8];
        int count = 0;
        byte[] block = header.bytes();
        int end = 386 + 4 * 24;
        int at = 386;
        while (true) {
            for (; at < end && block[at] != 0; at += 24) {
                if (count == pieces.length) {
                    pieces = Arrays.copyOf(pieces, 2 * count);
                }
                pieces[count++] = TarHeader.number(block, at, 12);
                pieces[count++] = TarHeader.number(block, at + 12, 12);
            }
            if (block[end] == 0) {
                return SparseMap.of(size, Arrays.copyOf(pieces, count));
            }
            extraBytes += BLOCK;
            block = in.readNBytes(BLOCK);
            if (extraBytes > MAX_HEADER_BYTES || block.length < BLOCK) {
                throw new IOException("the archive has a sparse file with a damaged map");
            }
            at = 0;
            end = 21 * 24;
        }
    }

    private FileNode node(TarHeader header, FileNode.Kind kind, Map<String, byte[]> records)
            throws IOException {
        FileNode node = new FileNode(kind, 0);
        node.owned(
                header.mode(),
                (int) decimal(records, "uid", header.number(108, 8)),
                (int) decimal(records, "gid", header.number(116, 8)));
        byte[] time = records.get("mtime");
        if (time == null) {
            node.changed(header.modified(), 0);
        } else {
            changed(node, new String(time, StandardCharsets.US_ASCII));
        }
        for (Map.Entry<String, byte[]> record : records.entrySet()) {
            if (record.getKey().startsWith(XATTR)) {
                node.attributes().put(record.getKey().substring(XATTR.length()), record.getValue());
            }
        }
        return node;
    }

    private FileNode device(TarHeader header, FileNode.Kind kind, Map<String, byte[]> records)
            throws IOException {
        long major = header.number(329, 8);
        long minor = header.number(337, 8);
        if (major < 0 || major > 0xfff || minor < 0 || minor > 0xfffff) {
            throw new IOException("the archive has a device with numbers outside Linux's range");
        }
        return node(header, kind, records).device((int) major, (int) minor);
    }

    private static void changed(FileNode node, String time) throws IOException {
        int dot = time.indexOf('.');
        try {
            long seconds = Long.parseLong(dot < 0 ? time : time.substring(0, dot));
            String digits = dot < 0 ? "" : time.substring(dot + 1);
            int nanos = Integer.parseInt((digits + "000000000").substring(0, 9));
            if (time.startsWith("-") && nanos > 0) {
                seconds--;
                nanos = 1_000_000_000 - nanos;
            }
            node.changed(seconds, nanos);
        } catch (NumberFormatException e) {
            throw new IOException("the archive has a file with an invalid time", e);
        }
    }

    private static long decimal(Map<String, byte[]> records, String key, long otherwise)
            throws IOException {
        byte[] value = records.get(key);
        if (value == null) {
            return otherwise;
        }
        try {
            return Long.parseLong(new String(value, StandardCharsets.US_ASCII));
        } catch (NumberFormatException e) {
            throw new IOException("the archive has a record '" + key + "' that is not a number", e);
        }
    }

    private byte[] extra(long size) throws IOException {
        if (size < 0 || size > MAX_HEADER_BYTES - extraBytes) {
            throw new IOException("the archive has a file with more than 1 MiB of headers");
        }
        extraBytes += size + BLOCK;
        byte[] bytes = in.readNBytes((int) size);
        if (bytes.length < size) {
            throw new IOException("the archive is truncated");
        }
        skip(-size & (BLOCK - 1));
        return bytes;
    }

    private byte[] longName(long size) throws IOException {
        byte[] bytes = extra(size);
        int end = 0;
        while (end < bytes.length && bytes[end] != 0) {
            end++;
        }
        return Arrays.copyOf(bytes, end);
    }

    /** Records "LENGTH KEY=VALUE\n", the length that of all of it. */
    private Map<String, byte[]> pax(long size) throws IOException {
        byte[] bytes = extra(size);
        Map<String, byte[]> records = new HashMap<>();
        ByteArrayOutputStream map = new ByteArrayOutputStream();
        int at = 0;
        while (at < bytes.length) {
            int length = 0;
            int i = at;
            while (i < bytes.length && bytes[i] >= '0' && bytes[i] <= '9' && length < 1 << 24) {
                length = length * 10 + bytes[i++] - '0';
            }
            int end = at + length;
            int equals = i + 1;
            while (equals < end && equals < bytes.length && bytes[equals] != '=') {
                equals++;
            }
            if (i == at
                    || end > bytes.length
                    || equals >= end
                    || bytes[i] != ' '
                    || bytes[end - 1] != '\n') {
                throw new IOException("the archive has a damaged extended header");
            }
            String key = new String(bytes, i + 1, equals - i - 1, StandardCharsets.ISO_8859_1);
            byte[] value = Arrays.copyOfRange(bytes, equals + 1, end - 1);
            if (key.equals(SPARSE + "offset") || key.equals(SPARSE + "numbytes")) {
                // The oldest way repeats these two for each piece.
                map.writeBytes(value);
                map.write(',');
            } else {
                records.put(key, value);
            }
            at = end;
        }
        if (map.size() > 0) {
            records.put(SPARSE + "map", map.toByteArray());
        }
        return records;
    }

    private static @Nullable String text(byte @Nullable [] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.ISO_8859_1);
    }

    /** Reads a block's padding, so that code that counts or checksums the stream sees it. */
    private void skip(long bytes) throws IOException {
        if (in.readNBytes((int) bytes).length < bytes) {
            throw new IOException("the archive is truncated");
        }
    }
}
