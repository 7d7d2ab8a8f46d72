package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.queztl.MiB;
import io.queztl.Vm;
import io.queztl.junit.VmExtension;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Fifty tests that each change their VM, and find it as it was. */
class FreshVmTest {
    private static final int TESTS = 50;

    @RegisterExtension
    static final VmExtension VMS =
            VmExtension.of(
                    Vm.builder().memory(MiB.of(128)), vm -> vm.exec("sh", "-c", "echo 1 >/count"));

    private static long begun;

    @BeforeAll
    static void begin() {
        begun = System.nanoTime();
    }

    @AfterAll
    static void tell() {
        System.out.printf(
                "a test with a fresh VM: %.2f s%n", (System.nanoTime() - begun) / 1e9 / TESTS);
    }

    @RepeatedTest(TESTS)
    void vm_isAsItWasPrepared(Vm vm) {
        assertEquals("1\n", vm.exec("cat", "/count").output());
        assertEquals(0, vm.exec("sh", "-c", "echo 2 >/count").status());
    }
}
