package io.queztl.gpu.optimize;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Prepares a translated kernel for the compiler. */
public final class Optimizer {
    private final Loops loops;
    private final Graph graph;

    /** By id: the block of a node. */
    private final Block[] homes;

    private final Map<Kept, Node> kept = new LinkedHashMap<>();

    /** A value that is used behind a loop. */
    private record Kept(Node value, Loops.Loop loop) {}

    private Optimizer(Loops loops) {
        this.loops = loops;
        graph = loops.graph();
        homes = new Block[graph.nodeCount()];
    }

    /** Simplifies a reducible graph, and moves its variables to registers. */
    public static Graph simplify(Graph kernel) {
        return Promotion.repeat(kernel);
    }

    /**
     * Copies a simplified kernel for a layout. In the copy, invariants are outside their loops, and
     * a value leaves a loop only through a {@link Op#KEEP} whose immediate is the loop's head.
     */
    public static Loops schedule(Graph kernel, RowLayout layout) {
        Optimizer optimizer = new Optimizer(new Loops(RowLoops.wrap(kernel, layout)));
        optimizer.hoistInvariants();
        optimizer.closeLoops();
        return optimizer.loops;
    }

    private void hoistInvariants() {
        for (Block block : graph.blocks) {
            block.phis.forEach(phi -> homes[phi.id] = block);
            List<Node> nodes = List.copyOf(block.nodes);
            block.nodes.clear();
            for (Node node : nodes) {
                Block home = block;
                for (Loops.Loop loop = loops.of(block);
                        loop != null && isInvariant(node, loop);
                        loop = loop.parent) {
                    home = loop.entry;
                }
                homes[node.id] = home;
                home.nodes.add(node);
            }
        }
    }

    private boolean isInvariant(Node node, Loops.Loop loop) {
        for (Node operand : node.operands) {
            if (!operand.isConstant() && loop.contains(homes[operand.id])) {
                return false;
            }
        }
        return node.op.pure();
    }

    private void closeLoops() {
        for (Block block : graph.blocks) {
            for (Node phi : block.phis) {
                Arrays.setAll(phi.operands, i -> use(phi.operands[i], block.predecessors.get(i)));
            }
            for (Node node : block.nodes) {
                Arrays.setAll(node.operands, i -> use(node.operands[i], block));
            }
            if (block.condition != null) {
                block.condition = use(block.condition, block);
            }
        }
        kept.forEach((key, keep) -> homes[key.value.id].nodes.add(keep));
    }

    private Node use(Node value, Block user) {
        Loops.Loop left = null;
        if (!value.isConstant()) {
            for (Loops.Loop loop = loops.of(homes[value.id]);
                    loop != null && !loop.contains(user);
                    loop = loop.parent) {
                left = loop;
            }
        }
        return left == null
                ? value
                : kept.computeIfAbsent(
                        new Kept(value, left),
                        key -> graph.node(Op.KEEP, value.wide, key.loop.head.index, value));
    }
}
