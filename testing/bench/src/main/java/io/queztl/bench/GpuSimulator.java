package io.queztl.bench;

import static java.lang.foreign.ValueLayout.JAVA_FLOAT;

import io.queztl.base.QueztlVersion;
import io.queztl.gpu.Kernel;
import io.queztl.gpu.Program;
import io.queztl.gpu.Simulator;
import io.queztl.gpu.clang.Build;
import io.queztl.gpu.clang.BuildOptions;
import io.queztl.gpu.clang.Clang;
import io.queztl.gpu.clang.Source;
import io.queztl.gpu.clang.Toolchain;
import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.NdRange;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;

/** Times kernels on the simulator, in this process, as {@code gpu/run.c} does on other devices. */
final class GpuSimulator {
    private static final long BYTES = 4L * GpuItem.FLOATS;

    private final byte[] spirv;

    /** Compiles the kernels as a VM's process does. */
    GpuSimulator(byte[] text, Path folder) throws IOException {
        Toolchain tools = Toolchain.find(Path.of("/"));
        if (tools == null) {
            throw new IOException(
                    "clang, llvm or llvm-spirv is missing; './dev deps' installs them");
        }
        try (Clang clang =
                new Clang(
                        tools,
                        Files.createTempDirectory(folder, "clang"),
                        Files.createTempDirectory(folder, "cache"),
                        QueztlVersion.TEXT)) {
            Source source =
                    new Source(BuildOptions.parse(""), "/", text, new TreeMap<>(), new TreeSet<>());
            spirv = code(clang.link(List.of(code(clang.compile(source))), false));
        }
    }

    private static byte[] code(Build build) throws IOException {
        if (build.hasFailed()) {
            throw new IOException("cannot compile the kernels: " + build.log());
        }
        return build.code();
    }

    Map<String, GpuItem.Result> run(List<GpuItem> items, int threads, int repeats) {
        Map<String, GpuItem.Result> results = new HashMap<>();
        try (DeviceMemory memory = new DeviceMemory(64 << 20);
                Simulator simulator = new Simulator(threads);
                Program program = simulator.load(spirv, memory)) {
            long in = memory.allocate(BYTES).orElseThrow();
            long out = memory.allocate(BYTES).orElseThrow();
            MemorySegment input = memory.slice(in, BYTES);
            for (int i = 0; i < GpuItem.FLOATS; i++) {
                input.setAtIndex(JAVA_FLOAT, i, (i * 0x9e37_79b1 >>> 22) / 256f);
            }
            for (GpuItem item : items) {
                Kernel kernel =
                        program.kernels().stream()
                                .filter(k -> k.name().equals(item.name()))
                                .findFirst()
                                .orElseThrow();
                byte[] n =
                        ByteBuffer.allocate(4)
                                .order(ByteOrder.LITTLE_ENDIAN)
                                .putInt(item.n())
                                .array();
                List<Argument> arguments =
                        List.of(
                                new Argument.Buffer(out),
                                new Argument.Buffer(in),
                                new Argument.Value(n));
                NdRange range =
                        new NdRange(
                                new long[2],
                                new long[] {item.globalX(), item.globalY()},
                                new long[] {item.localX(), item.localY()});
                Runnable run = () -> kernel.launch(range, arguments).run(0);
                results.put(item.name(), measure(run, memory.slice(out, BYTES), repeats));
            }
        }
        return results;
    }

    private static GpuItem.Result measure(Runnable run, MemorySegment output, int repeats) {
        output.fill((byte) 0);
        run.run();
        double sum = 0;
        for (int i = 0; i < GpuItem.FLOATS; i++) {
            sum += Math.abs((double) output.getAtIndex(JAVA_FLOAT, i)) * (1 + i % 7);
        }
        long wall = Long.MAX_VALUE;
        long cpuBefore = cpuNanos();
        int runs = 0;
        for (long start = System.nanoTime();
                runs < repeats || System.nanoTime() - start < 1e9;
                runs++) {
            long wallBefore = System.nanoTime();
            run.run();
            wall = Math.min(wall, System.nanoTime() - wallBefore);
        }
        return new GpuItem.Result(sum, wall / 1e9, (cpuNanos() - cpuBefore) / 1e9 / runs);
    }

    /** Of all threads but the JVM's compilers and collector. */
    private static long cpuNanos() {
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        return LongStream.of(threads.getAllThreadIds())
                .map(id -> Math.max(0, threads.getThreadCpuTime(id)))
                .sum();
    }
}
