package io.queztl.gpu.opencl;

import static io.queztl.gpu.opencl.HostCalls.array;

import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.Clang;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Source;
import io.queztl.linux.OpenClLibrary;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A GPU of the host, through its OpenCL driver. Not every driver takes SPIR-V, so this device's
 * objects and executables are text: the sources after the confined clang has preprocessed them,
 * separated by NULs. The driver compiles them when the program is loaded.
 */
final class HostDevice implements Device {
    private static final long TYPE_CPU = 2, TYPE_GPU = 4, TYPE_ALL = 0xffff_ffffL;
    private static final int DEVICE_TYPE = 0x1000, GLOBAL_MEM_SIZE = 0x101f, EXTENSIONS = 0x1030;
    private static final int PIECE = 1 << 20;

    /**
     * What could make the driver's compiler, which is not confined, read a file of the host: a
     * directive, the ways to disguise one, and assembly.
     */
    private static final Pattern UNSAFE =
            Pattern.compile(
                    "(?m)^[^\"\\n#]*+#(?!pragma (OPENCL|unroll|nounroll))|%:|\\?\\?|/\\*|\\\\\\s|\\r|\\b(_*asm_*|_Pragma|__pragma)\\b");

    private final HostCalls calls;
    private final long device;
    private final long context;
    private final long transfers;
    private final long memoryBytes;

    private HostDevice(HostCalls calls, long device, long memoryBytes) {
        this.calls = calls;
        this.device = device;
        this.memoryBytes =
                Math.min(memoryBytes, calls.number("clGetDeviceInfo", device, GLOBAL_MEM_SIZE));
        try (Arena local = Arena.ofConfined()) {
            context = calls.create("clCreateContext", 0, 1, array(local, device), 0, 0);
        }
        transfers = calls.create("clCreateCommandQueue", context, device, 0);
    }

    /** Opens the host's first GPU. */
    static HostDevice open(long memoryBytes, boolean allowCpu) throws IOException {
        HostCalls calls = new HostCalls(new OpenClLibrary());
        boolean sawCpu = false;
        try {
            for (long platform : calls.list("clGetPlatformIDs")) {
                for (long device : calls.list("clGetDeviceIDs", platform, TYPE_ALL)) {
                    long type = calls.number("clGetDeviceInfo", device, DEVICE_TYPE);
                    boolean cpu = (type & TYPE_CPU) != 0;
                    if (cpu ? allowCpu : (type & TYPE_GPU) != 0) {
                        return new HostDevice(calls, device, memoryBytes);
                    }
                    sawCpu |= cpu;
                }
            }
        } catch (Refusal e) {
            throw new IOException(e.getMessage(), e);
        }
        throw new IOException(
                sawCpu
                        ? "the host's OpenCL has only CPU devices, whose kernels could reach the host's memory; use --gpu without '=host'"
                        : "the host's OpenCL has no GPU; install its driver, or use --gpu without '=host'");
    }

    @Override
    public int format() {
        return 2;
    }

    @Override
    public DeviceInfo info() {
        List<String> own = List.of(calls.text("clGetDeviceInfo", device, EXTENSIONS).split(" "));
        return new DeviceInfo(memoryBytes, Clang.EXTENSIONS.stream().filter(own::contains).toList())
                .describing(name -> calls.query("clGetDeviceInfo", device, name));
    }

    /** The text begins with a comment that has the options which the driver must get, too. */
    @Override
    public Build compile(OpenClCompiler clang, Source source) {
        Build text = clang.preprocess(source);
        if (text.code().length == 0) {
            return text;
        }
        List<String> flags =
                source.options().flags().stream().filter(flag -> flag.startsWith("-cl-")).toList();
        return Build.of(
                text.log(),
                join(
                        List.of(
                                ("//" + String.join(" ", flags)).getBytes(StandardCharsets.UTF_8),
                                text.code()),
                        '\n'));
    }

    @Override
    public Build link(OpenClCompiler clang, List<byte[]> objects, boolean library) {
        return Build.of("", join(objects, '\0'));
    }

    private static byte[] join(List<byte[]> parts, char end) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            all.writeBytes(part);
            all.write(end);
        }
        return all.toByteArray();
    }

    @Override
    public Module load(byte[] code) {
        List<String> units =
                Stream.of(new String(code, StandardCharsets.UTF_8).split("\0"))
                        .filter(unit -> !unit.isEmpty())
                        .toList();
        for (String unit : units) {
            Matcher unsafe = UNSAFE.matcher(unit);
            if (unsafe.find()) {
                throw new Refusal(
                        Status.BUILD_FAILURE,
                        "error: a program for the host's GPU cannot contain '%s'\n"
                                .formatted(unsafe.group()));
            }
        }
        return new HostModule(calls, context, device, units);
    }

    @Override
    public Buffer allocate(long size, long address) {
        HostBuffer buffer =
                new HostBuffer(
                        calls,
                        transfers,
                        calls.create("clCreateBuffer", context, 0, size, 0),
                        size);
        // It may hold what another user of the GPU has left.
        try (Arena local = Arena.ofConfined()) {
            calls.run(
                    "clEnqueueFillBuffer",
                    transfers,
                    buffer.object,
                    array(local, 0),
                    1,
                    0,
                    size,
                    0,
                    0,
                    0);
            calls.run("clFinish", transfers);
        } catch (Refusal e) {
            buffer.free();
            throw e;
        }
        return buffer;
    }

    record HostBuffer(HostCalls calls, long queue, long object, long size) implements Buffer {
        @Override
        public long address() {
            return 0;
        }

        @Override
        public void write(long offset, MemorySegment from) {
            inPieces(
                    from,
                    (part, own, at) ->
                            calls.run(
                                    "clEnqueueWriteBuffer",
                                    queue,
                                    object,
                                    1,
                                    offset + at,
                                    own.byteSize(),
                                    own.copyFrom(part).address()));
        }

        @Override
        public void read(long offset, MemorySegment to) {
            inPieces(
                    to,
                    (part, own, at) -> {
                        calls.run(
                                "clEnqueueReadBuffer",
                                queue,
                                object,
                                1,
                                offset + at,
                                own.byteSize(),
                                own.address());
                        part.copyFrom(own);
                    });
        }

        private interface Step {
            void run(MemorySegment part, MemorySegment own, long at);
        }

        /** The driver needs native memory, and should not see the guest's. */
        private static void inPieces(MemorySegment all, Step step) {
            try (Arena local = Arena.ofConfined()) {
                MemorySegment own = local.allocate(Math.min(PIECE, all.byteSize()));
                for (long at = 0; at < all.byteSize(); at += PIECE) {
                    long size = Math.min(PIECE, all.byteSize() - at);
                    step.run(all.asSlice(at, size), own.asSlice(0, size), at);
                }
            }
        }

        @Override
        public void free() {
            calls.library().call("clReleaseMemObject", object);
        }
    }

    @Override
    public void close() {
        calls.library().call("clReleaseCommandQueue", transfers);
        calls.library().call("clReleaseContext", context);
    }
}
