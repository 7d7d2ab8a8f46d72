package io.queztl.kvm;

import io.queztl.linux.LinuxException;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.SpareCpu;
import java.time.Duration;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Says whether this host has a KVM for guests, and opens it. */
public final class KvmProvider implements AcceleratorProvider {
    /** A step of the self-test ends at once, or never. */
    private static final Duration PATIENCE = Duration.ofSeconds(10);

    @Override
    public String name() {
        return KvmAccelerator.NAME;
    }

    @Override
    public Finding look(Set<Feature> portable) {
        try {
            return finding(SelfTest.run(new KvmAccelerator(portable, null), PATIENCE));
        } catch (LinuxException e) {
            return refused(Refusal.of(e));
        } catch (AcceleratorException e) {
            return refused(e);
        }
    }

    private static Finding refused(AcceleratorException e) {
        return new Finding(Fitness.UNUSABLE, Refusal.isLasting(e), String.valueOf(e.getMessage()));
    }

    /** Returns what a result of the self-test means for the user. */
    static Finding finding(SelfTest.@Nullable Failure failure) {
        if (failure == null) {
            return new Finding(Fitness.RELIABLE, true, "KVM has passed its self-test.");
        }
        if (failure.step() == SelfTest.Step.SYSTEM_CALL
                && !failure.timedOut()
                && failure.error() == null) {
            return new Finding(
                    Fitness.UNUSABLE,
                    true,
                    "KVM on this host cannot run ordinary kernels, as happens inside some virtual machines; use the software CPU.");
        }
        return new Finding(
                failure.step() == SelfTest.Step.SYSTEM_CALL ? Fitness.UNUSABLE : Fitness.DOUBTFUL,
                !failure.timedOut(),
                "KVM's self-test has %s at %s%s."
                        .formatted(
                                failure.timedOut() ? "timed out" : "failed",
                                failure.step().subject,
                                failure.error() instanceof String error
                                        ? ": " + error.replaceFirst("[.]$", "")
                                        : ""));
    }

    @Override
    public Accelerator open(Set<Feature> portable, SpareCpu spare, int cpus) {
        KvmAccelerator.check(cpus);
        try {
            return new KvmAccelerator(portable, spare);
        } catch (LinuxException e) {
            throw Refusal.of(e);
        }
    }
}
