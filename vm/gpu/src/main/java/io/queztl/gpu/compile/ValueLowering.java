package io.queztl.gpu.compile;

import io.queztl.gpu.compile.MemorySteps.Access;
import io.queztl.gpu.compile.Operand.Address;
import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.Collections;
import java.util.function.IntFunction;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;

/**
 * Chooses the steps for nodes. A value that has a stride and that an address or a branch needs is
 * computed for the first lane in a general register. All else is computed in vectors; a double
 * takes two, the first with the lower half of the lanes. Forms that nothing uses are dropped later.
 */
final class ValueLowering {
    private static final int NONE = Assembler.NONE;

    /** Up to this stride, in words, whole vectors are accessed and permuted. */
    private static final int MOST_STRIDE = 4;

    private final Steps steps;
    private final ScalarSteps scalars;
    private final VectorSteps vectors;
    private final MemorySteps memory;
    private final Divergence divergence;
    private final int lanes;
    private final int half;

    /** By id. */
    private final BitSet neededAsScalar = new BitSet();

    private final Virtual[] scalarForms;
    private final Virtual[][] vectorForms;

    ValueLowering(
            Graph graph, Divergence divergence, VectorSteps vectors, MemorySteps.Target target) {
        this.divergence = divergence;
        this.vectors = vectors;
        steps = vectors.steps();
        scalars = new ScalarSteps(steps, steps.assembler);
        memory = new MemorySteps(vectors, target, graph.privateWindow());
        lanes = steps.assembler.lanes;
        half = lanes / 2;
        scalarForms = new Virtual[graph.nodeCount()];
        vectorForms = new Virtual[graph.nodeCount()][];
        findScalars(graph);
    }

    private void findScalars(Graph graph) {
        ArrayDeque<Node> work = new ArrayDeque<>();
        for (Block block : graph.blocks) {
            if (block.condition != null && divergence.isUniform(block.condition)) {
                work.add(block.condition);
            }
            for (Node node : block.nodes) {
                if ((node.op == Op.LOAD || node.op == Op.STORE) && hasScalarAddress(node)) {
                    work.add(node.operands[0]);
                    if (node.op == Op.STORE && isUniformAccess(node)) {
                        work.add(node.operands[2]);
                    }
                }
            }
        }
        for (Node node; (node = work.poll()) != null; ) {
            if (!neededAsScalar.get(node.id)) {
                neededAsScalar.set(node.id);
                if (ScalarSteps.computes(node) || node.op == Op.PHI || node.op == Op.KEEP) {
                    Collections.addAll(work, node.operands);
                }
            }
        }
    }

    private boolean isUniformAccess(Node access) {
        return access.space != Space.PRIVATE
                && Stream.of(access.operands).allMatch(divergence::isUniform);
    }

    private boolean hasScalarAddress(Node access) {
        Node address = access.operands[0];
        if (divergence.isVarying(address) || access.space == Space.PRIVATE) {
            return divergence.isUniform(address);
        }
        int stride = divergence.stride(address);
        if (access.bytes < 4 && stride == access.bytes) {
            return access.op == Op.LOAD || memory.canStoreRow(access.bytes);
        }
        return isUniformAccess(access)
                || access.bytes == 4 && stride > 0 && stride % 4 == 0 && stride <= 4 * MOST_STRIDE;
    }

    Virtual scalar(Node node) {
        return node.isConstant() ? steps.scalar(node.value()) : scalarForms[node.id];
    }

    /** A word, or the first half of a double. */
    Virtual vector(Node node) {
        return vector(node, 0);
    }

    private Virtual vector(Node node, int part) {
        if (node.isConstant()) {
            return node.wide ? steps.pairs(node.immediate) : steps.vector(node.value());
        }
        return vectorForms[node.id][part];
    }

    /** The registers that a phi or a kept value is assigned in. */
    Virtual[] variables(Node node) {
        if (neededAsScalar.get(node.id)) {
            if (scalarForms[node.id] == null) {
                scalarForms[node.id] = new Virtual(false);
            }
            return new Virtual[] {scalarForms[node.id]};
        }
        if (vectorForms[node.id] == null) {
            vectorForms[node.id] = parts(node, _ -> new Virtual(true));
        }
        return vectorForms[node.id];
    }

    /** The next values of those registers, if the lanes of a mask take a new value. */
    Virtual[] merged(Node variable, Node value, Virtual mask) {
        if (neededAsScalar.get(variable.id)) {
            return new Virtual[] {scalar(value)};
        }
        return parts(
                variable,
                i ->
                        vectors.select(
                                widen(mask, variable, i),
                                vector(value, i),
                                variables(variable)[i]));
    }

    /** Makes a phi usable at the start of its block. */
    void enter(Node phi) {
        if (!variables(phi)[0].vector) {
            defineScalar(phi, variables(phi)[0]);
        }
    }

    /** Lets a node be another one. */
    void alias(Node node, Node other) {
        scalarForms[node.id] = scalar(other);
        vectorForms[node.id] = parts(node, i -> vector(other, i));
    }

    /** Sets the processor's flags for a uniform condition; returns when it holds. */
    int test(Node condition) {
        if (ScalarSteps.compares(condition.op)) {
            scalars.compare(scalar(condition.operands[0]), scalar(condition.operands[1]));
            return ScalarSteps.condition(condition.op);
        }
        scalars.compare(scalar(condition), steps.scalar(0));
        return Assembler.NOT_EQUAL;
    }

    private static Virtual[] parts(Node node, IntFunction<Virtual> part) {
        return node.wide
                ? new Virtual[] {part.apply(0), part.apply(1)}
                : new Virtual[] {part.apply(0)};
    }

    private void defineScalar(Node node, Virtual value) {
        scalarForms[node.id] = value;
        vectorForms[node.id] = new Virtual[] {vectors.spread(value, divergence.stride(node))};
    }

    private void defineVector(Node node, Virtual... value) {
        vectorForms[node.id] = value;
        if (neededAsScalar.get(node.id)) {
            scalarForms[node.id] = vectors.firstLane(value[0]);
        }
    }

    /** Appends the steps of a node, which the lanes of a mask execute. */
    void lower(Node node, Virtual mask) {
        Assembler code = steps.assembler;
        Address word =
                new Address(Context.CONTEXT, Context.CALL_WORDS + node.value() * Context.VECTOR);
        switch (node.op) {
            case INPUT ->
                    defineScalar(
                            node,
                            new Virtual(
                                    false,
                                    new Address(
                                            Context.CONTEXT, Context.INPUTS + 4 * node.value())));
            case ROW ->
                    defineScalar(node, new Virtual(false, new Address(Context.FRAME, Context.ROW)));
            case LANE -> defineScalar(node, steps.scalar(0));
            case LOAD -> load(node);
            case STORE -> store(node, mask);
            case PUT -> put(word, vector(node.operands[0]));
            case GET ->
                    defineVector(
                            node,
                            steps.value(
                                    true,
                                    Steps.NO_SOURCE,
                                    (d, _) -> code.vector(Mnemonic.VMOVUPS, d, 0, word)));
            default -> {
                if (neededAsScalar.get(node.id) && ScalarSteps.computes(node)) {
                    Virtual[] in =
                            Stream.of(node.operands).map(this::scalar).toArray(Virtual[]::new);
                    defineScalar(node, scalars.apply(node.op, in));
                } else {
                    defineVector(node, parts(node, i -> compute(node, i)));
                }
            }
        }
    }

    /** Stores a vector in the context. */
    void put(Address place, Virtual value) {
        steps.effect(
                Step.Kind.EFFECT,
                Steps.NO_SOURCE,
                (_, x) ->
                        steps.assembler.vector(
                                Mnemonic.VMOVUPS_STORE, Steps.number(x[0]), 0, place),
                value);
    }

    private Virtual compute(Node node, int part) {
        Node[] in = node.operands;
        Node last = in[in.length - 1];
        boolean wide = last.wide;
        Virtual a = vector(in[0], in[0].wide ? part : 0);
        Virtual b = vector(in[in.length / 2], wide ? part : 0);
        Virtual c = vector(last, wide ? part : 0);
        return switch (node.op) {
            case ADD -> vectors.add(a, b);
            case SUB -> vectors.binary(Mnemonic.VPSUBD, a, b);
            case MUL -> vectors.commutative(Mnemonic.VPMULLD, a, b);
            case MUL_HIGH -> vectors.mulHigh(a, b);
            case AND -> vectors.and(a, b);
            case OR -> vectors.commutative(Mnemonic.VPOR, a, b);
            case XOR -> vectors.commutative(Mnemonic.VPXOR, a, b);
            case SHL, SHR, SAR, ROTATE ->
                    last.isConstant()
                            ? vectors.shift(node.op, a, last.value())
                            : vectors.shift(node.op, a, b);
            case MIN -> vectors.commutative(Mnemonic.VPMINSD, a, b);
            case MAX -> vectors.commutative(Mnemonic.VPMAXSD, a, b);
            case UNSIGNED_MIN -> vectors.commutative(Mnemonic.VPMINUD, a, b);
            case UNSIGNED_MAX -> vectors.commutative(Mnemonic.VPMAXUD, a, b);
            case EQUAL -> vectors.compare(Mnemonic.VPCMPEQD, NONE, a, b);
            case LESS -> vectors.compare(Mnemonic.VPCMPGTD, NONE, b, a);
            case UNSIGNED_LESS -> vectors.unsignedLess(a, b);
            case SELECT -> vectors.select(widen(a, node, part), b, c);
            case TERNARY -> vectors.ternary(node.value(), a, b, c);
            case FADD -> vectors.commutative(Mnemonic.VADDPS.forDoubles(wide), a, b);
            case FSUB -> vectors.binary(Mnemonic.VSUBPS.forDoubles(wide), a, b);
            case FMUL -> vectors.commutative(Mnemonic.VMULPS.forDoubles(wide), a, b);
            case FDIV -> vectors.binary(Mnemonic.VDIVPS.forDoubles(wide), a, b);
            case FMIN -> vectors.binary(Mnemonic.VMINPS.forDoubles(wide), a, b);
            case FMAX -> vectors.binary(Mnemonic.VMAXPS.forDoubles(wide), a, b);
            case FMA -> vectors.fma(wide, a, b, c);
            case SQRT -> vectors.unary(Mnemonic.VSQRTPS.forDoubles(wide), NONE, a);
            case ROUND -> vectors.unary(Mnemonic.VROUNDPS.forDoubles(wide), node.value(), a);
            case COMPARE -> {
                Mnemonic opcode = Mnemonic.VCMPPS.forDoubles(wide);
                Virtual first = vectors.compare(opcode, node.value(), a, b);
                yield wide
                        ? words(
                                first,
                                vectors.compare(
                                        opcode, node.value(), vector(in[0], 1), vector(last, 1)),
                                0)
                        : first;
            }
            case INT_TO_FLOAT -> vectors.unary(Mnemonic.VCVTDQ2PS, NONE, a);
            case INT_TO_DOUBLE -> expand(Mnemonic.VCVTDQ2PD, a, part);
            case FLOAT_TO_DOUBLE -> expand(Mnemonic.VCVTPS2PD, a, part);
            case TO_INT ->
                    wide
                            ? contract(Mnemonic.VCVTTPD2DQ, last)
                            : vectors.unary(Mnemonic.VCVTTPS2DQ, NONE, a);
            case DOUBLE_TO_FLOAT -> contract(Mnemonic.VCVTPD2PS, last);
            case PACK ->
                    vectors.select(
                            vectors.lanes(lane -> lane % 2 == 1),
                            widen(b, node, part),
                            widen(a, node, part));
            case LOW, HIGH -> words(a, vector(last, 1), node.op == Op.LOW ? 0 : 1);
            default -> throw new IllegalArgumentException(node.op.name());
        };
    }

    /** If a node is a double, puts each word of one half of the lanes into a pair of lanes. */
    private Virtual widen(Virtual words, Node node, int part) {
        boolean same = !node.wide || words == steps.vector(-1);
        return same ? words : vectors.permute(words, lane -> part * half + lane / 2);
    }

    /** One word of each double. */
    private Virtual words(Virtual first, Virtual second, int word) {
        IntUnaryOperator source = lane -> lane % half * 2 + word;
        return joinHalves(vectors.permute(first, source), vectors.permute(second, source));
    }

    private Virtual joinHalves(Virtual lower, Virtual upper) {
        return vectors.select(vectors.lanes(lane -> lane < half), lower, upper);
    }

    private Virtual expand(Mnemonic conversion, Virtual words, int part) {
        return vectors.unary(
                conversion, NONE, part == 0 ? words : vectors.permute(words, lane -> lane | half));
    }

    private Virtual contract(Mnemonic conversion, Node doubles) {
        Virtual upper =
                vectors.permute(
                        vectors.unary(conversion, NONE, vector(doubles, 1)), lane -> lane % half);
        return joinHalves(vectors.unary(conversion, NONE, vector(doubles, 0)), upper);
    }

    /** The access of a node, some whole vectors further on. */
    private Access access(Node node, int vectorsOn) {
        return new Access(node.space, node.bytes, node.value() + vectorsOn * 4 * lanes);
    }

    private Virtual addresses(Node access) {
        return vectors.add(vector(access.operands[0]), steps.vector(access.value()));
    }

    /** The number of vectors over which the lanes of an access are spread. */
    private int span(Node access) {
        return Math.max(1, divergence.stride(access.operands[0]) / 4);
    }

    private void load(Node node) {
        if (!hasScalarAddress(node)) {
            defineVector(node, memory.gather(access(node, 0), addresses(node)));
            return;
        }
        Virtual address = scalar(node.operands[0]);
        if (isUniformAccess(node)) {
            if (neededAsScalar.get(node.id) || node.bytes < 4) {
                defineScalar(node, memory.loadScalar(access(node, 0), address));
            } else {
                defineVector(node, memory.loadUniform(access(node, 0), address));
            }
            return;
        }
        int span = span(node);
        Virtual result = steps.vector(0);
        for (int i = 0; i < span; i++) {
            int start = i * lanes;
            Virtual row = memory.loadRow(access(node, i), address);
            row = span == 1 ? row : vectors.permute(row, lane -> lane * span % lanes);
            result = vectors.select(vectors.lanes(lane -> lane * span >= start), row, result);
        }
        defineVector(node, result);
    }

    private void store(Node node, Virtual mask) {
        Virtual value = vector(node.operands[2]);
        if (!hasScalarAddress(node)) {
            memory.scatter(access(node, 0), addresses(node), value, mask);
            return;
        }
        Virtual address = scalar(node.operands[0]);
        int span = span(node);
        if (isUniformAccess(node)) {
            memory.storeScalar(access(node, 0), address, scalar(node.operands[2]));
        } else if (span == 1) {
            memory.storeRow(access(node, 0), address, value, mask);
        } else {
            for (int i = 0; i < span; i++) {
                int start = i * lanes;
                IntUnaryOperator source = lane -> (start + lane) / span;
                Virtual active = mask == steps.vector(-1) ? mask : vectors.permute(mask, source);
                Virtual stored =
                        vectors.and(active, vectors.lanes(lane -> (start + lane) % span == 0));
                memory.storeRow(access(node, i), address, vectors.permute(value, source), stored);
            }
        }
    }
}
