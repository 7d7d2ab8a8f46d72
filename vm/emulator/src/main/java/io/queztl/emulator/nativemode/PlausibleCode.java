package io.queztl.emulator.nativemode;

import io.queztl.emulator.decode.Decoder;
import io.queztl.emulator.decode.Insn;
import java.util.BitSet;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Tells code from the data beside it, such as the constants and headers of a JIT compiler. A host
 * without protection keys lets a program read its {@link PatchedPages}, so data must never get an
 * INT3. Code that is taken for data only runs slower.
 */
final class PlausibleCode {
    /** The bytes before and behind an instruction that must look like code too. */
    private static final int BEFORE = 64, BEHIND = 32;

    private static final int MAX_LENGTH = 15, MAX_PREFIXES = 2;

    /**
     * One-byte opcodes that are valid, but rare in programs: ADD, ADC, SBB and SUB of bytes, port
     * I/O, segments, absolute addresses, far returns, LOOP, the x87 and some string and flag
     * instructions.
     */
    private static final BitSet RARE =
            opcodes(
                    "00020410121415181a1c1d282a6c6d6e6f8c8e9b9e9fa0a1a2a3a6a7acadaeafc2c8cacbcdcf"
                            + "d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7ecedeeeff1f5fafbfd");

    /** RET and the direct jumps, behind which data may begin. */
    private static final BitSet LAST = opcodes("c3e9eb");

    private final Decoder decoder;

    PlausibleCode(Decoder decoder) {
        this.decoder = decoder;
    }

    private static BitSet opcodes(String hex) {
        BitSet set = new BitSet();
        for (byte opcode : HexFormat.of().parseHex(hex)) {
            set.set(opcode & 0xff);
        }
        return set;
    }

    /**
     * Whether the bytes around an opcode decode as ordinary instructions within the page.
     *
     * @param first the offset of the first byte that would be patched for this opcode
     */
    boolean surrounds(byte[] page, int first, int opcode) {
        int latest = Math.min(first, opcode - BEFORE);
        for (int start = latest; start >= 0 && start > latest - MAX_LENGTH; start--) {
            if (decodesPast(page, start, opcode)) {
                return true;
            }
        }
        return false;
    }

    private boolean decodesPast(byte[] page, int start, int opcode) {
        for (int at = start; at < opcode + BEHIND; ) {
            Insn i = ordinary(page, at);
            if (i == null || hasAsOperand(i, opcode - at)) {
                return false;
            }
            if (at > opcode && isAmong(LAST, i)) {
                break;
            }
            at += i.end;
        }
        return true;
    }

    /** JIT compilers read the operands of their code, to move or patch it. */
    private static boolean hasAsOperand(Insn i, int offset) {
        return offset >= 0 && offset < i.end && (i.row.map != 1 || offset > MAX_PREFIXES);
    }

    private @Nullable Insn ordinary(byte[] page, int at) {
        Insn i = decoder.decode(page, at, page.length, Long.BYTES);
        return i == null || i.row.mnemonic.equals("UD") || isAmong(RARE, i) ? null : i;
    }

    private static boolean isAmong(BitSet opcodes, Insn i) {
        return i.row.map == 0 && opcodes.get(i.row.opcode);
    }
}
