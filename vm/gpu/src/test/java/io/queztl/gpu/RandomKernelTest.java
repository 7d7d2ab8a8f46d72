package io.queztl.gpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.limits.SecondCase;
import io.queztl.testkit.random.Seeds;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;

/** The compiler against the interpreter. {@code -Dqueztl.gpu.kernels=N} sets how many kernels. */
@SecondCase
class RandomKernelTest {
    @Test
    void randomKernels_giveTheInterpretersResults() {
        Assumptions.assumeTrue(Engine.best() != Engine.INTERPRETER, "the host has no AVX2");
        long first = Seeds.seed("RandomKernelTest");
        int count = Integer.getInteger("queztl.gpu.kernels", Seeds.all() ? 10_000 : 100);
        List<TestDevice> devices =
                TestDevice.engines().reversed().stream()
                        .map(engine -> new TestDevice(engine, 1))
                        .toList();
        try {
            for (long seed = first; seed < first + count; seed++) {
                compare(seed, devices);
            }
        } finally {
            devices.forEach(TestDevice::close);
        }
    }

    private static void compare(long seed, List<TestDevice> devices) {
        RandomKernel kernel = new RandomKernel(seed, false);
        byte[] input = new byte[RandomKernel.INPUT_BYTES];
        new Random(seed).nextBytes(input);
        for (TestDevice device : devices) {
            String name = device.simulator.engine() + " with -Dqueztl.seed=" + seed;
            device.buffer.fill((byte) 0).copyFrom(MemorySegment.ofArray(input));
            try {
                device.run(kernel.module, kernel.range);
            } catch (RuntimeException e) {
                throw new AssertionError(name, e);
            }
            assertThat(device.buffer.mismatch(devices.getFirst().buffer))
                    .as("the first wrong byte of " + name)
                    .isEqualTo(-1);
        }
    }
}
