package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Inputs;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.SpirvModule;
import java.util.OptionalInt;

/**
 * The built-in variables that tell a work-item where it is. A pointer to one has the number of the
 * variable in SPIR-V's {@code BuiltIn} table as its high word.
 */
final class WorkItem {
    private static final int GROUP_COUNT = 24;
    private static final int GROUP_SIZE = 25;
    private static final int GROUP_ID = 26;
    private static final int LOCAL_ID = 27;
    private static final int GLOBAL_ID = 28;
    private static final int DIMENSIONS = 30;
    private static final int GLOBAL_SIZE = 31;
    private static final int GLOBAL_OFFSET = 33;

    private WorkItem() {}

    /** The component of a variable at a place and an offset. */
    static Node read(Builder code, Memory.Place place, int offset) {
        require(place.base().isConstant(), "a pointer to a built-in variable is not constant");
        Node address = code.op(Op.ADD, place.offset(), offset);
        Node result = code.word(0);
        for (int i = 0; i < 3; i++) {
            Node here = code.op(Op.EQUAL, address, 8 * i);
            if (!here.is(0)) {
                result = code.select(here, component(code, place.base().value(), i), result);
            }
        }
        return result;
    }

    private static Node component(Builder code, int variable, int dimension) {
        return switch (variable) {
            case GROUP_COUNT -> code.op(Op.INPUT, Inputs.GROUPS + dimension);
            case GROUP_SIZE -> code.op(Op.INPUT, Inputs.LOCAL_SIZE + dimension);
            case GROUP_ID -> code.op(Op.GROUP_ID, dimension);
            case LOCAL_ID -> code.op(Op.LOCAL_ID, dimension);
            case DIMENSIONS -> code.op(Op.INPUT, Inputs.DIMENSIONS);
            case GLOBAL_SIZE -> code.op(Op.INPUT, Inputs.GLOBAL_SIZE + dimension);
            case GLOBAL_OFFSET -> code.op(Op.INPUT, Inputs.OFFSET + dimension);
            case GLOBAL_ID -> {
                Node size = component(code, GROUP_SIZE, dimension);
                Node start = code.op(Op.MUL, component(code, GROUP_ID, dimension), size);
                Node first = code.add(start, component(code, GLOBAL_OFFSET, dimension));
                yield code.add(first, component(code, LOCAL_ID, dimension));
            }
            default -> throw new GpuException("unsupported built-in variable " + variable);
        };
    }

    /** If an id is a load of a built-in variable, what OpenCL gives for a dimension above 2. */
    static OptionalInt beyondDimensions(SpirvModule module, int id) {
        Instruction load = module.definition(id);
        OptionalInt variable =
                load.opcode() == Opcode.LOAD
                        ? module.decoration(load.operand(0), SpirvModule.Decoration.BUILT_IN)
                        : OptionalInt.empty();
        return variable.stream()
                .map(number ->
                        number == GROUP_COUNT || number == GROUP_SIZE || number == GLOBAL_SIZE
                                ? 1
                                : 0)
                .findFirst();
    }

    static Node indexInGroup(Builder code) {
        Node index = component(code, LOCAL_ID, 2);
        for (int i = 1; i >= 0; i--) {
            Node rows = code.op(Op.MUL, index, component(code, GROUP_SIZE, i));
            index = code.add(rows, component(code, LOCAL_ID, i));
        }
        return index;
    }

    static Node groupItems(Builder code) {
        Node plane =
                code.op(Op.MUL, component(code, GROUP_SIZE, 0), component(code, GROUP_SIZE, 1));
        return code.op(Op.MUL, plane, component(code, GROUP_SIZE, 2));
    }
}
