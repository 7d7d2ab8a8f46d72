package io.queztl.vmm.snapshot;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The file with a machine's complete state except its memory. Numbers are big-endian:
 *
 * <pre>
 *   8 bytes  "QZSTATE" and 0
 *   4        version of this frame: 1, or 2 if it has the next number
 *   4        how many files of changes the memory has, and each disk
 *   4        number of parts
 *   8        the time on the machine's clock, in nanoseconds
 *   4        the checksum of its memory, which is in another file
 *   for each part, in the order in which they are restored:
 *     2 + n  its name, its length in UTF-8 first
 *     4 + n  its state as StateWriter writes it, its length first
 *   4        CRC32C of everything before
 * </pre>
 */
final class StateFile {
    /** The most changes over one memory: each costs a restore some time. */
    static final int MAX_CHANGES = 8;

    /** Of a machine without changes, for the sake of earlier versions of Queztl. */
    private static final int WHOLE = 1;

    private static final int CHANGED = 2;
    private static final long MAGIC = 0x515a_5354_4154_4500L;

    /** Above what a VM with all slots full of devices, and flash for its firmware, has. */
    private static final long MAX_BYTES = 256 << 20;

    private StateFile() {}

    /**
     * Writes a file that does not exist yet.
     *
     * @param memory the {@link MemoryChecksum}
     * @param changes how many files of changes the memory has, and each disk
     * @param durable have it on the disk
     */
    static void write(Path file, MachineState machine, int memory, int changes, boolean durable)
            throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeLong(MAGIC);
        out.writeInt(changes == 0 ? WHOLE : CHANGED);
        if (changes > 0) {
            out.writeInt(changes);
        }
        out.writeInt(machine.parts().size());
        out.writeLong(machine.nanos());
        out.writeInt(memory);
        for (Map.Entry<String, Record> part : machine.parts().entrySet()) {
            out.writeUTF(part.getKey());
            byte[] state = StateWriter.write(part.getValue());
            out.writeInt(state.length);
            out.write(state);
        }
        finish(file, bytes, durable);
    }

    /** Adds the checksum, and writes the file. */
    private static void finish(Path file, ByteArrayOutputStream bytes, boolean durable)
            throws IOException {
        ByteBuffer content = ByteBuffer.wrap(bytes.toByteArray());
        ByteBuffer all = ByteBuffer.allocate(content.capacity() + Integer.BYTES);
        all.put(content.duplicate()).putInt(checksum(content)).flip();
        try (FileChannel channel =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            while (all.hasRemaining()) {
                channel.write(all);
            }
            if (durable) {
                channel.force(true);
            }
        }
    }

    /**
     * Copies the states for a snapshot whose memory and disks no longer have incremental files.
     *
     * @throws IOException if the source is damaged, or the target cannot be written
     */
    static void merge(Path file, Path to) throws IOException {
        ByteBuffer rest = open(file);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeLong(MAGIC);
        out.writeInt(WHOLE);
        out.write(rest.array(), rest.position(), rest.remaining());
        finish(to, bytes, true);
    }

    /**
     * Reads one.
     *
     * @param types what the state of each part is to be
     * @throws IOException if it cannot be read, with an error message if it is damaged or of
     *     another machine
     */
    static MachineState read(Path file, Map<String, Class<? extends Record>> types)
            throws IOException {
        ByteBuffer in = open(file);
        try {
            int count = in.getInt();
            long nanos = in.getLong();
            in.getInt(); // a restore maps the memory without reading it
            SequencedMap<String, Record> parts = new LinkedHashMap<>();
            for (int i = 0; i < count; i++) {
                String name = name(in);
                ByteBuffer state = ByteBuffer.wrap(bytes(in, in.getInt()));
                Class<? extends Record> type = types.get(name);
                if (type == null) {
                    throw new IOException("this machine has no " + name);
                }
                parts.put(name, StateBinder.record(type, StateReader.read(state)));
            }
            return new MachineState(nanos, parts);
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new IOException("it is invalid: " + e.getMessage(), e);
        }
    }

    /** Returns the encoded state of a part, or null if there is no such part. */
    static @Nullable ByteBuffer find(Path file, String part) throws IOException {
        ByteBuffer in = open(file);
        try {
            int count = in.getInt();
            in.position(in.position() + Long.BYTES + Integer.BYTES);
            for (int i = 0; i < count; i++) {
                if (name(in).equals(part)) {
                    return ByteBuffer.wrap(bytes(in, in.getInt()));
                }
                int length = in.getInt();
                in.position(in.position() + length);
            }
            return null;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new IOException("it is invalid: " + e.getMessage(), e);
        }
    }

    /**
     * Compares its own checksum.
     *
     * @return the one of its memory
     * @throws IOException as {@link #read}
     */
    static int memory(Path file) throws IOException {
        ByteBuffer in = open(file);
        return in.getInt(in.position() + Integer.BYTES + Long.BYTES);
    }

    /**
     * Checks all that can be without the machine.
     *
     * @return the checksum of its memory
     * @throws IOException as {@link #read}
     */
    static int check(Path file) throws IOException {
        ByteBuffer in = open(file);
        try {
            int count = in.getInt();
            in.getLong();
            int memory = in.getInt();
            for (int i = 0; i < count; i++) {
                name(in);
                StateReader.read(ByteBuffer.wrap(bytes(in, in.getInt())));
            }
            return memory;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new IOException("it is invalid: " + e.getMessage(), e);
        }
    }

    /**
     * How many files of changes the memory has, and each disk. Only {@link #read} and {@link
     * #check} know whether that is true.
     *
     * @throws IOException if it cannot be read, with the end of an error message
     */
    static int changes(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return changes(ByteBuffer.wrap(in.readNBytes(2 * Long.BYTES)));
        }
    }

    private static int changes(ByteBuffer in) throws IOException {
        if (in.remaining() < 2 * Long.BYTES || in.getLong() != MAGIC) {
            throw new IOException("it is not a VM state file");
        }
        int version = in.getInt();
        if (version != WHOLE && version != CHANGED) {
            throw new IOException(
                    "it has format version %d, but this Queztl supports %d"
                            .formatted(version, CHANGED));
        }
        int changes = version == WHOLE ? 0 : in.getInt();
        if (changes < 0 || changes > MAX_CHANGES) {
            throw new IOException(
                    "it has an invalid number of change files (%d)".formatted(changes));
        }
        return changes;
    }

    /** What is between the numbers of the frame and the checksum, which is right. */
    private static ByteBuffer open(Path file) throws IOException {
        if (Files.size(file) > MAX_BYTES) {
            throw new IOException("it is too large for a VM state file");
        }
        ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file));
        changes(in);
        int end = in.limit() - Integer.BYTES;
        if (in.getInt(end) != checksum(in.duplicate().position(0).limit(end))) {
            throw new IOException("it is damaged: its checksum is wrong");
        }
        return in.limit(end);
    }

    private static String name(ByteBuffer in) {
        return new String(bytes(in, in.getShort()), StandardCharsets.UTF_8);
    }

    private static byte[] bytes(ByteBuffer in, int count) {
        if (count < 0 || count > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[count];
        in.get(bytes);
        return bytes;
    }

    private static int checksum(ByteBuffer bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
