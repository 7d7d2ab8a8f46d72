package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.Parameter;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Inputs;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.SpirvFunction;
import io.queztl.gpu.spirv.SpirvModule;
import io.queztl.gpu.spirv.SpirvModule.Decoration;
import io.queztl.gpu.spirv.Storage;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Translates one kernel of a module, with all that it calls, to the intermediate form. */
public final class Translation {
    private static final int MOST_DEPTH = 64;

    final Builder code;
    final Memory memory;
    final Operations operations;

    private final SpirvModule module;
    private final Constants constants;
    private final Map<Integer, Value> globals = new HashMap<>();
    private int localBytes;
    private int depth;

    /** The end of the private variables of the active functions. No variable is at address 0. */
    private int privateEnd = 4;

    /** A translated kernel, and the size of its local variables. */
    public record Result(Graph graph, int localBytes) {}

    Translation(SpirvModule module, Constants constants, boolean simplify) {
        this.module = module;
        this.constants = constants;
        code = new Builder(new Graph(), simplify);
        memory = new Memory(code, new Integers(code), module, constants);
        operations = new Operations(memory);
    }

    /** The parameters of a kernel. */
    public static List<Parameter> parameters(SpirvModule module, int kernel) {
        List<Parameter> parameters = new ArrayList<>();
        long words = 0;
        for (Instruction parameter : module.function(kernel).parameters) {
            Type type = module.type(parameter.type());
            Parameter.Kind kind =
                    switch (type.storage) {
                        case GLOBAL -> Parameter.Kind.GLOBAL;
                        case CONSTANT -> Parameter.Kind.CONSTANT;
                        case LOCAL -> Parameter.Kind.LOCAL;
                        default -> Parameter.Kind.VALUE;
                    };
            int bytes = type.storage == Storage.PRIVATE ? module.pointee(type).size : type.size;
            require(type.kind != Kind.OPAQUE, "the device has no images and samplers");
            parameters.add(new Parameter(module.name(parameter.result()), kind, bytes));
            words += Math.max(1, words(parameters.getLast()));
            require(
                    4 * words <= Limits.ARGUMENT_BYTES,
                    "a kernel's arguments take more than 4096 bytes");
        }
        return List.copyOf(parameters);
    }

    /** How many of the {@link Inputs} an argument takes. */
    public static int words(Parameter parameter) {
        return parameter.kind() == Parameter.Kind.VALUE ? (parameter.bytes() + 3) / 4 : 1;
    }

    /**
     * Translates a kernel.
     *
     * @param simplify whether to fold constants; the interpreter runs the kernel as it was written
     */
    public static Result translate(
            SpirvModule module, Constants constants, int kernel, boolean simplify) {
        Translation translation = new Translation(module, constants, simplify);
        List<Parameter> parameters = parameters(module, kernel);
        SpirvFunction function = module.function(kernel);
        List<Value> arguments = new ArrayList<>();
        int input = Inputs.ARGUMENTS;
        for (int i = 0; i < parameters.size(); i++) {
            arguments.add(
                    translation.argument(function.parameters.get(i), parameters.get(i), input));
            input += words(parameters.get(i));
        }
        new InlinedCall(translation, function).run(arguments);
        return new Result(translation.code.finish(), translation.localBytes);
    }

    private Value argument(Instruction declaration, Parameter parameter, int input) {
        Type type = module.type(declaration.type());
        if (parameter.kind() != Parameter.Kind.VALUE) {
            return pointer(type, code.op(Op.INPUT, input), code.word(0));
        }
        // The value passes through a private variable, from which it is read in any layout.
        Node object = allocate(parameter.bytes(), 4);
        for (int i = 0; i < words(parameter); i++) {
            code.access(
                    Space.PRIVATE, 4, 0, code.word(4 * i), object, code.op(Op.INPUT, input + i));
        }
        return type.storage == Storage.PRIVATE
                ? pointer(type, code.word(0), object)
                : memory.load(new Memory.Place(Storage.PRIVATE, code.word(0), object, 0), type);
    }

    private static Value pointer(Type type, Node low, Node high) {
        return new Value(type, List.of(new Scalar(low, high, 64)));
    }

    Value call(int id, List<Value> arguments) {
        require(++depth < MOST_DEPTH, "calls are recursive, or nested too deeply");
        SpirvFunction function = module.function(id);
        int outer = privateEnd;
        for (int i = 0; i < Math.min(arguments.size(), function.parameters.size()); i++) {
            Instruction parameter = function.parameters.get(i);
            if (module.decoration(parameter.result(), Decoration.BY_VALUE).isPresent()) {
                Value copy = allocate(parameter);
                Type type = module.pointee(copy.type());
                memory.copy(
                        memory.place(copy, 4),
                        memory.place(arguments.get(i), type.alignment),
                        code.word(type.size));
                arguments.set(i, copy);
            }
        }
        Value result = new InlinedCall(this, function).run(arguments);
        privateEnd = outer;
        depth--;
        return result;
    }

    /** The alignment of a variable, which is at least that of a word. */
    static int alignment(SpirvModule module, Instruction variable) {
        int natural = module.pointee(module.type(variable.type())).alignment;
        int declared = module.decoration(variable.result(), Decoration.ALIGNMENT).orElse(0);
        return Integer.highestOneBit(Math.clamp(Math.max(natural, declared), 4, Limits.ALIGNMENT));
    }

    /** Creates the private variable that a declaration points to. */
    Value allocate(Instruction declaration) {
        Type type = module.type(declaration.type());
        require(type.storage == Storage.PRIVATE, "a variable in a function is not private");
        return pointer(
                type,
                code.word(0),
                allocate(module.pointee(type).size, alignment(module, declaration)));
    }

    private Node allocate(int bytes, int alignment) {
        Graph graph = code.graph();
        int address = privateEnd + alignment - 1 & -alignment;
        privateEnd = address + bytes + 3 & -4;
        require(
                privateEnd <= Limits.PRIVATE_BYTES,
                "the kernel needs more than 128 KiB of private memory");
        graph.privateBytes = Math.max(graph.privateBytes, privateEnd);
        graph.objects.add(new Graph.PrivateObject(address, privateEnd - address));
        return code.op(Op.OBJECT, graph.objects.size() - 1);
    }

    /** A constant, or the address of a variable outside functions. */
    Value global(int id) {
        Value known = globals.get(id);
        if (known != null) {
            return known;
        }
        Instruction definition = module.definition(id);
        require(module.isGlobal(id), "a value is used where it may be undefined");
        require(++depth < MOST_DEPTH, "constants are nested too deeply");
        Value value =
                switch (definition.opcode()) {
                    case VARIABLE -> variable(definition);
                    case SPEC_CONSTANT_OP -> operations.apply(definition.inner(), this::global);
                    default -> operations.apply(definition, this::global);
                };
        depth--;
        if (value.scalars().stream().allMatch(s -> s.low().isConstant() && s.high().isConstant())) {
            globals.put(id, value);
        }
        return value;
    }

    private Value variable(Instruction variable) {
        Type type = module.type(variable.type());
        Node zero = code.word(0);
        return switch (type.storage) {
            case CONSTANT, GLOBAL ->
                    pointer(type, code.word(constants.address(variable.result())), zero);
            case INPUT ->
                    pointer(
                            type,
                            zero,
                            code.word(
                                    module.decoration(variable.result(), Decoration.BUILT_IN)
                                            .orElse(0)));
            case LOCAL -> {
                int size = module.pointee(type).size;
                // Whole rows of work-items then touch one cache line.
                int alignment = Math.max(alignment(module, variable), size >= 64 ? 64 : 4);
                int offset = localBytes + alignment - 1 & -alignment;
                localBytes = offset + size;
                require(
                        localBytes <= Limits.LOCAL_BYTES,
                        "the kernel needs more than 64 KiB of local memory");
                yield pointer(type, code.word(Limits.MARGIN + offset), zero);
            }
            case PRIVATE, OTHER -> throw Operations.unsupported(variable);
        };
    }
}
