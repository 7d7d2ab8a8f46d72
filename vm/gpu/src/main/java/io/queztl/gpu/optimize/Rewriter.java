package io.queztl.gpu.optimize;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Dominators;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Variables.Variable;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Copies a reducible graph through the simplifying {@link Builder}. That folds constants and
 * branches, shares equal values, drops what is dead, and joins blocks. Subclasses change nodes on
 * the way. In the copy, each loop has one block that enters it and one that repeats it.
 */
class Rewriter extends Builder {
    final Graph source;

    /** By id: whether an effect or a branch depends on a node of the source. */
    final BitSet live = new BitSet();

    private final Dominators dominators;
    private final Node[] copies;
    private final Map<Node, Variable> phis = new HashMap<>();
    private final Map<Expression, Available> available = new HashMap<>();
    private final Block[] entries;
    private final Block[] latches;
    private int position;

    private record Expression(Op op, int immediate, List<Node> operands) {}

    private record Available(Node node, int sourceBlock) {}

    Rewriter(Graph source) {
        super(source.successor(), true);
        this.source = source;
        dominators = source.dominators();
        copies = new Node[source.nodeCount()];
        entries = new Block[source.blocks.size()];
        latches = new Block[source.blocks.size()];
        Arrays.setAll(entries, _ -> new Block());
        Arrays.setAll(latches, _ -> new Block());
        markLive();
    }

    private void markLive() {
        ArrayDeque<Node> work = new ArrayDeque<>();
        for (Block block : source.blocks) {
            block.nodes.stream().filter(node -> node.op.hasEffect()).forEach(work::add);
            if (block.condition != null) {
                work.add(block.condition);
            }
        }
        for (Node node; (node = work.poll()) != null; ) {
            if (!live.get(node.id)) {
                live.set(node.id);
                Collections.addAll(work, node.operands);
            }
        }
    }

    /** Appends the copy of a node, given the copies of its operands. */
    Node rewrite(Node node, Node[] operands) {
        return node.op == Op.LOAD || node.op == Op.STORE
                ? access(node.space, node.bytes, node.value(), operands)
                : op(node.op, node.value(), operands);
    }

    /** Called where the work-item ends. */
    void end() {}

    /** Appends the copy of all blocks. */
    final void copyBlocks() {
        BitSet done = new BitSet();
        Map<Block, Block> heads = new LinkedHashMap<>();
        for (int index : dominators.order()) {
            if (done.get(index) || index != 0 && entries[index].predecessors.isEmpty()) {
                continue;
            }
            Block block = source.blocks.get(index);
            if (index != 0) {
                begin(entries[index], true);
            }
            if (block.predecessors.stream()
                    .anyMatch(from -> dominators.retreats(from.index, index))) {
                Block head = new Block();
                jump(head);
                begin(head, false);
                heads.put(latches[index], head);
            }
            copyNodes(block);
            while (block.successors.size() == 1
                    && block.successors.getFirst().predecessors.size() == 1) {
                block = block.successors.getFirst();
                done.set(block.index);
                copyNodes(block);
            }
            leave(block);
        }
        heads.forEach((latch, head) -> {
            if (!latch.predecessors.isEmpty()) {
                begin(latch, true);
                jump(head);
            }
        });
        // What follows can share only the values of the first block.
        position = 0;
    }

    private void copyNodes(Block block) {
        position = block.index;
        for (Node phi : block.phis) {
            if (live.get(phi.id)) {
                copies[phi.id] = read(variable(phi));
            }
        }
        for (Node node : block.nodes) {
            if (live.get(node.id)) {
                Node[] operands = new Node[node.operands.length];
                for (int i = 0; i < operands.length; i++) {
                    operands[i] = copy(node.operands[i]);
                }
                copies[node.id] = rewrite(node, operands);
            }
        }
        for (Block next : block.successors) {
            graph().spend(next.predecessors.size() / 64);
            int edge = next.predecessors.indexOf(block);
            for (Node phi : next.phis) {
                if (live.get(phi.id)) {
                    write(variable(phi), copy(phi.operands[edge]));
                }
            }
        }
    }

    private Variable variable(Node phi) {
        return phis.computeIfAbsent(phi, _ -> new Variable(phi.wide));
    }

    private Node copy(Node node) {
        return node.isConstant() ? graph().constant(node.wide, node.immediate) : copies[node.id];
    }

    private void leave(Block block) {
        if (block.condition != null) {
            branch(copy(block.condition), target(block, 0), target(block, 1));
        } else if (block.successors.isEmpty()) {
            end();
        } else {
            jump(target(block, 0));
        }
    }

    private Block target(Block from, int successor) {
        int to = from.successors.get(successor).index;
        return dominators.retreats(from.index, to) ? latches[to] : entries[to];
    }

    @Override
    protected final Node append(Op op, boolean wide, int immediate, Node[] operands) {
        if (!op.pure()) {
            return super.append(op, wide, immediate, operands);
        }
        Expression key = new Expression(op, immediate, List.of(operands));
        Available known = available.get(key);
        if (known == null || !dominators.dominates(known.sourceBlock, position)) {
            known = new Available(super.append(op, wide, immediate, operands), position);
            available.put(key, known);
        }
        return known.node;
    }
}
