package io.queztl.kvm;

import io.queztl.linux.LinuxException;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.SpareCpu;
import java.util.Set;

/** Says whether this host has a KVM for guests, and opens it. */
public final class KvmProvider implements AcceleratorProvider {
    @Override
    public String name() {
        return KvmAccelerator.NAME;
    }

    @Override
    public Finding look() {
        return switch (KvmProbe.run()) {
            case USABLE -> new Finding(true, true, "KVM runs guests on this host.");
            case MISSING -> new Finding(false, false, Refusal.MISSING);
            case FORBIDDEN -> new Finding(false, false, Refusal.FORBIDDEN);
            case BUSY -> new Finding(false, false, Refusal.BUSY);
            case UNFIT ->
                    new Finding(
                            false,
                            true,
                            "KVM on this host cannot run ordinary kernels, as happens inside some"
                                    + " virtual machines; use the software CPU.");
        };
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
