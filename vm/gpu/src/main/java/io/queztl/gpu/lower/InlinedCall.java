package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.ir.Block;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.SpirvFunction;
import io.queztl.gpu.spirv.SpirvModule;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** One call of a function, translated in the place of the call. */
final class InlinedCall {
    private final Translation translation;
    private final SpirvModule module;
    private final Builder code;
    private final Memory memory;
    private final SpirvFunction function;
    private final Block[] blocks;
    private final Block exit = new Block();
    private final Slot result;
    private final Map<Integer, Definition> values = new HashMap<>();

    /** The phis, and the variables that need no memory. */
    private final Map<Integer, Slot> slots = new HashMap<>();

    private int current;

    private record Definition(Value value, int block) {}

    InlinedCall(Translation translation, SpirvFunction function) {
        this.translation = translation;
        this.function = function;
        memory = translation.memory;
        module = memory.module();
        code = memory.code();
        code.graph().spend(1 + function.blocks.size());
        code.graph().irreducible |= !function.reducible;
        blocks = new Block[function.blocks.size()];
        Arrays.setAll(blocks, _ -> new Block());
        result = new Slot(code, module.type(function.header.type()));
    }

    /** Appends the body, and returns the result. */
    Value run(List<Value> arguments) {
        require(arguments.size() == function.parameters.size(), "a call has wrong arguments");
        for (int i = 0; i < arguments.size(); i++) {
            Instruction parameter = function.parameters.get(i);
            Type type = module.type(parameter.type());
            require(arguments.get(i).type().matches(type), "a call has wrong arguments");
            define(parameter, new Value(type, arguments.get(i).scalars()));
        }
        boolean straight = blocks.length == 1;
        for (int block : function.dominators.order()) {
            if (block != 0) {
                if (blocks[block].predecessors.isEmpty()) {
                    continue;
                }
                code.begin(blocks[block], !function.isLoopHead(block));
            }
            current = block;
            List<Instruction> body = function.blocks.get(block);
            for (Instruction instruction : body.subList(1, body.size() - 1)) {
                code.graph().spend(1);
                translate(instruction);
            }
            leave(body.getLast(), straight);
        }
        if (!straight) {
            code.begin(exit, true);
        }
        return result.read();
    }

    private void define(Instruction instruction, Value value) {
        values.put(instruction.result(), new Definition(value, current));
    }

    private Value value(int id) {
        Definition definition = values.get(id);
        if (definition == null) {
            return spent(translation.global(id));
        }
        require(
                function.dominators.dominates(definition.block, current),
                "a value is used where it may be undefined");
        return spent(definition.value);
    }

    private Value spent(Value value) {
        code.graph().spend(value.size());
        return value;
    }

    private Slot phi(Instruction phi) {
        return slots.computeIfAbsent(phi.result(), _ -> new Slot(code, module.type(phi.type())));
    }

    private @Nullable Slot variable(int id) {
        return module.definition(id).opcode() == Opcode.VARIABLE ? slots.get(id) : null;
    }

    private void translate(Instruction in) {
        switch (in.opcode()) {
            case NOP,
                    LOOP_MERGE,
                    SELECTION_MERGE,
                    LIFETIME_START,
                    LIFETIME_STOP,
                    MEMORY_BARRIER -> {}
            case CONTROL_BARRIER, GROUP_WAIT_EVENTS -> code.op(Op.BARRIER);
            case PHI -> define(in, phi(in).read());
            case VARIABLE -> declare(in);
            case STORE -> store(in.operand(0), value(in.operand(1)), Memory.alignment(in, 2));
            case ATOMIC_STORE ->
                    Atomics.apply(
                            code, new Operands(in, module.typeOf(in.operand(3)), 0, this::value));
            case COPY_MEMORY -> {
                Type type = module.pointee(module.typeOf(in.operand(0)));
                copy(in, code.word(type.size), Memory.alignment(in, 2));
            }
            case COPY_MEMORY_SIZED -> {
                require(module.typeOf(in.operand(2)).kind == Kind.INT, "a size is no integer");
                copy(in, value(in.operand(2)).get(0).low(), Math.max(1, Memory.alignment(in, 3)));
            }
            case FUNCTION_CALL -> {
                List<Value> arguments = new ArrayList<>();
                for (int i = 1; i < in.count(); i++) {
                    arguments.add(value(in.operand(i)));
                }
                Value returned = translation.call(in.operand(0), arguments);
                define(in, new Value(module.type(in.type()), returned.scalars()));
            }
            default -> {
                if (in.opcode().resultWords != 2) {
                    throw Operations.unsupported(in);
                }
                Slot slot = in.opcode() == Opcode.LOAD ? variable(in.operand(0)) : null;
                define(
                        in,
                        slot != null
                                ? new Value(module.type(in.type()), slot.read().scalars())
                                : translation.operations.apply(in, this::value));
            }
        }
    }

    private void declare(Instruction variable) {
        Type type = module.pointee(module.type(variable.type()));
        if (type.component().isScalar() && !function.escapes(variable.result())) {
            slots.put(variable.result(), new Slot(code, type));
        } else {
            define(variable, translation.allocate(variable));
        }
        if (variable.count() > 1) {
            store(variable.result(), value(variable.operand(1)), 0);
        }
    }

    private void store(int pointer, Value value, int alignment) {
        Slot slot = variable(pointer);
        if (slot != null) {
            slot.write(value);
        } else {
            memory.store(memory.place(value(pointer), alignment), value);
        }
    }

    private void copy(Instruction in, Node bytes, int alignment) {
        memory.copy(
                memory.place(value(in.operand(0)), alignment),
                memory.place(value(in.operand(1)), alignment),
                bytes);
    }

    private void leave(Instruction last, boolean straight) {
        int[] targets = function.successors[current];
        code.graph().spend(targets.length);
        IntStream.of(targets).distinct().forEach(this::assignPhis);
        switch (last.opcode()) {
            case BRANCH -> code.jump(blocks[targets[0]]);
            case BRANCH_CONDITIONAL -> {
                Value condition = value(last.operand(0));
                require(condition.type().kind == Kind.BOOL, "a condition has a wrong type");
                code.branch(condition.get(0).low(), blocks[targets[0]], blocks[targets[1]]);
            }
            case SWITCH -> select(last, targets);
            default -> {
                if (last.opcode() == Opcode.RETURN_VALUE) {
                    result.write(value(last.operand(0)));
                }
                if (!straight) {
                    code.jump(exit);
                }
            }
        }
    }

    private void assignPhis(int target) {
        int label = function.blocks.get(current).getFirst().result();
        for (Instruction phi : function.blocks.get(target)) {
            if (phi.opcode() == Opcode.PHI) {
                code.graph().spend(1 + phi.count() / 16);
                for (int i = 0; i < phi.count(); i += 2) {
                    if (phi.operand(i + 1) == label) {
                        phi(phi).write(value(phi.operand(i)));
                    }
                }
            } else if (phi.opcode() != Opcode.LABEL) {
                return;
            }
        }
    }

    /** Makes a chain of comparisons of a switch. */
    private void select(Instruction in, int[] targets) {
        Value value = value(in.operand(0));
        require(value.type().kind == Kind.INT, "a selector is no integer");
        Scalar selector = value.get(0);
        int step = selector.isPair() ? 3 : 2;
        for (int i = 1; i < targets.length; i++) {
            int at = 2 + (i - 1) * step;
            long high = selector.isPair() ? (long) in.operand(at + 1) << 32 : 0;
            Scalar label =
                    memory.ints()
                            .constant(
                                    high | Integer.toUnsignedLong(in.operand(at)), selector.bits());
            Block next = new Block();
            code.branch(memory.ints().equal(selector, label), blocks[targets[i]], next);
            if (next.predecessors.isEmpty()) {
                return;
            }
            code.begin(next, true);
        }
        code.jump(blocks[targets[0]]);
    }
}
