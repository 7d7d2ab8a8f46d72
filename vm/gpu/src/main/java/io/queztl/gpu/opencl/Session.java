package io.queztl.gpu.opencl;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * One program's stream of requests and replies. The data of a write or a read goes straight between
 * the stream and device memory. Guarded by the lock of its {@link OpenClService}.
 *
 * <pre>
 *   HEADER ─▶ FIELDS ─▶ WORKING ─▶ INCOMING ─▶ REPLY ─▶ OUTGOING ─▶ HEADER
 * </pre>
 */
final class Session {
    enum Phase {
        /** {@link #message} receives the header of a request. */
        HEADER,
        /** It receives the fields. */
        FIELDS,
        /** It holds the request, which is being served. */
        WORKING,
        /** It holds the reply, while the request's data arrives or is skipped. */
        INCOMING,
        /** The guest reads the reply. */
        REPLY,
        /** The guest reads the reply's data. */
        OUTGOING
    }

    /** Messages up to this size need no budget, so that every session can be told of an error. */
    private static final int SMALL = 64 << 10;

    final int number;
    final Resources resources;
    private final Budget heap;

    Phase phase = Phase.HEADER;
    ByteBuffer message = Message.buffer(Message.HEADER_BYTES);

    /** The buffer of a transfer, or 0 to skip the data. */
    int handle;

    long offset;

    /** The bytes of data that have yet to be transferred. */
    long left;

    /** Of a kernel that was suspended: its next work-group, its time and its output so far. */
    long group;

    long nanos;
    byte[] printed = {};

    Runnable listener = () -> {};
    boolean ended;

    /** A worker is using the resources. */
    boolean onDevice;

    Device.@Nullable Execution launch;

    Session(int number, Resources resources, Budget heap) {
        this.number = number;
        this.resources = resources;
        this.heap = heap;
    }

    /** Takes bytes of a request until it must be served; returns how many. */
    long take(MemorySegment bytes) {
        return switch (phase) {
            case HEADER, FIELDS -> {
                int count = (int) Math.min(bytes.byteSize(), message.remaining());
                MemorySegment.copy(bytes, 0, MemorySegment.ofBuffer(message), 0, count);
                advance(count);
                if (phase == Phase.HEADER && !message.hasRemaining()) {
                    beginFields();
                }
                if (phase == Phase.FIELDS && !message.hasRemaining()) {
                    phase = Phase.WORKING;
                }
                yield count;
            }
            case INCOMING -> {
                long count = Math.min(bytes.byteSize(), left);
                if (handle != 0) {
                    resources.buffer(handle, offset, count).write(offset, bytes.asSlice(0, count));
                }
                transferred(count, Phase.REPLY);
                yield count;
            }
            case WORKING, REPLY, OUTGOING -> 0;
        };
    }

    /** A header that makes no sense is a {@link Refusal} that ends the session. */
    private void beginFields() {
        int size = message.getInt(Message.FIELD_BYTES_AT);
        left = message.getLong(Message.DATA_BYTES_AT);
        Refusal.require(
                size >= 0 && size <= Message.MAX_FIELD_BYTES && left >= 0 && left <= 1L << 40,
                Status.INVALID_VALUE);
        handle = 0;
        ByteBuffer header = message.flip();
        try {
            resize(Message.HEADER_BYTES + size).put(header);
            phase = Phase.FIELDS;
        } catch (Refusal e) {
            left += size;
            reply(Message.of(e));
        }
    }

    /** Replaces the message by an empty one. */
    ByteBuffer resize(int size) {
        heap.take(size > SMALL ? size : 0);
        heap.give(message.capacity() > SMALL ? message.capacity() : 0);
        message = Message.buffer(size);
        return message;
    }

    /** Ends the work on a request. */
    void reply(Message reply) {
        ByteBuffer bytes = reply.finish();
        resize(0);
        try {
            resize(bytes.capacity());
        } catch (Refusal e) {
            bytes = Message.of(e).finish();
            resize(bytes.capacity());
        }
        message.put(bytes).flip();
        group = 0;
        nanos = 0;
        printed = new byte[0];
        phase = left > 0 ? Phase.INCOMING : Phase.REPLY;
    }

    /** Hands out bytes of the reply; returns how many. */
    long give(MemorySegment room) {
        long count = 0;
        if (phase == Phase.REPLY) {
            count = Math.min(room.byteSize(), message.remaining());
            MemorySegment.copy(MemorySegment.ofBuffer(message), 0, room, 0, count);
            advance((int) count);
            if (!message.hasRemaining()) {
                left = message.getLong(Message.DATA_BYTES_AT);
                resize(Message.HEADER_BYTES);
                phase = left > 0 ? Phase.OUTGOING : Phase.HEADER;
            }
        }
        if (phase == Phase.OUTGOING && count < room.byteSize()) {
            long more = Math.min(room.byteSize() - count, left);
            resources.buffer(handle, offset, more).read(offset, room.asSlice(count, more));
            transferred(more, Phase.HEADER);
            count += more;
        }
        return count;
    }

    private void advance(int count) {
        message.position(message.position() + count);
    }

    private void transferred(long count, Phase next) {
        offset += count;
        left -= count;
        if (left == 0) {
            phase = next;
        }
    }
}
