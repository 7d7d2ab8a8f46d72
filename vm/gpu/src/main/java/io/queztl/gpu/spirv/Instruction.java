package io.queztl.gpu.spirv;

import io.queztl.gpu.device.GpuException;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;

/** A view of one instruction in the words of a module. Every access to an operand is checked. */
public final class Instruction {
    private final int[] words;
    private final int start;
    private final int first;
    private final int end;
    private final Opcode opcode;

    Instruction(int[] words, int start) {
        this.words = words;
        this.start = start;
        opcode = Opcode.of(words[start] & 0xffff);
        first = start + 1 + opcode.resultWords;
        end = start + (words[start] >>> 16);
        if (end < first || end > words.length) {
            throw new GpuException("the instruction at word " + start + " has a wrong length");
        }
    }

    private Instruction(Instruction outer, Opcode opcode) {
        words = outer.words;
        start = outer.start;
        first = outer.first + 1;
        end = outer.end;
        this.opcode = opcode;
    }

    /** The operation inside an {@code OpSpecConstantOp}. */
    public Instruction inner() {
        Opcode inner = Opcode.of(operand(0));
        GpuException.require(inner.resultWords == 2, "a constant expression has no value");
        return new Instruction(this, inner);
    }

    public Opcode opcode() {
        return opcode;
    }

    /** The id of the result's type, if it has one. */
    public int type() {
        return words[start + 1];
    }

    /** The id of the result, if it has one. */
    public int result() {
        return words[start + opcode.resultWords];
    }

    /** The number of words behind the result. */
    public int count() {
        return end - first;
    }

    /** A word behind the result. */
    public int operand(int index) {
        if (index >= count()) {
            throw new GpuException(this + " has too few operands");
        }
        return words[first + index];
    }

    /** The string that starts at an operand. */
    public String string(int index) {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        for (int i = 0; ; i++) {
            int next = operand(index + i / 4) >>> i % 4 * 8 & 0xff;
            if (next == 0) {
                return text.toString(StandardCharsets.UTF_8);
            }
            text.write(next);
        }
    }

    int end() {
        return end;
    }

    @Override
    public String toString() {
        Object name = opcode == Opcode.UNKNOWN ? words[start] & 0xffff : opcode;
        return "the SPIR-V instruction " + name + " at word " + start;
    }
}
