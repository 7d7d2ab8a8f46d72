package io.queztl.vmm.migration;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;

/**
 * What a running guest relies on in its CPU. The component names are part of the stream's format.
 *
 * @param features what CPUID has reported, by the names in Linux's /proc/cpuinfo
 * @param tscHertz the frequency of the time stamp counter
 */
public record CpuRequirements(List<String> features, long tscHertz) {
    /** Copies the list. */
    public CpuRequirements {
        features = List.copyOf(features);
    }

    /**
     * Asks a VM's first vCPU.
     *
     * @throws VmException if the VM is not running or paused
     */
    public static CpuRequirements of(VirtualMachine machine) {
        try {
            if (machine.migration().started()) {
                CpuState state = machine.vcpus().getFirst().call(Vcpu::state).get();
                return new CpuRequirements(names(Feature.of(state.cpuid())), state.tsc().hertz());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new VmException(VmException.Code.HOST, "the migration was interrupted.", e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        } catch (CancellationException e) {
            // The vCPU has finished.
        }
        throw new VmException(VmException.Code.CONFIGURATION, "the VM is not running.");
    }

    private static List<String> names(Set<Feature> features) {
        return features.stream().map(feature -> feature.name().toLowerCase(Locale.ROOT)).toList();
    }

    /**
     * Checks that an accelerator can continue the guest.
     *
     * @throws VmException if it cannot
     */
    public void check(Accelerator accelerator) {
        List<String> missing = new ArrayList<>(features);
        missing.removeAll(names(accelerator.supportedFeatures()));
        if (!missing.isEmpty()) {
            throw new VmException(
                    VmException.Code.HOST,
                    ("the guest uses CPU features that the target's accelerator (%s) lacks: %s; choose"
                                    + " another target, or restart the VM with an older --cpu model.")
                            .formatted(accelerator.name(), String.join(", ", missing)));
        }
        if (!accelerator.supportsTscHertz(tscHertz)) {
            throw new VmException(
                    VmException.Code.HOST,
                    ("the guest's TSC runs at %d MHz, which the target's accelerator (%s) cannot"
                                    + " provide; use the software CPU there.")
                            .formatted(tscHertz / 1_000_000, accelerator.name()));
        }
    }
}
