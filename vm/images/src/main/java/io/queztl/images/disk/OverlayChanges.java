package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a chain of overlays has written over its raw base, found without reading that base. */
public final class OverlayChanges {
    private final Qcow2Image top;
    private final RawImage base;
    private final List<Range> ranges = new ArrayList<>();

    private record Range(long offset, int length) {}

    private OverlayChanges(Qcow2Image top, RawImage base) {
        this.top = top;
        this.base = base;
    }

    /**
     * Returns the changes of an open image; null if it has no raw base, or more than {@code most}
     * bytes of them.
     */
    public static @Nullable OverlayChanges of(DiskImage image, long most) throws IOException {
        if (!(image instanceof Qcow2Image top && top.lowest() instanceof RawImage base)) {
            return null;
        }
        OverlayChanges changes = new OverlayChanges(top, base);
        long bytes = 0;
        for (long at = 0; at < top.size() && bytes <= most; ) {
            long left = top.size() - at;
            long run = at < base.size() ? top.inherited(at, left) : top.zeroRun(at, left);
            if (run == 0) {
                run = Math.min(left, top.allocationUnit());
                changes.ranges.add(new Range(at, (int) run));
                bytes += run;
            }
            at += run;
        }
        return bytes <= most ? changes : null;
    }

    /** The file at the bottom of the chain. */
    public Path base() {
        return base.file().path();
    }

    /** Gives a new overlay of the same base the size and content of the chain. */
    public void writeTo(DiskImage overlay) throws IOException {
        overlay.resize(top.size());
        MemorySegment buffer = MemorySegment.ofArray(new byte[top.allocationUnit()]);
        for (Range range : ranges) {
            MemorySegment data = buffer.asSlice(0, range.length);
            top.read(range.offset, data);
            overlay.write(range.offset, data);
        }
    }
}
