package io.queztl.linux;

import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Confines this process with Landlock, and starts the process that acts for it where the kernel's
 * rules are too coarse ({@code docs/inside/confinement.md}). For x86-64 only.
 */
public final class Broker {
    /**
     * The first ABI of Landlock that governs truncation, and the first that confines all threads at
     * once.
     */
    public static final int LEAST_ABI = 3, ALL_THREADS_ABI = 8;

    private static final int RTLD_NOW_GLOBAL = 0x102, VERSION = 1, ELIBBAD = 80;
    private static final LibcFunction DLSYM = LibcFunction.ofLong("dlsym");

    private final long library;
    private final LibcFunction begin;
    private final LibcFunction restrict;
    private final LibcFunction lookup;
    private final Map<String, Optional<LibcFunction>> substitutes = new ConcurrentHashMap<>();

    /**
     * Starts the broker, which ends with this process. It must be the only one, and precede the
     * {@link SystemCallFilter}.
     *
     * @param log the absolute path of a file that receives a line for each refusal; or empty
     * @throws LinuxException if the host forbids a step
     */
    public Broker(String log) throws IOException {
        try (Arena local = Arena.ofConfined();
                Memfd code = resource("confine.so", local);
                Memfd program = resource("broker", local)) {
            long path = local.allocateFrom(FileCalls.procPath(code.descriptor())).address();
            library = LibcFunction.ofLong("dlopen").once(path, RTLD_NOW_GLOBAL);
            if (library == 0) {
                throw new LinuxException("dlopen", ELIBBAD);
            }
            begin = function("queztl_begin", true, local);
            restrict = function("queztl_restrict", true, local);
            lookup = function("queztl_substitute", false, local);
            function("queztl_start", true, local)
                    .call(
                            "starting the broker",
                            program.descriptor(),
                            local.allocateFrom(log).address());
        }
    }

    /** Returns the version of the kernel's Landlock; 0 if it has none, or is not for x86-64. */
    public static int landlockAbi() {
        if (!System.getProperty("os.arch", "").equals("amd64")) {
            return 0;
        }
        return (int)
                Math.max(
                        0,
                        LibcFunction.systemCall("landlock_create_ruleset", 444, 444)
                                .once(0, 0, VERSION));
    }

    private static Memfd resource(String name, Arena local) throws IOException {
        try (InputStream in = Broker.class.getResourceAsStream(name)) {
            if (in == null) {
                throw new IOException("Queztl's jar lacks the file " + name);
            }
            MemorySegment bytes = local.allocateFrom(ValueLayout.JAVA_BYTE, in.readAllBytes());
            Memfd file = Memfd.create("queztl-" + name, bytes.byteSize());
            LibcFunction.ofLong("write").call(file.descriptor(), bytes.address(), bytes.byteSize());
            return file;
        }
    }

    private LibcFunction function(String name, boolean narrow, Arena local) {
        return LibcFunction.at(
                name, DLSYM.once(library, local.allocateFrom(name).address()), narrow);
    }

    /**
     * Confines all threads for good. The {@link SystemCallFilter} must be installed.
     *
     * @param abi the version of Landlock to use
     * @param anyAttributes leaves modes, times and extended attributes of all files changeable,
     *     which is faster than the broker
     * @return how many threads stay free: before {@link #ALL_THREADS_ABI}, those that block signals
     * @throws LinuxException if the host forbids a step
     */
    public int confine(AccessRules rules, int abi, boolean anyAttributes) {
        boolean atOnce = abi >= ALL_THREADS_ABI;
        try (Arena local = Arena.ofConfined()) {
            MemorySegment bytes = local.allocateFrom(ValueLayout.JAVA_BYTE, rules.encode());
            begin.call("giving the broker its rules", bytes.address(), bytes.byteSize());
            LibcFunction.onRefusal(this);
            ArgumentFilter.installWithBroker(anyAttributes, atOnce);
            return (int)
                    restrict.call("Landlock", bytes.address(), bytes.byteSize(), atOnce ? 1 : 0);
        }
    }

    /** Returns the function that asks the broker in place of one of the C library, or null. */
    @Nullable LibcFunction substitute(String name) {
        return substitutes.computeIfAbsent(name, this::find).orElse(null);
    }

    private Optional<LibcFunction> find(String name) {
        try (Arena local = Arena.ofConfined()) {
            long address = lookup.once(local.allocateFrom(name).address());
            return address == 0
                    ? Optional.empty()
                    : Optional.of(LibcFunction.at(name, address, true));
        }
    }
}
