package io.queztl.linux;

import java.lang.foreign.Arena;

/**
 * Memory backed by an anonymous file ({@code memfd_create(2)}): its descriptor can be passed on,
 * and its holes can be distinguished from written data.
 */
public final class Memfd implements AutoCloseable {
    private static final int CLOEXEC = 1;
    private static final LibcFunction MEMFD_CREATE =
            LibcFunction.systemCall("memfd_create", 319, 279);
    private static final LibcFunction FTRUNCATE = LibcFunction.ofInt("ftruncate");

    private final int descriptor;
    private boolean closed;

    private Memfd(int descriptor) {
        this.descriptor = descriptor;
    }

    /**
     * Makes one of {@code bytes} zero bytes.
     *
     * @param name what {@code /proc/self/maps} shows
     * @throws LinuxException when the kernel refuses
     */
    public static Memfd create(String name, long bytes) {
        try (Arena local = Arena.ofConfined()) {
            long text = local.allocateFrom(name).address();
            Memfd file = new Memfd((int) MEMFD_CREATE.call(text, CLOEXEC));
            try {
                FTRUNCATE.call(file.descriptor, bytes);
                return file;
            } catch (LinuxException e) {
                file.close();
                throw e;
            }
        }
    }

    /** The descriptor, valid until it is closed. */
    public int descriptor() {
        return descriptor;
    }

    /**
     * Opens this file for reads and writes that bypass its mappings. The result stays open when
     * this object is closed.
     *
     * @throws LinuxException when the kernel refuses
     */
    public synchronized HostFile open() {
        return HostFile.adopt(FileCalls.duplicate(descriptor));
    }

    /** Closes the descriptor; mappings stay. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            LibcFunction.close(descriptor);
        }
    }
}
