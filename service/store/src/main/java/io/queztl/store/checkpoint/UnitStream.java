package io.queztl.store.checkpoint;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ExecFrames;
import io.queztl.images.disk.DiskUnits;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * Both ends of a control connection after {@link Operation.Checkpoint}: the daemon reads the frozen
 * disks from the VM's process. A request is a frame with a disk's position [4] and a unit [4]. A
 * reply is a frame of the same kind, or {@link ExecFrames#FAILURE}.
 */
public final class UnitStream {
    /** Asks for the selection from a unit on; the reply is the first selected one and a bitmap. */
    private static final int SELECTION = 0;

    /** Asks for a unit; the reply is empty if that is all zeros. */
    private static final int DATA = 1;

    /** The first request to a paused machine; the reply shows that the pause has lasted. */
    private static final int RESUME = 2;

    private static final int REQUEST_BYTES = 2 * Integer.BYTES;
    private static final int BITMAP_UNITS = 1 << 18;

    private UnitStream() {}

    /** Waits for the client's {@link #resume}. */
    public static void awaitResume(ControlConnection connection) throws IOException {
        if (ExecFrames.read(connection).kind() != RESUME) {
            throw new IOException("invalid request to a paused VM");
        }
        ExecFrames.send(connection, RESUME, ByteBuffer.allocate(0));
    }

    /** Ends the pause of {@link Operation.Checkpoint#pause}; fails if it has ended before. */
    public static void resume(ControlConnection connection) throws IOException {
        ExecFrames.send(connection, RESUME, ByteBuffer.allocate(0));
        ExecFrames.Frame _ = ExecFrames.read(connection);
    }

    /** Answers requests until the connection ends, which is an {@link EOFException}. */
    public static void serve(List<? extends DiskUnits> disks, ControlConnection connection)
            throws IOException {
        List<BitSet> selections = new ArrayList<>();
        for (DiskUnits disk : disks) {
            selections.add(disk.units());
        }
        byte[] buffer = new byte[DiskUnits.UNIT];
        while (true) {
            ExecFrames.Frame frame = ExecFrames.read(connection);
            ByteBuffer request = ByteBuffer.wrap(frame.data());
            int disk = request.limit() == REQUEST_BYTES ? request.getInt() : -1;
            int unit = disk >= 0 && disk < disks.size() ? request.getInt() : -1;
            if (unit >= 0 && frame.kind() == SELECTION) {
                ExecFrames.send(connection, SELECTION, bitmap(selections.get(disk), unit));
            } else if (unit >= 0 && frame.kind() == DATA && selections.get(disk).get(unit)) {
                sendUnit(disks.get(disk), unit, buffer, connection);
            } else {
                throw new IOException("invalid request for a unit of a checkpoint");
            }
        }
    }

    private static ByteBuffer bitmap(BitSet selection, int from) {
        int first = selection.nextSetBit(from);
        byte[] bits =
                first < 0 ? new byte[0] : selection.get(first, first + BITMAP_UNITS).toByteArray();
        return ByteBuffer.allocate(Integer.BYTES + bits.length).putInt(first).put(bits);
    }

    private static void sendUnit(
            DiskUnits disk, int unit, byte[] buffer, ControlConnection connection)
            throws IOException {
        boolean data;
        try {
            data = disk.read(unit, buffer);
        } catch (IOException e) {
            byte[] reason = Reasons.withFile(e).getBytes(StandardCharsets.UTF_8);
            ExecFrames.send(connection, ExecFrames.FAILURE, ByteBuffer.wrap(reason));
            return;
        }
        ExecFrames.send(connection, DATA, buffer, 0, data ? buffer.length : 0);
    }

    /** Returns the disk at a position of the answer. Closing the connection releases all disks. */
    public static DiskUnits remote(ControlConnection connection, int position, long size) {
        return new Remote(connection, position, size);
    }

    private record Remote(ControlConnection connection, int position, long size)
            implements DiskUnits {
        private byte[] ask(int kind, int unit) throws IOException {
            ExecFrames.Frame reply;
            try {
                ExecFrames.send(
                        connection,
                        kind,
                        ByteBuffer.allocate(REQUEST_BYTES).putInt(position).putInt(unit));
                reply = ExecFrames.read(connection);
            } catch (IOException e) {
                throw new IOException("the VM's process ended during the copy", e);
            }
            if (reply.kind() != kind) {
                throw new IOException(new String(reply.data(), StandardCharsets.UTF_8));
            }
            return reply.data();
        }

        @Override
        public BitSet units() throws IOException {
            BitSet units = new BitSet();
            for (int from = 0; ; from += BITMAP_UNITS) {
                ByteBuffer reply = ByteBuffer.wrap(ask(SELECTION, from));
                from = reply.getInt();
                if (from < 0) {
                    return units;
                }
                int first = from;
                BitSet.valueOf(reply).stream().forEach(bit -> units.set(first + bit));
            }
        }

        @Override
        public boolean read(int unit, byte[] target) throws IOException {
            byte[] data = ask(DATA, unit);
            System.arraycopy(data, 0, target, 0, data.length);
            return data.length > 0;
        }

        @Override
        public void close() {}
    }
}
