package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;

/**
 * Readable, writable and executable memory for machine code that can be called as a C function of
 * one pointer: what the software CPU makes of guest code on hosts of the same kind, and tests that
 * take the host CPU as the oracle.
 */
public final class NativeCode {
    /** Takes the address of the function first. */
    private static final MethodHandle CALL = Libc.handle(FunctionDescriptor.ofVoid(Libc.LONG));

    private final MemorySegment code;

    /**
     * Maps memory, which stays mapped as long as it is referenced.
     *
     * @param bytes capacity for code; the kernel allocates only the pages that are used
     * @throws LinuxException when the kernel refuses, as hardened systems do
     */
    public NativeCode(long bytes) {
        int protection = Mmap.PROT_READ | Mmap.PROT_WRITE | Mmap.PROT_EXEC;
        code = Mmap.anonymous(bytes, protection, Arena.ofAuto());
    }

    /** Where a function of the C library is, for code that calls it. */
    public static long address(String function) {
        return Linker.nativeLinker().defaultLookup().findOrThrow(function).address();
    }

    /** The memory that holds the code. */
    public MemorySegment code() {
        return code;
    }

    /** Calls the code at offset 0 with {@code argument} in {@code rdi}. */
    public void call(MemorySegment argument) {
        call(argument.address());
    }

    /** Calls the code at offset 0 with {@code argument} in {@code rdi}. */
    public void call(long argument) {
        try {
            CALL.invokeExact(code, argument);
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }
}
