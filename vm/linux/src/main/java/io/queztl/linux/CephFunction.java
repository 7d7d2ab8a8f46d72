package io.queztl.linux;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The functions of librados and librbd that Queztl calls (librados.h, librbd.h). Each takes
 * integers and pointers, and reports a failure as minus errno. The libraries are loaded by the
 * first call.
 */
enum CephFunction {
    RADOS_BLOCKLIST_ADD,
    RADOS_CONF_GET,
    RADOS_CONF_PARSE_ARGV,
    RADOS_CONF_READ_FILE,
    RADOS_CONF_SET,
    RADOS_CONNECT,
    RADOS_CREATE2,
    RADOS_GETXATTR,
    RADOS_IOCTX_CREATE,
    RADOS_IOCTX_DESTROY,
    RADOS_IOCTX_SET_NAMESPACE,
    RADOS_LIST_LOCKERS,
    RADOS_SET_POOL_FULL_TRY,
    RADOS_SETXATTR,
    RADOS_SHUTDOWN,
    RADOS_WAIT_FOR_LATEST_OSDMAP,
    RBD_AIO_CREATE_COMPLETION,
    RBD_AIO_DISCARD,
    RBD_AIO_FLUSH,
    RBD_AIO_GET_RETURN_VALUE,
    RBD_AIO_READV,
    RBD_AIO_RELEASE,
    RBD_AIO_WRITE_ZEROES,
    RBD_AIO_WRITEV,
    RBD_CLONE3,
    RBD_CLOSE,
    RBD_CREATE4,
    RBD_DIFF_ITERATE2,
    RBD_FLATTEN_WITH_PROGRESS,
    RBD_GET_FEATURES,
    RBD_GET_ID,
    RBD_GET_PARENT,
    RBD_GET_SIZE,
    RBD_IMAGE_OPTIONS_CREATE,
    RBD_IMAGE_OPTIONS_DESTROY,
    RBD_IMAGE_OPTIONS_SET_UINT64,
    RBD_IMAGE_SPEC_LIST_CLEANUP,
    RBD_LINKED_IMAGE_SPEC_CLEANUP,
    RBD_LIST2,
    RBD_LOCK_ACQUIRE,
    RBD_LOCK_BREAK,

    RBD_LOCK_RELEASE,
    RBD_METADATA_GET,
    RBD_METADATA_SET,
    RBD_OPEN,
    RBD_OPEN_READ_ONLY,
    RBD_REMOVE_WITH_PROGRESS,
    RBD_RENAME,
    RBD_RESIZE2,
    RBD_SNAP_CREATE,
    RBD_SNAP_GET_NAMESPACE_TYPE,
    RBD_SNAP_LIST,
    RBD_SNAP_LIST_END,
    RBD_SNAP_REMOVE,
    RBD_SNAP_ROLLBACK_WITH_PROGRESS,
    RBD_SNAP_SPEC_CLEANUP,
    RBD_WATCHERS_LIST,
    RBD_WATCHERS_LIST_CLEANUP;

    static final int ENOENT = 2;
    static final int ERANGE = 34;

    private static final String LIBRARY = "librbd.so.1";
    private static final MethodHandle CALL =
            Libc.handle(
                    FunctionDescriptor.of(
                            JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG,
                            JAVA_LONG));

    private static @Nullable SymbolLookup library; // guarded by the class

    private volatile @Nullable MemorySegment address;

    /**
     * Loads the libraries, and finds all functions.
     *
     * @throws UnsatisfiedLinkError if librbd is missing or too old
     */
    static synchronized void load() {
        if (library != null) {
            return;
        }
        SymbolLookup found;
        try {
            found = SymbolLookup.libraryLookup(LIBRARY, Arena.global());
        } catch (IllegalArgumentException e) {
            throw new UnsatisfiedLinkError("cannot load " + LIBRARY);
        }
        for (CephFunction function : values()) {
            function.address =
                    found.find(function.toString())
                            .orElseThrow(
                                    () -> new UnsatisfiedLinkError(LIBRARY + " lacks " + function));
        }
        library = found;
    }

    /** Returns the address of a C function that calls a static method of the caller's class. */
    static long callback(MethodHandles.Lookup caller, String method, FunctionDescriptor type) {
        try {
            MethodHandle target =
                    caller.findStatic(caller.lookupClass(), method, type.toMethodType());
            return Linker.nativeLinker().upcallStub(target, type, Arena.global()).address();
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns the address of a copy of a string; 0 for null. */
    static long text(Arena arena, @Nullable String text) {
        return text == null ? 0 : arena.allocateFrom(text).address();
    }

    /** Reads the string that a field of a struct points to. */
    static String textAt(MemorySegment struct, long offset) {
        long pointer = struct.get(JAVA_LONG, offset);
        return pointer == 0
                ? ""
                : MemorySegment.ofAddress(pointer).reinterpret(Long.MAX_VALUE).getString(0);
    }

    /**
     * Calls the function.
     *
     * @throws LinuxException if it fails
     */
    int call(long... arguments) {
        return (int) LibcFunction.checked(toString(), result(arguments));
    }

    /** Returns what the function returns as an {@code int}. */
    int result(long... a) {
        if (a.length > 6) {
            return resultOfMany(a);
        }
        return (int) invoke(at(a, 0), at(a, 1), at(a, 2), at(a, 3), at(a, 4), at(a, 5));
    }

    private int resultOfMany(long[] arguments) {
        MemoryLayout[] layouts = new MemoryLayout[arguments.length];
        Arrays.fill(layouts, JAVA_LONG);
        MethodHandle call =
                Libc.handle(FunctionDescriptor.of(JAVA_INT, layouts))
                        .asSpreader(long[].class, arguments.length);
        try {
            return (int) call.invokeExact(address, arguments);
        } catch (Throwable t) {
            throw Libc.unexpected(t);
        }
    }

    /** Returns the whole result register. */
    long invoke(long a, long b, long c, long d, long e, long f) {
        try {
            return (long) CALL.invokeExact(address, a, b, c, d, e, f);
        } catch (Throwable t) {
            throw Libc.unexpected(t);
        }
    }

    private static long at(long[] arguments, int index) {
        return index < arguments.length ? arguments[index] : 0;
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
