package io.queztl.gpu.opencl;

import static io.queztl.gpu.opencl.HostCalls.array;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.gpu.clang.BuildOptions;
import io.queztl.gpu.opencl.Device.Binding;
import io.queztl.gpu.opencl.Device.Function;
import io.queztl.gpu.opencl.Device.Parameter;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.stream.Collectors;

/** A program that the host's OpenCL driver has built. */
final class HostModule implements Device.Module {
    private static final int BUILD_LOG = 0x1183, FUNCTION_NAME = 0x1190, ARGUMENTS = 0x1191;
    private static final int ADDRESS_SPACE = 0x1196,
            ACCESS = 0x1197,
            TYPE_NAME = 0x1198,
            QUALIFIERS = 0x1199,
            NAME = 0x119a,
            ACCESS_NONE = 0x11a3;
    private static final int GROUP_SIZE = 0x11b0,
            REQUIRED_SIZE = 0x11b1,
            LOCAL_BYTES = 0x11b2,
            PRIVATE_BYTES = 0x11b4;
    private static final int REGION = 0x1220;

    private final HostCalls calls;
    private final long device;

    /** Releases what the driver has made, newest first. */
    private final Deque<Runnable> releases = new ArrayDeque<>();

    private final long queue;
    private final long[] kernels;
    private final List<Function> functions;

    HostModule(HostCalls calls, long context, long device, List<String> units) {
        this.calls = calls;
        this.device = device;
        try (Arena local = Arena.ofConfined()) {
            queue =
                    keep(
                            calls.create("clCreateCommandQueue", context, device, 0),
                            "clReleaseCommandQueue");
            kernels = calls.list("clCreateKernelsInProgram", build(context, units, local));
            for (long kernel : kernels) {
                keep(kernel, "clReleaseKernel");
            }
            functions = Arrays.stream(kernels).mapToObj(this::describe).toList();
        } catch (RuntimeException e) {
            unload();
            throw e;
        }
    }

    private long keep(long object, String release) {
        releases.push(() -> calls.library().call(release, object));
        return object;
    }

    private long build(long context, List<String> units, Arena local) {
        long[] programs = new long[units.size()];
        for (int i = 0; i < programs.length; i++) {
            String unit = units.get(i);
            programs[i] =
                    keep(
                            calls.create(
                                    "clCreateProgramWithSource",
                                    context,
                                    1,
                                    array(local, local.allocateFrom(unit).address()),
                                    0),
                            "clReleaseProgram");
            long options = local.allocateFrom(options(unit)).address();
            if ((int)
                            calls.library()
                                    .call(
                                            programs.length == 1
                                                    ? "clBuildProgram"
                                                    : "clCompileProgram",
                                            programs[i],
                                            0,
                                            0,
                                            options)
                    != 0) {
                throw new Refusal(
                        Status.BUILD_FAILURE,
                        calls.text("clGetProgramBuildInfo", programs[i], device, BUILD_LOG));
            }
        }
        if (programs.length == 1) {
            return programs[0];
        }
        MemorySegment error = local.allocate(JAVA_INT);
        long linked =
                calls.library()
                        .call(
                                "clLinkProgram",
                                context,
                                0,
                                0,
                                0,
                                programs.length,
                                array(local, programs),
                                0,
                                0,
                                error.address());
        if (linked != 0) {
            keep(linked, "clReleaseProgram");
        }
        if (error.get(JAVA_INT, 0) != 0) {
            throw new Refusal(
                    Status.BUILD_FAILURE, "error: the host's driver cannot link the program\n");
        }
        return linked;
    }

    /** The first line comes from the guest, too. */
    private static String options(String unit) {
        String line = unit.lines().findFirst().orElse("").replaceFirst("//", "");
        try {
            return BuildOptions.parse(line).flags().stream()
                    .filter(flag -> flag.startsWith("-cl-"))
                    .collect(Collectors.joining(" ", "-cl-kernel-arg-info ", ""));
        } catch (IllegalArgumentException e) {
            throw new Refusal(Status.INVALID_BINARY, "error: the binary is damaged\n");
        }
    }

    private Function describe(long kernel) {
        List<Parameter> parameters = new ArrayList<>();
        for (int i = 0; i < calls.number("clGetKernelInfo", kernel, ARGUMENTS); i++) {
            parameters.add(parameter(kernel, i));
        }
        String query = "clGetKernelWorkGroupInfo";
        ByteBuffer required =
                Message.buffer(3 * Long.BYTES)
                        .put(calls.query(query, kernel, device, REQUIRED_SIZE));
        return new Function(
                calls.text("clGetKernelInfo", kernel, FUNCTION_NAME),
                List.of(required.getInt(0), required.getInt(8), required.getInt(16)),
                (int) calls.number(query, kernel, device, GROUP_SIZE),
                calls.number(query, kernel, device, LOCAL_BYTES),
                calls.number(query, kernel, device, PRIVATE_BYTES),
                parameters);
    }

    private Parameter parameter(long kernel, int index) {
        String query = "clGetKernelArgInfo";
        String type = calls.text(query, kernel, index, TYPE_NAME);
        // The driver would take the guest's bytes for the address of one of its objects.
        if (type.equals("sampler_t") || calls.number(query, kernel, index, ACCESS) != ACCESS_NONE) {
            throw new Refusal(
                    Status.BUILD_FAILURE, "error: the device has no images and samplers\n");
        }
        return new Parameter(
                (int) calls.number(query, kernel, index, ADDRESS_SPACE),
                0,
                calls.text(query, kernel, index, NAME),
                type,
                (int) calls.number(query, kernel, index, QUALIFIERS));
    }

    @Override
    public List<Function> functions() {
        return functions;
    }

    /** A driver can neither suspend nor stop a kernel. */
    @Override
    public Device.Execution launch(int kernel, Device.Range range, List<Binding> arguments) {
        return _ -> {
            execute(kernels[kernel], range, arguments);
            return 1;
        };
    }

    private void execute(long kernel, Device.Range range, List<Binding> arguments) {
        List<Long> parts = new ArrayList<>();
        try (Arena local = Arena.ofConfined()) {
            for (int i = 0; i < arguments.size(); i++) {
                switch (arguments.get(i)) {
                    case Binding.Local(long bytes) -> {
                        Refusal.require(bytes > 0 && bytes <= 1 << 20, Status.OUT_OF_RESOURCES);
                        calls.run("clSetKernelArg", kernel, i, bytes, 0);
                    }
                    case Binding.Value(byte[] bytes) ->
                            calls.run(
                                    "clSetKernelArg",
                                    kernel,
                                    i,
                                    bytes.length,
                                    local.allocateFrom(JAVA_BYTE, bytes).address());
                    case Binding.Pointer(Device.Buffer buffer, long offset) -> {
                        long object =
                                buffer instanceof HostDevice.HostBuffer own ? own.object() : 0;
                        if (buffer != null && offset != 0) {
                            object =
                                    calls.create(
                                            "clCreateSubBuffer",
                                            object,
                                            0,
                                            REGION,
                                            array(local, offset, buffer.size() - offset));
                            parts.add(object);
                        }
                        calls.run("clSetKernelArg", kernel, i, Long.BYTES, array(local, object));
                    }
                }
            }
            calls.run(
                    "clEnqueueNDRangeKernel",
                    queue,
                    kernel,
                    range.global().length,
                    array(local, range.offset()),
                    array(local, range.global()),
                    range.local()[0] == 0 ? 0 : array(local, range.local()));
            calls.run("clFinish", queue);
        } finally {
            parts.forEach(part -> calls.library().call("clReleaseMemObject", part));
        }
    }

    @Override
    public void unload() {
        while (!releases.isEmpty()) {
            releases.pop().run();
        }
    }
}
