package io.queztl.gpu.ir;

import static io.queztl.gpu.device.GpuException.require;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A kernel with all calls inlined. Its size and the work spent on it are bounded. */
public final class Graph {
    private static final int MOST_NODES = 1_000_000;
    private static final int MOST_BLOCKS = 100_000;
    private static final long MOST_STEPS = 30_000_000;
    private static final String TOO_LARGE = "the kernel is too large once its calls are inlined";
    private static final Node[] NONE = {};

    /** The entry first, and every block behind one of its predecessors. */
    public final List<Block> blocks = new ArrayList<>();

    public final List<HostCall> calls = new ArrayList<>();
    public final List<PrivateObject> objects = new ArrayList<>();

    /** Whether some loop can be entered at two places, which the compiler does not handle. */
    public boolean irreducible;

    /** The size of private memory. */
    public int privateBytes;

    private final Map<Integer, Node> words = new HashMap<>();
    private final Map<Long, Node> doubles = new HashMap<>();
    private int nodeCount;
    private long steps;

    /** A private variable. Variables of functions that are not active together may overlap. */
    public record PrivateObject(int address, int bytes) {}

    /** An empty graph with the same host calls and private variables. */
    public Graph successor() {
        Graph next = new Graph();
        next.calls.addAll(calls);
        next.objects.addAll(objects);
        next.privateBytes = privateBytes;
        return next;
    }

    /** The number of nodes that were ever created. */
    public int nodeCount() {
        return nodeCount;
    }

    /** Creates a node that is in no block yet. */
    public Node node(Op op, boolean wide, long immediate, Node... operands) {
        require(nodeCount < MOST_NODES, TOO_LARGE);
        return new Node(nodeCount++, op, wide, immediate, operands);
    }

    /** The one node of a constant word. */
    public Node constant(int value) {
        return words.computeIfAbsent(
                value,
                _ -> {
                    Node node = node(Op.CONSTANT, false, Integer.toUnsignedLong(value), NONE);
                    node.possible = value;
                    node.condition = value == 0 || value == -1;
                    return node;
                });
    }

    /** The one node of a constant word or double. */
    public Node constant(boolean wide, long bits) {
        return wide
                ? doubles.computeIfAbsent(bits, _ -> node(Op.CONSTANT, true, bits, NONE))
                : constant((int) bits);
    }

    /** Appends a block. */
    public void add(Block block) {
        require(blocks.size() < MOST_BLOCKS, TOO_LARGE);
        block.index = blocks.size();
        blocks.add(block);
    }

    /** Counts work, so that no input keeps the host busy for long. */
    public void spend(int work) {
        steps += work;
        require(steps < MOST_STEPS, TOO_LARGE);
    }

    /** The size at which private addresses wrap around. */
    public int privateWindow() {
        return Integer.highestOneBit(Math.max(privateBytes, 4) * 2 - 1);
    }

    /** Whether any node is that operation. */
    public boolean contains(Op op) {
        return blocks.stream().flatMap(block -> block.nodes.stream()).anyMatch(n -> n.op == op);
    }

    /** The dominators of the blocks, by their indexes. */
    public Dominators dominators() {
        int[][] successors = new int[blocks.size()][];
        for (Block block : blocks) {
            int[] next = new int[block.successors.size()];
            for (int i = 0; i < next.length; i++) {
                next[i] = block.successors.get(i).index;
            }
            successors[block.index] = next;
        }
        return new Dominators(successors);
    }
}
