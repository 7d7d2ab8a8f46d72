package io.queztl.gpu.optimize;

import io.queztl.gpu.device.Limits;
import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Inputs;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.ir.Variables.Variable;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Wraps a kernel in the loops over groups and rows, so that later passes move what they can out of
 * them. With barriers, each row is a coroutine that has only the loop over groups. This pass also
 * gives the remaining private variables their addresses, and finds the constant part of addresses.
 */
final class RowLoops extends Rewriter {
    private final RowLayout layout;
    private final boolean coroutines;
    private final Map<Integer, Integer> addresses = new HashMap<>();
    private final Node[] localIds = new Node[3];
    private final Variable group = new Variable(false);
    private final Block bottom = new Block();

    /** An address as the sum of a node and a constant. */
    private record Sum(Node node, int constant) {}

    private RowLoops(Graph source, RowLayout layout) {
        super(source);
        this.layout = layout;
        coroutines = source.contains(Op.BARRIER);
    }

    static Graph wrap(Graph kernel, RowLayout layout) {
        RowLoops pass = new RowLoops(kernel, layout);
        pass.placeObjects();
        pass.build();
        return pass.finish();
    }

    /** Packs the variables, unless they take less room where they are and overlap. */
    private void placeObjects() {
        long end = 4;
        for (Block block : source.blocks) {
            for (Node node : block.nodes) {
                if (node.op == Op.OBJECT
                        && live.get(node.id)
                        && !addresses.containsKey(node.value())) {
                    Graph.PrivateObject object = source.objects.get(node.value());
                    int alignment = Integer.lowestOneBit(object.address() | Limits.ALIGNMENT);
                    end = end + alignment - 1 & -alignment;
                    addresses.put(node.value(), (int) end);
                    end += object.bytes();
                }
            }
        }
        if (end < source.privateBytes) {
            graph().privateBytes = (int) end;
        } else {
            addresses.replaceAll((object, _) -> source.objects.get(object).address());
        }
    }

    private Node input(int index) {
        return op(Op.INPUT, index);
    }

    private void build() {
        Node slots = input(RowLayout.SLOTS);
        Node endGroup = input(RowLayout.END_GROUP);
        Variable row = new Variable(false);
        Variable expected = new Variable(false);
        Variable start = new Variable(false);
        Node step = input(RowLayout.GROUP_STEP);
        write(start, input(RowLayout.FIRST_GROUP));
        Block passes = beginLoop();
        write(group, read(start));
        Block groups = beginLoop();
        write(row, word(0));
        Block rows = coroutines ? groups : beginLoop();
        Node occupied = locate(coroutines ? op(Op.ROW) : read(row));
        Block body = new Block();
        branch(occupied, body, bottom);
        begin(body, true);
        copyBlocks();
        if (bottom.predecessors.isEmpty()) {
            return;
        }
        begin(bottom, true);
        if (coroutines) {
            // A row that has returned early must not start the next group before the others.
            write(expected, add(read(expected), slots));
            Node counter = word(RowLayout.ARRIVALS);
            Node arrived = op(Op.ADD, access(Space.LOCAL, 4, 0, counter, word(0)), layout.lanes());
            access(Space.LOCAL, 4, 0, counter, word(0), arrived);
            Block wait = beginLoop();
            op(Op.BARRIER);
            endLoop(
                    wait,
                    op(
                            Op.UNSIGNED_LESS,
                            access(Space.LOCAL, 4, 0, counter, word(0)),
                            read(expected)));
        } else {
            write(row, op(Op.ADD, read(row), layout.lanes()));
            endLoop(rows, op(Op.UNSIGNED_LESS, read(row), slots));
        }
        Node left = sub(endGroup, read(group));
        write(group, add(read(group), step));
        endLoop(groups, op(Op.UNSIGNED_LESS, step, left));
        write(start, op(Op.ADD, read(start), 1));
        endLoop(passes, op(Op.UNSIGNED_LESS, sub(read(start), input(RowLayout.FIRST_GROUP)), step));
    }

    private Block beginLoop() {
        Block head = new Block();
        jump(head);
        begin(head, false);
        return head;
    }

    private void endLoop(Block head, Node again) {
        Block latch = new Block();
        Block exit = new Block();
        branch(again, latch, exit);
        begin(latch, true);
        jump(head);
        begin(exit, true);
    }

    /** Computes the local ids of a row; returns whether a lane has a work-item. */
    private Node locate(Node row) {
        boolean packed = layout.fill() == RowLayout.Fill.PACKED;
        Node index = packed ? add(row, op(Op.LANE)) : row;
        Node line = layout.flat() ? word(0) : divide(index, 0);
        Node x = sub(index, op(Op.MUL, line, input(RowLayout.PITCH)));
        localIds[0] = packed ? x : add(x, op(Op.LANE));
        localIds[2] = divide(line, 1);
        localIds[1] = sub(line, op(Op.MUL, localIds[2], input(Inputs.LOCAL_SIZE + 1)));
        int limited = packed ? 2 : 0;
        return layout.fill() == RowLayout.Fill.WHOLE
                ? word(-1)
                : op(Op.LESS, localIds[limited], input(Inputs.LOCAL_SIZE + limited));
    }

    private Node divide(Node value, int inverse) {
        return op(
                Op.SHR,
                op(Op.MUL, value, input(RowLayout.INVERSES + inverse)),
                RowLayout.FRACTION_BITS);
    }

    @Override
    void end() {
        jump(bottom);
    }

    @Override
    Node rewrite(Node node, Node[] operands) {
        return switch (node.op) {
            case LOCAL_ID -> localIds[node.value()];
            case GROUP_ID ->
                    node.value() == 0 ? read(group) : input(RowLayout.FIRST_GROUP + node.value());
            case OBJECT -> word(Objects.requireNonNull(addresses.get(node.value())));
            case LOAD, STORE -> {
                Sum address = split(add(operands[0], operands[1]), 5);
                operands[0] = address.node;
                operands[1] = word(0);
                yield access(node.space, node.bytes, address.constant, operands);
            }
            default -> super.rewrite(node, operands);
        };
    }

    private Sum split(Node node, int depth) {
        if (node.isConstant()) {
            return new Sum(word(0), node.value());
        }
        if (depth > 0 && node.op == Op.ADD) {
            Sum a = split(node.operands[0], depth - 1);
            Sum b = split(node.operands[1], depth - 1);
            return new Sum(add(a.node, b.node), a.constant + b.constant);
        }
        if (depth > 0 && node.isWithConstant(Op.SHL)) {
            Sum a = split(node.operands[0], depth - 1);
            return new Sum(
                    op(Op.SHL, a.node, node.operands[1]), a.constant << node.operands[1].value());
        }
        return new Sum(node, 0);
    }
}
