package io.queztl.vmm.builder;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;

/** Writes a vCPU's registers on one line, for {@code --trace}. */
final class InstructionTrace {
    private static final String[] NAMES = {
        "rax", "rcx", "rdx", "rbx", "rsp", "rbp", "rsi", "rdi", "r8", "r9", "r10", "r11", "r12",
        "r13", "r14", "r15"
    };

    private InstructionTrace() {}

    /** The state before the next instruction: where it is, flags, general registers. */
    static String line(Vcpu vcpu) {
        CpuState state = vcpu.state();
        StringBuilder line = new StringBuilder(400);
        line.append(
                "cpu%d %04x:%016x rflags=%x cr0=%x cr3=%x"
                        .formatted(
                                vcpu.index(),
                                state.segments().cs().selector(),
                                state.rip(),
                                state.rflags(),
                                state.control().cr0(),
                                state.control().cr3()));
        long[] registers = state.general().toArray();
        for (int i = 0; i < NAMES.length; i++) {
            line.append(' ').append(NAMES[i]).append('=');
            line.append(Long.toHexString(registers[i]));
        }
        return line.toString();
    }
}
