package io.queztl.emulator.nativemode;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.mmu.RawMemory;
import java.util.BitSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the instructions that would run natively without a trap, but with the host's results:
 * CPUID, XGETBV, RDPID, those of PKRU, and the XSAVE family, whose format depends on the host's
 * XCR0. A page with one of them is not executable in the sandbox, except as a {@link PatchedPages
 * patched copy}. This serves exactness; isolation does not depend on it.
 */
public final class SensitiveInstructions {
    private static final int PAGE = StubLayout.PAGE;
    private static final int ESCAPE = 0x0F;

    /** The bytes behind {@link #ESCAPE}, the first one lowest. */
    private static final int CPUID = 0xA2, XGETBV = 0xD001;

    /**
     * Decoding that starts at any byte is in step with the real instructions after a few of them.
     * These are the distances before a match from which it is tried.
     */
    private static final int FAR = 64, NEAR = 29;

    private static final int MAX_LENGTH = 15;

    private static final RawMemory HOST = RawMemory.HOST;

    private final Cpu c;
    private final Decoder decoder;
    private final PlausibleCode plausible;
    private final boolean rdtsc;
    private final OpcodeSearch search;
    private final long host;
    private final byte[] window = new byte[FAR + MAX_LENGTH];

    /**
     * @param rdtsc whether RDTSC and RDTSCP are among them
     */
    SensitiveInstructions(Cpu c, boolean rdtsc) {
        this.c = c;
        this.rdtsc = rdtsc;
        search = new OpcodeSearch(0x01, 0x31, 0xA2, 0xAE, 0xC7);
        decoder = new Decoder(c.cpuid.features());
        plausible = new PlausibleCode(decoder);
        host = c.shared.memory.ram().address();
    }

    /** Whether a page has one, or a part of one. */
    boolean areIn(long linear, long ramOffset) {
        long page = host + ramOffset;
        int step = OpcodeSearch.STEP;
        int last = PAGE - step;
        for (int at = search.next(page, 0, last);
                at < last;
                at = search.next(page, at + step, last)) {
            if (beginsIn(page, at, at + step)) {
                return true;
            }
        }
        return beginsIn(page, last, PAGE - 2) || crossesBorder(linear, page);
    }

    /**
     * Whether the bytes of a store could be part of one, or change how one is decoded.
     *
     * @param page the host's address of the page
     */
    public static boolean mayDependOn(long page, int offset, int bytes) {
        if (offset < 2 || offset + bytes > PAGE - 2) {
            return true; // The page's neighbours are unknown.
        }
        for (int at = offset - 2; at < Math.min(offset + bytes + FAR, PAGE - 2); at++) {
            if (matches(threeBytes(page + at), true)) {
                return true;
            }
        }
        return false;
    }

    private static int threeBytes(long address) {
        return HOST.getShort(address) & 0xffff | HOST.getByte(address + 2) << 16;
    }

    /** Returns the offsets of their opcodes within a page. */
    IntStream offsets(long ramOffset) {
        return IntStream.range(0, PAGE - 2).filter(at -> beginsIn(host + ramOffset, at, at + 1));
    }

    /**
     * Whether a program that calls an address is done with those of its page. That is known of
     * glibc's loader, which identifies the CPU once, before the program begins, and has that code
     * in the page of {@code __tls_get_addr}. The JVM calls that function all the time.
     */
    boolean areDoneAt(long linear, long ramOffset) {
        long page = host + ramOffset;
        if (!isThreadLocalLookup(page, (int) linear & PAGE - 1)) {
            return false;
        }
        for (int at = 0; at < PAGE - 2; at++) {
            int opcode = HOST.getShort(page + at + 1) & 0xffff;
            if (beginsIn(page, at, at + 1) && (opcode & 0xff) != CPUID && opcode != XGETBV) {
                return false;
            }
        }
        return !crossesBorder(linear & -PAGE, page);
    }

    /** {@code [endbr64;] mov rdx, fs:[8]; mov rax, [rip + ...]; cmp [rdx], rax; jne} */
    private static boolean isThreadLocalLookup(long page, int offset) {
        if (offset > PAGE - 24) {
            return false;
        }
        long code = page + offset + (HOST.getInt(page + offset) == 0xfa1e_0ff3 ? 4 : 0);
        return HOST.getLong(code) == 0x0000_0825_148b_4864L
                && HOST.getInt(code + 8) == 0x058b_4800
                && HOST.getInt(code + 16) == 0x7502_3948;
    }

    private boolean crossesBorder(long linear, long page) {
        return crosses(neighbour(linear - PAGE), page) || crosses(page, neighbour(linear + PAGE));
    }

    /**
     * Finds the bytes that a copy of a page must replace by INT3. It is unknown where instructions
     * begin, so these are the sensitive opcodes, and each byte at which an instruction would begin
     * that has a replaced byte. Every instruction then either traps, or is intact.
     *
     * @param content the page's bytes
     * @return null if an instruction from another page could have one of them, or if they may be
     *     data
     */
    @Nullable BitSet traps(long linear, long ramOffset, byte[] content) {
        long page = host + ramOffset;
        BitSet traps = new BitSet(PAGE);
        int next = Integer.MAX_VALUE;
        for (int at = PAGE - 3; at >= 0; at--) {
            if (beginsIn(page, at, at + 1)
                    || next - at < MAX_LENGTH && at + length(content, at) > next) {
                traps.set(at);
                next = at;
            }
        }
        if (next < MAX_LENGTH || crossesBorder(linear, page)) {
            return null;
        }
        // The vDSO lists its alternative instructions among data that no program reads.
        return ClockCalls.areIn(content) || areCode(page, content, traps) ? traps : null;
    }

    private boolean areCode(long page, byte[] content, BitSet traps) {
        int first = traps.nextSetBit(0);
        for (int at = first; at >= 0; at = traps.nextSetBit(at + 1)) {
            if (beginsIn(page, at, at + 1)) {
                if (!plausible.surrounds(content, first, at)) {
                    return false;
                }
                first = traps.nextSetBit(at + 1);
            }
        }
        return true;
    }

    private int length(byte[] content, int at) {
        Insn i = decoder.decode(content, at, PAGE, Long.BYTES);
        return i == null ? MAX_LENGTH : i.end;
    }

    private boolean beginsIn(long page, int from, int to) {
        for (int at = from; at < to; at++) {
            if (matches(threeBytes(page + at), rdtsc)
                    && (at < NEAR
                            || isOpcode(page, at, Math.min(at, FAR))
                            || isOpcode(page, at, NEAR))) {
                return true;
            }
        }
        return false;
    }

    /** Whether three bytes, the first one lowest, could be such an instruction. */
    private static boolean matches(int bytes, boolean rdtsc) {
        if ((bytes & 0xff) != ESCAPE) {
            return false;
        }
        int modrm = bytes >> 16 & 0xff;
        int digit = modrm >> 3 & 7;
        boolean memory = modrm < 0xC0;
        return switch (bytes >> 8 & 0xff) {
            case CPUID -> true;
            case 0x31 -> rdtsc;
            case 0x01 -> modrm == 0xD0 || modrm == 0xEE || modrm == 0xEF || rdtsc && modrm == 0xF9;
            case 0xAE -> memory && digit >= 4 && digit <= 6;
            case 0xC7 -> digit == (memory ? 4 : 7);
            default -> false;
        };
    }

    /**
     * Whether decoding from some bytes earlier finds an opcode at an offset, and not an operand.
     */
    private boolean isOpcode(long page, int offset, int before) {
        int length = Math.min(before + MAX_LENGTH, PAGE - offset + before);
        for (int n = 0; n < length; n++) {
            window[n] = HOST.getByte(page + offset - before + n);
        }
        for (int at = 0; at <= before; ) {
            int opcode = at;
            while (opcode < before && isPrefix(window[opcode] & 0xff)) {
                opcode++;
            }
            Insn i = decoder.decode(window, at, length, Long.BYTES);
            if (opcode == before) {
                // CLWB differs from XSAVEOPT only by its prefix.
                return i == null || !i.row.mnemonic.equals("CLWB");
            }
            if (i == null) {
                return false;
            }
            at += i.end;
        }
        return false;
    }

    private static boolean isPrefix(int value) {
        return (value & 0xF0) == 0x40
                || (value & 0xFC) == 0x64
                || (value & 0xE7) == 0x26
                || (value & 0xFE) == 0xF2;
    }

    /** Returns the host's address of a page of the guest, or 0. */
    private long neighbour(long linear) {
        long physical = c.mem.probe(linear);
        long page = physical == -1 ? -1 : c.shared.memory.secondStage().ramPage(physical);
        return page < 0 ? 0 : host + page;
    }

    /** If one of the two pages is absent, the check of that page finds the instruction later. */
    private boolean crosses(long first, long second) {
        if (first == 0 || second == 0) {
            return false;
        }
        int bytes = HOST.getShort(first + PAGE - 2) & 0xffff | HOST.getShort(second) << 16;
        return matches(bytes, rdtsc) || matches(bytes >> 8, rdtsc);
    }
}
