package io.queztl.vmm.migration;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuNeeds;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmException;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * What a running guest relies on in its CPU. The component names are part of the stream's format.
 *
 * @param features the names of {@link CpuNeeds}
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
                return of(machine.vcpus().getFirst().call(Vcpu::state).get());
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

    /** Returns those of the guest that a vCPU runs. */
    public static CpuRequirements of(CpuState state) {
        return new CpuRequirements(CpuNeeds.of(state).names(), state.tsc().hertz());
    }

    /**
     * Checks that an accelerator can continue the guest.
     *
     * @throws VmException if it cannot
     */
    public void check(Accelerator accelerator) {
        String lack =
                new CpuNeeds(features)
                        .lack(
                                accelerator.name(),
                                accelerator.supportedFeatures(),
                                accelerator.hardware(),
                                accelerator.supportsTscHertz(tscHertz) ? 0 : tscHertz);
        if (lack != null) {
            throw new VmException(VmException.Code.HOST, lack + ".");
        }
    }

    /** Returns why the guest would be unprotected or unreliable under an accelerator, or null. */
    public @Nullable String risk(Accelerator accelerator) {
        CpuIdentity hardware = accelerator.hardware();
        return hardware == null ? null : new CpuNeeds(features).risk(hardware);
    }
}
