package io.queztl.gpu.opencl;

import io.queztl.gpu.device.Limits;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.CheckedOutputStream;

/** The sessions of a GPU in a snapshot or a migration (docs/formats/compute.md). */
final class SavedSessions {
    private static final long MAGIC = 0x5155_455a_4750_5530L; // QUEZGPU0
    private static final int VERSION = 1;

    /** A buffer is saved in pieces of this size, of which those with only zeros take one byte. */
    private static final int PIECE = 64 << 10;

    private static final int MAX_MESSAGE = Message.HEADER_BYTES + Message.MAX_FIELD_BYTES;

    private SavedSessions() {}

    static void write(Collection<Session> sessions, int format, OutputStream target)
            throws IOException {
        CRC32C checksum = new CRC32C();
        DataOutputStream out =
                new DataOutputStream(
                        new BufferedOutputStream(
                                new CheckedOutputStream(target, checksum), 2 * PIECE));
        out.writeLong(MAGIC);
        out.writeInt(VERSION);
        out.writeInt(format);
        out.writeInt(sessions.size());
        try {
            for (Session session : sessions) {
                out.writeInt(session.number);
                out.writeUTF(session.resources.node());
                writeResources(session.resources, out);
                writeStream(session, out);
            }
        } catch (Refusal e) {
            throw new IOException("the GPU's memory cannot be read: " + e.getMessage(), e);
        }
        out.flush();
        out.writeInt((int) checksum.getValue());
        out.flush();
    }

    private static void writeResources(Resources resources, DataOutputStream out)
            throws IOException {
        byte[] piece = new byte[PIECE];
        byte[] zeros = new byte[PIECE];
        out.writeInt(resources.buffers().size());
        for (Map.Entry<Integer, Device.Buffer> entry : resources.buffers().entrySet()) {
            Device.Buffer buffer = entry.getValue();
            out.writeInt(entry.getKey());
            out.writeLong(buffer.size());
            out.writeLong(buffer.address());
            for (long offset = 0; offset < buffer.size(); offset += PIECE) {
                int size = (int) Math.min(PIECE, buffer.size() - offset);
                buffer.read(offset, MemorySegment.ofArray(piece).asSlice(0, size));
                boolean used = !Arrays.equals(piece, 0, size, zeros, 0, size);
                out.writeBoolean(used);
                out.write(piece, 0, used ? size : 0);
            }
        }
        out.writeInt(resources.executables().size());
        for (Map.Entry<Integer, byte[]> entry : resources.executables().entrySet()) {
            out.writeInt(entry.getKey());
            writeBlock(entry.getValue(), out);
        }
    }

    private static void writeStream(Session session, DataOutputStream out) throws IOException {
        out.writeInt(session.phase.ordinal());
        writeBlock(session.message.array(), out);
        out.writeInt(session.message.position());
        out.writeInt(session.handle);
        out.writeLong(session.offset);
        out.writeLong(session.left);
        out.writeLong(session.group);
        out.writeLong(session.nanos);
        writeBlock(session.printed, out);
    }

    private static void writeBlock(byte[] block, DataOutputStream out) throws IOException {
        out.writeInt(block.length);
        out.write(block);
    }

    /**
     * Reads untrusted sessions.
     *
     * @param add makes the session with a number
     */
    static void read(InputStream source, int format, IntFunction<Session> add) throws IOException {
        CRC32C checksum = new CRC32C();
        DataInputStream in =
                new DataInputStream(
                        new CheckedInputStream(new BufferedInputStream(source), checksum));
        try {
            check(in.readLong() == MAGIC);
            if (in.readInt() != VERSION) {
                throw new IOException("a newer Queztl has saved the GPU's state");
            }
            check(in.readInt() == format);
            for (int left = upTo(OpenClService.MAX_SESSIONS, in); left > 0; left--) {
                Session session = add.apply(in.readInt());
                session.resources.choose(in.readUTF());
                readResources(session.resources, in);
                readStream(session, in);
            }
            check((int) checksum.getValue() == in.readInt() && in.read() < 0);
        } catch (EOFException e) {
            throw new IOException("the GPU's state is cut short", e);
        } catch (Refusal e) {
            String reason = String.valueOf(e.getMessage());
            throw new IOException(
                    reason.isEmpty()
                            ? "the GPU's state is damaged, or too large for this GPU"
                            : reason,
                    e);
        }
    }

    private static void readResources(Resources resources, DataInputStream in) throws IOException {
        byte[] piece = new byte[PIECE];
        for (int left = in.readInt(); left > 0; left--) {
            Device.Buffer buffer = resources.allocate(in.readInt(), in.readLong(), in.readLong());
            for (long offset = 0; offset < buffer.size(); offset += PIECE) {
                int size = (int) Math.min(PIECE, buffer.size() - offset);
                if (in.readBoolean()) {
                    in.readFully(piece, 0, size);
                    buffer.write(offset, MemorySegment.ofArray(piece).asSlice(0, size));
                }
            }
        }
        for (int left = in.readInt(); left > 0; left--) {
            resources.addProgram(in.readInt(), readBlock(MAX_MESSAGE, in));
        }
    }

    private static void readStream(Session session, DataInputStream in) throws IOException {
        Session.Phase[] phases = Session.Phase.values();
        session.phase = phases[upTo(phases.length - 1, in)];
        int size = upTo(MAX_MESSAGE, in);
        check(size >= Message.HEADER_BYTES);
        in.readFully(session.resize(size).array());
        session.message.position(upTo(size, in));
        session.handle = in.readInt();
        session.offset = in.readLong();
        session.left = in.readLong();
        session.group = in.readLong();
        session.nanos = in.readLong();
        session.printed = readBlock(Limits.PRINTF_BYTES, in);
        boolean header =
                session.phase == Session.Phase.HEADER || session.phase == Session.Phase.OUTGOING;
        check(session.left >= 0 && session.group >= 0 && (!header || size == Message.HEADER_BYTES));
    }

    private static byte[] readBlock(int most, DataInputStream in) throws IOException {
        byte[] block = new byte[upTo(most, in)];
        in.readFully(block);
        return block;
    }

    private static int upTo(int most, DataInputStream in) throws IOException {
        int number = in.readInt();
        check(number >= 0 && number <= most);
        return number;
    }

    private static void check(boolean sound) throws IOException {
        if (!sound) {
            throw new IOException("the GPU's state is damaged");
        }
    }
}
