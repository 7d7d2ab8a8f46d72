package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.STORE;
import static io.queztl.emulator.nativemode.StubLayout.BASE;
import static io.queztl.emulator.nativemode.StubLayout.CLOCK_SCRATCH;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.machinecode.Assembler;
import io.queztl.emulator.mmu.RawMemory;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.stream.IntStream;

/**
 * Lets Linux's vDSO read the TSC without a signal. In a {@link PatchedPages copy} of its page, a
 * jump to the stub replaces {@link #SEQUENCE}. That sequence overwrites rax, rcx, rdx and the
 * flags, so the stub may use them, and an interrupted call simply starts again.
 */
final class ClockCalls {
    /** {@code rdtscp; nop; shl rdx, 32; or rdx, rax} */
    private static final byte[] SEQUENCE = HexFormat.of().parseHex("0f01f9669048c1e2204809c2");

    /** Of {@code jmp rax}, which follows {@code mov rax, entry} in the replacement. */
    private static final int JUMP_OFFSET = 10;

    /** The registers at the start of the scratch words; rax tells the site. */
    private static final int[] SAVED = {RAX, RDI, RSI, Assembler.R11};

    private static final int TIME = CLOCK_SCRATCH + 32, RETURN = CLOCK_SCRATCH + 48;
    private static final RawMemory HOST = RawMemory.HOST;

    /**
     * Addresses in the stub.
     *
     * @param entries one byte for each site
     * @param saved from here on the scratch words have the registers
     * @param afterCall behind the system call
     */
    record Code(long entries, long saved, long afterCall, long end) {}

    private final long slot;
    private final Code code;
    private final long[] sites = new long[StubLayout.CLOCK_SITE_COUNT];
    private int count;

    ClockCalls(MemorySegment slot, Code code) {
        this.slot = slot.address();
        this.code = code;
    }

    /** Forgets all sites, along with all copies. */
    void clear() {
        count = 0;
    }

    /** Whether a page has the sequence. */
    static boolean areIn(byte[] page) {
        return IntStream.range(0, page.length).anyMatch(at -> isAt(page, at));
    }

    /** Whether a page has the sequence at an offset, and no jump into its middle. */
    static boolean isAt(byte[] page, int at) {
        int end = at + SEQUENCE.length;
        if (end > page.length
                || page[at] != SEQUENCE[0]
                || !Arrays.equals(page, at, end, SEQUENCE, 0, SEQUENCE.length)) {
            return false;
        }
        ByteBuffer bytes = ByteBuffer.wrap(page).order(ByteOrder.LITTLE_ENDIAN);
        for (int from = 0; from + 1 < page.length; from++) {
            int opcode = page[from] & 0xff;
            int target = 0;
            if (opcode == 0xEB || opcode >> 4 == 7) {
                target = from + 2 + page[from + 1];
            } else if ((opcode == 0xE9 || opcode >> 4 == 8 && from > 0 && page[from - 1] == 0x0F)
                    && from + 5 <= page.length) {
                target = from + 5 + bytes.getInt(from + 1);
            }
            if (target == at + 3 || target == at + 5 || target == at + 9) {
                return false;
            }
        }
        return true;
    }

    /** Replaces the sequences of the page at an address in its copy. */
    void patch(long address, byte[] page, byte[] copy) {
        ByteBuffer bytes = ByteBuffer.wrap(copy).order(ByteOrder.LITTLE_ENDIAN);
        for (int at = 0; at < page.length; at++) {
            int number = isAt(page, at) ? number(address + at) : -1;
            if (number >= 0) {
                bytes.position(at)
                        .putShort((short) 0xB848)
                        .putLong(code.entries + number)
                        .putShort((short) 0xE0FF);
            }
        }
    }

    /** Returns -1 if there are too many. */
    private int number(long site) {
        for (int n = 0; n < count; n++) {
            if (sites[n] == site) {
                return n;
            }
        }
        if (count == sites.length) {
            return -1;
        }
        sites[count] = site;
        HOST.putLong(slot + StubLayout.CLOCK_RETURNS + 8L * count, site + SEQUENCE.length);
        return count++;
    }

    /** Whether an address is in the middle of a sequence, where only the interpreter can resume. */
    boolean covers(long rip) {
        for (int n = 0; n < count; n++) {
            if (rip > sites[n] && rip < sites[n] + SEQUENCE.length) {
                return true;
            }
        }
        return false;
    }

    /** Moves a vCPU that has stopped within a call back to its site. */
    void undo(Cpu c) {
        if (c.rip >= code.saved && c.rip < code.end) {
            for (int n = 0; n < SAVED.length; n++) {
                c.r[SAVED[n]] = HOST.getLong(slot + CLOCK_SCRATCH + 8L * n);
            }
        }
        long number = c.r[RAX] - code.entries;
        if (number >= 0 && number < count) {
            long site = sites[(int) number];
            if (c.rip == site + JUMP_OFFSET || c.rip >= code.entries && c.rip < code.end) {
                c.rip = site;
            }
        }
    }

    /** Writes the stub's part. It leaves the guest's stack alone. */
    static Code write(Assembler a) {
        CallWriter calls = new CallWriter(a);
        int unknown = a.label();
        long entries = BASE + a.length();
        for (int n = 1; n < StubLayout.CLOCK_SITE_COUNT; n++) {
            a.int8(0x90); // nop
        }
        calls.load(RDX, StubLayout.SLOT);
        for (int n = 0; n < SAVED.length; n++) {
            a.memory(STORE, 8, SAVED[n], RDX, CLOCK_SCRATCH + 8 * n);
        }
        long saved = BASE + a.length();
        a.memory(LOAD, 4, RCX, RDX, StubLayout.CLOCK_KNOWN);
        calls.ifZero(RCX, unknown);
        a.immediate(5, 4, RAX, (int) entries); // sub
        a.registers(0xC1, 8, 4, RAX); // shl rax, 3
        a.int8(3);
        a.registers(ADD, 8, RAX, RDX);
        a.memory(LOAD, 8, RAX, RAX, StubLayout.CLOCK_RETURNS);
        a.memory(STORE, 8, RAX, RDX, RETURN);
        a.memory(Assembler.LEA, 8, RSI, RDX, TIME);
        calls.call(HostAbi.CLOCK_GETTIME, HostAbi.CLOCK_MONOTONIC);
        long afterCall = BASE + a.length();
        for (int n = 1; n < SAVED.length; n++) {
            a.memory(LOAD, 8, SAVED[n], RDX, CLOCK_SCRATCH + 8 * n);
        }
        a.memory(0xFF, 4, 0, RDX, StubLayout.TIME_READS); // inc
        a.memory(0x69, 8, RAX, RDX, TIME); // imul rax, seconds, 1000000000
        a.int32(1_000_000_000);
        a.memory(ADD, 8, RAX, RDX, TIME + 8);
        a.memory(ADD, 8, RAX, RDX, StubLayout.TSC_OFFSET);
        a.memory(LOAD, 4, RCX, RDX, StubLayout.TSC_AUX);
        calls.copy(RDX, RAX);
        a.registers(LOAD, 4, RAX, RAX);
        a.registers(0x0B, 8, RDX, RAX); // or, for its flags
        a.int16(0x25FF); // jmp [rip + ...]
        a.int32((int) (StubLayout.SLOT - BASE) + RETURN - a.length() - 4);
        a.bind(unknown);
        a.int16(0x0B0F); // ud2
        return new Code(entries, saved, afterCall, BASE + a.length());
    }
}
