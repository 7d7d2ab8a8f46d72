package io.queztl.testkit.cpu;

import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import java.util.concurrent.TimeUnit;

/** Runs guest code to its end under any accelerator. */
public final class Runs {
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(120);

    /** Longer than most code here runs. */
    private static final long LOOK_MILLIS = 20;

    private Runs() {}

    /**
     * Runs a vCPU until it is in HLT, or ends otherwise. An accelerator may wait for interrupts
     * inside {@link Vcpu#run}, so it is asked from time to time.
     *
     * @return {@link VcpuExit.Halted} for HLT, {@link VcpuExit.Kicked} after two minutes
     */
    public static VcpuExit toHalt(Vcpu vcpu) {
        long start = System.nanoTime();
        Thread asker =
                Thread.ofPlatform()
                        .daemon()
                        .start(() -> {
                            try {
                                while (true) {
                                    TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
                                    vcpu.kick();
                                }
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
        try {
            while (true) {
                VcpuExit exit = vcpu.run();
                if (!(exit instanceof VcpuExit.Kicked)) {
                    return exit;
                }
                if (vcpu.state().events().halted()) {
                    return new VcpuExit.Halted();
                }
                if (System.nanoTime() - start > PATIENCE_NANOS) {
                    return exit;
                }
            }
        } finally {
            asker.interrupt();
        }
    }
}
