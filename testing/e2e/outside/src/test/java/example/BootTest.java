package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.queztl.MiB;
import io.queztl.Vm;
import org.junit.jupiter.api.Test;

/** What the same takes with a VM that boots. */
class BootTest {
    private static final int TIMES = 5;

    @Test
    void vm_boots() {
        long begun = System.nanoTime();
        for (int i = 0; i < TIMES; i++) {
            try (Vm vm = Vm.builder().memory(MiB.of(128)).build().boot()) {
                assertEquals(0, vm.exec("true").status());
            }
        }
        System.out.printf(
                "a test with a VM that boots: %.2f s%n", (System.nanoTime() - begun) / 1e9 / TIMES);
    }
}
