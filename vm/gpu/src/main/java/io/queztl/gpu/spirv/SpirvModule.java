package io.queztl.gpu.spirv;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.spirv.Type.Kind;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;

/**
 * A SPIR-V module for a 64-bit OpenCL device. The input is hostile: whatever is malformed or not
 * supported is a {@link GpuException}, here or when a kernel is translated. Not thread-safe.
 */
public final class SpirvModule {
    private static final int MAGIC = 0x0723_0203;
    private static final int HEADER_WORDS = 5;
    private static final int MOST_BYTES = 32 << 20;
    private static final int MOST_IDS = 1 << 22;
    private static final int PHYSICAL_64 = 2;
    private static final int KERNEL = 6;
    private static final int LOCAL_SIZE = 17;
    private static final int BY_VALUE = 2;

    private final Instruction[] definitions;
    private final Map<Integer, Type> types = new HashMap<>();
    private final Map<Integer, String> names = new HashMap<>();
    private final Map<Long, Integer> decorations = new HashMap<>();
    private final Map<Integer, List<Instruction>> bodies = new HashMap<>();
    private final Map<Integer, SpirvFunction> functions = new HashMap<>();
    private final Map<Integer, List<Integer>> localSizes = new HashMap<>();
    private final Set<Integer> globalIds = new HashSet<>();
    private final List<Instruction> variables = new ArrayList<>();
    private final List<EntryPoint> entryPoints = new ArrayList<>();
    private final List<String> strings = new ArrayList<>();
    private int builtIns = -1;
    private boolean hasModel;

    /** A kernel's name and the id of its function. */
    public record EntryPoint(String name, int function) {}

    /** The decorations that matter here. */
    public enum Decoration {
        PACKED(10),
        BUILT_IN(11),
        SATURATED(28),
        /** The parameter attribute of that name; the others are dropped. */
        BY_VALUE(38),
        ROUNDING(39),
        ALIGNMENT(44);

        private final int number;

        Decoration(int number) {
            this.number = number;
        }
    }

    /** Reads a module. */
    public SpirvModule(byte[] bytes) {
        require(bytes.length <= MOST_BYTES, "the SPIR-V module is larger than 32 MiB");
        int[] words = new int[bytes.length / 4];
        ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).asIntBuffer().get(words);
        require(
                bytes.length % 4 == 0 && words.length > HEADER_WORDS && words[0] == MAGIC,
                "the program is not SPIR-V");
        require(words[3] > 0 && words[3] <= MOST_IDS, "the SPIR-V module has too many ids");
        definitions = new Instruction[words[3]];
        List<Instruction> body = null;
        for (int at = HEADER_WORDS; at < words.length; ) {
            Instruction instruction = new Instruction(words, at);
            at = instruction.end();
            Opcode opcode = instruction.opcode();
            if (opcode.resultWords > 0) {
                define(instruction);
            }
            if (opcode == Opcode.FUNCTION) {
                body = new ArrayList<>();
                bodies.put(instruction.result(), body);
            } else if (opcode == Opcode.FUNCTION_END) {
                body = null;
            } else if (body == null) {
                declare(instruction);
            } else if (opcode != Opcode.LINE && opcode != Opcode.NO_LINE) {
                body.add(instruction);
            }
        }
        require(hasModel && body == null, "the SPIR-V module is incomplete");
    }

    public List<EntryPoint> entryPoints() {
        return entryPoints;
    }

    /** The variables outside functions. */
    public List<Instruction> variables() {
        return variables;
    }

    /** The texts of all {@code OpString}s. */
    public List<String> strings() {
        return strings;
    }

    /** The name of an id, or an empty string. */
    public String name(int id) {
        return names.getOrDefault(id, "");
    }

    /** The three sizes that a kernel requires for its work-groups, or none. */
    public List<Integer> localSize(int function) {
        return localSizes.getOrDefault(function, List.of());
    }

    /** Whether an id names OpenCL's set of built-in functions. */
    public boolean isBuiltInSet(int id) {
        return id == builtIns;
    }

    /** Whether an id is defined outside functions. */
    public boolean isGlobal(int id) {
        return globalIds.contains(id);
    }

    /** The first literal of an id's decoration, or 0 if it takes none. */
    public OptionalInt decoration(int id, Decoration decoration) {
        Integer value = decorations.get(key(id, decoration.number));
        return value == null ? OptionalInt.empty() : OptionalInt.of(value);
    }

    /** The instruction whose result is the id. */
    public Instruction definition(int id) {
        if (id < 0 || id >= definitions.length || definitions[id] == null) {
            throw new GpuException("the id " + id + " is undefined, or of an unsupported kind");
        }
        return definitions[id];
    }

    public Type type(int id) {
        Type type = types.get(id);
        if (type == null) {
            throw new GpuException("the id " + id + " is no supported type");
        }
        return type;
    }

    /** The type of the value that an id names. */
    public Type typeOf(int id) {
        Instruction definition = definition(id);
        require(definition.opcode().resultWords == 2, "an operand is no value");
        return type(definition.type());
    }

    /** What a pointer points to. */
    public Type pointee(Type pointer) {
        require(pointer.kind == Kind.POINTER, "an operand is no pointer");
        return type(pointer.pointee);
    }

    public SpirvFunction function(int id) {
        List<Instruction> body = bodies.get(id);
        if (body == null) {
            throw new GpuException("the id " + id + " is no function");
        }
        return functions.computeIfAbsent(id, _ -> new SpirvFunction(this, definition(id), body));
    }

    private void define(Instruction instruction) {
        int id = instruction.result();
        if (id <= 0 || id >= definitions.length || definitions[id] != null) {
            throw new GpuException(instruction + " has an id that is out of range or in use");
        }
        definitions[id] = instruction;
    }

    private void declare(Instruction in) {
        switch (in.opcode()) {
            case MEMORY_MODEL -> {
                require(in.operand(0) == PHYSICAL_64, "the module is not for 64-bit addresses");
                hasModel = true;
            }
            case EXT_INST_IMPORT ->
                    builtIns = in.string(0).equals("OpenCL.std") ? in.result() : builtIns;
            case ENTRY_POINT -> {
                require(in.operand(0) == KERNEL, "an entry point is no OpenCL kernel");
                entryPoints.add(new EntryPoint(in.string(2), in.operand(1)));
            }
            case EXECUTION_MODE -> {
                if (in.operand(1) == LOCAL_SIZE) {
                    localSizes.put(
                            in.operand(0), List.of(in.operand(2), in.operand(3), in.operand(4)));
                }
            }
            case STRING -> strings.add(in.string(0));
            case NAME -> names.put(in.operand(0), in.string(1));
            case DECORATE -> {
                int value = in.count() > 2 ? in.operand(2) : 0;
                if (in.operand(1) != Decoration.BY_VALUE.number || value == BY_VALUE) {
                    decorations.put(key(in.operand(0), in.operand(1)), value);
                }
            }
            case GROUP_DECORATE -> decorateGroup(in);
            case TYPE_FORWARD_POINTER -> types.putIfAbsent(in.operand(0), pointer(in.operand(1)));
            case VARIABLE -> variables.add(in);
            default -> {
                if (in.opcode().between(Opcode.TYPE_VOID, Opcode.TYPE_EVENT)) {
                    types.put(in.result(), newType(in));
                }
            }
        }
        if (in.opcode().resultWords == 2) {
            globalIds.add(in.result());
        }
    }

    private void decorateGroup(Instruction in) {
        for (Decoration decoration : Decoration.values()) {
            OptionalInt value = decoration(in.operand(0), decoration);
            for (int i = 1; value.isPresent() && i < in.count(); i++) {
                decorations.put(key(in.operand(i), decoration.number), value.getAsInt());
            }
        }
    }

    private static long key(int id, int decoration) {
        return (long) id << 16 | decoration & 0xffff;
    }

    private static Type pointer(int storageClass) {
        return new Type(Kind.POINTER, 64, Storage.of(storageClass));
    }

    private Type newType(Instruction in) {
        return switch (in.opcode()) {
            case TYPE_BOOL -> new Type(Kind.BOOL, 1, Storage.OTHER);
            case TYPE_EVENT -> new Type(Kind.INT, 64, Storage.OTHER);
            case TYPE_INT -> {
                int bits = in.operand(0);
                require(bits >= 1 && bits <= 64, "an integer type is wider than 64 bits");
                yield new Type(Kind.INT, bits, Storage.OTHER);
            }
            case TYPE_FLOAT -> {
                int bits = in.operand(0);
                require(bits == 16 || bits == 32 || bits == 64, "a float type has a wrong width");
                yield new Type(Kind.FLOAT, bits, Storage.OTHER);
            }
            case TYPE_POINTER -> {
                Type pointer = types.getOrDefault(in.result(), pointer(in.operand(0)));
                pointer.pointee = in.operand(1);
                yield pointer;
            }
            case TYPE_VECTOR -> {
                Type component = type(in.operand(0));
                require(
                        component.isScalar() && Set.of(2, 3, 4, 8, 16).contains(in.operand(1)),
                        "a vector type has wrong components");
                yield new Type(Kind.VECTOR, List.of(component), in.operand(1), false);
            }
            case TYPE_ARRAY -> {
                Instruction length = definition(in.operand(1));
                int count = length.opcode() == Opcode.CONSTANT ? length.operand(0) : -1;
                require(
                        count >= 0 && (length.count() == 1 || length.operand(1) == 0),
                        "an array has a wrong length");
                yield new Type(Kind.ARRAY, List.of(type(in.operand(0))), count, false);
            }
            case TYPE_STRUCT -> {
                List<Type> members = new ArrayList<>();
                for (int i = 0; i < in.count(); i++) {
                    members.add(type(in.operand(i)));
                }
                boolean packed = decoration(in.result(), Decoration.PACKED).isPresent();
                yield new Type(Kind.STRUCT, members, members.size(), packed);
            }
            default -> new Type(Kind.OPAQUE, 0, Storage.OTHER);
        };
    }
}
