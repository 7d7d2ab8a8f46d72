package io.queztl.gpu.compile;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.compile.Operand.Address;
import io.queztl.gpu.compile.Operand.Immediate;
import io.queztl.gpu.compile.Operand.Pooled;
import io.queztl.gpu.compile.Operand.Register;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntSupplier;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/** Encodes x86 instructions: scalar ones of 32 bits, and vector ones of one width. */
final class Assembler {
    static final int RAX = 0;
    static final int RCX = 1;
    static final int RDX = 2;
    static final int RBP = 5;
    static final int RDI = 7;

    /** The operations of the opcodes 03, 0B … and of opcode 81. */
    static final int ADD = 0;

    static final int OR = 1;
    static final int AND = 4;
    static final int SUB = 5;
    static final int XOR = 6;
    static final int CMP = 7;

    /** Conditions; the lowest bit negates one. */
    static final int BELOW = 2;

    static final int NOT_BELOW = 3;
    static final int EQUAL = 4;
    static final int NOT_EQUAL = 5;
    static final int LESS = 12;
    static final int NOT_LESS = 13;

    /** For an instruction without an immediate byte. */
    static final int NONE = -1;

    /** Whether vectors have 512 bits and EVEX prefixes, rather than 256 bits and VEX prefixes. */
    final boolean evex;

    final int lanes;

    private final Map<List<Integer>, Pooled> pool = new LinkedHashMap<>();
    private final List<Reference> references = new ArrayList<>();
    private byte[] bytes = new byte[4096];
    private int size;
    private int scalarEvents;

    /** A place in the code. */
    static final class Label {
        private int offset;
    }

    /** A distance of 32 bits from the end of an instruction, which is filled in last. */
    private record Reference(int at, int end, IntSupplier target) {}

    Assembler(int lanes) {
        this.lanes = lanes;
        evex = lanes == 16;
    }

    /** The constant whose lanes a function gives. */
    Pooled constant(IntUnaryOperator lane) {
        List<Integer> words = IntStream.range(0, lanes).map(lane).boxed().toList();
        return pool.computeIfAbsent(words, _ -> new Pooled(pool.size()));
    }

    /** The code, followed by its constants. */
    byte[] finish() {
        align(64);
        int end = size;
        pool.keySet().forEach(words -> words.forEach(this::word));
        ByteBuffer result = ByteBuffer.wrap(bytes, 0, size).order(ByteOrder.LITTLE_ENDIAN);
        for (Reference reference : references) {
            int target = reference.target.getAsInt();
            result.putInt(reference.at, (target < 0 ? end + ~target : target) - reference.end);
        }
        return Arrays.copyOf(bytes, size);
    }

    int size() {
        return size;
    }

    /**
     * A number that stays the same only while the code leaves all general registers as they are.
     */
    int scalarEvents() {
        return scalarEvents;
    }

    void bind(Label label) {
        scalarEvents++;
        label.offset = size;
    }

    /** Pads with instructions that do nothing. */
    void align(int alignment) {
        for (int missing; (missing = -size & alignment - 1) > 0; ) {
            if (missing >= 8) {
                emit(0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0);
            } else if (missing >= 3) {
                emit(0x0f, 0x1f, 0);
            } else {
                emit(0x90);
            }
        }
    }

    void emit(int... values) {
        if (size + values.length > bytes.length) {
            require(size < 64 << 20, "the kernel's machine code is larger than 64 MiB");
            bytes = Arrays.copyOf(bytes, 2 * bytes.length);
        }
        for (int value : values) {
            bytes[size++] = (byte) value;
        }
    }

    private void word(int value) {
        emit(value, value >> 8, value >> 16, value >> 24);
    }

    private void distance(Label label) {
        references.add(new Reference(size, size + 4, () -> label.offset));
        word(0);
    }

    void jump(Label label) {
        emit(0xe9);
        distance(label);
    }

    void jumpIf(int condition, Label label) {
        emit(0x0f, 0x80 | condition);
        distance(label);
    }

    /** Puts the address of a label into rax. */
    void addressOf(Label label) {
        scalarEvents++;
        emit(0x48, 0x8d, 0x05);
        distance(label);
    }

    /** An instruction of 32 bits with a ModRM byte; an opcode may start with 0F. */
    void scalar(int opcode, int register, Operand operand) {
        scalar(0, opcode, register, operand);
    }

    /** The same of 64 bits. */
    void scalar64(int opcode, int register, Operand operand) {
        scalar(8, opcode, register, operand);
    }

    private void scalar(int wide, int opcode, int register, Operand operand) {
        scalarEvents++;
        int rex = wide | register >> 3 << 2 | extensions(operand);
        // The prefix also makes byte stores mean sil and dil.
        if (rex != 0 || opcode == 0x88) {
            emit(0x40 | rex);
        }
        if (opcode > 0xff) {
            emit(opcode >> 8);
        }
        emit(opcode);
        modRm(register, operand, 1, 0);
    }

    void move(int register, Operand source) {
        if (source instanceof Immediate(int value)) {
            scalar(0xc7, 0, new Register(register));
            word(value);
        } else if (!source.equals(new Register(register))) {
            scalar(0x8b, register, source);
        }
    }

    /** Applies {@link #ADD} or one of its kind to a register. */
    void arithmetic(int operation, int register, Operand source) {
        if (source instanceof Immediate(int value)) {
            arithmetic(operation, new Register(register), value);
        } else {
            scalar(operation << 3 | 3, register, source);
        }
    }

    void arithmetic(int operation, Operand target, int value) {
        if (value == (byte) value) {
            scalar(0x83, operation, target);
            emit(value);
        } else {
            scalar(0x81, operation, target);
            word(value);
        }
    }

    /** Fetches into the second-level cache. It never faults, and changes no register. */
    void prefetch(Address place) {
        int events = scalarEvents;
        scalar(0x0f18, 2, place);
        scalarEvents = events;
    }

    void multiply(int register, Operand source) {
        if (source instanceof Immediate(int value)) {
            scalar(0x69, register, new Register(register));
            word(value);
        } else {
            scalar(0x0faf, register, source);
        }
    }

    /** A vector instruction; the second register is 0 if it has none. */
    void vector(Mnemonic opcode, int register, int second, Operand operand) {
        vector(opcode, register, second, operand, NONE, 0);
    }

    /** A vector instruction with an immediate byte or {@link #NONE}, and a mask register or 0. */
    void vector(
            Mnemonic opcode, int register, int second, Operand operand, int immediate, int mask) {
        if (evex) {
            evex(opcode, 2, register, second, operand, immediate, mask);
        } else {
            vex(opcode, 1, register, second, operand, immediate);
        }
    }

    /** Moves between a general register and the first lane of a vector. */
    void moveLane(Mnemonic opcode, int vector, Operand general) {
        scalarEvents++;
        if (evex) {
            evex(opcode, 0, vector, 0, general, NONE, 0);
        } else {
            vex(opcode, 0, vector, 0, general, NONE);
        }
    }

    void vex(
            Mnemonic opcode, int length, int register, int second, Operand operand, int immediate) {
        int extensions = register >> 3 << 2 | extensions(operand);
        // Only the fused instructions, in the second map, heed W.
        int wide = opcode.map == 2 ? opcode.wide : 0;
        emit(0xc4, ~extensions << 5 | opcode.map);
        emit(wide << 7 | (~second & 15) << 3 | length << 2 | opcode.prefix, opcode.code);
        finishVector(register, operand, 1, immediate);
    }

    private void evex(
            Mnemonic opcode,
            int length,
            int register,
            int second,
            Operand operand,
            int immediate,
            int mask) {
        int extensions = (register >> 3 & 1) << 2 | extensions(operand);
        int upper =
                second >> 4 | (operand instanceof Address address && address.index() >= 16 ? 1 : 0);
        emit(0x62, ~extensions << 5 | ~register & 16 | opcode.map);
        emit(opcode.wide << 7 | (~second & 15) << 3 | 4 | opcode.prefix);
        emit(length << 5 | (upper ^ 1) << 3 | mask, opcode.code);
        finishVector(register, operand, opcode.takesWholeVector() ? 64 : 0, immediate);
    }

    private void finishVector(int register, Operand operand, int unit, int immediate) {
        modRm(register, operand, unit, immediate == NONE ? 0 : 1);
        if (immediate != NONE) {
            emit(immediate);
        }
    }

    /** The bits X and B of a prefix. */
    private static int extensions(Operand operand) {
        return switch (operand) {
            case Register(int number) -> number >> 3;
            case Address address -> (Math.max(address.index(), 0) >> 2 & 2) | address.base() >> 3;
            case Pooled _, Immediate _ -> 0;
        };
    }

    /** The unit is that of a displacement of one byte, or 0 if only 0 may be written so. */
    private void modRm(int register, Operand operand, int unit, int following) {
        int field = (register & 7) << 3;
        switch (operand) {
            case Register(int number) -> emit(0xc0 | field | number & 7);
            case Pooled(int index) -> {
                emit(field | 5);
                references.add(
                        new Reference(size, size + 4 + following, () -> ~(index * 4 * lanes)));
                word(0);
            }
            case Address(int base, int index, int scale, int displacement) -> {
                int units = unit == 0 ? 0 : displacement / unit;
                boolean small = units * unit == displacement && units == (byte) units;
                int mode = small ? 0x40 : 0x80;
                if (index < 0 && (base & 7) != 4) {
                    emit(mode | field | base & 7);
                } else {
                    emit(
                            mode | field | 4,
                            scale << 6 | (index < 0 ? 4 : index & 7) << 3 | base & 7);
                }
                if (small) {
                    emit(units);
                } else {
                    word(displacement);
                }
            }
            case Immediate _ -> throw new IllegalArgumentException("an immediate is no address");
        }
    }
}
