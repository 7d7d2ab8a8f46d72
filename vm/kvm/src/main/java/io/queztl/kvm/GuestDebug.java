package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.Watchpoint;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What a debugger wants of a vCPU, by the CPU's debug registers (SDM volume 3, 18.2), which the
 * guest does not see then. There are four: data to watch comes first, and if there are not enough
 * for all breakpoints, the guest runs step by step. Used by the vCPU's thread.
 */
final class GuestDebug {
    private static final int ENABLE = 1, SINGLE_STEP = 2, HARDWARE = 0x2_0000;
    private static final int REGISTERS = 4;

    /** Exact breakpoints, and the bit that is always set. */
    private static final long DR7 = 0x600;

    private static final int WRITE = 1, READ_WRITE = 3;

    private record Watch(Watchpoint wanted, long address, int bytes) {}

    private final DeviceFile vcpu;
    private long[] breakpoints = {};
    private List<Watch> watches = List.of();
    private boolean stepping;

    /** The address of an already reported breakpoint at which the guest is stopped. */
    private @Nullable Long told;

    private boolean active;

    GuestDebug(DeviceFile vcpu) {
        this.vcpu = vcpu;
    }

    void breakpoints(long[] addresses) {
        breakpoints = addresses.clone();
    }

    /**
     * Sets what is watched.
     *
     * @throws IllegalArgumentException if the debug registers are not enough
     */
    void watchpoints(List<Watchpoint> wanted) {
        List<Watch> pieces = new ArrayList<>();
        for (Watchpoint w : wanted) {
            // A register covers 1, 2, 4 or 8 bytes at a multiple of that.
            for (int at = 0, size; at < w.bytes(); at += size) {
                long address = w.address() + at;
                long aligned = address == 0 ? 8 : Long.lowestOneBit(address);
                int left = Integer.highestOneBit(w.bytes() - at);
                size = (int) Math.min(8, Math.min(aligned, left));
                pieces.add(new Watch(w, address, size));
            }
        }
        if (pieces.size() > REGISTERS) {
            throw new IllegalArgumentException("KVM supports at most four aligned watchpoints");
        }
        watches = List.copyOf(pieces);
    }

    void singleStep(boolean on) {
        stepping = on;
    }

    /** Must be called each time before the guest resumes. */
    void arm(LongSupplier instruction) {
        boolean wanted = stepping || breakpoints.length != 0 || !watches.isEmpty();
        if (!wanted && !active) {
            return;
        }
        long rip = instruction.getAsLong();
        boolean over = told != null && told == rip;
        boolean steps = stepping || over || watches.size() + breakpoints.length > REGISTERS;
        try (Arena local = Arena.ofConfined()) {
            MemorySegment debug = local.allocate(Request.SET_GUEST_DEBUG.bytes, 8);
            long dr7 = DR7;
            int n = 0;
            for (Watch w : watches) {
                int length = w.bytes == 8 ? 2 : w.bytes - 1;
                int kind = w.wanted.reads() ? READ_WRITE : WRITE;
                debug.set(JAVA_LONG, 8 + 8L * n, w.address);
                dr7 |= 2L << 2 * n | (long) (length << 2 | kind) << 16 + 4 * n;
                n++;
            }
            if (!steps) {
                for (long address : breakpoints) {
                    debug.set(JAVA_LONG, 8 + 8L * n, address);
                    dr7 |= 2L << 2 * n;
                    n++;
                }
            }
            debug.set(JAVA_LONG, 8 + 8L * 7, dr7);
            int control = (n != 0 ? HARDWARE : 0) | (steps ? SINGLE_STEP : 0);
            debug.set(JAVA_INT, 0, wanted ? ENABLE | control : 0);
            Request.SET_GUEST_DEBUG.on(vcpu, debug);
        }
        active = wanted;
    }

    /** Whether {@link #arm} has found anything to do. */
    boolean isActive() {
        return active;
    }

    /**
     * The vCPU has reached an instruction outside KVM; returns null if the guest should continue.
     */
    @Nullable VcpuExit stepped(long rip) {
        return active ? stopped(rip, 0) : null;
    }

    /** Handles a debug stop of the vCPU; returns null if the guest should continue. */
    @Nullable VcpuExit stopped(long rip, long dr6) {
        for (int n = 0; n < watches.size(); n++) {
            if ((dr6 >>> n & 1) != 0) {
                told = null;
                return new VcpuExit.Watched(watches.get(n).wanted);
            }
        }
        boolean breakpoint = Arrays.stream(breakpoints).anyMatch(address -> address == rip);
        told = breakpoint ? rip : null;
        return breakpoint || stepping ? new VcpuExit.Debug() : null;
    }
}
