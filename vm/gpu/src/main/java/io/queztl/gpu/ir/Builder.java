package io.queztl.gpu.ir;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Variables.Variable;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Appends operations to a graph. It can fold constants and simplify as it goes. */
public class Builder {
    private final Graph graph;
    private final Variables variables;
    private final @Nullable Simplifier simplifier;
    private Block current = new Block();

    /** Starts the entry block of an empty graph. */
    public Builder(Graph graph, boolean simplify) {
        this.graph = graph;
        variables = new Variables(graph);
        simplifier = simplify ? newSimplifier() : null;
        current.sealed = true;
        graph.add(current);
    }

    private Simplifier newSimplifier() {
        return new Simplifier(this);
    }

    public final Graph graph() {
        return graph;
    }

    public final Node word(int value) {
        return graph.constant(value);
    }

    /** A double, or the nearest float. */
    public final Node number(boolean wide, double value) {
        return graph.constant(wide, Evaluator.bits(wide, value));
    }

    public final Node op(Op op, Node... operands) {
        return op(op, 0, operands);
    }

    public final Node op(Op op, Node a, int b) {
        return op(op, 0, a, word(b));
    }

    /** Appends any operation but a phi, a load or a store. */
    public final Node op(Op op, int immediate, Node... operands) {
        graph.spend(1);
        Node[] in = operands.clone();
        boolean wide =
                switch (op) {
                    case INT_TO_DOUBLE, FLOAT_TO_DOUBLE, PACK -> true;
                    case COMPARE, TO_INT, DOUBLE_TO_FLOAT, LOW, HIGH -> false;
                    default -> in.length > 0 && in[in.length - 1].wide;
                };
        if (simplifier != null && op.arithmetic()) {
            Node a = in[0];
            Node b = in[Math.min(1, in.length - 1)];
            Node c = in[in.length - 1];
            if (a.isConstant() && b.isConstant() && c.isConstant()) {
                return graph.constant(
                        wide,
                        Evaluator.evaluate(
                                op, a.wide, immediate, a.immediate, b.immediate, c.immediate));
            }
            if (op.commutative() && (a.isConstant() || !b.isConstant() && a.id > b.id)) {
                in[0] = b;
                in[1] = a;
            }
            Node simpler = simplifier.simplify(op, in);
            if (simpler != null) {
                return simpler;
            }
        }
        return append(op, wide, immediate, in);
    }

    /** Creates a node at the end of the current block. */
    protected Node append(Op op, boolean wide, int immediate, Node[] operands) {
        Node node = graph.node(op, wide, immediate, operands);
        if (!wide) {
            Simplifier.describe(node);
        }
        current.nodes.add(node);
        return node;
    }

    public final Node add(Node a, Node b) {
        return op(Op.ADD, a, b);
    }

    public final Node sub(Node a, Node b) {
        return op(Op.SUB, a, b);
    }

    public final Node and(Node a, Node b) {
        return op(Op.AND, a, b);
    }

    public final Node or(Node a, Node b) {
        return op(Op.OR, a, b);
    }

    public final Node not(Node a) {
        return op(Op.XOR, a, -1);
    }

    public final Node select(Node condition, Node yes, Node no) {
        return op(Op.SELECT, condition, yes, no);
    }

    public final Node compare(Comparison comparison, Node a, Node b) {
        return op(Op.COMPARE, comparison.ordinal(), a, b);
    }

    public final Node round(Rounding rounding, Node a) {
        return op(Op.ROUND, rounding.ordinal(), a);
    }

    /** Loads 1, 2 or 4 bytes; or, with a value as the third operand, stores them. */
    public final Node access(Space space, int bytes, int displacement, Node... operands) {
        Op op = operands.length == 2 ? Op.LOAD : Op.STORE;
        Node node = graph.node(op, false, displacement, operands);
        node.space = space;
        node.bytes = bytes;
        Simplifier.describe(node);
        current.nodes.add(node);
        return node;
    }

    /** Calls Java code with words, and returns the words of its result. */
    public final Node[] call(int results, HostCall.Body body, Node... arguments) {
        GpuException.require(arguments.length <= HostCall.WORDS, "a call has too many arguments");
        for (int i = 0; i < arguments.length; i++) {
            op(Op.PUT, i, arguments[i]);
        }
        op(Op.CALL, graph.calls.size());
        graph.calls.add(new HostCall(arguments.length, results, body));
        Node[] words = new Node[results];
        for (int i = 0; i < results; i++) {
            words[i] = op(Op.GET, i);
        }
        return words;
    }

    public final Node read(Variable variable) {
        return variables.read(current, variable);
    }

    public final void write(Variable variable, Node value) {
        graph.spend(1);
        variables.write(current, variable, value);
    }

    /**
     * Continues in a new block.
     *
     * @param complete whether no further jump will lead to it
     */
    public final void begin(Block block, boolean complete) {
        graph.add(block);
        block.sealed = complete;
        current = block;
    }

    /** Ends the current block. */
    public final void jump(Block target) {
        current.successors.add(target);
        target.predecessors.add(current);
    }

    /** Ends the current block. A target that a constant condition rules out gets no edge. */
    public final void branch(Node condition, Block yes, Block no) {
        if (yes == no || simplifier != null && !graph.irreducible && condition.isConstant()) {
            jump(condition.is(0) ? no : yes);
        } else if (simplifier != null && condition.op == Op.XOR && condition.operands[1].is(-1)) {
            branch(condition.operands[0], no, yes);
        } else {
            current.condition = condition;
            jump(yes);
            jump(no);
        }
    }

    /** Computes only one of two values, which must be of the same kind. */
    public final Node[] choose(Node condition, Supplier<Node[]> yes, Supplier<Node[]> no) {
        Block[] sides = {new Block(), new Block()};
        Block join = new Block();
        branch(condition, sides[0], sides[1]);
        Variable[] results = {};
        for (Block side : sides) {
            if (!side.predecessors.isEmpty()) {
                begin(side, true);
                Node[] values = (side == sides[0] ? yes : no).get();
                if (results.length == 0) {
                    results =
                            Stream.of(values)
                                    .map(v -> new Variable(v.wide))
                                    .toArray(Variable[]::new);
                }
                for (int i = 0; i < values.length; i++) {
                    write(results[i], values[i]);
                }
                jump(join);
            }
        }
        begin(join, true);
        return Stream.of(results).map(this::read).toArray(Node[]::new);
    }

    /** Repeats the body for each multiple of the step below the unsigned limit. */
    public final void repeat(Node limit, int step, Consumer<Node> body) {
        Variable counter = new Variable(false);
        Block head = new Block();
        Block inside = new Block();
        Block end = new Block();
        write(counter, word(0));
        jump(head);
        begin(head, false);
        Node index = read(counter);
        branch(op(Op.UNSIGNED_LESS, index, limit), inside, end);
        if (!inside.predecessors.isEmpty()) {
            begin(inside, true);
            body.accept(index);
            write(counter, op(Op.ADD, index, step));
            jump(head);
        }
        begin(end, true);
    }

    /** Completes the graph. */
    public final Graph finish() {
        variables.finish();
        return graph;
    }
}
