package io.queztl.gpu.interpret;

import static io.queztl.gpu.device.GpuException.require;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_SHORT_UNALIGNED;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Evaluator;
import io.queztl.gpu.ir.Executable;
import io.queztl.gpu.ir.Executor;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a kernel as it was translated, without any optimization: one work-item at a time, each up to
 * its next barrier. It is the oracle for the compiler, and the engine where that cannot be used.
 */
public final class Interpreter implements Executable {
    /** The most values that the work-items of a group may keep across a barrier. */
    private static final long MOST_VALUES = 16 << 20;

    private final Graph graph;
    private final boolean hasBarrier;

    /** The values with which a work-item starts: those of the constants. */
    private final long[] initial;

    /** Prepares a graph. */
    public Interpreter(Graph graph) {
        this.graph = graph;
        hasBarrier = graph.contains(Op.BARRIER);
        initial = new long[graph.nodeCount()];
        for (Block block : graph.blocks) {
            Stream.concat(block.phis.stream(), block.nodes.stream())
                    .flatMap(node -> Stream.of(node.operands))
                    .forEach(this::noteConstant);
            if (block.condition != null) {
                noteConstant(block.condition);
            }
        }
    }

    private void noteConstant(Node node) {
        initial[node.id] = node.isConstant() ? node.immediate : 0;
    }

    @Override
    public void prepare(NdRange range) {
        require(
                (long) itemsAtOnce(range) * initial.length <= MOST_VALUES,
                "the kernel is too large for the interpreter; use smaller work-groups");
    }

    @Override
    public Executor newExecutor(NdRange range, int[] inputs, Environment environment) {
        return new Group(range, inputs, environment, itemsAtOnce(range));
    }

    private int itemsAtOnce(NdRange range) {
        return hasBarrier ? range.groupItems() : 1;
    }

    /** The state of a work-item. */
    private final class Item {
        final long[] values = initial.clone();
        final int[] memory = new int[graph.privateWindow() / 4];
        final int[] id = new int[3];

        /** Null once it has ended. */
        @Nullable Block block;

        int next;
    }

    private final class Group implements Executor {
        private final NdRange range;
        private final int[] inputs;
        private final Environment environment;
        private final Item[] items;
        private final int[] id = new int[3];
        private final int[] words = new int[HostCall.WORDS];
        private long[] incoming = {};
        private volatile boolean stopped;

        Group(NdRange range, int[] inputs, Environment environment, int atOnce) {
            this.range = range;
            this.inputs = inputs;
            this.environment = environment;
            items = new Item[atOnce];
            Arrays.setAll(items, _ -> new Item());
        }

        @Override
        public boolean run(int x, int y, int z, int count) {
            id[1] = y;
            id[2] = z;
            for (int group = 0; group < count && !stopped; group++) {
                id[0] = x + group;
                for (int first = 0; first < range.groupItems(); first += items.length) {
                    runItems(first);
                }
            }
            return !stopped;
        }

        private void runItems(int first) {
            for (int i = 0; i < items.length; i++) {
                Item item = items[i];
                int row = (first + i) / range.local(0);
                item.id[0] = (first + i) % range.local(0);
                item.id[1] = row % range.local(1);
                item.id[2] = row / range.local(1);
                item.block = graph.blocks.getFirst();
                item.next = 0;
            }
            for (boolean waiting = true; waiting; ) {
                waiting = false;
                for (Item item : items) {
                    waiting |= resume(item);
                }
            }
        }

        /** Returns whether the work-item waits at a barrier. */
        private boolean resume(Item item) {
            for (Block block; (block = item.block) != null && !stopped; ) {
                while (item.next < block.nodes.size()) {
                    Node node = block.nodes.get(item.next++);
                    if (node.op == Op.BARRIER) {
                        return true;
                    }
                    item.values[node.id] = execute(item, node);
                }
                item.next = 0;
                item.block = block.successors.isEmpty() ? null : leave(item.values, block);
            }
            return false;
        }

        private Block leave(long[] values, Block block) {
            boolean first = block.condition == null || (int) values[block.condition.id] != 0;
            Block target = block.successors.get(first ? 0 : 1);
            int edge = target.predecessors.indexOf(block);
            int phis = target.phis.size();
            if (incoming.length < phis) {
                incoming = new long[phis];
            }
            for (int i = 0; i < phis; i++) {
                incoming[i] = values[target.phis.get(i).operands[edge].id];
            }
            for (int i = 0; i < phis; i++) {
                values[target.phis.get(i).id] = incoming[i];
            }
            return target;
        }

        private long execute(Item item, Node node) {
            Node[] in = node.operands;
            long a = in.length > 0 ? item.values[in[0].id] : 0;
            long b = in.length > 1 ? item.values[in[1].id] : 0;
            long c = in.length > 2 ? item.values[in[2].id] : 0;
            int immediate = node.value();
            return switch (node.op) {
                case INPUT -> inputs[immediate];
                case LOCAL_ID -> item.id[immediate];
                case GROUP_ID -> id[immediate];
                case OBJECT -> graph.objects.get(immediate).address();
                case LOAD, STORE -> access(item, node, (int) (a + b) + immediate, (int) c);
                case PUT -> words[immediate] = (int) a;
                case GET -> words[immediate];
                case CALL -> {
                    graph.calls.get(immediate).body().run(words, environment);
                    yield 0;
                }
                default -> Evaluator.evaluate(node.op, in[0].wide, immediate, a, b, c);
            };
        }

        private int access(Item item, Node node, int address, int value) {
            if (node.space == Space.PRIVATE) {
                int index = address >>> 2 & item.memory.length - 1;
                return node.op == Op.LOAD ? item.memory[index] : (item.memory[index] = value);
            }
            MemorySegment memory = environment.memory(node.space);
            long at = environment.wrap(node.space, address);
            if (node.op == Op.LOAD) {
                return memory.get(JAVA_INT_UNALIGNED, at) & -1 >>> 32 - 8 * node.bytes;
            }
            switch (node.bytes) {
                case 1 -> memory.set(JAVA_BYTE, at, (byte) value);
                case 2 -> memory.set(JAVA_SHORT_UNALIGNED, at, (short) value);
                default -> memory.set(JAVA_INT_UNALIGNED, at, value);
            }
            return 0;
        }

        @Override
        public void stop() {
            stopped = true;
        }
    }
}
