package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/** What {@link Request#CHECK_EXTENSION} can be asked for, by its number. */
final class Capability {
    static final int TSC_CONTROL = 60;
    static final int TSC_DEADLINE_TIMER = 72;
    static final int SYNC_REGS = 74;
    static final int DIRTY_LOG_RING = 192;
    static final int SPLIT_IRQCHIP = 121;
    static final int MAX_VCPUS = 66;
    static final int PMU_CAPABILITY = 212;
    static final int EXIT_ON_EMULATION_FAILURE = 204;

    private Capability() {}

    /**
     * Switches one on for a VM.
     *
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    static void enable(DeviceFile vm, int capability, long argument) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment c = local.allocate(Request.ENABLE_CAP.bytes, 8);
            c.set(JAVA_INT, 0, capability);
            c.set(JAVA_LONG, 8, argument);
            Request.ENABLE_CAP.on(vm, c);
        }
    }
}
