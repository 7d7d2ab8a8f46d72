package io.queztl.vmm.gdb;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Objects;

/**
 * The registers of a vCPU in the order and sizes of the target description {@code target.xml}:
 * GDB's {@code org.gnu.gdb.i386.core} and {@code org.gnu.gdb.i386.sse} for 64 bits, then the bases
 * of FS and GS and the control registers.
 */
final class GdbRegisters {
    private static final int[] GENERAL = {0, 3, 1, 2, 6, 7, 5, 4, 8, 9, 10, 11, 12, 13, 14, 15};
    private static final int RIP = 16;
    private static final int EFLAGS = 17;
    private static final int SEGMENTS = 18;
    private static final int X87 = 24;
    private static final int X87_CONTROL = 32;
    private static final int XMM = 40;
    private static final int MXCSR = 56;

    private static final int KERNEL_GS_BASE = 0xc000_0102;

    /** The first of the segment bases and control registers. */
    static final int SYSTEM = 57;

    /** How many registers there are. */
    static final int COUNT = 66;

    private GdbRegisters() {}

    /** Size of a register in bytes. */
    static int size(int n) {
        if (n <= RIP || n >= SYSTEM) {
            return 8;
        }
        if (n >= X87 && n < X87_CONTROL) {
            return 10;
        }
        return n >= XMM && n < MXCSR ? 16 : 4;
    }

    /** The bytes of a register, in target order (little-endian). */
    static byte[] read(CpuState s, int n) {
        ByteBuffer b = ByteBuffer.allocate(16).order(ByteOrder.LITTLE_ENDIAN);
        ByteBuffer x = s.xsave().buffer();
        if (n < RIP) {
            b.putLong(s.general().get(GENERAL[n]));
        } else if (n == RIP) {
            b.putLong(s.rip());
        } else if (n == EFLAGS) {
            b.putInt((int) s.rflags());
        } else if (n < X87) {
            b.putInt(segment(s.segments(), n - SEGMENTS).selector());
        } else if (n < X87_CONTROL) {
            b.put(x.slice(32 + 16 * (n - X87), 10));
        } else if (n < XMM) {
            b.putInt(x87Control(x, n - X87_CONTROL));
        } else if (n < MXCSR) {
            b.put(x.slice(160 + 16 * (n - XMM), 16));
        } else if (n == MXCSR) {
            b.putInt(x.getInt(24));
        } else {
            b.putLong(system(s, n - SYSTEM));
        }
        return Arrays.copyOf(b.array(), size(n));
    }

    private static long system(CpuState s, int n) {
        return switch (n) {
            case 0 -> s.segments().fs().base();
            case 1 -> s.segments().gs().base();
            case 2 -> s.msrs().getOrDefault(KERNEL_GS_BASE, 0L);
            case 3 -> s.control().cr0();
            case 4 -> s.control().cr2();
            case 5 -> s.control().cr3();
            case 6 -> s.control().cr4();
            case 7 -> s.control().cr8();
            default -> s.control().efer();
        };
    }

    private static SegmentState segment(SegmentRegisters s, int n) {
        return switch (n) {
            case 0 -> s.cs();
            case 1 -> s.ss();
            case 2 -> s.ds();
            case 3 -> s.es();
            case 4 -> s.fs();
            default -> s.gs();
        };
    }

    /** fctrl, fstat, ftag, fiseg, fioff, foseg, fooff, fop out of the FXSAVE area. */
    private static int x87Control(ByteBuffer x, int n) {
        return switch (n) {
            case 0 -> x.getShort(0) & 0xffff;
            case 1 -> x.getShort(2) & 0xffff;
            case 2 -> fullTag(x.get(4) & 0xff);
            case 4 -> x.getInt(8);
            case 6 -> x.getInt(16);
            case 7 -> x.getShort(6) & 0x7ff;
            default -> 0;
        };
    }

    private static int fullTag(int abridged) {
        int tag = 0;
        for (int r = 0; r < 8; r++) {
            if ((abridged >> r & 1) == 0) {
                tag |= 3 << 2 * r;
            }
        }
        return tag;
    }

    /** The state with one general register, RIP or EFLAGS replaced; others cannot be written. */
    static CpuState write(CpuState s, int n, byte[] value) {
        ByteBuffer b = ByteBuffer.wrap(Arrays.copyOf(value, 16)).order(ByteOrder.LITTLE_ENDIAN);
        if (n < RIP) {
            return s.with(s.general().with(GENERAL[n], b.getLong()), s.rip(), s.rflags());
        }
        return switch (n) {
            case RIP -> s.with(s.general(), b.getLong(), s.rflags());
            case EFLAGS -> s.with(s.general(), s.rip(), b.getInt() & 0xffff_ffffL);
            default -> s;
        };
    }

    /** The target description. */
    static String description() {
        try (InputStream in = GdbRegisters.class.getResourceAsStream("target.xml")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
