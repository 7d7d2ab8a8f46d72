package io.queztl.gpu.lower;

import io.queztl.gpu.ir.Builder;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.Node;
import io.queztl.gpu.spirv.Type;
import java.util.List;
import java.util.function.LongUnaryOperator;

/** Passes numbers to and from host calls, each as two words. */
final class Words {
    private Words() {}

    static long get(int[] words, int index) {
        return (long) words[index + 1] << 32 | Integer.toUnsignedLong(words[index]);
    }

    static void set(int[] words, int index, long value) {
        words[index] = (int) value;
        words[index + 1] = (int) (value >> 32);
    }

    /** The arguments for some scalars. */
    static Node[] of(Builder code, List<Scalar> scalars) {
        Node[] words = new Node[2 * scalars.size()];
        for (int i = 0; i < scalars.size(); i++) {
            Scalar bits = scalars.get(i).toBits(code);
            words[2 * i] = bits.low();
            words[2 * i + 1] = bits.high();
        }
        return words;
    }

    /** Calls a function from the bits of a scalar to the bits of another. */
    static Scalar call(Builder code, Type result, Scalar argument, LongUnaryOperator function) {
        HostCall.Body body = (words, _) -> set(words, 0, function.applyAsLong(get(words, 0)));
        Node[] words = code.call(2, body, of(code, List.of(argument)));
        return Scalar.fromBits(code, result, words[0], words[1]);
    }
}
