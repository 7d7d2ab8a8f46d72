package io.queztl.store.snapshot;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.queztl.linux.DataMap;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads what {@link ArchiveWriter} writes, and no other tar feature, because the input is
 * untrusted. Every fault is an {@link IOException}, and memory use is bounded.
 */
final class ArchiveReader {
    private static final int BLOCK = ArchiveWriter.BLOCK;

    private static final int MAX_EXTENDED = 1 << 12;
    private static final int MAX_PIECES = 1 << 20;
    private static final int CHUNK = 1 << 18;

    private final InputStream in;
    private final byte[] block = new byte[BLOCK];

    private final String names;

    /**
     * @param names a pattern of the files' names, none of which contains a folder
     */
    ArchiveReader(InputStream in, String names) {
        this.in = in;
        this.names = names;
    }

    /** Limits the size of a file before it is unpacked. */
    @FunctionalInterface
    interface Limit {
        /** Returns the largest size of the named file in bytes, holes included. */
        long of(String name) throws IOException;
    }

    /** Unpacks the next file into a folder; returns its name, or null at the end. */
    @Nullable String next(Path folder, Limit limit) throws IOException {
        read(block, BLOCK);
        if (block[0] == 0) {
            return null;
        }
        long extended = length('x');
        if (extended > MAX_EXTENDED) {
            throw damaged();
        }
        Map<String, String> records = records((int) extended);
        String name = records.getOrDefault(ArchiveWriter.NAME, "");
        if (!name.matches(names)) {
            throw new IOException("it has a file that does not belong in a snapshot");
        }
        long size = number(records.getOrDefault(ArchiveWriter.SIZE, ""), 10);
        if (size > limit.of(name)) {
            throw new IOException("its '%s' is too large, or comes too early".formatted(name));
        }
        read(block, BLOCK);
        long stored = length('0');
        if (stored > folder.toFile().getUsableSpace()) {
            throw new IOException("there is not enough disk space for its '%s'".formatted(name));
        }
        Path target = folder.resolve(name);
        if (Files.exists(target)) {
            throw new IOException("it has '%s' twice".formatted(name));
        }
        Files.createFile(target);
        DataMap written = new DataMap();
        try (HostFile file = HostFile.open(target.toString(), false);
                FileChannel channel = FileChannel.open(target, StandardOpenOption.WRITE)) {
            file.setLength(size);
            unpack(channel, size, stored, written);
            channel.force(true);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
        // A backing file that is newer than its overlay counts as modified.
        Files.setLastModifiedTime(target, FileTime.fromMillis(0));
        written.store(target);
        return name;
    }

    /** Unpacks the data of a file: the map of its pieces, then the pieces. */
    private void unpack(FileChannel target, long size, long stored, DataMap written)
            throws IOException {
        long[] mapped = new long[1];
        long count = line(mapped);
        if (count > MAX_PIECES) {
            throw damaged();
        }
        long[] starts = new long[(int) count];
        long[] lengths = new long[(int) count];
        long end = 0;
        long sum = 0;
        for (int i = 0; i < count; i++) {
            starts[i] = line(mapped);
            lengths[i] = line(mapped);
            if (starts[i] < end || starts[i] > size || lengths[i] > size - starts[i]) {
                throw damaged();
            }
            end = starts[i] + lengths[i];
            sum += lengths[i];
            written.add(starts[i], lengths[i]);
        }
        skip(-mapped[0] & BLOCK - 1);
        if ((mapped[0] + BLOCK - 1 & -BLOCK) + sum != stored) {
            throw damaged();
        }
        byte[] chunk = new byte[CHUNK];
        for (int i = 0; i < count; i++) {
            for (long done = 0; done < lengths[i]; ) {
                int n = (int) Math.min(chunk.length, lengths[i] - done);
                read(chunk, n);
                ByteBuffer bytes = ByteBuffer.wrap(chunk, 0, n);
                while (bytes.hasRemaining()) {
                    done += target.write(bytes, starts[i] + done);
                }
            }
        }
        skip(-sum & BLOCK - 1);
    }

    /** Reads a number and its newline, and counts the bytes. */
    private long line(long[] bytes) throws IOException {
        long value = 0;
        for (int digits = 0; digits < 19; digits++) {
            int next = in.read();
            bytes[0]++;
            if (next == '\n' && digits > 0) {
                return value;
            }
            if (next < '0' || next > '9') {
                break;
            }
            value = value * 10 + next - '0';
        }
        throw damaged();
    }

    /** The length that the header in the block gives, which must be of this type. */
    private long length(char type) throws IOException {
        if (block[156] != type) {
            throw damaged();
        }
        if (block[124] == (byte) 0x80) {
            long length = ByteBuffer.wrap(block).getLong(128);
            if (length < 0) {
                throw damaged();
            }
            return length;
        }
        return number(new String(block, 124, 11, ISO_8859_1), 8);
    }

    /** The records of a pax header: "LENGTH KEY=VALUE", a line each. */
    private Map<String, String> records(int length) throws IOException {
        byte[] bytes = new byte[length];
        read(bytes, length);
        skip(-length & BLOCK - 1);
        Map<String, String> records = new HashMap<>();
        for (String line : new String(bytes, ISO_8859_1).split("\n")) {
            int space = line.indexOf(' ');
            int equals = line.indexOf('=');
            if (equals > space) {
                records.put(line.substring(space + 1, equals), line.substring(equals + 1));
            }
        }
        return records;
    }

    private static long number(String digits, int radix) throws IOException {
        if (!digits.matches("[0-9]{1,18}")) {
            throw damaged();
        }
        try {
            return Long.parseLong(digits, radix);
        } catch (NumberFormatException e) {
            throw damaged();
        }
    }

    private void skip(long bytes) throws IOException {
        read(new byte[(int) bytes], (int) bytes);
    }

    private void read(byte[] bytes, int count) throws IOException {
        if (in.readNBytes(bytes, 0, count) < count) {
            throw new IOException("it is truncated");
        }
    }

    private static IOException damaged() {
        return new IOException("it is damaged, or is not an exported snapshot");
    }
}
