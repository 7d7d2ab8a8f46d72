package io.queztl.gpu;

import static io.queztl.gpu.spirv.Opcode.*;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.spirv.Opcode;
import io.queztl.limits.SecondCase;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Damaged modules, wild addresses and endless loops: each is refused or runs until it is stopped.
 * An access outside the device's memory would end the process, or change the memory of a bystander.
 */
class HostileKernelTest {
    @Test
    @SecondCase
    void fuzzedKernels_areRefusedOrConfined() {
        long first = Seeds.seed("HostileKernelTest");
        int count = Integer.getInteger("queztl.gpu.kernels", Seeds.all() ? 10_000 : 120);
        List<TestDevice> devices = new ArrayList<>();
        List<DeviceMemory> bystanders = new ArrayList<>();
        for (Engine engine : TestDevice.engines()) {
            devices.add(new TestDevice(engine, 2));
            bystanders.add(new DeviceMemory(TestDevice.WINDOW));
        }
        int refused = 0;
        for (long seed = first; seed < first + count; seed++) {
            Random random = new Random(seed * 0x9e37_79b9_7f4a_7c15L);
            TestDevice device = devices.get(random.nextInt(devices.size()));
            RandomKernel kernel = new RandomKernel(seed, true);
            byte[] input = new byte[RandomKernel.INPUT_BYTES];
            random.nextBytes(input);
            device.buffer.copyFrom(MemorySegment.ofArray(input));
            try {
                runBriefly(device, damage(kernel.module, random), kernel.range);
            } catch (GpuException e) {
                refused++;
            } catch (RuntimeException | StackOverflowError e) {
                throw new AssertionError("-Dqueztl.seed=" + seed, e);
            }
            assertThat(device.memory.used()).isEqualTo(TestDevice.BUFFER);
        }
        assertThat(refused).isBetween(1, count - 1);
        for (DeviceMemory memory : bystanders) {
            byte[] zeros = new byte[(int) memory.window().byteSize()];
            assertThat(memory.window().mismatch(MemorySegment.ofArray(zeros))).isEqualTo(-1);
            memory.close();
        }
        devices.forEach(TestDevice::close);
    }

    private static void runBriefly(TestDevice device, byte[] module, NdRange range) {
        try (Program program = device.simulator.load(module, device.memory)) {
            if (!program.kernels().isEmpty()) {
                Launch launch = device.launch(program, range);
                CompletableFuture.delayedExecutor(3, TimeUnit.MILLISECONDS).execute(launch::stop);
                launch.run(0);
            }
        }
    }

    /** Changes a few instructions, mostly so that they stay plausible. */
    private static byte[] damage(byte[] module, Random random) {
        ByteBuffer bytes = ByteBuffer.wrap(module).order(ByteOrder.LITTLE_ENDIAN);
        List<Integer> starts = new ArrayList<>();
        for (int at = 20; at < module.length; at += 4 * (bytes.getInt(at) >>> 16)) {
            starts.add(at);
        }
        for (int i = random.nextInt(3); i > 0; i--) {
            int start = starts.get(random.nextInt(starts.size()));
            int other = starts.get(random.nextInt(starts.size()));
            int words = bytes.getInt(start) >>> 16;
            int at = Math.min(start + 4 * random.nextInt(Math.max(words, 1)), module.length - 4);
            switch (random.nextInt(6)) {
                case 0 -> bytes.putInt(at, random.nextInt() >> random.nextInt(32));
                case 1 -> bytes.putInt(at, bytes.getInt(at) + random.nextInt(-3, 4));
                case 2 ->
                        bytes.putInt(
                                at, bytes.getInt(Math.min(other + at - start, module.length - 4)));
                case 3 ->
                        bytes.putShort(
                                start, (short) values()[random.nextInt(values().length)].number);
                default -> retarget(bytes, starts, random);
            }
        }
        return random.nextInt(50) == 0
                ? Arrays.copyOf(module, random.nextInt(module.length))
                : module;
    }

    /** Sends a jump to any block, or calls any built-in function. */
    private static void retarget(ByteBuffer bytes, List<Integer> starts, Random random) {
        List<Integer> shuffled = new ArrayList<>(starts);
        Collections.shuffle(shuffled, random);
        Function<Opcode, Optional<Integer>> any =
                opcode ->
                        shuffled.stream()
                                .filter(at -> bytes.getShort(at) == opcode.number)
                                .findFirst();
        if (random.nextBoolean()) {
            any.apply(EXT_INST).ifPresent(at -> bytes.putInt(at + 16, random.nextInt(205)));
        } else {
            any.apply(BRANCH)
                    .ifPresent(at ->
                            bytes.putInt(at + 4, bytes.getInt(any.apply(LABEL).orElse(0) + 4)));
        }
    }

    @Test
    void addressOutside_wrapsIntoDeviceMemory() {
        ModuleWriter out = new ModuleWriter().kernel();
        int item = out.builtIn(ModuleWriter.GLOBAL_ID, 0);
        int word = out.integer(32);
        out.statement(
                STORE, out.at(word, out.scaled(item, 4, -7 * TestDevice.WINDOW)), out.word(1));
        out.statement(
                STORE,
                out.at(word, out.scaled(item, 0x7f * TestDevice.WINDOW + 4, 128)),
                out.word(2));
        out.statement(STORE, out.at(word, out.word(Integer.MIN_VALUE + 256)), out.word(3));
        byte[] module = out.finish();
        int[] expected = IntStream.range(0, 65).map(i -> 1 + i / 32).toArray();
        TestDevice.withEachEngine(device -> {
            device.run(module, NdRange.of(32, 32));
            assertThat(device.buffer.asSlice(0, 260).toArray(JAVA_INT)).isEqualTo(expected);
        });
    }

    private static void assertRefused(ModuleWriter out, String reason) {
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            assertThatThrownBy(() -> device.run(out.finish(), NdRange.of(1, 1)))
                    .isInstanceOf(GpuException.class)
                    .hasMessageContaining(reason);
        }
    }

    @Test
    void hugeVariables_areRefused() {
        ModuleWriter own = new ModuleWriter().kernel();
        own.variable(own.array(own.integer(64), 1 << 20));
        assertRefused(own, "private memory");
        ModuleWriter nested = new ModuleWriter().kernel();
        nested.array(nested.array(nested.integer(64), 1 << 20), 1 << 20);
        assertRefused(nested, "larger than 1 GiB");
        ModuleWriter shared = new ModuleWriter().kernel();
        int type = shared.pointer(ModuleWriter.LOCAL, shared.array(shared.integer(8), 65537));
        shared.op(COPY_OBJECT, type, shared.declareNew(VARIABLE, type, ModuleWriter.LOCAL));
        assertRefused(shared, "local memory");
    }

    @Test
    @LongTest
    void largeKernels_countUntilTheirProgramsAreClosed() {
        ModuleWriter out = new ModuleWriter().kernel();
        for (int i = 0; i < 50_000; i++) {
            out.enter(out.id());
        }
        byte[] module = out.finish();
        try (TestDevice device = new TestDevice(Engine.INTERPRETER, 1)) {
            List<Program> programs = new ArrayList<>();
            assertThatThrownBy(
                            () -> {
                                while (programs.size() < 100) {
                                    programs.add(device.simulator.load(module, device.memory));
                                    programs.getLast().kernels().getFirst().localBytes();
                                }
                            })
                    .isInstanceOf(GpuException.class)
                    .hasMessageContaining("release some");
            programs.getFirst().close();
            assertThat(programs.getLast().kernels().getFirst().localBytes()).isZero();
        }
    }

    @Test
    void recursion_isRefused() {
        ModuleWriter out = new ModuleWriter();
        int nothing = out.declare(TYPE_VOID);
        int function = out.function(nothing)[0];
        out.op(FUNCTION_CALL, nothing, function);
        out.statement(RETURN);
        out.statement(FUNCTION_END);
        out.kernel().op(FUNCTION_CALL, nothing, function);
        assertRefused(out, "recursive");
    }

    @Test
    void callsThatDoubleAtEachLevel_areRefused() {
        ModuleWriter out = new ModuleWriter();
        int nothing = out.declare(TYPE_VOID);
        int callee = 0;
        for (int level = 0; level < 50; level++) {
            int function = out.function(nothing)[0];
            for (int i = 0; i < 2 && level > 0; i++) {
                out.op(FUNCTION_CALL, nothing, callee);
            }
            out.enter(out.id());
            out.statement(RETURN);
            out.statement(FUNCTION_END);
            callee = function;
        }
        out.kernel().op(FUNCTION_CALL, nothing, callee);
        assertRefused(out, "too large");
    }
}
