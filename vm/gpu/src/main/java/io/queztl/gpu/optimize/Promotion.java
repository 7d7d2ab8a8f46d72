package io.queztl.gpu.optimize;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.ir.Variables.Variable;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * Moves private variables into registers: those whose address is used for nothing but accesses at
 * constant offsets. Each of their words becomes a variable.
 */
final class Promotion extends Rewriter {
    private final BitSet inMemory = new BitSet();
    private final Map<Long, Variable> words = new HashMap<>();

    private Promotion(Graph source) {
        super(source);
        for (Block block : source.blocks) {
            block.phis.forEach(this::noteUses);
            block.nodes.forEach(this::noteUses);
        }
    }

    /** Repeats the pass while the graph shrinks: each can reveal constants to the next. */
    static Graph repeat(Graph first) {
        Graph graph = first;
        long before = Long.MAX_VALUE;
        for (int round = 0; round < 12; round++) {
            Promotion pass = new Promotion(graph);
            long size = pass.live.cardinality() + graph.blocks.size();
            pass.copyBlocks();
            graph = pass.finish();
            if (size >= before && pass.words.isEmpty()) {
                break;
            }
            before = size;
        }
        return graph;
    }

    private void noteUses(Node node) {
        for (int i = 0; live.get(node.id) && i < node.operands.length; i++) {
            Node operand = node.operands[i];
            boolean plain = i == 1 && node.space == Space.PRIVATE && node.operands[0].isConstant();
            if (operand.op == Op.OBJECT && !plain) {
                inMemory.set(operand.value());
            }
        }
    }

    @Override
    Node rewrite(Node node, Node[] operands) {
        if (node.space != Space.PRIVATE
                || node.operands[1].op != Op.OBJECT
                || inMemory.get(node.operands[1].value())) {
            return super.rewrite(node, operands);
        }
        long key = node.operands[1].immediate << 30 | operands[0].immediate >>> 2;
        Variable word = words.computeIfAbsent(key, _ -> new Variable(false));
        if (node.op == Op.LOAD) {
            return read(word);
        }
        write(word, operands[2]);
        return operands[2];
    }
}
