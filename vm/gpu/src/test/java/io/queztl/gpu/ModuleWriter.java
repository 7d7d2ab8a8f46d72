package io.queztl.gpu;

import io.queztl.gpu.spirv.BuiltIn;
import io.queztl.gpu.spirv.Opcode;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/** Writes SPIR-V for tests. Its kernel is "test", and takes one pointer to global bytes. */
final class ModuleWriter {
    static final int CONSTANT = 0;
    static final int LOCAL = 4;
    static final int GLOBAL = 5;
    static final int PRIVATE = 7;

    /** Built-in variables. */
    static final int GROUP_SIZE = 25;

    static final int GROUP_ID = 26;
    static final int LOCAL_ID = 27;
    static final int GLOBAL_ID = 28;
    static final int GLOBAL_SIZE = 31;

    private final List<Integer> declarations = new ArrayList<>();
    private final List<Integer> code = new ArrayList<>();
    private final Map<List<Integer>, Integer> declared = new HashMap<>();
    private final Map<Integer, Integer> builtIns = new HashMap<>();
    private int bound = 1;
    private final int builtInSet = id();
    private int buffer;

    ModuleWriter() {
        append(
                declarations,
                Opcode.EXT_INST_IMPORT,
                join(new int[] {builtInSet}, text("OpenCL.std")));
        append(declarations, Opcode.MEMORY_MODEL, 2, 2);
    }

    int id() {
        return bound++;
    }

    private static int[] text(String text) {
        int[] words = new int[text.length() / 4 + 1];
        for (int i = 0; i < text.length(); i++) {
            words[i / 4] |= text.charAt(i) << i % 4 * 8;
        }
        return words;
    }

    static int[] join(int[] first, int... second) {
        return IntStream.concat(IntStream.of(first), IntStream.of(second)).toArray();
    }

    private static void append(List<Integer> section, Opcode opcode, int... words) {
        section.add(words.length + 1 << 16 | opcode.number);
        IntStream.of(words).forEach(section::add);
    }

    /** A type, or a constant whose first operand is its type. Equal ones are shared. */
    int declare(Opcode opcode, int... operands) {
        List<Integer> key = IntStream.of(join(operands, opcode.number)).boxed().toList();
        return declared.computeIfAbsent(key, _ -> declareNew(opcode, operands));
    }

    int declareNew(Opcode opcode, int... operands) {
        int id = id();
        int before = opcode.resultWords - 1;
        int[] head = join(Arrays.copyOf(operands, before), id);
        append(
                declarations,
                opcode,
                join(head, Arrays.copyOfRange(operands, before, operands.length)));
        return id;
    }

    void decorate(int... operands) {
        append(declarations, Opcode.DECORATE, operands);
    }

    int integer(int bits) {
        return declare(Opcode.TYPE_INT, bits, 0);
    }

    int floating(int bits) {
        return declare(Opcode.TYPE_FLOAT, bits);
    }

    int bool() {
        return declare(Opcode.TYPE_BOOL);
    }

    int vector(int component, int count) {
        return declare(Opcode.TYPE_VECTOR, component, count);
    }

    int array(int element, int count) {
        return declare(Opcode.TYPE_ARRAY, element, word(count));
    }

    int pointer(int storage, int type) {
        return declare(Opcode.TYPE_POINTER, storage, type);
    }

    int word(int value) {
        return constant(integer(32), 32, value);
    }

    int constant(int type, int bits, long value) {
        return bits > 32
                ? declare(Opcode.CONSTANT, type, (int) value, (int) (value >> 32))
                : declare(Opcode.CONSTANT, type, (int) value & -1 >>> 32 - bits);
    }

    /** A pointer to a text in constant memory. */
    int string(String text) {
        int type = array(integer(8), text.length() + 1);
        int[] bytes = (text + "\0").chars().map(c -> constant(integer(8), 8, c)).toArray();
        int value = declare(Opcode.CONSTANT_COMPOSITE, join(new int[] {type}, bytes));
        return declareNew(Opcode.VARIABLE, pointer(CONSTANT, type), CONSTANT, value);
    }

    int op(Opcode opcode, int type, int... operands) {
        int id = id();
        statement(opcode, join(new int[] {type, id}, operands));
        return id;
    }

    /** An operation whose result is a word. */
    int wordOp(Opcode opcode, int... operands) {
        return op(opcode, integer(32), operands);
    }

    int call(BuiltIn function, int type, int... operands) {
        return op(Opcode.EXT_INST, type, join(new int[] {builtInSet, function.number}, operands));
    }

    void statement(Opcode opcode, int... operands) {
        append(code, opcode, operands);
    }

    void label(int id) {
        statement(Opcode.LABEL, id);
    }

    /** Jumps to a block, which then begins. */
    void enter(int label) {
        statement(Opcode.BRANCH, label);
        label(label);
    }

    int variable(int type) {
        return op(Opcode.VARIABLE, pointer(PRIVATE, type), PRIVATE);
    }

    void barrier() {
        statement(Opcode.CONTROL_BARRIER, word(2), word(2), word(0x110));
    }

    /** A component of a built-in variable, as a word. */
    int builtIn(int number, int dimension) {
        int type = vector(integer(64), 3);
        int variable =
                builtIns.computeIfAbsent(
                        number, _ -> declareNew(Opcode.VARIABLE, pointer(1, type), 1));
        decorate(variable, 11, number);
        int all = op(Opcode.LOAD, type, variable);
        return wordOp(Opcode.U_CONVERT, op(Opcode.COMPOSITE_EXTRACT, integer(64), all, dimension));
    }

    /** The word {@code index * factor + offset}. */
    int scaled(int index, int factor, int offset) {
        return wordOp(Opcode.I_ADD, wordOp(Opcode.I_MUL, index, word(factor)), word(offset));
    }

    /** A pointer of a type to a byte of the kernel's buffer. */
    int at(int type, int offset) {
        int bytes = op(Opcode.PTR_ACCESS_CHAIN, pointer(GLOBAL, integer(8)), buffer, offset);
        return op(Opcode.BITCAST, pointer(GLOBAL, type), bytes);
    }

    /** Begins a function; returns its id and those of its parameters. */
    int[] function(int result, int... parameters) {
        int type = declare(Opcode.TYPE_FUNCTION, join(new int[] {result}, parameters));
        int[] ids = {op(Opcode.FUNCTION, result, 0, type)};
        for (int parameter : parameters) {
            ids = join(ids, op(Opcode.FUNCTION_PARAMETER, parameter));
        }
        label(id());
        return ids;
    }

    /** Begins the kernel, which must be the last function. */
    ModuleWriter kernel() {
        int[] ids = function(declare(Opcode.TYPE_VOID), pointer(GLOBAL, integer(8)));
        append(declarations, Opcode.ENTRY_POINT, join(new int[] {6, ids[0]}, text("test")));
        buffer = ids[1];
        return this;
    }

    /** Ends the kernel and the module. */
    byte[] finish() {
        statement(Opcode.RETURN);
        statement(Opcode.FUNCTION_END);
        List<Integer> words = new ArrayList<>(List.of(0x0723_0203, 0x1_0000, 0, bound, 0));
        words.addAll(declarations);
        words.addAll(code);
        ByteBuffer bytes = ByteBuffer.allocate(4 * words.size()).order(ByteOrder.LITTLE_ENDIAN);
        words.forEach(bytes::putInt);
        return bytes.array();
    }
}
