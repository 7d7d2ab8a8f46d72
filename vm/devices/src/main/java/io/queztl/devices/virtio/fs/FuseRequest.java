package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.*;
import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.LinkOwners;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.HeldChain;
import io.queztl.devices.virtio.fs.VirtioFsState.Unlock;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The request that is being served, copied out of the guest's memory except for the data of a
 * write. Reading past its end is EINVAL. The object is reused.
 */
final class FuseRequest {
    /** Room for the longest: the name and the value of an extended attribute. */
    private static final int MAX_ARGUMENTS = FuseLayout.MAX_XATTR + 512;

    private static final int WRITE_ARGUMENTS = 40;
    static final int MAX_NAME = 255;

    private final byte[] bytes = new byte[MAX_ARGUMENTS];
    private final ByteBuffer buffer = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);

    /** The index of its queue among the request queues. */
    int queue;

    int opcode;
    long unique;
    long node;
    int user;
    int group;
    int thread;

    /** Its chain, if it is one of the {@link DeferredUnlocks}. */
    @Nullable HeldChain resumed;

    /** Reads the next one; false if it has no header. */
    boolean begin(DescriptorChain chain) {
        if (chain.read(bytes, 0, IN_HEADER) < IN_HEADER) {
            return false;
        }
        resumed = null;
        buffer.clear();
        opcode = buffer.getInt(4);
        unique = buffer.getLong(8);
        node = buffer.getLong(16);
        user = buffer.getInt(24);
        group = buffer.getInt(28);
        thread = buffer.getInt(32);
        int most = opcode == WRITE ? WRITE_ARGUMENTS : opcode == BATCH_FORGET ? 8 : MAX_ARGUMENTS;
        buffer.limit(chain.read(bytes, 0, most));
        return true;
    }

    /** Makes it a request that was deferred. */
    void resume(Unlock unlock) {
        resumed = unlock.chain();
        queue = unlock.queue();
        opcode = unlock.opcode();
        unique = unlock.unique();
        node = user = group = thread = 0;
        buffer.clear().put(unlock.arguments().getBytes(StandardCharsets.ISO_8859_1)).flip();
    }

    /** The first bytes of its arguments, one in each character. */
    String arguments(int most) {
        return new String(bytes, 0, Math.min(most, buffer.limit()), StandardCharsets.ISO_8859_1);
    }

    /** The arguments are to be read again. */
    void rewind() {
        buffer.rewind();
    }

    private ByteBuffer having(int count) {
        if (buffer.remaining() < count) {
            throw new ShareException(EINVAL);
        }
        return buffer;
    }

    int u32() {
        return having(4).getInt();
    }

    long u64() {
        return having(8).getLong();
    }

    /** Whether the arguments begin with a number, without reading it. */
    boolean beginsWith(long value) {
        return buffer.limit() >= Long.BYTES && buffer.getLong(0) == value;
    }

    /** The first argument, without reading it. */
    long first64() {
        return having(Long.BYTES).getLong(0);
    }

    void skip(int count) {
        having(count).position(buffer.position() + count);
    }

    /** So many bytes, one in each character. */
    String bytes(int count) {
        int start = buffer.position();
        skip(count < 0 ? Integer.MAX_VALUE : count);
        return new String(bytes, start, count, StandardCharsets.ISO_8859_1);
    }

    /** Bytes up to a zero, one in each character. */
    String string() {
        int start = buffer.position();
        int end = start;
        for (int limit = buffer.limit(); end < limit && bytes[end] != 0; ) {
            end++;
        }
        skip(end - start + 1);
        return new String(bytes, start, end - start, StandardCharsets.ISO_8859_1);
    }

    /** One name in a directory, which leads nowhere else. */
    String name() {
        String name = string();
        if (name.isEmpty()
                || name.equals(".")
                || name.equals("..")
                || name.indexOf('/') >= 0
                || name.equals(LinkOwners.FOLDER)) {
            throw new ShareException(EINVAL);
        }
        if (name.length() > MAX_NAME) {
            throw new ShareException(ENAMETOOLONG);
        }
        return name;
    }
}
