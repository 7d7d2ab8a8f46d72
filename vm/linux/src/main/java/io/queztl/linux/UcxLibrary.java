package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The functions of UCX's {@code libucp} that a stream needs, from its header {@code ucp.h}. All
 * take and return integers or pointers.
 */
final class UcxLibrary {
    /** The version of the interface that this class follows. */
    private static final int MAJOR = 1, MINOR = 10;

    private static final long PARAM_FEATURES = 1, FEATURE_WAKEUP = 1 << 4, FEATURE_STREAM = 1 << 5;

    /** More than any structure of parameters; UCX reads only the fields that the mask names. */
    static final int PARAMETER_BYTES = 512;

    /**
     * UCX reads these when it is loaded. It must leave the JVM's signals and allocator alone, and
     * keep standard output clean. A VM's process may use neither System V's shared memory nor
     * another process's memory. The user's own values win.
     */
    private static final Map<String, String> SETTINGS =
            Map.of(
                    "UCX_HANDLE_ERRORS",
                    "none",
                    "UCX_ERROR_SIGNALS",
                    "",
                    "UCX_DEBUG_SIGNO",
                    "0",
                    "UCX_MEM_EVENTS",
                    "no",
                    "UCX_LOG_FILE",
                    "stderr",
                    "UCX_TLS",
                    "^sysv,cma");

    private static @Nullable UcxLibrary loaded;

    private final SymbolLookup symbols;
    final long context;

    /** A function with up to five arguments. */
    record Function(String name, MethodHandle handle) {
        long call(long a, long b, long c, long d, long e) {
            try {
                return (long) handle.invokeExact(a, b, c, d, e);
            } catch (Throwable t) {
                throw Libc.unexpected(t);
            }
        }

        long call(long a, long b) {
            return call(a, b, 0, 0, 0);
        }

        /** Throws if a result is one of the negative values of {@code ucs_status_t}. */
        void check(int status) throws IOException {
            if (status < 0) {
                throw new IOException("UCX's %s has failed with status %d".formatted(name, status));
            }
        }
    }

    @SuppressWarnings("restricted")
    private UcxLibrary() throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            LibcFunction set = LibcFunction.ofInt("setenv");
            SETTINGS.forEach((name, value) ->
                    set.call(
                            arena.allocateFrom(name).address(),
                            arena.allocateFrom(value).address(),
                            0));
            try {
                symbols = SymbolLookup.libraryLookup("libucp.so.0", Arena.global());
            } catch (IllegalArgumentException e) {
                throw new IOException("UCX is not installed; install the package libucx0", e);
            }
            MemorySegment parameters = arena.allocate(PARAMETER_BYTES, Long.BYTES);
            parameters.set(Libc.LONG, 0, PARAM_FEATURES);
            parameters.set(Libc.LONG, 8, FEATURE_WAKEUP | FEATURE_STREAM);
            MemorySegment result = arena.allocate(Libc.LONG);
            Function init = function("ucp_init_version");
            init.check((byte) init.call(MAJOR, MINOR, parameters.address(), 0, result.address()));
            context = result.get(Libc.LONG, 0);
        }
    }

    /** Returns the library; the first call loads it. */
    static synchronized UcxLibrary get() throws IOException {
        if (loaded == null) {
            loaded = new UcxLibrary();
        }
        return loaded;
    }

    @SuppressWarnings("restricted")
    Function function(String name) throws IOException {
        MemorySegment address =
                symbols.find(name)
                        .orElseThrow(() ->
                                new IOException(
                                        "UCX lacks %s; install version %d.%d or later"
                                                .formatted(name, MAJOR, MINOR)));
        FunctionDescriptor shape =
                FunctionDescriptor.of(
                        Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG);
        return new Function(name, Linker.nativeLinker().downcallHandle(address, shape));
    }
}
