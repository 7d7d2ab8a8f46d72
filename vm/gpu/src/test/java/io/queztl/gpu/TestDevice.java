package io.queztl.gpu;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.spirv.Opcode;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/** A small device with one engine and one buffer, for the kernels of a {@link ModuleWriter}. */
final class TestDevice implements AutoCloseable {
    static final int WINDOW = 1 << 20;
    static final int BUFFER = WINDOW / 2;

    final DeviceMemory memory = new DeviceMemory(WINDOW);
    final Simulator simulator;
    final long address = memory.allocate(BUFFER).orElseThrow();
    final MemorySegment buffer = memory.slice(address, BUFFER);

    TestDevice(Engine engine, int threads) {
        simulator = new Simulator(threads, engine);
    }

    /** The engines that this host can run, the interpreter last. */
    static List<Engine> engines() {
        return Stream.of(Engine.values()).filter(Engine::available).toList();
    }

    static void withEachEngine(Consumer<TestDevice> test) {
        for (Engine engine : engines()) {
            try (TestDevice device = new TestDevice(engine, 2)) {
                test.accept(device);
            } catch (AssertionError e) {
                throw new AssertionError(engine + ": " + e.getMessage(), e);
            }
        }
    }

    Launch launch(Program program, NdRange range) {
        return program.kernels().getFirst().launch(range, List.of(new Argument.Buffer(address)));
    }

    /** Runs a kernel to its end, and returns what it has printed. */
    String run(byte[] module, NdRange range) {
        try (Program program = simulator.load(module, memory)) {
            Launch launch = launch(program, range);
            assertThat(launch.run(0)).isEqualTo(range.groups());
            return new String(launch.takeOutput(), StandardCharsets.ISO_8859_1);
        }
    }

    /** The code of an operation, given the ids of its arguments; returns the id of its result. */
    interface Operation {
        int write(ModuleWriter writer, int[] arguments);
    }

    /**
     * Applies an operation to rows of arguments. Numbers are bits, extended with zeros.
     *
     * @param types the ids of the result's type and of those of the arguments
     */
    long[] map(Function<ModuleWriter, int[]> types, Operation operation, long[][] rows) {
        ModuleWriter writer = new ModuleWriter().kernel();
        int[] ids = types.apply(writer);
        int item = writer.builtIn(ModuleWriter.GLOBAL_ID, 0);
        int[] arguments = new int[ids.length - 1];
        for (int i = 0; i < arguments.length; i++) {
            int place = writer.at(ids[i + 1], writer.scaled(item, 32, 8 + 8 * i));
            arguments[i] = writer.op(Opcode.LOAD, ids[i + 1], place);
        }
        int result = operation.write(writer, arguments);
        writer.statement(Opcode.STORE, writer.at(ids[0], writer.scaled(item, 32, 0)), result);
        for (int row = 0; row < rows.length; row++) {
            buffer.set(JAVA_LONG, 32L * row, 0);
            MemorySegment.copy(rows[row], 0, buffer, JAVA_LONG, 32L * row + 8, rows[row].length);
        }
        run(writer.finish(), NdRange.of(Math.ceilDiv(rows.length, 64) * 64L, 64));
        long[] results = new long[rows.length];
        Arrays.setAll(results, row -> buffer.get(JAVA_LONG, 32L * row));
        return results;
    }

    @Override
    public void close() {
        simulator.close();
        memory.close();
    }
}
