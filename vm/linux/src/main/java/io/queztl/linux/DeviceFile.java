package io.queztl.linux;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A device that is controlled by {@code ioctl(2)}, or an object that such a device created. Any
 * thread may use and close it: the descriptor is closed only when no call is in progress, so a call
 * never reaches another file that reuses the number.
 */
public final class DeviceFile implements AutoCloseable {
    /** What calls answer once it is closed. */
    public static final int EBADF = 9;

    private static final int O_RDWR = 2;
    private static final int O_CLOEXEC = 0x80000;
    private static final int CLOSED = Integer.MIN_VALUE;

    private final int descriptor;

    /** Calls that are at work, plus {@link #CLOSED} once there must be no further ones. */
    private final AtomicInteger users = new AtomicInteger();

    private DeviceFile(int descriptor) {
        this.descriptor = descriptor;
    }

    /**
     * Opens a device for reading and writing.
     *
     * @throws LinuxException when the kernel refuses
     */
    public static DeviceFile open(String path) {
        try (Arena local = Arena.ofConfined()) {
            long name = local.allocateFrom(path).address();
            return new DeviceFile((int) Calls.OPEN.call(name, O_RDWR | O_CLOEXEC));
        }
    }

    /**
     * Makes a request that gives a new descriptor.
     *
     * @param name of the request, for errors
     * @throws LinuxException when the kernel refuses
     */
    public DeviceFile make(String name, long request, long argument) {
        return new DeviceFile(call(name, request, argument));
    }

    /**
     * Makes a request.
     *
     * @param name of the request, for errors
     * @param argument a number or an address
     * @return what the request answers, at least 0
     * @throws LinuxException when the kernel refuses
     */
    public int call(String name, long request, long argument) {
        long result;
        do {
            result = once(request, argument);
        } while (result == -LinuxException.EINTR);
        return (int) LibcFunction.checked(name, result);
    }

    /** Makes a request whose argument is a structure, which must be in native memory. */
    public int call(String name, long request, MemorySegment argument) {
        return call(name, request, argument.address());
    }

    /** Makes a request; returns its answer, or minus errno. A signal ends it. */
    public int once(long request, long argument) {
        try (Use use = use()) {
            return use.once(request, argument);
        }
    }

    /** Keeps the descriptor open for requests that follow each other. */
    public Use use() {
        int before;
        do {
            before = users.get();
            if (before < 0) {
                return new Use(false);
            }
        } while (!users.compareAndSet(before, before + 1));
        return new Use(true);
    }

    /** Requests of one thread, with as little around each as can be. */
    public final class Use implements AutoCloseable {
        private final MemorySegment errno = LibcFunction.errno();
        private final boolean open;

        private Use(boolean open) {
            this.open = open;
        }

        /** As {@link DeviceFile#once}. */
        public int once(long request, long argument) {
            return open
                    ? (int) Calls.IOCTL.once(errno, descriptor, request, argument, 0, 0, 0)
                    : -EBADF;
        }

        @Override
        public void close() {
            if (open && users.decrementAndGet() == CLOSED) {
                LibcFunction.close(descriptor);
            }
        }
    }

    /**
     * Maps the first bytes of it shared, readable and writable, for as long as {@code arena} lives.
     *
     * @throws LinuxException when the kernel refuses
     */
    public MemorySegment map(long bytes, Arena arena) {
        return map(0, bytes, arena);
    }

    /** Maps a part of it, as {@link #map(long, Arena)} does. */
    public MemorySegment map(long offset, long bytes, Arena arena) {
        return Mmap.device(descriptor, offset, bytes, arena);
    }

    /** Fills native memory from a position, in one call; returns whether all of it was read. */
    public boolean read(long position, MemorySegment target) {
        return transfer(Transfers.PREAD, position, target);
    }

    /** Writes native memory at a position, in one call; returns whether all of it was written. */
    public boolean write(long position, MemorySegment source) {
        return transfer(Transfers.PWRITE, position, source);
    }

    private boolean transfer(LibcFunction function, long position, MemorySegment bytes) {
        try (Use use = use()) {
            return use.open
                    && function.result(descriptor, bytes.address(), bytes.byteSize(), position)
                            == bytes.byteSize();
        }
    }

    /** Its number, for a request to another device; valid until this is closed. */
    public int descriptor() {
        return descriptor;
    }

    /** Closes the descriptor, or has the last call do so that is at work; mappings stay. */
    @Override
    public void close() {
        if (users.getAndUpdate(n -> n | CLOSED) == 0) {
            LibcFunction.close(descriptor);
        }
    }

    /** Linked on first use. */
    private static final class Calls {
        static final LibcFunction OPEN = LibcFunction.variadic("open");
        static final LibcFunction IOCTL = LibcFunction.variadic("ioctl");

        private Calls() {}
    }

    /** Linked on first use, which KVM never makes. */
    private static final class Transfers {
        static final LibcFunction PREAD = LibcFunction.ofLong("pread");
        static final LibcFunction PWRITE = LibcFunction.ofLong("pwrite");

        private Transfers() {}
    }
}
