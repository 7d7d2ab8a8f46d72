package io.queztl.gpu.spirv;

import static io.queztl.gpu.device.GpuException.require;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A type of a module, with the layout that OpenCL C gives it on a 64-bit device. */
public final class Type {
    private static final int MOST_DEPTH = 64;
    private static final int MOST_LEAVES = 4096;

    public final Kind kind;

    /** The width of a scalar. */
    public final int bits;

    /** The number of components, elements or members. */
    public final int count;

    public final int size;
    public final int alignment;

    /** What a pointer points into. */
    public final Storage storage;

    /** The id of the type that a pointer points to, which may be declared later. */
    int pointee;

    /** All members of a structure, or the one type of a vector's or an array's elements. */
    private final List<Type> members;

    private final int[] offsets;
    private final int depth;
    private @Nullable List<Leaf> leaves;

    /** The kinds of types. An event counts as an integer. */
    public enum Kind {
        BOOL,
        INT,
        FLOAT,
        POINTER,
        VECTOR,
        ARRAY,
        STRUCT,
        /** Void, functions, and what this device does not have, such as images. */
        OPAQUE
    }

    /** A scalar inside a type. */
    public record Leaf(Type type, int offset) {}

    /** Creates a type without members. */
    Type(Kind kind, int bits, Storage storage) {
        this.kind = kind;
        this.bits = bits;
        this.storage = storage;
        count = 0;
        alignment = Integer.highestOneBit(Math.max(bits, 8) * 2 - 1) / 8;
        size = kind == Kind.OPAQUE ? 0 : alignment;
        members = List.of();
        offsets = new int[0];
        depth = 0;
    }

    /** Creates a vector, an array or a structure. */
    Type(Kind kind, List<Type> members, int count, boolean packed) {
        this.kind = kind;
        this.members = members;
        this.count = count;
        bits = 0;
        storage = Storage.OTHER;
        depth = 1 + members.stream().mapToInt(member -> member.depth).max().orElse(0);
        require(depth <= MOST_DEPTH, "types are nested too deeply");
        offsets = new int[members.size()];
        long end = 0;
        int strictest = 1;
        for (int i = 0; i < offsets.length; i++) {
            int step = packed ? 1 : members.get(i).alignment;
            strictest = Math.max(strictest, step);
            end = end + step - 1 & -step;
            offsets[i] = (int) end;
            end += members.get(i).size;
        }
        if (kind != Kind.STRUCT) {
            end *= kind == Kind.VECTOR && count == 3 ? 4 : count;
        }
        require(end < 1 << 30, "a type is larger than 1 GiB");
        alignment = kind == Kind.VECTOR ? (int) end : strictest;
        size = (int) end + alignment - 1 & -alignment;
    }

    public boolean isScalar() {
        return kind.compareTo(Kind.POINTER) <= 0;
    }

    /** The type of a vector's components, or else this type. */
    public Type component() {
        return kind == Kind.VECTOR ? members.getFirst() : this;
    }

    /** The type of a component, element or member. Any index will do for the first two. */
    public Type member(int index) {
        boolean structure = kind == Kind.STRUCT;
        require(
                !members.isEmpty() && (!structure || index >= 0 && index < count),
                "an index is outside its type");
        return members.get(structure ? index : 0);
    }

    /** Where a component, element or member starts. */
    public int offset(int index) {
        int stride = member(index).size;
        return kind == Kind.STRUCT ? offsets[index] : index * stride;
    }

    /** The scalars of a value of this type, in order. */
    public List<Leaf> leaves() {
        if (leaves == null) {
            List<Leaf> found = new ArrayList<>();
            collect(0, found, new int[1]);
            leaves = found;
        }
        return leaves;
    }

    private void collect(int offset, List<Leaf> found, int[] visits) {
        require(visits[0]++ < MOST_LEAVES, "a value has too many parts");
        if (isScalar()) {
            found.add(new Leaf(this, offset));
        }
        for (int i = 0; i < count; i++) {
            member(i).collect(offset + offset(i), found, visits);
        }
    }

    /** Whether values of the two types can stand for each other. */
    public boolean matches(Type other) {
        if (this == other || kind != other.kind || kind == Kind.STRUCT) {
            return this == other;
        }
        return bits == other.bits
                && count == other.count
                && (members.isEmpty() || member(0).matches(other.member(0)));
    }
}
