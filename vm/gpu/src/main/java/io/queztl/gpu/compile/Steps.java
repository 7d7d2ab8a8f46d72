package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Operand.Register;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntUnaryOperator;

/** Collects the blocks and steps of a kernel. */
final class Steps {
    /** For {@link Step#inMemory}. */
    static final int NO_SOURCE = 0;

    static final int FIRST = 1;
    static final int SECOND = 2;
    static final int ANY = 7;

    final Assembler assembler;
    final List<Run> runs = new ArrayList<>();

    private final Map<Operand, Virtual> constants = new HashMap<>();
    private final Map<Long, Virtual> repeated = new HashMap<>();

    Steps(Assembler assembler) {
        this.assembler = assembler;
    }

    /** The number of a register operand. */
    static int number(Operand register) {
        return ((Register) register).number();
    }

    void begin(Run run) {
        runs.add(run);
    }

    Run current() {
        return runs.getLast();
    }

    Virtual value(boolean vector, int inMemory, Step.Emitter emitter, Virtual... sources) {
        Virtual result = new Virtual(vector);
        current().steps.add(new Step(Step.Kind.VALUE, result, inMemory, emitter, sources));
        return result;
    }

    void effect(Step.Kind kind, int inMemory, Step.Emitter emitter, Virtual... sources) {
        current().steps.add(new Step(kind, null, inMemory, emitter, sources));
    }

    void assign(Virtual target, Virtual source) {
        current().steps.add(new Step(Step.Kind.COPY, target, FIRST, (_, _) -> {}, source));
    }

    Virtual copy(Virtual source) {
        Virtual copy = new Virtual(source.vector);
        assign(copy, source);
        return copy;
    }

    Virtual scalar(int value) {
        return constants.computeIfAbsent(
                new Operand.Immediate(value), home -> new Virtual(false, home));
    }

    Virtual vector(IntUnaryOperator lane) {
        return constants.computeIfAbsent(assembler.constant(lane), home -> new Virtual(true, home));
    }

    /** The vector whose lanes are all one word. */
    Virtual vector(int word) {
        return pairs((long) word << 32 | Integer.toUnsignedLong(word));
    }

    /** The vector whose pairs of lanes are all the same. */
    Virtual pairs(long bits) {
        return repeated.computeIfAbsent(bits, _ -> vector(lane -> (int) (bits >> lane % 2 * 32)));
    }
}
