package io.queztl.gpu.opencl;

import io.queztl.gpu.Kernel;
import io.queztl.gpu.Launch;
import io.queztl.gpu.Program;
import io.queztl.gpu.Simulator;
import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.Clang;
import io.queztl.gpu.clang.OpenClCompiler;
import io.queztl.gpu.clang.Source;
import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.NdRange;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The simulator as an OpenCL device; its executables are SPIR-V. */
final class SimulatedDevice implements Device {
    private static final List<String> QUALIFIERS = List.of("const", "restrict", "volatile");

    private final Simulator simulator;
    private final DeviceMemory memory;
    private final long memoryBytes;

    SimulatedDevice(long memoryBytes, int threads) {
        this.memoryBytes = memoryBytes;
        memory = new DeviceMemory(Long.highestOneBit(memoryBytes - 1) << 1);
        simulator = new Simulator(threads);
    }

    @Override
    public int format() {
        return 1;
    }

    @Override
    public DeviceInfo info() {
        return new DeviceInfo(memoryBytes, Clang.EXTENSIONS);
    }

    @Override
    public Build compile(OpenClCompiler clang, Source source) {
        return clang.compile(source);
    }

    @Override
    public Build link(OpenClCompiler clang, List<byte[]> objects, boolean library) {
        return clang.link(objects, library);
    }

    @Override
    public Buffer allocate(long size, long address) {
        long place =
                address == 0
                        ? memory.allocate(size).orElse(0)
                        : memory.allocateAt(address, size) ? address : 0;
        Refusal.require(place != 0, Status.ALLOCATION_FAILURE);
        return new Slice(memory, place, size);
    }

    private record Slice(DeviceMemory memory, long address, long size) implements Buffer {
        @Override
        public void write(long offset, MemorySegment from) {
            memory.slice(address + offset, from.byteSize()).copyFrom(from);
        }

        @Override
        public void read(long offset, MemorySegment to) {
            to.copyFrom(memory.slice(address + offset, to.byteSize()));
        }

        @Override
        public void free() {
            memory.free(address);
        }
    }

    @Override
    public Module load(byte[] code) {
        Program program = null;
        try {
            program = simulator.load(code, memory);
            List<String> strings = program.strings();
            return new Loaded(
                    program,
                    program.kernels().stream().map(kernel -> describe(kernel, strings)).toList());
        } catch (GpuException e) {
            if (program != null) {
                program.close();
            }
            throw new Refusal(Status.BUILD_FAILURE, "error: " + e.getMessage() + "\n");
        }
    }

    private static Function describe(Kernel kernel, List<String> strings) {
        Iterator<String> types = recorded(strings, "kernel_arg_type." + kernel.name() + ".");
        Iterator<String> qualifiers =
                recorded(strings, "kernel_arg_type_qual." + kernel.name() + ".");
        List<Parameter> parameters = new ArrayList<>();
        for (var parameter : kernel.parameters()) {
            int space =
                    switch (parameter.kind()) {
                        case GLOBAL -> Parameter.GLOBAL;
                        case CONSTANT -> Parameter.CONSTANT;
                        case LOCAL -> Parameter.LOCAL;
                        case VALUE -> Parameter.PRIVATE;
                    };
            String words = qualifiers.next();
            int bits =
                    IntStream.range(0, QUALIFIERS.size())
                            .map(i -> words.contains(QUALIFIERS.get(i)) ? 1 << i : 0)
                            .sum();
            parameters.add(
                    new Parameter(space, parameter.bytes(), parameter.name(), types.next(), bits));
        }
        List<Integer> required =
                kernel.requiredLocalSize().isEmpty()
                        ? List.of(0, 0, 0)
                        : kernel.requiredLocalSize();
        return new Function(
                kernel.name(),
                required,
                Limits.GROUP_ITEMS,
                kernel.localBytes(),
                kernel.privateBytes(),
                parameters);
    }

    /** What the translator has recorded for each parameter, followed by empty strings. */
    private static Iterator<String> recorded(List<String> strings, String prefix) {
        String list =
                strings.stream().filter(each -> each.startsWith(prefix)).findFirst().orElse(prefix);
        return Stream.concat(
                        Stream.of(list.substring(prefix.length()).split(",")),
                        Stream.generate(() -> ""))
                .iterator();
    }

    private record Loaded(Program program, List<Function> functions) implements Module {
        @Override
        public Execution launch(int kernel, Range range, List<Binding> arguments) {
            long[] local =
                    range.local()[0] == 0 ? NdRange.chooseLocal(range.global()) : range.local();
            NdRange items = new NdRange(range.offset(), range.global(), local);
            return new Running(
                    program.kernels()
                            .get(kernel)
                            .launch(items, arguments.stream().map(SimulatedDevice::pass).toList()),
                    items.groups());
        }

        @Override
        public void unload() {
            program.close();
        }
    }

    private record Running(Launch launch, long groups) implements Execution {
        @Override
        public long run(long firstGroup) {
            return launch.run(firstGroup);
        }

        @Override
        public void suspend() {
            launch.suspend();
        }

        @Override
        public void stop() {
            launch.stop();
        }

        @Override
        public byte[] takeOutput() {
            return launch.takeOutput();
        }
    }

    private static Argument pass(Binding argument) {
        return switch (argument) {
            case Binding.Pointer(Buffer buffer, long offset) ->
                    new Argument.Buffer(buffer == null ? 0 : buffer.address() + offset);
            case Binding.Local(long bytes) -> new Argument.Local(bytes);
            case Binding.Value(byte[] bytes) -> new Argument.Value(bytes);
        };
    }

    @Override
    public void close() {
        simulator.close();
        memory.close();
    }
}
