package io.queztl.emulator;

import io.queztl.limits.SecondCase;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.irq.LocalApics;
import io.queztl.testkit.cpu.AcceleratorContract;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The contract does not depend on how the software CPU halts: here one waits inside {@code run}, as
 * a kernel's vCPU does, and never says that it is halted.
 */
@SecondCase
class WaitingInsideTest extends AcceleratorContract {
    @Override
    protected Accelerator accelerator() {
        return new Waiting(new SoftwareAccelerator(ExecutionMode.AUTO));
    }

    private record Waiting(Accelerator inner) implements Accelerator {
        @Override
        public String name() {
            return "waiting";
        }

        @Override
        public List<CpuModel> cpuModels() {
            return inner.cpuModels();
        }

        @Override
        public VmCpus create(VmParameters parameters) {
            VmCpus made = inner.create(parameters);
            return new WaitingCpus(made, made.vcpus().stream().map(WaitingVcpu::new).toList());
        }
    }

    private record WaitingCpus(VmCpus inner, List<WaitingVcpu> vcpus) implements VmCpus {
        @Override
        public LocalApics apics() {
            return inner.apics();
        }

        @Override
        public void watchWrites(boolean on) {
            inner.watchWrites(on);
        }

        @Override
        public void gatherWrites() {
            inner.gatherWrites();
        }

        @Override
        public Map<String, Map<String, Number>> statistics() {
            return inner.statistics();
        }

        @Override
        public void close() {
            inner.close();
        }
    }

    private static final class WaitingVcpu implements Vcpu {
        private final Vcpu inner;
        private volatile @Nullable Thread thread;

        WaitingVcpu(Vcpu inner) {
            this.inner = inner;
        }

        @Override
        public VcpuExit run() {
            thread = Thread.currentThread();
            VcpuExit exit = inner.run();
            while (exit instanceof VcpuExit.Halted) {
                while (!inner.hasWork()) {
                    LockSupport.park(this);
                }
                exit = inner.run();
            }
            return exit;
        }

        @Override
        public void kick() {
            inner.kick();
            LockSupport.unpark(thread);
        }

        @Override
        public boolean hasWork() {
            return true;
        }

        @Override
        public int index() {
            return inner.index();
        }

        @Override
        public CpuState state() {
            return inner.state();
        }

        @Override
        public void restore(CpuState state) {
            inner.restore(state);
        }

        @Override
        public long translate(long linear) {
            return inner.translate(linear);
        }

        @Override
        public void breakpoints(long[] addresses) {
            inner.breakpoints(addresses);
        }

        @Override
        public void watchpoints(List<Watchpoint> watchpoints) {
            inner.watchpoints(watchpoints);
        }

        @Override
        public void singleStep(boolean on) {
            inner.singleStep(on);
        }
    }
}
