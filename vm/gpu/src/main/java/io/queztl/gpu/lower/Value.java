package io.queztl.gpu.lower;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.spirv.Type;
import io.queztl.gpu.spirv.Type.Leaf;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;

/** A value of SPIR-V: one scalar for each leaf of its type, which the constructor checks. */
record Value(Type type, List<Scalar> scalars) {
    Value {
        List<Leaf> leaves = type.leaves();
        boolean fits = leaves.size() == scalars.size();
        for (int i = 0; fits && i < leaves.size(); i++) {
            Type leaf = leaves.get(i).type();
            Scalar scalar = scalars.get(i);
            fits = scalar.bits() == leaf.bits && scalar.low().wide == Scalar.isDouble(leaf);
        }
        require(fits, "a result does not have its declared type");
    }

    /** Computes each scalar from its index. */
    static Value of(Type type, IntFunction<Scalar> part) {
        Scalar[] scalars = new Scalar[type.leaves().size()];
        Arrays.setAll(scalars, part);
        return new Value(type, Arrays.asList(scalars));
    }

    int size() {
        return scalars.size();
    }

    Scalar get(int index) {
        require(index >= 0 && index < size(), "an operand has too few components");
        return scalars.get(index);
    }

    /** A component; a scalar stands for all components. */
    Scalar spread(int index) {
        return get(size() == 1 ? 0 : index);
    }
}
