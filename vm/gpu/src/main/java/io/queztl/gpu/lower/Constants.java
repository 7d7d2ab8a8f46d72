package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT_UNALIGNED;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.SpirvModule;
import io.queztl.gpu.spirv.Storage;
import io.queztl.gpu.spirv.Type;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;

/** The variables of a module in constant and global memory: their addresses and first contents. */
public final class Constants {
    private static final int MOST_BYTES = 64 << 20;

    private final SpirvModule module;
    private final Map<Integer, Integer> offsets = new HashMap<>();
    private final int size;
    private MemorySegment image = MemorySegment.NULL;
    private int base;

    /** Lays the variables out. */
    public Constants(SpirvModule module) {
        this.module = module;
        long end = 0;
        for (Instruction variable : module.variables()) {
            Type pointer = module.type(variable.type());
            if (pointer.storage == Storage.CONSTANT || pointer.storage == Storage.GLOBAL) {
                Type type = module.pointee(pointer);
                int alignment = Translation.alignment(module, variable);
                end = end + alignment - 1 & -alignment;
                offsets.put(variable.result(), (int) end);
                end += type.size;
                require(end <= MOST_BYTES, "the program's constants take more than 64 MiB");
            }
        }
        size = (int) end + 4 & -4;
    }

    /** The bytes that the variables take, which is never 0. */
    public int size() {
        return size;
    }

    /** Writes the initial values into a new buffer of device memory. */
    public void initialize(DeviceMemory memory, long address) {
        base = (int) address;
        image = memory.slice(address, size);
        Translation translation = new Translation(module, this, true);
        for (Instruction variable : module.variables()) {
            Integer offset = offsets.get(variable.result());
            if (offset != null && variable.count() > 1) {
                Type type = module.pointee(module.type(variable.type()));
                write(translation, type, variable.operand(1), offset);
            }
        }
    }

    private void write(Translation translation, Type type, int id, int offset) {
        translation.code.graph().spend(1);
        Instruction constant = module.definition(id);
        require(module.typeOf(id).matches(type), "an initial value has a wrong type");
        switch (constant.opcode()) {
            case CONSTANT_NULL, UNDEF -> {}
            case CONSTANT_COMPOSITE, SPEC_CONSTANT_COMPOSITE -> {
                for (int i = 0; i < type.count; i++) {
                    write(
                            translation,
                            type.member(i),
                            constant.operand(i),
                            offset + type.offset(i));
                }
            }
            default -> {
                require(type.isScalar(), "an initial value is no constant");
                Scalar scalar = translation.global(id).get(0).toBits(translation.code);
                long bits = scalar.high().immediate << 32 | scalar.low().immediate;
                for (int i = 0; i < type.size; i++) {
                    image.set(JAVA_BYTE, offset + i, (byte) (bits >> 8 * i));
                }
            }
        }
    }

    /** The address of a variable in device memory. */
    int address(int variable) {
        return base + Objects.requireNonNull(offsets.get(variable));
    }

    /** The 1, 2 or 4 bytes at an address, if they belong to the variables. */
    OptionalInt read(int address, int bytes) {
        long offset = (long) address - base;
        if (offset < 0 || offset + 4 > size) {
            return OptionalInt.empty();
        }
        return OptionalInt.of(image.get(JAVA_INT_UNALIGNED, offset) & -1 >>> 32 - 8 * bytes);
    }
}
