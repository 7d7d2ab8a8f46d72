package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.ir.Space;
import io.queztl.gpu.spirv.Instruction;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.gpu.spirv.SpirvModule;
import io.queztl.gpu.spirv.Storage;
import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Kind;
import io.queztl.gpu.spirv.Type.Leaf;
import java.util.List;
import java.util.OptionalInt;

/** Pointers, and the accesses through them. */
record Memory(Builder code, Integers ints, SpirvModule module, Constants constants) {
    /** The longest copy that is not a loop, so that its variables can live in registers. */
    private static final int UNROLLED_BYTES = 1024;

    /**
     * An address with what is known about it.
     *
     * @param alignment the alignment of the place, or 0 if it is that of the accessed type
     */
    record Place(Storage storage, Node offset, Node base, int alignment) {}

    Place place(Value pointer, int alignment) {
        require(pointer.type().kind == Kind.POINTER, "an operand is no pointer");
        Scalar address = pointer.get(0);
        return new Place(pointer.type().storage, address.low(), address.high(), alignment);
    }

    Place advance(Place place, Node bytes) {
        return new Place(place.storage, code.add(place.offset, bytes), place.base, place.alignment);
    }

    /** The alignment among the memory operands that start at an index. */
    static int alignment(Instruction instruction, int index) {
        boolean aligned = instruction.count() > index && (instruction.operand(index) & 2) != 0;
        return aligned ? instruction.operand(index + 1) : 0;
    }

    /** The memory for a store or an atomic operation. */
    static Space space(Storage storage) {
        return switch (storage) {
            case GLOBAL, CONSTANT -> Space.GLOBAL;
            case LOCAL -> Space.LOCAL;
            case PRIVATE -> Space.PRIVATE;
            case INPUT, OTHER ->
                    throw new GpuException("a pointer has an unsupported address space");
        };
    }

    /** Only the low word of an address counts, so only that is computed. */
    Value accessChain(Operands in, boolean startsWithElement) {
        Value pointer = in.value(0);
        Type type = module.pointee(pointer.type());
        Node address = pointer.get(0).low();
        for (int i = 1; i < in.count(); i++) {
            Node index = ints.resize(in.value(i, Kind.INT).get(0), 32, true).low();
            boolean inside = i > 1 || !startsWithElement;
            if (inside && type.kind == Kind.STRUCT) {
                Instruction member = module.definition(in.literal(i));
                require(member.opcode() == Opcode.CONSTANT, "a member's index is no constant");
                address = code.op(Op.ADD, address, type.offset(member.operand(0)));
                type = type.member(member.operand(0));
            } else {
                type = inside ? type.member(0) : type;
                address = code.add(address, code.op(Op.MUL, index, type.size));
            }
        }
        return new Value(in.type(), List.of(new Scalar(address, pointer.get(0).high(), 64)));
    }

    Value load(Place place, Type type) {
        return Value.of(type, i -> load(place, type.leaves().get(i)));
    }

    Scalar load(Place place, Leaf leaf) {
        Type type = leaf.type();
        if (place.storage == Storage.INPUT) {
            return ints.make(WorkItem.read(code, place, leaf.offset()), type.bits);
        }
        Node low = load(place, leaf.offset(), Math.min(type.size, 4));
        Node high = type.size > 4 ? load(place, leaf.offset() + 4, 4) : code.word(0);
        if (type.kind == Kind.BOOL) {
            return Scalar.of(code, code.not(code.op(Op.EQUAL, low, 0)), 1);
        }
        return type.bits == 8 * type.size
                ? Scalar.fromBits(code, type, low, high)
                : ints.make(low, high, type.bits);
    }

    void store(Place place, Value value) {
        for (int i = 0; i < value.size(); i++) {
            store(place, value.type().leaves().get(i), value.get(i));
        }
    }

    void store(Place place, Leaf leaf, Scalar value) {
        Scalar bits =
                leaf.type().kind == Kind.BOOL ? ints.make(value.low(), 1) : value.toBits(code);
        store(place, leaf.offset(), Math.min(leaf.type().size, 4), bits.low());
        if (leaf.type().size > 4) {
            store(place, leaf.offset() + 4, 4, bits.high());
        }
    }

    private static boolean misaligned(Place place, int offset, int bytes) {
        return ((place.alignment | offset) & bytes - 1) != 0;
    }

    private Node load(Place place, int offset, int bytes) {
        Node address = code.op(Op.ADD, place.offset, offset);
        if (place.storage == Storage.CONSTANT && address.isConstant()) {
            OptionalInt known = constants.read(address.value(), bytes);
            if (known.isPresent()) {
                return code.word(known.getAsInt());
            }
        }
        if (place.storage != Storage.PRIVATE) {
            return code.access(space(place.storage), bytes, 0, address, code.word(0));
        }
        if (misaligned(place, offset, bytes)) {
            int half = bytes / 2;
            Node high = code.op(Op.SHL, load(place, offset + half, half), 8 * half);
            return code.or(load(place, offset, half), high);
        }
        if (bytes == 4) {
            return code.access(Space.PRIVATE, 4, 0, address, place.base);
        }
        Node word = code.access(Space.PRIVATE, 4, 0, code.op(Op.AND, address, -4), place.base);
        Node shifted = code.op(Op.SHR, word, code.op(Op.SHL, address, 3));
        return code.op(Op.AND, shifted, (1 << 8 * bytes) - 1);
    }

    private void store(Place place, int offset, int bytes, Node value) {
        Node address = code.op(Op.ADD, place.offset, offset);
        if (place.storage != Storage.PRIVATE) {
            code.access(space(place.storage), bytes, 0, address, code.word(0), value);
        } else if (misaligned(place, offset, bytes)) {
            int half = bytes / 2;
            store(place, offset, half, value);
            store(place, offset + half, half, code.op(Op.SHR, value, 8 * half));
        } else if (bytes == 4) {
            code.access(Space.PRIVATE, 4, 0, address, place.base, value);
        } else {
            Node aligned = code.op(Op.AND, address, -4);
            Node shift = code.op(Op.SHL, address, 3);
            Node mask = code.op(Op.SHL, code.word((1 << 8 * bytes) - 1), shift);
            Node rest =
                    code.and(code.access(Space.PRIVATE, 4, 0, aligned, place.base), code.not(mask));
            Node merged = code.or(rest, code.and(code.op(Op.SHL, value, shift), mask));
            code.access(Space.PRIVATE, 4, 0, aligned, place.base, merged);
        }
    }

    /** Copies bytes between places whose alignments are given. */
    void copy(Place to, Place from, Node bytes) {
        int done = 0;
        if (bytes.isConstant() && bytes.immediate <= UNROLLED_BYTES) {
            while (done < bytes.value()) {
                int step = bytes.value() - done < 4 ? 1 : 4;
                store(to, done, step, load(from, done, step));
                done += step;
            }
            return;
        }
        int step = bytes.isConstant() && bytes.value() % 4 == 0 ? 4 : 1;
        code.repeat(
                bytes,
                step,
                at -> store(advance(to, at), 0, step, load(advance(from, at), 0, step)));
    }

    /** Shares the elements of {@code async_work_group_strided_copy} among the work-items. */
    void groupCopy(Operands in) {
        Value target = in.value(1);
        int size = module.pointee(target.type()).size;
        int alignment = Integer.lowestOneBit(size);
        Place to = place(target, alignment);
        Place from = place(in.value(2), alignment);
        Node count = in.value(3, Kind.INT).get(0).low();
        Node stride = code.op(Op.MUL, in.value(4, Kind.INT).get(0).low(), size);
        Node toStride = to.storage == Storage.LOCAL ? code.word(size) : stride;
        Node fromStride = to.storage == Storage.LOCAL ? stride : code.word(size);
        Node item = WorkItem.indexInGroup(code);
        Node items = WorkItem.groupItems(code);
        Scalar left = ints.make(code.sub(code.add(count, items), code.op(Op.ADD, item, 1)), 32);
        code.repeat(
                ints.divide(left, ints.make(items, 32), false).low(),
                1,
                turn -> {
                    Node element = code.add(code.op(Op.MUL, turn, items), item);
                    copy(
                            advance(to, code.op(Op.MUL, element, toStride)),
                            advance(from, code.op(Op.MUL, element, fromStride)),
                            code.word(size));
                });
    }
}
