package io.queztl.gpu.ir;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;

/**
 * Turns assignments into phis (after Braun and others, "Simple and Efficient Construction of Static
 * Single Assignment Form"), without recursion. A variable that was never written reads as zero.
 */
public final class Variables {
    private final Graph graph;
    private final ArrayDeque<Incomplete> incomplete = new ArrayDeque<>();

    /** A word or a double that can be assigned. */
    public static final class Variable {
        private final boolean wide;
        private final Map<Block, Node> values = new HashMap<>(4);

        /** Creates a variable for doubles or for words. */
        public Variable(boolean wide) {
            this.wide = wide;
        }
    }

    private record Incomplete(Node phi, Block block, Variable variable) {}

    Variables(Graph graph) {
        this.graph = graph;
    }

    void write(Block block, Variable variable, Node value) {
        variable.values.put(block, value);
    }

    Node read(Block from, Variable variable) {
        Block block = from;
        Node value = variable.values.get(block);
        while (value == null && block.sealed && block.predecessors.size() == 1) {
            graph.spend(1);
            block = block.predecessors.getFirst();
            value = variable.values.get(block);
        }
        if (value == null) {
            if (block.index == 0) {
                value = graph.constant(variable.wide, 0);
            } else {
                value = graph.node(Op.PHI, variable.wide, 0);
                block.phis.add(value);
                incomplete.add(new Incomplete(value, block, variable));
            }
            variable.values.put(block, value);
        }
        variable.values.put(from, value);
        return value;
    }

    /** Gives the phis their operands, and removes those that have one value only. */
    void finish() {
        graph.blocks.forEach(block -> block.sealed = true);
        for (Incomplete next; (next = incomplete.poll()) != null; ) {
            Node[] operands = new Node[next.block.predecessors.size()];
            graph.spend(operands.length);
            for (int i = 0; i < operands.length; i++) {
                operands[i] = read(next.block.predecessors.get(i), next.variable);
            }
            next.phi.operands = operands;
        }
        for (boolean changed = true; changed; ) {
            changed = false;
            for (Block block : graph.blocks) {
                changed |= block.phis.removeIf(this::replaceIfNeedless);
            }
        }
        for (Block block : graph.blocks) {
            block.nodes.forEach(Variables::resolveOperands);
            if (block.condition != null) {
                block.condition = resolve(block.condition);
            }
        }
    }

    private boolean replaceIfNeedless(Node phi) {
        graph.spend(1 + phi.operands.length / 4);
        resolveOperands(phi);
        Node only = null;
        for (Node operand : phi.operands) {
            if (operand != phi && operand != only) {
                if (only != null) {
                    return false;
                }
                only = operand;
            }
        }
        phi.replacement = only == null ? graph.constant(phi.wide, 0) : only;
        return true;
    }

    private static void resolveOperands(Node node) {
        for (int i = 0; i < node.operands.length; i++) {
            node.operands[i] = resolve(node.operands[i]);
        }
    }

    private static Node resolve(Node node) {
        Node result = node;
        while (result.replacement != null) {
            result = result.replacement;
        }
        for (Node step = node; step.replacement != null; ) {
            Node next = step.replacement;
            step.replacement = result;
            step = next;
        }
        return result;
    }
}
