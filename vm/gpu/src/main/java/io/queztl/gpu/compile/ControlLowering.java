package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Operand.Address;
import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.optimize.Loops;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;

/**
 * Lays out the blocks of a kernel for a row of lanes, as {@link Divergence} describes. Each block
 * at which lanes can wait has a mask of them, and a guard that skips it if there are none. Where
 * all lanes go the same way, the code just jumps; where none wait elsewhere, it needs no mask.
 */
final class ControlLowering {
    private final Loops loops;
    private final Graph graph;
    private final Divergence divergence;
    private final Steps steps;
    private final VectorSteps vectors;
    private final ValueLowering values;
    private final Coroutines coroutines;
    private final Virtual all;

    /** The lanes that run the current block, if others wait. */
    private final Virtual active = new Virtual(true);

    /** By block. */
    private final Virtual[] masks;

    private final Run[] guards;
    private final Run[] bodies;
    private final BitSet guarded = new BitSet();

    /** By the block that enters their loop: the values that lanes take out of it in turns. */
    private final Map<Block, List<Node>> kept = new HashMap<>();

    ControlLowering(Loops loops, Steps steps, Coroutines coroutines, MemorySteps.Target target) {
        this.loops = loops;
        this.steps = steps;
        this.coroutines = coroutines;
        graph = loops.graph();
        divergence = new Divergence(loops);
        if (steps.assembler.evex) {
            LogicFusion.apply(graph, divergence);
        }
        vectors = new VectorSteps(steps, steps.assembler);
        values = new ValueLowering(graph, divergence, vectors, target);
        all = steps.vector(-1);
        masks = new Virtual[graph.blocks.size()];
        guards = new Run[masks.length];
        bodies = new Run[masks.length];
        Arrays.setAll(masks, _ -> new Virtual(true));
        Arrays.setAll(guards, _ -> new Run());
        Arrays.setAll(bodies, _ -> new Run());
    }

    void lower() {
        for (Block block : graph.blocks) {
            for (Node node : block.nodes) {
                if (node.op == Op.KEEP && divergence.leavesInTurns(block, node)) {
                    Block entry =
                            Objects.requireNonNull(loops.of(graph.blocks.get(node.value()))).entry;
                    kept.computeIfAbsent(entry, _ -> new ArrayList<>()).add(node);
                }
            }
        }
        for (Block block : graph.blocks) {
            boolean occupied = !guarded.get(block.index) || guard(block);
            steps.begin(bodies[block.index]);
            Virtual mask = divergence.waiting(block).isEmpty() ? all : active;
            block.phis.forEach(values::enter);
            block.nodes.forEach(node -> lower(block, node, mask));
            kept.getOrDefault(block, List.of()).forEach(this::clear);
            leave(block, mask, occupied);
        }
    }

    /** Returns false if the block may run without lanes, since that does no harm. */
    private boolean guard(Block block) {
        Run guard = guards[block.index];
        steps.begin(guard);
        guard.next = bodies[block.index];
        TreeSet<Integer> waiting = divergence.waiting(block);
        if (waiting.isEmpty()) {
            return true;
        }
        steps.assign(active, masks[block.index]);
        Loops.Loop loop = loops.of(block);
        boolean repeats = loop != null && (loop.head == block || loop.latch == block);
        if (block.nodes.isEmpty() && block.successors.size() == 1 && !repeats) {
            return false;
        }
        guard.taken = proceed(waiting, false);
        guard.condition = Assembler.EQUAL;
        steps.effect(
                Step.Kind.EFFECT,
                Steps.NO_SOURCE,
                (_, x) -> vectors.emitTest(Steps.number(x[0])),
                active);
        return true;
    }

    private void lower(Block block, Node node, Virtual mask) {
        switch (node.op) {
            case BARRIER ->
                    steps.effect(
                            Step.Kind.BARRIER, Steps.NO_SOURCE, (_, _) -> coroutines.emitBarrier());
            case CALL -> {
                values.put(new Address(Context.CONTEXT, Context.CALL_MASK), mask);
                steps.effect(
                        Step.Kind.CALL,
                        Steps.NO_SOURCE,
                        (_, _) -> coroutines.emitCall(node.value()));
            }
            case KEEP -> {
                if (divergence.leavesInTurns(block, node)) {
                    assign(List.of(node), List.of(node.operands[0]), mask);
                } else {
                    values.alias(node, node.operands[0]);
                }
            }
            default -> values.lower(node, mask);
        }
    }

    private void clear(Node variable) {
        for (Virtual part : values.variables(variable)) {
            steps.assign(part, part.vector ? steps.vector(0) : steps.scalar(0));
        }
    }

    /** Assigns all at once, since a source may be one of the targets. */
    private void assign(List<Node> targets, List<Node> sources, Virtual mask) {
        List<Virtual> copies = new ArrayList<>();
        for (int i = 0; i < targets.size(); i++) {
            for (Virtual part : values.merged(targets.get(i), sources.get(i), mask)) {
                copies.add(part.fixed ? part : steps.copy(part));
            }
        }
        int next = 0;
        for (Node target : targets) {
            for (Virtual part : values.variables(target)) {
                steps.assign(part, copies.get(next++));
            }
        }
    }

    private void leave(Block block, Virtual mask, boolean occupied) {
        Node condition = block.condition;
        if (condition == null) {
            block.successors.forEach(next -> jump(block, next, mask, occupied));
        } else if (divergence.isUniform(condition)) {
            Run branch = steps.current();
            branch.condition = values.test(condition);
            branch.taken = new Run();
            branch.next = new Run();
            steps.begin(branch.taken);
            jump(block, block.successors.get(0), mask, true);
            steps.begin(Objects.requireNonNull(branch.next));
            jump(block, block.successors.get(1), mask, true);
        } else {
            Virtual holds = values.vector(condition);
            enqueue(block, block.successors.get(1), vectors.binary(Mnemonic.VPANDN, holds, mask));
            enqueue(block, block.successors.get(0), vectors.and(holds, mask));
            steps.current().next = proceed(divergence.pending(block, block.successors), false);
        }
    }

    private void jump(Block from, Block to, Virtual mask, boolean occupied) {
        boolean joins = divergence.waiting(from).contains(to.index);
        int edge = to.predecessors.indexOf(from);
        graph.spend(to.phis.size() + edge / 64);
        assign(
                to.phis,
                to.phis.stream().map(phi -> phi.operands[edge]).toList(),
                joins ? mask : all);
        TreeSet<Integer> pending = divergence.pending(from, List.of(to));
        boolean direct = occupied && !joins && pending.first() == to.index;
        if (!direct) {
            enqueue(from, to, mask);
        } else if (mask == all) {
            steps.assign(active, all);
        }
        steps.current().next = proceed(pending, direct);
    }

    /** Lets lanes wait at a block, together with those that may wait there already. */
    private void enqueue(Block from, Block to, Virtual lanes) {
        Virtual waiting = masks[to.index];
        boolean joins = divergence.waiting(from).contains(to.index);
        steps.assign(waiting, joins ? vectors.commutative(Mnemonic.VPOR, waiting, lanes) : lanes);
    }

    /** Prepares to run the first of the blocks that may have lanes, and returns where to go. */
    private Run proceed(TreeSet<Integer> pending, boolean direct) {
        int next = pending.first();
        for (int other : divergence.waiting(graph.blocks.get(next))) {
            if (!pending.contains(other)) {
                List<Node> phis = graph.blocks.get(other).phis;
                graph.spend(20 * (1 + phis.size()));
                steps.assign(masks[other], steps.vector(0));
                phis.forEach(this::clear);
            }
        }
        if (direct) {
            return bodies[next];
        }
        guarded.set(next);
        return guards[next];
    }
}
