package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.Timers;
import io.queztl.machine.time.VmClock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/** The state of {@code --cpu host}. No guest runs, so any {@code /dev/kvm} will do. */
class HostModelTest {
    private static ProbeGuest guest(Accelerator accelerator, String model, Timers timers) {
        return new ProbeGuest(
                accelerator,
                accelerator.cpuModel(model),
                1,
                timers,
                Duration.ofMinutes(1),
                System.err::println);
    }

    @Test
    void state_keepsWideVectors_andIsRefusedByTheSoftwareCpu() throws Exception {
        assumeTrue(Files.isWritable(Path.of("/dev/kvm")), "there is no KVM");
        KvmAccelerator kvm = new KvmAccelerator(KvmAcceleratorTest.portable(), null);
        try (TimerThread timers = new TimerThread(new VmClock());
                DeviceFile device = DeviceFile.open("/dev/kvm");
                ProbeGuest first = guest(kvm, "host", timers);
                ProbeGuest second = guest(kvm, "max", timers);
                ProbeGuest software = guest(new SoftwareAccelerator(), "max", timers)) {
            DeviceFile vcpu = ((KvmVcpu) first.first()).file();
            assertThat(ModelSpecific.read(vcpu, ModelSpecific.MICROCODE))
                    .isEqualTo(ModelSpecific.read(device, ModelSpecific.MICROCODE));
            CpuState fresh = first.first().state();
            byte[] area = new byte[fresh.xsave().buffer().limit()];
            fresh.xsave().buffer().get(0, area);
            for (CpuidLeaf part : Cpuid.wideVectors(fresh.cpuid())) {
                Arrays.fill(area, part.ebx(), part.ebx() + part.eax(), (byte) part.subleaf());
            }
            Vectors.write(vcpu, fresh.cpuid(), Bytes.of(area));
            CpuState saved = first.first().state();
            second.first().restore(saved);
            assertThat(second.first().state().xsave()).isEqualTo(Bytes.of(area));
            assertThatThrownBy(() -> software.first().restore(saved))
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }
}
