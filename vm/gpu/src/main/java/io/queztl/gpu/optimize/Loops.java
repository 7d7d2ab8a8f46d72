package io.queztl.gpu.optimize;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Dominators;
import io.queztl.gpu.ir.Graph;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The loops of a graph that {@link RowLoops} made. It splits the edges from branches to joins, and
 * orders the blocks: every edge but those from latches leads forward, and each loop is one range.
 */
public final class Loops {
    private static final int MOST_DEPTH = 200;

    private final Graph graph;
    private final Map<Block, Loop> innermost = new HashMap<>();

    /** A loop. Its head has two predecessors: its entry and its latch. */
    public static final class Loop {
        public final Block head;
        public final Block entry;
        public final Block latch;
        @Nullable Loop parent;

        /** The loop's own blocks and the heads of the loops right inside, in reverse postorder. */
        private final List<Block> members = new ArrayList<>();

        private Loop(Block head, Block entry, Block latch) {
            this.head = head;
            this.entry = entry;
            this.latch = latch;
        }

        public boolean contains(Block block) {
            return block.index >= head.index && block.index <= latch.index;
        }

        /** The loop around this one. */
        public @Nullable Loop parent() {
            return parent;
        }
    }

    Loops(Graph graph) {
        this.graph = graph;
        splitEdges();
        Dominators dominators = graph.dominators();
        List<Block> order = IntStream.of(dominators.order()).mapToObj(graph.blocks::get).toList();
        for (Block head : order.reversed()) {
            for (int i = 0; i < head.predecessors.size(); i++) {
                Block from = head.predecessors.get(i);
                if (dominators.retreats(from.index, head.index)) {
                    collect(new Loop(head, head.predecessors.get(1 - i), from));
                }
            }
        }
        List<Block> outside = new ArrayList<>();
        for (Block block : order) {
            Loop loop = innermost.get(block);
            loop = loop != null && loop.head == block ? loop.parent : loop;
            (loop == null ? outside : loop.members).add(block);
        }
        graph.blocks.clear();
        place(outside, 0);
    }

    public Graph graph() {
        return graph;
    }

    /** The innermost loop around a block. */
    public @Nullable Loop of(Block block) {
        return innermost.get(block);
    }

    private void splitEdges() {
        for (Block block : List.copyOf(graph.blocks)) {
            for (int i = 0; i < block.predecessors.size() && block.predecessors.size() > 1; i++) {
                Block from = block.predecessors.get(i);
                if (from.condition != null) {
                    Block edge = new Block();
                    graph.add(edge);
                    edge.predecessors.add(from);
                    edge.successors.add(block);
                    from.successors.set(from.successors.indexOf(block), edge);
                    block.predecessors.set(i, edge);
                }
            }
        }
    }

    /** Walks back from the latch. Inner loops are known already. */
    private void collect(Loop loop) {
        innermost.put(loop.head, loop);
        ArrayDeque<Block> work = new ArrayDeque<>(List.of(loop.latch));
        for (Block block; (block = work.poll()) != null; ) {
            Loop inner = innermost.putIfAbsent(block, loop);
            if (inner == null) {
                work.addAll(block.predecessors);
                continue;
            }
            while (inner.parent != null) {
                graph.spend(1);
                inner = inner.parent;
            }
            if (inner != loop) {
                inner.parent = loop;
                work.add(inner.entry);
            }
        }
    }

    private void place(List<Block> blocks, int depth) {
        require(depth < MOST_DEPTH, "loops are nested too deeply");
        for (Block block : blocks) {
            graph.add(block);
            Loop loop = innermost.get(block);
            if (loop != null && loop.head == block) {
                place(loop.members, depth + 1);
            }
        }
    }
}
