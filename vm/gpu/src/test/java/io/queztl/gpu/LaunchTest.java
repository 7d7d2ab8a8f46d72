package io.queztl.gpu;

import static io.queztl.gpu.spirv.Opcode.*;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.spirv.BuiltIn;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Work-groups, their order and their end, with each engine. */
class LaunchTest {
    private final ModuleWriter out = new ModuleWriter().kernel();
    private final int word = out.integer(32);
    private final int item = out.builtIn(ModuleWriter.GLOBAL_ID, 0);

    private void count(int offset) {
        out.wordOp(ATOMIC_I_INCREMENT, out.at(word, offset), out.word(1), out.word(0));
    }

    private static int[] words(TestDevice device, int count) {
        return device.buffer.asSlice(0, 4L * count).toArray(JAVA_INT);
    }

    @Test
    void eachWorkItem_runsOnceWithItsIds() {
        int index =
                out.wordOp(
                        I_ADD,
                        out.scaled(out.builtIn(ModuleWriter.GLOBAL_ID, 2), 400, 0),
                        out.scaled(out.builtIn(ModuleWriter.GLOBAL_ID, 1), 40, 0));
        count(out.scaled(out.wordOp(I_ADD, index, item), 4, 0));
        byte[] module = out.finish();
        int[] expected = new int[4000];
        Arrays.setAll(
                expected,
                i ->
                        i % 40 >= 3
                                        && i % 40 < 35
                                        && i / 40 % 10 >= 2
                                        && i / 40 % 10 < 8
                                        && i / 400 >= 1
                                        && i / 400 < 5
                                ? 1
                                : 0);
        TestDevice.withEachEngine(device -> {
            for (long[] local :
                    new long[][] {{32, 2, 4}, {16, 1, 1}, {8, 3, 2}, {2, 6, 4}, {1, 1, 1}}) {
                device.buffer.fill((byte) 0);
                device.run(module, new NdRange(new long[] {3, 2, 1}, new long[] {32, 6, 4}, local));
                assertThat(words(device, 4000)).isEqualTo(expected);
            }
        });
    }

    @Test
    void fourthDimension_hasId0AndSize1() {
        out.statement(STORE, out.at(word, out.word(0)), out.builtIn(ModuleWriter.GLOBAL_ID, 3));
        out.statement(STORE, out.at(word, out.word(4)), out.builtIn(ModuleWriter.GLOBAL_SIZE, 3));
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            long[] twos = {2, 2, 2};
            device.run(out.finish(), new NdRange(twos, twos, twos));
            assertThat(words(device, 2)).containsExactly(0, 1);
        }
    }

    @Test
    void barrier_isPassedWithoutWorkItemsThatHaveReturned() {
        int local = out.builtIn(ModuleWriter.LOCAL_ID, 0);
        int shared =
                out.declareNew(
                        VARIABLE,
                        out.pointer(ModuleWriter.LOCAL, out.array(word, 256)),
                        ModuleWriter.LOCAL);
        int element = out.pointer(ModuleWriter.LOCAL, word);
        int stay = out.id();
        int end = out.id();
        out.statement(STORE, out.op(ACCESS_CHAIN, element, shared, local), item);
        out.statement(
                BRANCH_CONDITIONAL,
                out.op(U_LESS_THAN, out.bool(), local, out.word(100)),
                stay,
                end);
        out.label(stay);
        out.barrier();
        out.barrier();
        int mirrored =
                out.wordOp(LOAD, out.op(ACCESS_CHAIN, element, shared, out.scaled(local, -1, 255)));
        out.statement(STORE, out.at(word, out.scaled(item, 4, 0)), mirrored);
        out.enter(end);
        byte[] module = out.finish();
        int[] expected = IntStream.range(0, 8192).map(i -> i % 256 < 100 ? i ^ 255 : 0).toArray();
        TestDevice.withEachEngine(device -> {
            device.run(module, NdRange.of(8192, 256));
            assertThat(words(device, 8192)).isEqualTo(expected);
        });
    }

    @Test
    void suspendedLaunch_continuesInAnotherOne() {
        count(out.scaled(item, 4, 0));
        byte[] module = out.finish();
        NdRange range = NdRange.of(1024, 32);
        TestDevice.withEachEngine(device -> {
            Program program = device.simulator.load(module, device.memory);
            for (long done = 0; done < range.groups(); ) {
                Launch launch = device.launch(program, range);
                launch.suspend();
                long next = launch.run(done);
                assertThat(next).isEqualTo(done + 1);
                assertThat(IntStream.of(words(device, 1024)).sum()).isEqualTo(32 * next);
                done = next;
            }
            assertThat(words(device, 1024)).containsOnly(1);
            assertThat(device.simulator.busyNanos()).isPositive();
        });
    }

    @Test
    void endlessLoop_stops() {
        int loop = out.id();
        out.enter(loop);
        out.statement(STORE, out.at(word, out.word(0)), out.word(1));
        out.statement(BRANCH, loop);
        out.label(out.id());
        byte[] module = out.finish();
        TestDevice.withEachEngine(device -> {
            Launch launch =
                    device.launch(
                            device.simulator.load(module, device.memory), NdRange.of(1024, 32));
            CompletableFuture<Long> run = CompletableFuture.supplyAsync(() -> launch.run(0));
            await("the kernel's start").until(() -> words(device, 1)[0] != 0 || run.isDone());
            launch.stop();
            assertThat(run.orTimeout(60, TimeUnit.SECONDS).join()).isZero();
        });
    }

    @Test
    void loopWithTwoEntries_runs() {
        int[] blocks = {out.id(), out.id(), out.id()};
        int place = out.at(word, out.scaled(item, 4, 0));
        out.statement(
                BRANCH_CONDITIONAL,
                out.op(U_LESS_THAN, out.bool(), item, out.word(2)),
                blocks[0],
                blocks[1]);
        for (int i = 0; i < 2; i++) {
            out.label(blocks[i]);
            int sum = out.scaled(out.wordOp(LOAD, place), 1, i == 0 ? 1 : 10);
            out.statement(STORE, place, sum);
            out.statement(
                    BRANCH_CONDITIONAL,
                    out.op(U_LESS_THAN, out.bool(), sum, out.word(20)),
                    blocks[1 - i],
                    blocks[2]);
        }
        out.label(blocks[2]);
        byte[] module = out.finish();
        TestDevice.withEachEngine(device -> {
            device.run(module, NdRange.of(4, 4));
            assertThat(words(device, 4)).containsExactly(22, 22, 21, 21);
        });
    }

    @Test
    void printf_formatsAsCDoes() {
        int real = out.floating(64);
        int half = out.constant(real, 64, Double.doubleToLongBits(-0.5));
        int small = out.constant(real, 64, Double.doubleToLongBits(1.25e-7));
        int pair = out.op(COMPOSITE_CONSTRUCT, out.vector(word, 2), item, out.word(255));
        int format = out.string("%d|%-4u|%+05d|%#v2hlx|%c|%.2s|%7.2f|%g|%.1E|%g|%a|100%%\n");
        out.call(
                BuiltIn.PRINTF,
                word,
                format,
                out.word(-3),
                item,
                out.word(42),
                pair,
                out.word('q'),
                out.string("text"),
                half,
                half,
                small,
                small,
                half);
        byte[] module = out.finish();
        String line = "-3|%d   |+0042|%s,0xff|q|te|  -0.50|-0.5|1.2E-07|1.25e-07|-0x1p-1|100%%\n";
        TestDevice.withEachEngine(device ->
                assertThat(device.run(module, NdRange.of(2, 2)))
                        .isEqualTo(line.formatted(0, "0") + line.formatted(1, "0x1")));
    }

    @Test
    void printf_dropsWhatExceedsItsBuffer() {
        out.call(BuiltIn.PRINTF, word, out.string("%999d"), item);
        try (TestDevice device = new TestDevice(Engine.best(), 2)) {
            assertThat(device.run(out.finish(), NdRange.of(2048, 64))).hasSize(Limits.PRINTF_BYTES);
        }
    }

    @Test
    void wrongArgument_isRefused() {
        try (TestDevice device = new TestDevice(Engine.best(), 1)) {
            Kernel kernel = device.simulator.load(out.finish(), device.memory).kernels().getFirst();
            assertThatThrownBy(
                            () -> kernel.launch(NdRange.of(1, 1), List.of(new Argument.Local(4))))
                    .isInstanceOf(GpuException.class)
                    .hasMessageContaining("argument 0");
        }
    }
}
