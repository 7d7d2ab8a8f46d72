package io.queztl.linux;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/** The library {@code confine.so} from the jar, for x86-64 only. A process loads it once. */
final class ConfineLibrary {
    private static final int RTLD_NOW_GLOBAL = 0x102, ELIBBAD = 80;
    private static final LibcFunction DLSYM = LibcFunction.ofLong("dlsym");

    private static long loaded; // guarded by the class

    private final long handle;

    /**
     * Loads it if necessary.
     *
     * @throws LinuxException if the host forbids that
     */
    ConfineLibrary() throws IOException {
        handle = load();
    }

    private static synchronized long load() throws IOException {
        if (loaded == 0) {
            try (Arena local = Arena.ofConfined();
                    Memfd code = resource("confine.so", local)) {
                long path = local.allocateFrom(path(code)).address();
                loaded = LibcFunction.ofLong("dlopen").once(path, RTLD_NOW_GLOBAL);
            }
            if (loaded == 0) {
                throw new LinuxException("dlopen", ELIBBAD);
            }
        }
        return loaded;
    }

    /** {@link FileCalls} would link all its functions for this, at every start. */
    static String path(Memfd file) {
        return "/proc/self/fd/" + file.descriptor();
    }

    /** Copies a file of this package from the jar into memory. */
    static Memfd resource(String name, Arena local) throws IOException {
        try (InputStream in = ConfineLibrary.class.getResourceAsStream(name)) {
            if (in == null) {
                throw new IOException("Queztl's jar lacks the file " + name);
            }
            MemorySegment bytes = local.allocateFrom(ValueLayout.JAVA_BYTE, in.readAllBytes());
            Memfd file = Memfd.create("queztl-" + name, bytes.byteSize());
            LibcFunction.ofLong("write").call(file.descriptor(), bytes.address(), bytes.byteSize());
            return file;
        }
    }

    /**
     * Returns one of its functions.
     *
     * @param narrow whether that returns 32 bits
     */
    LibcFunction function(String name, boolean narrow, Arena local) {
        return LibcFunction.at(
                name, DLSYM.once(handle, local.allocateFrom(name).address()), narrow);
    }
}
