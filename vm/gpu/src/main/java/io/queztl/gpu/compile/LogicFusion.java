package io.queztl.gpu.compile;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import java.util.List;
import java.util.stream.Stream;

/** Merges trees of AND, OR and XOR with at most three leaves into AVX-512's ternary instruction. */
final class LogicFusion {
    /** The truth tables of the three operands themselves. */
    static final List<Integer> COLUMNS = List.of(0xf0, 0xcc, 0xaa);

    private final int[] uses;
    private final int[] blocks;

    private LogicFusion(Graph graph) {
        uses = new int[graph.nodeCount()];
        blocks = new int[graph.nodeCount()];
    }

    static void apply(Graph graph, Divergence divergence) {
        LogicFusion fusion = new LogicFusion(graph);
        for (Block block : graph.blocks) {
            block.phis.forEach(phi -> fusion.count(phi, block));
            block.nodes.forEach(node -> fusion.count(node, block));
            if (block.condition != null) {
                fusion.uses[block.condition.id]++;
            }
        }
        for (Block block : graph.blocks) {
            for (Node node : block.nodes) {
                boolean again = isLogic(node) && divergence.isVarying(node);
                while (again) {
                    again = Stream.of(node.operands).anyMatch(inner -> fusion.absorb(node, inner));
                }
            }
        }
    }

    private void count(Node node, Block block) {
        blocks[node.id] = block.index;
        for (Node operand : node.operands) {
            uses[operand.id]++;
        }
    }

    private static boolean isLogic(Node node) {
        return !node.wide
                && (node.op == Op.AND
                        || node.op == Op.OR
                        || node.op == Op.XOR
                        || node.op == Op.TERNARY);
    }

    private boolean absorb(Node node, Node inner) {
        if (!isLogic(inner) || uses[inner.id] != 1 || blocks[inner.id] != blocks[node.id]) {
            return false;
        }
        List<Node> leaves =
                Stream.concat(Stream.of(node.operands), Stream.of(inner.operands))
                        .filter(leaf -> leaf != inner && !leaf.is(-1))
                        .distinct()
                        .toList();
        if (leaves.size() > 3 || leaves.isEmpty()) {
            return false;
        }
        node.immediate = table(node, leaves) & 0xff;
        node.op = Op.TERNARY;
        node.operands =
                new Node[] {leaves.getFirst(), leaves.get(leaves.size() / 2), leaves.getLast()};
        return true;
    }

    private static int table(Node node, List<Node> leaves) {
        int leaf = leaves.indexOf(node);
        if (leaf >= 0 || node.is(-1)) {
            return leaf >= 0 ? COLUMNS.get(leaf) : -1;
        }
        Node[] in = node.operands;
        int third = in.length > 2 ? table(in[2], leaves) : 0;
        return (int)
                Evaluator.evaluate(
                        node.op,
                        false,
                        node.value(),
                        table(in[0], leaves),
                        table(in[1], leaves),
                        third);
    }
}
