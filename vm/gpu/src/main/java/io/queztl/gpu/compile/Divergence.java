package io.queztl.gpu.compile;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.optimize.Loops;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;

/**
 * Finds how the lanes of a row differ, in their values and in their paths.
 *
 * <p>A value has a <em>stride</em> if each lane holds that much more than the lane before; with
 * stride 0 it is uniform. Lanes that part at a branch are run one path at a time, always at the
 * first block in the graph's order at which lanes wait (Diamos and others, "SIMD Re-Convergence at
 * Thread Frontiers"). The two depend on each other, so both are repeated until nothing changes.
 */
final class Divergence {
    private static final long UNKNOWN = Long.MIN_VALUE;
    private static final long VARYING = Long.MAX_VALUE;

    private final Loops loops;
    private final Graph graph;
    private final long[] strides;
    private final List<TreeSet<Integer>> waiting = new ArrayList<>();
    private boolean changed = true;

    Divergence(Loops loops) {
        this.loops = loops;
        graph = loops.graph();
        strides = new long[graph.nodeCount()];
        Arrays.fill(strides, UNKNOWN);
        graph.blocks.forEach(_ -> waiting.add(new TreeSet<>()));
        while (changed) {
            changed = false;
            graph.blocks.forEach(this::visit);
        }
    }

    /** The later blocks at which lanes may wait while a block runs. */
    TreeSet<Integer> waiting(Block block) {
        return waiting.get(block.index);
    }

    boolean isVarying(Node node) {
        return of(node) == VARYING;
    }

    boolean isUniform(Node node) {
        return of(node) == 0;
    }

    /** The stride of a value that is not varying. */
    int stride(Node node) {
        return (int) of(node);
    }

    private long of(Node node) {
        return node.isConstant() ? 0 : strides[node.id];
    }

    private void visit(Block block) {
        graph.spend(1 + (block.phis.size() + block.nodes.size()) / 8 + waiting(block).size());
        boolean inTurns =
                block.predecessors.stream().anyMatch(from -> waiting(from).contains(block.index));
        for (Node phi : block.phis) {
            update(phi, inTurns ? VARYING : UNKNOWN);
            for (Node operand : phi.operands) {
                update(phi, of(operand));
            }
        }
        for (Node node : block.nodes) {
            update(node, compute(block, node));
        }
        proceed(block, List.of());
        if (block.condition != null && !isUniform(block.condition)) {
            proceed(block, block.successors);
        } else {
            block.successors.forEach(next -> proceed(block, List.of(next)));
        }
    }

    /** The blocks that have lanes once those of a block have moved to some targets. */
    TreeSet<Integer> pending(Block block, List<Block> targets) {
        TreeSet<Integer> pending = new TreeSet<>(waiting(block));
        targets.forEach(target -> pending.add(target.index));
        return pending;
    }

    private void proceed(Block block, List<Block> targets) {
        if (waiting(block).size() + targets.size() > 1) {
            TreeSet<Integer> pending = pending(block, targets);
            changed |= waiting.get(pending.removeFirst()).addAll(pending);
        }
    }

    private void update(Node node, long stride) {
        long old = strides[node.id];
        if (stride != UNKNOWN && stride != old && old != VARYING) {
            strides[node.id] = old == UNKNOWN ? stride : VARYING;
            changed = true;
        }
    }

    private long compute(Block block, Node node) {
        Node[] in = node.operands;
        boolean uniform = true;
        for (Node operand : in) {
            if (isVarying(operand)) {
                return VARYING;
            }
            uniform &= isUniform(operand);
        }
        return switch (node.op) {
            case LANE -> 1;
            case GET -> VARYING;
            case LOAD -> uniform && node.space != Space.PRIVATE ? 0 : VARYING;
            case KEEP -> leavesInTurns(block, node) ? VARYING : of(in[0]);
            case ADD -> stride(in[0]) + stride(in[1]);
            case SUB -> stride(in[0]) - stride(in[1]);
            case MUL -> uniform || in[1].isConstant() ? stride(in[0]) * in[1].value() : VARYING;
            case SHL -> uniform || in[1].isConstant() ? stride(in[0]) << in[1].value() : VARYING;
            case SELECT -> isUniform(in[0]) && of(in[1]) == of(in[2]) ? of(in[1]) : VARYING;
            default -> uniform ? 0 : VARYING;
        };
    }

    /** Whether lanes can leave, in different iterations, any loop that a kept value leaves. */
    boolean leavesInTurns(Block block, Node keep) {
        for (Loops.Loop loop = loops.of(block);
                loop != null && loop.head.index >= keep.value();
                loop = loop.parent()) {
            for (int exit : waiting(loop.head)) {
                graph.spend(1);
                // Such a block has one predecessor, since edges to joins are split.
                if (loop.contains(graph.blocks.get(exit).predecessors.getFirst())) {
                    return true;
                }
            }
        }
        return false;
    }
}
