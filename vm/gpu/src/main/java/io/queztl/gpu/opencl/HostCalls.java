package io.queztl.gpu.opencl;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.OpenClLibrary;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.stream.LongStream;

/** The three kinds of functions of the host's OpenCL; an error code becomes a {@link Refusal}. */
record HostCalls(OpenClLibrary library) {
    /** Calls one that returns an error code. */
    void run(String function, long... arguments) {
        check(function, (int) library.call(function, arguments));
    }

    /** Calls one that returns an object, and takes the place for an error code after these. */
    long create(String function, long... arguments) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment error = local.allocate(JAVA_INT);
            long object = library.call(function, join(arguments, error.address()));
            check(function, error.get(JAVA_INT, 0));
            return object;
        }
    }

    /**
     * Calls one of {@code clGet…Info}, which takes a size, a place and a place for the size after
     * these.
     */
    byte[] query(String function, long... arguments) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment size = local.allocate(JAVA_LONG);
            run(function, join(arguments, 0, 0, size.address()));
            MemorySegment value = local.allocate(size.get(JAVA_LONG, 0), Long.BYTES);
            if (value.byteSize() > 0) {
                run(function, join(arguments, value.byteSize(), value.address(), 0));
            }
            return value.toArray(JAVA_BYTE);
        }
    }

    long number(String function, long... arguments) {
        return Message.buffer(Long.BYTES).put(query(function, arguments)).getLong(0);
    }

    String text(String function, long... arguments) {
        return new String(query(function, arguments), StandardCharsets.UTF_8).replace("\0", "");
    }

    /**
     * Calls one that takes a count, an array and a place for the count after these; none on
     * failure.
     */
    long[] list(String function, long... arguments) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment count = local.allocate(JAVA_INT);
            if ((int) library.call(function, join(arguments, 0, 0, count.address())) != 0
                    || count.get(JAVA_INT, 0) == 0) {
                return new long[0];
            }
            MemorySegment objects = local.allocate(JAVA_LONG, count.get(JAVA_INT, 0));
            run(function, join(arguments, count.get(JAVA_INT, 0), objects.address(), 0));
            return objects.toArray(JAVA_LONG);
        }
    }

    /** Returns the address of an array of words. */
    static long array(Arena arena, long... words) {
        return arena.allocateFrom(JAVA_LONG, words).address();
    }

    private static long[] join(long[] first, long... more) {
        return LongStream.concat(LongStream.of(first), LongStream.of(more)).toArray();
    }

    private static void check(String function, int status) {
        if (status != Status.SUCCESS) {
            throw new Refusal(
                    status, "the host's %s has failed with error %d".formatted(function, status));
        }
    }
}
