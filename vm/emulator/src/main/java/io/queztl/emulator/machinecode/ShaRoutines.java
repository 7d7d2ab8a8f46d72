package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.decode.Insn;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The SHA instructions for hosts that lack them, such as Skylake (FIPS 180-4). The routines work on
 * 32-bit words in the frame, and change rax, rcx and the flags.
 */
final class ShaRoutines {
    /** Indexes of four words each, lowest first: the operands, the result and XMM0. */
    static final int FIRST = 0, SECOND = 4, RESULT = 8, XMM0 = 12;

    private static final int TEMPORARY = 16;
    private static final int AND = 0x23, XOR = 0x33;

    /** Opcode extensions. */
    private static final int ROL = 0, ROR = 1, SHR = 5;

    private static final int[] SHA1_CONSTANTS = {
        0x5A82_7999, 0x6ED9_EBA1, 0x8F1B_BCDC, 0xCA62_C1D6
    };

    private final Assembler a;
    private final Map<String, Integer> positions = new HashMap<>();

    /** Writes the routines. */
    ShaRoutines(Assembler a) {
        this.a = a;
        for (int stage = 0; stage < SHA1_CONSTANTS.length; stage++) {
            write("SHA1RNDS4", stage);
        }
        for (String mnemonic :
                List.of(
                        "SHA1NEXTE",
                        "SHA1MSG1",
                        "SHA1MSG2",
                        "SHA256RNDS2",
                        "SHA256MSG1",
                        "SHA256MSG2")) {
            write(mnemonic, 0);
        }
    }

    /**
     * The place of a word. The frame's vector registers are unused while the host's hold the
     * guest's.
     */
    static int offset(int word) {
        return Frame.YMM + Integer.BYTES * word;
    }

    /** The position of an instruction's routine. */
    int position(Insn i) {
        int stage = i.row.mnemonic.equals("SHA1RNDS4") ? (int) i.immediate & 3 : 0;
        return Objects.requireNonNull(positions.get(i.row.mnemonic + stage));
    }

    private void write(String mnemonic, int stage) {
        a.align();
        positions.put(mnemonic + stage, a.length());
        switch (mnemonic) {
            case "SHA1RNDS4" -> sha1Rounds(stage);
            case "SHA1NEXTE" -> sha1NextE();
            case "SHA1MSG1" -> sha1Message(0, SECOND + 2, SECOND + 3, FIRST, FIRST + 1);
            case "SHA1MSG2" -> sha1Message(1, RESULT + 3, SECOND, SECOND + 1, SECOND + 2);
            case "SHA256RNDS2" -> sha256Rounds();
            case "SHA256MSG1" -> sha256Message(FIRST + 1, 7, 18, 3);
            case "SHA256MSG2" -> sha256Message(SECOND + 2, 17, 19, 10);
            default -> throw new IllegalArgumentException(mnemonic);
        }
        a.int8(0xC3); // ret
    }

    private void sha1Rounds(int stage) {
        int[] h = {FIRST + 3, FIRST + 2, FIRST + 1, FIRST};
        for (int round = 0; round < 4; round++) {
            loadShifted(RAX, h[0], ROL, 5);
            switch (stage) {
                case 0 -> addChoice(h[1], h[2], h[3]);
                case 2 -> addMajority(h[1], h[2], h[3]);
                default -> addParity(h[1], h[2], h[3]);
            }
            a.immediate(0, 4, RAX, SHA1_CONSTANTS[stage]); // add
            word(ADD, RAX, SECOND + 3 - round);
            if (round > 0) { // SHA1NEXTE has added the first round's E.
                word(ADD, RAX, h[4]);
            }
            word(STORE, RAX, RESULT + round);
            loadShifted(RAX, h[1], ROL, 30);
            word(STORE, RAX, h[1]);
            h = new int[] {RESULT + round, h[0], h[1], h[2], h[3]};
        }
    }

    private void sha1NextE() {
        for (int k = 0; k < 3; k++) {
            word(LOAD, RAX, SECOND + k);
            word(STORE, RAX, RESULT + k);
        }
        loadShifted(RAX, FIRST + 3, ROL, 30);
        word(ADD, RAX, SECOND + 3);
        word(STORE, RAX, RESULT + 3);
    }

    private void sha1Message(int rotation, int... others) {
        for (int k = 3; k >= 0; k--) {
            word(LOAD, RAX, FIRST + k);
            word(XOR, RAX, others[k]);
            shift(RAX, ROL, rotation);
            word(STORE, RAX, RESULT + k);
        }
    }

    private void sha256Rounds() {
        int[] h = {
            SECOND + 3, SECOND + 2, FIRST + 3, FIRST + 2, SECOND + 1, SECOND, FIRST + 1, FIRST
        };
        for (int round = 0; round < 2; round++) {
            loadSigma(h[4], 6, 11, ROR, 25);
            addChoice(h[4], h[5], h[6]);
            word(ADD, RAX, XMM0 + round);
            word(ADD, RAX, h[7]);
            word(STORE, RAX, TEMPORARY);
            word(ADD, RAX, h[3]);
            word(STORE, RAX, RESULT + round);
            loadSigma(h[0], 2, 13, ROR, 22);
            addMajority(h[0], h[1], h[2]);
            word(ADD, RAX, TEMPORARY);
            word(STORE, RAX, RESULT + 2 + round);
            h = new int[] {RESULT + 2 + round, h[0], h[1], h[2], RESULT + round, h[4], h[5], h[6]};
        }
    }

    /** The four words at {@code source} extend into the next operand, or into the result. */
    private void sha256Message(int source, int first, int second, int third) {
        for (int k = 0; k < 4; k++) {
            loadSigma(source + k, first, second, SHR, third);
            word(ADD, RAX, FIRST + k);
            word(STORE, RAX, RESULT + k);
        }
    }

    private void loadSigma(int x, int first, int second, int thirdKind, int third) {
        loadShifted(RAX, x, ROR, first);
        loadShifted(RCX, x, ROR, second);
        a.registers(XOR, 4, RAX, RCX);
        loadShifted(RCX, x, thirdKind, third);
        a.registers(XOR, 4, RAX, RCX);
    }

    private void addChoice(int x, int y, int z) {
        word(LOAD, RCX, y);
        word(XOR, RCX, z);
        word(AND, RCX, x);
        word(XOR, RCX, z);
        a.registers(ADD, 4, RAX, RCX);
    }

    private void addParity(int x, int y, int z) {
        word(LOAD, RCX, y);
        word(XOR, RCX, z);
        word(XOR, RCX, x);
        a.registers(ADD, 4, RAX, RCX);
    }

    /** The two terms share no bit, so each is added by itself. */
    private void addMajority(int x, int y, int z) {
        word(LOAD, RCX, y);
        word(AND, RCX, z);
        a.registers(ADD, 4, RAX, RCX);
        word(LOAD, RCX, y);
        word(XOR, RCX, z);
        word(AND, RCX, x);
        a.registers(ADD, 4, RAX, RCX);
    }

    private void loadShifted(int register, int word, int kind, int bits) {
        word(LOAD, register, word);
        shift(register, kind, bits);
    }

    private void shift(int register, int kind, int bits) {
        a.registers(0xC1, 4, kind, register);
        a.int8(bits);
    }

    private void word(int opcode, int register, int word) {
        a.frame(opcode, 4, register, Long.BYTES + offset(word)); // behind the return address
    }
}
