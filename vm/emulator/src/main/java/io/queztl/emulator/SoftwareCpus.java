package io.queztl.emulator;

import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.nativemode.NativeCpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.memory.SecondStage;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * The vCPUs of a VM that the software accelerator runs.
 *
 * <p>A vCPU notes a page when it makes the translation that lets it write there, and not again
 * while it has that. So gathering takes the notes, and then has every vCPU drop its translations
 * for writes.
 */
final class SoftwareCpus implements VmCpus {
    private static final long LOOK_NANOS = 20_000;

    private final List<SoftwareVcpu> vcpus;
    private final LocalApics apics;
    private final SecondStage stage;
    private final Instrumentation sight;

    SoftwareCpus(
            List<SoftwareVcpu> vcpus, LocalApics apics, SecondStage stage, Instrumentation sight) {
        this.sight = sight;
        this.vcpus = vcpus;
        this.apics = apics;
        this.stage = stage;
    }

    @Override
    public List<SoftwareVcpu> vcpus() {
        return vcpus;
    }

    @Override
    public LocalApics apics() {
        return apics;
    }

    @Override
    public synchronized void watchWrites(boolean on) {
        stage.dirtyLogging(on);
        if (on) {
            noteWrites();
        }
    }

    @Override
    public synchronized void gatherWrites() {
        stage.gather();
        noteWrites();
    }

    @Override
    public long[] hotCode() {
        return vcpus.getFirst().hotCode().list();
    }

    @Override
    public void translateAhead(long[] hotCode) {
        vcpus.getFirst().hotCode().translate(hotCode);
    }

    @Override
    public boolean readableWhileRunning() {
        return true;
    }

    @Override
    public boolean fetchesAbsentPages() {
        return true;
    }

    private void noteWrites() {
        vcpus.forEach(SoftwareVcpu::noteWrites);
        for (SoftwareVcpu vcpu : vcpus) {
            while (!vcpu.notesWrites()) {
                LockSupport.parkNanos(LOOK_NANOS);
            }
        }
    }

    @Override
    public Map<String, Map<String, Number>> statistics() {
        return sight.statistics();
    }

    @Override
    public long childCpuNanos() {
        return nativeCpus().mapToLong(NativeCpu::sandboxNanos).sum();
    }

    @Override
    public void close() {
        nativeCpus().forEach(NativeCpu::close);
    }

    private Stream<NativeCpu> nativeCpus() {
        return vcpus.stream().flatMap(vcpu -> Stream.ofNullable(vcpu.nativeCpu()));
    }
}
