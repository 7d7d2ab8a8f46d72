package io.queztl.kvm;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.SpareCpu;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmParameters;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Has another CPU run the instructions that KVM gives up on: KVM interprets what reaches a device,
 * and does not know all that a guest can do that with. Used by the threads of all vCPUs.
 */
final class Fallback {
    private static final int UNDEFINED_OPCODE = 6;

    private final @Nullable SpareCpu maker;
    private final VmParameters vm;
    private final @Nullable Vcpu[] spares;
    private final LongAdder instructions = new LongAdder();

    /**
     * @param maker makes that CPU; null if there is none
     */
    Fallback(@Nullable SpareCpu maker, VmParameters vm) {
        this.maker = maker;
        this.vm = vm;
        spares = new Vcpu[vm.cpus()];
    }

    /** How many instructions were run so. */
    long instructions() {
        return instructions.sum();
    }

    /**
     * Runs a vCPU's next instruction, on that vCPU's thread. Calls are serialized, so a thread that
     * gathers written pages never finds one that is marked but not yet written.
     *
     * @param trouble the error message if the instruction cannot be run
     * @return null if the guest continues
     */
    synchronized @Nullable VcpuExit run(KvmVcpu vcpu, String trouble) {
        if (maker == null) {
            return new VcpuExit.Failure(trouble);
        }
        int index = vcpu.index();
        Vcpu spare = spares[index];
        CpuState before = vcpu.state();
        try {
            if (spare == null) {
                spare = maker.make(vm, index);
                spares[index] = spare;
            }
            spare.restore(withoutRecords(withoutFault(before)));
        } catch (IllegalArgumentException e) {
            return new VcpuExit.Failure(
                    "%s, and the software CPU cannot emulate it either: %s"
                            .formatted(trouble, e.getMessage()));
        }
        VcpuExit exit = spare.run();
        if (!(exit instanceof VcpuExit.Debug)) {
            return exit;
        }
        vcpu.replace(before, spare.state());
        instructions.increment();
        return null;
    }

    /** Has written pages noted from now on, or no longer. */
    synchronized void watchWrites(boolean on) {
        vm.memory().secondStage().dirtyLogging(on);
    }

    /** Marks the pages as dirty that were written so. */
    synchronized void gatherWrites() {
        vm.memory().secondStage().gather();
    }

    /** The other CPU would write into KVM's records of the clock and of steal time. */
    private static CpuState withoutRecords(CpuState s) {
        SortedMap<Integer, Long> msrs = new TreeMap<>(s.msrs());
        msrs.remove(ModelSpecific.SYSTEM_TIME);
        msrs.remove(ModelSpecific.STEAL_TIME);
        return new CpuState(
                s.cpuid(),
                s.general(),
                s.rip(),
                s.rflags(),
                s.segments(),
                s.control(),
                s.debug(),
                s.tsc(),
                msrs,
                s.xsave(),
                s.events());
    }

    /** Before Linux 5.14 KVM has the fault on its way with which a program would be punished. */
    private static CpuState withoutFault(CpuState s) {
        CpuState.Events e = s.events();
        EventInFlight f = e.inFlight();
        boolean fault = f.kind() == EventInFlight.Kind.EXCEPTION && f.vector() == UNDEFINED_OPCODE;
        return fault ? s.with(e.with(EventInFlight.NONE)) : s;
    }
}
