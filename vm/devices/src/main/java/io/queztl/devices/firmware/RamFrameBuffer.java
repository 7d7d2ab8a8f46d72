package io.queztl.devices.firmware;

import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A frame buffer in guest RAM, like QEMU's {@code ramfb}. UEFI firmware places it by writing a file
 * of {@link FwCfg}, and passes it on to the operating system. The file's fields are big-endian:
 *
 * <pre>
 * 0 address (64 bits)   8 format   12 flags   16 width   20 height   24 stride
 * </pre>
 */
public final class RamFrameBuffer implements Snapshottable<RamFrameBufferState> {
    private static final int FILE_BYTES = 28;

    /** "XR24", the only format: blue, green, red and an unused byte. */
    private static final int FORMAT = 0x3432_5258;

    private final GuestMemory memory;
    private volatile RamFrameBufferState mode = RamFrameBufferState.OFF;

    /** Creates one that shows nothing. */
    public RamFrameBuffer(GuestMemory memory) {
        this.memory = memory;
    }

    /** Offers it to the firmware. */
    public void addTo(FwCfg config) {
        config.writableFile("etc/ramfb", FILE_BYTES, this::configure);
    }

    private void configure(byte[] content) {
        ByteBuffer file = ByteBuffer.wrap(content);
        int width = file.getInt(8) == FORMAT ? file.getInt(16) : 0;
        int stride = file.getInt(24) == 0 ? width * Integer.BYTES : file.getInt(24);
        restore(new RamFrameBufferState(file.getLong(0), width, file.getInt(20), stride));
    }

    /** Returns what it holds now; null if the guest has set no valid mode. Any thread may call. */
    public @Nullable Picture picture() {
        RamFrameBufferState now = mode;
        if (now.width() == 0) {
            return null;
        }
        Picture picture = new Picture(now.width(), now.height());
        ByteBuffer row =
                ByteBuffer.allocate(now.width() * Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        for (int y = 0; y < now.height(); y++) {
            memory.read(now.address() + (long) y * now.stride(), row.array(), 0, row.capacity());
            row.asIntBuffer().get(picture.pixels(), y * now.width(), now.width());
        }
        return picture;
    }

    @Override
    public RamFrameBufferState state() {
        return mode;
    }

    @Override
    public void restore(RamFrameBufferState state) {
        boolean valid =
                Math.min(state.width(), state.height()) > 0
                        && Math.max(state.width(), state.height()) <= Screen.MAX_SIDE
                        && state.stride() >= state.width() * Integer.BYTES
                        && memory.isRam(state.address(), (long) state.stride() * state.height());
        mode = valid ? state : RamFrameBufferState.OFF;
    }
}
