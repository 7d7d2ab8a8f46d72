package io.queztl.emulator.oracle;

import static io.queztl.testkit.oracle.Segments.ABSENT_CODE;
import static io.queztl.testkit.oracle.Segments.ABSENT_DATA;
import static io.queztl.testkit.oracle.Segments.CODE16;
import static io.queztl.testkit.oracle.Segments.CODE32;
import static io.queztl.testkit.oracle.Segments.CODE64;
import static io.queztl.testkit.oracle.Segments.DATA;
import static io.queztl.testkit.oracle.Segments.DATA16;
import static io.queztl.testkit.oracle.Segments.DOWN16;
import static io.queztl.testkit.oracle.Segments.DOWN32;
import static io.queztl.testkit.oracle.Segments.EXECUTE_ONLY;
import static io.queztl.testkit.oracle.Segments.LOCAL_CODE32;
import static io.queztl.testkit.oracle.Segments.READ_ONLY_DATA;
import static io.queztl.testkit.oracle.Segments.SHORT_CODE;
import static io.queztl.testkit.oracle.Segments.SHORT_DATA;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.testkit.oracle.Segments;

/**
 * What code an instruction is in: its size and the segments that are loaded.
 *
 * @param host which other segments it may name
 * @param size 8 in 64-bit mode; 4 or 2, the default size of operands, in compatibility mode
 * @param es selector, as the following
 */
record CodeMode(Host host, int size, int es, int cs, int ss, int ds) {
    /**
     * What the host runs besides 64-bit code.
     *
     * @param code32 32-bit code
     * @param local segments of a local descriptor table, and so 16-bit code and stacks
     */
    record Host(boolean code32, boolean local) {}

    /**
     * Selectors that mean the same on all hosts: null ones, those of user mode, and none at all.
     */
    private static final int[] OTHERS = {
        0, 1, 2, 3, 0x28, 0x29, 0x2a, 0x2b, 0x30, 0x32, 0x33, 0xfff8, 0xfffb, 0xffff
    };

    /** 64-bit mode, on a host that runs nothing else. */
    static final CodeMode LONG = mode64(new Host(false, false));

    static CodeMode mode64(Host host) {
        return new CodeMode(host, 8, DATA, CODE64, DATA, DATA);
    }

    /** 32-bit code with flat segments, on a host that runs it. */
    static final CodeMode FLAT32 = flat32(new Host(true, false));

    static CodeMode flat32(Host host) {
        return new CodeMode(host, 4, DATA, CODE32, DATA, DATA);
    }

    /** 32-bit or 16-bit code, with stacks and data of both sizes. */
    static CodeMode legacy(Host host, Dice dice) {
        if (!host.local) {
            return flat32(host);
        }
        boolean code16 = !host.code32 || dice.percent(25);
        int usual = code16 ? DATA16 : DATA;
        int cs = code16 ? CODE16 : dice.pick(CODE32, CODE32, CODE32, LOCAL_CODE32, SHORT_CODE);
        int ss = usual;
        if (dice.percent(50)) {
            ss = dice.pick(DATA, DATA16, DATA16, SHORT_DATA, DOWN16, DOWN32);
        }
        return new CodeMode(host, code16 ? 2 : 4, data(usual, dice), cs, ss, data(usual, dice));
    }

    private static int data(int usual, Dice dice) {
        return dice.percent(75)
                ? usual
                : dice.pick(
                        DATA,
                        DATA16,
                        SHORT_DATA,
                        DOWN16,
                        DOWN32,
                        READ_ONLY_DATA,
                        LOCAL_CODE32,
                        CODE16);
    }

    /** Where a loaded segment begins; FS and GS have null selectors. */
    long base(int segment) {
        return switch (segment) {
            case Cpu.ES -> Segments.base(es);
            case Cpu.CS -> Segments.base(cs);
            case Cpu.SS -> Segments.base(ss);
            case Cpu.DS -> Segments.base(ds);
            default -> 0;
        };
    }

    /** All that is loaded begins at 0 and has no limit. */
    boolean flat() {
        return es == DATA && ss == DATA && ds == DATA && (cs == CODE64 || cs == CODE32);
    }

    /** Offsets into the stack have 16 bits. */
    boolean stack16() {
        return size != 8 && Segments.is16(ss);
    }

    /** A selector for a data segment register, mostly a good one. */
    int dataSelector(Dice dice) {
        if (host.local && dice.percent(40)) {
            return dice.pick(
                    DATA16,
                    SHORT_DATA,
                    DOWN16,
                    DOWN32,
                    ABSENT_DATA,
                    READ_ONLY_DATA,
                    LOCAL_CODE32,
                    EXECUTE_ONLY,
                    DATA16 & ~3);
        }
        return dice.percent(75) ? DATA : dice.pick(OTHERS);
    }

    /** A selector for CS, mostly a good one. */
    int codeSelector(Dice dice) {
        if (host.local && dice.percent(40)) {
            return dice.pick(
                    LOCAL_CODE32,
                    CODE16,
                    ABSENT_CODE,
                    EXECUTE_ONLY,
                    SHORT_CODE,
                    DATA16,
                    CODE16 & ~3);
        }
        if (host.code32 && dice.percent(40)) {
            return CODE32;
        }
        return dice.percent(75) ? CODE64 : dice.pick(OTHERS);
    }
}
