package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.testkit.cpu.WrittenPagesContract;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;

/** Written pages as large VMs have them noted, on hosts that have KVM. */
@Timeout(1800)
class DirtyRingsTest extends WrittenPagesContract {
    @BeforeAll
    static void hostHasKvm() {
        KvmAcceleratorTest.hostHasKvm();
    }

    @Override
    protected Accelerator accelerator() {
        return new KvmAccelerator(KvmAcceleratorTest.portable(), null, 0);
    }

    @Override
    protected int copyRounds() {
        return KvmAcceleratorTest.BOCHS ? 5 : super.copyRounds();
    }

    @Override
    protected boolean takesReadForWritten() {
        return true;
    }

    @Override
    protected void checkAfterManyPages(VmCpus cpus) {
        assertThat(cpus.statistics().get("exits")).containsKey("dirtyRingsFull");
    }
}
