package io.queztl.machine.cpu;

import java.util.Set;

/**
 * Where state components are in an XSAVE area (SDM volume 1, 13.1 to 13.4): in {@link
 * CpuState#xsave}, and in guest memory, as CPUID leaf 0DH tells the guest.
 */
public final class XsaveLayout {
    /** Numbers of state components. */
    public static final int X87 = 0, SSE = 1, AVX = 2, PKRU = 9;

    /** Offset of the header, whose first eight bytes say which components are there. */
    public static final int HEADER = 512;

    /** Offset of what comes behind the header. */
    public static final int EXTENDED = 576;

    /** The last of them. */
    public static final int LAST = PKRU;

    private XsaveLayout() {}

    /** Bytes of an extended component; 0 if there is none of this number. */
    public static int size(int component) {
        return switch (component) {
            case AVX -> 256;
            case PKRU -> 8;
            default -> 0;
        };
    }

    /** Offset in bytes of an extended component in the standard format; 0 if there is none. */
    public static int offset(int component) {
        return switch (component) {
            case AVX -> EXTENDED;
            case PKRU -> 2688;
            default -> 0;
        };
    }

    /** The components, a bit each as in XCR0, that a CPU with these features has. */
    public static long components(Set<Feature> features) {
        return 1 << X87
                | 1 << SSE
                | (features.contains(Feature.AVX) ? 1 << AVX : 0)
                | (features.contains(Feature.PKU) ? 1 << PKRU : 0);
    }

    /** Bytes of an area in the standard format that has these components. */
    public static int standardSize(long components) {
        int size = EXTENDED;
        for (int n = 2; n <= LAST; n++) {
            if ((components >> n & 1) != 0) {
                size = Math.max(size, offset(n) + size(n));
            }
        }
        return size;
    }

    /** Bytes of an area in the compacted format that has these components. */
    public static int compactedSize(long components) {
        return compactedOffset(components, LAST + 1);
    }

    /** Offset of a component in the compacted format: those before it follow without gaps. */
    public static int compactedOffset(long components, int component) {
        int offset = EXTENDED;
        for (int n = 2; n < component; n++) {
            if ((components >> n & 1) != 0) {
                offset += size(n);
            }
        }
        return offset;
    }
}
