package io.queztl.gpu.ir;

import io.queztl.gpu.device.Limits;
import java.lang.foreign.MemorySegment;
import java.util.function.Consumer;

/**
 * An operation that is written in Java, and that both engines call for one work-item at a time.
 *
 * @param arguments the number of words that it reads
 * @param results the number of words that it writes
 */
public record HostCall(int arguments, int results, Body body) {
    /** The most words of arguments or results. */
    public static final int WORDS = 256;

    /** The operation. */
    public interface Body {
        /** Replaces the arguments at the start of the array by the results. */
        void run(int[] words, Environment environment);
    }

    /** What a work-item can reach. Each memory is its window followed by the guard. */
    public record Environment(MemorySegment global, MemorySegment local, Consumer<byte[]> output) {
        /** Global or local memory. */
        public MemorySegment memory(Space space) {
            return space == Space.GLOBAL ? global : local;
        }

        /** Wraps an address into the window of global or local memory. */
        public long wrap(Space space, int address) {
            return address & memory(space).byteSize() - Limits.GUARD - 1;
        }
    }
}
