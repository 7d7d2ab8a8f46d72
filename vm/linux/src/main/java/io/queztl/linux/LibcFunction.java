package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import org.jspecify.annotations.Nullable;

/**
 * A function of the C library that takes at most six integers and pointers, returns one, and says
 * by -1 and errno that it has failed.
 *
 * <p>All of them have one shape: so many arguments come in registers, and who takes fewer or
 * narrower ones does not see the rest. Each other shape of a call costs a start of the JVM some 15
 * ms; functions with variable arguments have one of their own, except on x86-64.
 *
 * <p>Pointers are given as addresses. The caller sees to it that the memory lives as long as the
 * call.
 *
 * @param name what errors are reported by
 * @param narrow whether it returns 32 bits
 * @param number of the system call if the handle is {@code syscall(2)}, else {@link #NO_NUMBER}
 */
record LibcFunction(String name, MethodHandle handle, boolean narrow, int number) {
    private static final int NO_NUMBER = -1;
    private static final int EPERM = 1, EINTR = 4, EACCES = 13;
    private static final FunctionDescriptor SHAPE =
            FunctionDescriptor.of(
                    Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG, Libc.LONG);

    private static final ThreadLocal<MemorySegment> ERRNO =
            ThreadLocal.withInitial(() -> Libc.capture(Arena.ofAuto()));

    private static final LibcFunction CLOSE = ofInt("close");

    private static volatile @Nullable Broker broker;

    /** Passes the calls that the kernel refuses to a broker from now on. */
    static void onRefusal(Broker started) {
        broker = started;
    }

    /** One of another library, by its address. */
    static LibcFunction at(String name, long address, boolean narrow) {
        return new LibcFunction(name, Libc.withErrno(address, SHAPE), narrow, NO_NUMBER);
    }

    /** Closes a descriptor: in any case, so that a second try could hit another's. */
    static void close(int descriptor) {
        CLOSE.once(descriptor);
    }

    /** One that returns an {@code int}. */
    static LibcFunction ofInt(String name) {
        return new LibcFunction(name, Libc.withErrno(name, SHAPE), true, NO_NUMBER);
    }

    /** One that returns a {@code long}, a size or a pointer. */
    static LibcFunction ofLong(String name) {
        return new LibcFunction(name, Libc.withErrno(name, SHAPE), false, NO_NUMBER);
    }

    /** One with variable arguments that returns an {@code int}, such as {@code ioctl}. */
    static LibcFunction variadic(String name) {
        if (System.getProperty("os.arch", "").equals("amd64")) {
            // Integers are passed alike there, and another shape would slow every start.
            return ofInt(name);
        }
        MethodHandle handle = Libc.withErrno(name, SHAPE, Linker.Option.firstVariadicArg(1));
        return new LibcFunction(name, handle, true, NO_NUMBER);
    }

    /**
     * A system call of at most five arguments for which older C libraries have no function. It is
     * made by its number through {@code syscall(2)}, which takes its arguments in the same
     * registers as any other function on these architectures.
     *
     * @param x64 its number on x86-64
     * @param generic its number in {@code asm-generic/unistd.h}, which newer architectures use
     */
    static LibcFunction systemCall(String name, int x64, int generic) {
        return switch (System.getProperty("os.arch", "")) {
            case "amd64" -> new LibcFunction(name, Libc.withErrno("syscall", SHAPE), false, x64);
            case "aarch64", "riscv64", "loongarch64" ->
                    new LibcFunction(name, Libc.withErrno("syscall", SHAPE), false, generic);
            default -> ofInt(name);
        };
    }

    /**
     * Calls it, again if a signal came between.
     *
     * @throws LinuxException if it fails
     */
    long call(long... arguments) {
        return checked(name, result(arguments));
    }

    /** Calls the function and reports a failure under another name, such as a request's. */
    long call(String reported, long... arguments) {
        return checked(reported, result(arguments));
    }

    /** What it returns, or minus errno if it fails; called again if a signal came between. */
    long result(long... arguments) {
        long result;
        do {
            result = once(arguments);
        } while (result == -EINTR);
        return result;
    }

    /** What it returns, or minus errno if it fails. */
    long once(long... a) {
        long result = direct(a);
        if ((result == -EACCES || result == -EPERM)
                && broker instanceof Broker other
                && other.substitute(name) instanceof LibcFunction substitute) {
            return substitute.direct(a);
        }
        return result;
    }

    private long direct(long[] a) {
        return once(errno(), at(a, 0), at(a, 1), at(a, 2), at(a, 3), at(a, 4), at(a, 5));
    }

    /** Where the present thread's calls leave errno, for {@link #once} with it. */
    static MemorySegment errno() {
        return ERRNO.get();
    }

    /**
     * Calls the function once, for hot paths where the cost of looking up errno's segment matters.
     */
    long once(MemorySegment errno, long a, long b, long c, long d, long e, long f) {
        long raw;
        try {
            raw =
                    number == NO_NUMBER
                            ? (long) handle.invokeExact(errno, a, b, c, d, e, f)
                            : (long) handle.invokeExact(errno, (long) number, a, b, c, d, e);
        } catch (Throwable t) {
            throw Libc.unexpected(t);
        }
        long result = narrow ? (int) raw : raw;
        return result == -1 ? -Libc.errno(errno) : result;
    }

    private static long at(long[] arguments, int index) {
        return index < arguments.length ? arguments[index] : 0;
    }

    /**
     * The result of a call.
     *
     * @throws LinuxException if it is minus an errno
     */
    static long checked(String name, long result) {
        if (result < 0) {
            throw new LinuxException(name, (int) -result);
        }
        return result;
    }
}
