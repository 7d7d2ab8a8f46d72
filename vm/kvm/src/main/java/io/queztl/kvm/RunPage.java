package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_LONG_UNALIGNED;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;
import static java.lang.foreign.ValueLayout.JAVA_SHORT_UNALIGNED;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.memory.GuestMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * What a vCPU and KVM tell each other ({@code struct kvm_run}).
 *
 * <pre>
 *   0 request_interrupt_window   1 immediate_exit   8 exit_reason
 *  12 ready_for_interrupt_injection                32 what depends on the reason
 * 288 kvm_valid_regs             304 kvm_regs
 * </pre>
 */
final class RunPage {
    /** Where the data of a memory access is. */
    static final long MMIO_DATA = 40;

    private static final long REASON = 32;

    private static final long VALID_REGISTERS = 288, RIP = 304 + 128;
    private static final int GENERAL = 1;

    private final MemorySegment page;
    private final boolean canShare;

    /**
     * Maps it.
     *
     * @param shared what KVM answers for {@link Capability#SYNC_REGS}
     */
    RunPage(DeviceFile vcpu, int bytes, int shared, Arena arena) {
        page = vcpu.map(bytes, arena);
        canShare = (shared & GENERAL) != 0;
    }

    /** Whether KVM is to leave the general registers here whenever it returns; true if it will. */
    boolean shareRegisters(boolean on) {
        page.set(JAVA_LONG, VALID_REGISTERS, on && canShare ? GENERAL : 0);
        return on && canShare;
    }

    /** Of the registers that KVM has left here. */
    long rip() {
        return page.get(JAVA_LONG, RIP);
    }

    /** Whether KVM is to return once the guest can take an interrupt from outside. */
    void requestInterruptWindow(boolean on) {
        page.set(JAVA_BYTE, 0, (byte) (on ? 1 : 0));
    }

    /** Whether KVM is to return as soon as it has ended what the guest was at. */
    void immediateExit(boolean on) {
        page.set(JAVA_BYTE, 1, (byte) (on ? 1 : 0));
    }

    int exitReason() {
        return page.get(JAVA_INT, 8);
    }

    /** Whether the guest can take an interrupt from outside. */
    boolean interruptible() {
        return page.get(JAVA_BYTE, 12) != 0;
    }

    /** It has taken one: KVM says only after the next run whether there is room for another. */
    void interrupted() {
        page.set(JAVA_BYTE, 12, (byte) 0);
    }

    // ---- an access to ports

    boolean portWrite() {
        return byteAt(0) != 0;
    }

    int portSize() {
        return byteAt(1);
    }

    int port() {
        return page.get(JAVA_SHORT, REASON + 2) & 0xffff;
    }

    /** How many accesses of that size, as of a string instruction. */
    int portCount() {
        return intAt(4);
    }

    /** Where their data is. */
    long portData() {
        return longAt(8);
    }

    // ---- an access to memory

    long address() {
        return longAt(0);
    }

    int addressSize() {
        return intAt(16);
    }

    boolean addressWrite() {
        return byteAt(20) != 0;
    }

    // ---- what else depends on the reason, by its offset there

    int byteAt(long offset) {
        return page.get(JAVA_BYTE, REASON + offset) & 0xff;
    }

    int intAt(long offset) {
        return page.get(JAVA_INT, REASON + offset);
    }

    long longAt(long offset) {
        return page.get(JAVA_LONG, REASON + offset);
    }

    /** Reads data of 1, 2, 4 or 8 bytes. */
    long load(long at, int size) {
        return switch (size) {
            case 1 -> page.get(JAVA_BYTE, at) & 0xff;
            case 2 -> page.get(JAVA_SHORT_UNALIGNED, at) & 0xffff;
            case 4 -> page.get(GuestMemory.I32, at) & 0xffff_ffffL;
            default -> page.get(JAVA_LONG_UNALIGNED, at);
        };
    }

    /** Writes data of 1, 2, 4 or 8 bytes. */
    void store(long at, int size, long value) {
        switch (size) {
            case 1 -> page.set(JAVA_BYTE, at, (byte) value);
            case 2 -> page.set(JAVA_SHORT_UNALIGNED, at, (short) value);
            case 4 -> page.set(GuestMemory.I32, at, (int) value);
            default -> page.set(JAVA_LONG_UNALIGNED, at, value);
        }
    }
}
