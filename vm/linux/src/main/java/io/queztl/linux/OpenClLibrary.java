package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.util.Arrays;

/**
 * The host's OpenCL ICD loader. All of OpenCL's parameters are integers or pointers, each of which
 * takes one register or one word of the stack, so one shape of call serves all functions.
 */
public final class OpenClLibrary {
    private static final String NAME = "libOpenCL.so.1";
    private static final int MAX_ARGUMENTS = 9;

    private final SymbolLookup symbols;
    private final MethodHandle call;

    /**
     * Loads the library for good.
     *
     * @throws IOException if the host lacks it
     */
    @SuppressWarnings("restricted")
    public OpenClLibrary() throws IOException {
        try {
            symbols = SymbolLookup.libraryLookup(NAME, Arena.global());
        } catch (IllegalArgumentException e) {
            throw new IOException(
                    "the host has no %s; install its GPU's OpenCL driver".formatted(NAME), e);
        }
        MemoryLayout[] parameters = new MemoryLayout[MAX_ARGUMENTS];
        Arrays.fill(parameters, JAVA_LONG);
        call =
                Linker.nativeLinker()
                        .downcallHandle(FunctionDescriptor.of(JAVA_LONG, parameters))
                        .asSpreader(long[].class, MAX_ARGUMENTS);
    }

    /**
     * Calls a function. Pointers are addresses, whose memory the caller keeps alive.
     *
     * @return an object, or in the low 32 bits an error code
     */
    public long call(String function, long... arguments) {
        try {
            return (long)
                    call.invokeExact(
                            symbols.findOrThrow(function), Arrays.copyOf(arguments, MAX_ARGUMENTS));
        } catch (Throwable t) {
            throw Libc.unexpected(t);
        }
    }
}
