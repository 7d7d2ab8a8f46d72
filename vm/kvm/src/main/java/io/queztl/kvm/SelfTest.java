package io.queztl.kvm;

import static io.queztl.kvm.ProbeGuest.CODE;
import static io.queztl.kvm.ProbeGuest.DATA;
import static io.queztl.kvm.ProbeGuest.REPORT;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.Timers;
import io.queztl.machine.time.VmClock;
import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Tries what kernels rely on, with guests of a few instructions. A device {@code /dev/kvm} alone
 * promises little: inside some virtual machines it belongs to a KVM that interprets ordinary
 * kernels, or that loses state.
 */
final class SelfTest {
    /** The steps, in order. */
    enum Step {
        /** Where kernels are interpreted, the call arrives with the rights of a program. */
        SYSTEM_CALL("a system call"),
        /**
         * KVM rewrites the other vendor's instruction, which faults in a kernel's read-only text.
         */
        HYPERCALL("a hypercall from a read-only page"),
        HIGHEST_ADDRESS("a device at the highest physical address"),
        KICK("stopping a busy vCPU"),
        SECOND_CPU("starting a second vCPU"),
        TSC_DEADLINE("a TSC deadline"),
        MSI("a device's interrupt"),
        /** If the CPU does not intercept XSETBV, the guest loses AVX at its next VM exit. */
        XSETBV("enabling AVX"),
        RESTORE("saving and restoring a vCPU");

        /** What the step tries, for messages. */
        final String subject;

        Step(String subject) {
            this.subject = subject;
        }
    }

    /**
     * The first step that has failed.
     *
     * @param timedOut whether it did not end, which a busy host may have caused
     * @param error the accelerator's own, or a known cause; null if only the guest's result was
     *     wrong
     */
    record Failure(Step step, boolean timedOut, @Nullable String error) {}

    private static final int USER = 0x1100, REAL_MODE = 0x8000, PROTECTED_MODE = 0x8100;

    /** Where the programs below have their variables. */
    private static final int RUNNING = DATA,
            RELEASED = DATA + 8,
            TSC = DATA + 0x10,
            VECTOR_IN = DATA + 0x100,
            VECTOR_OUT = DATA + 0x200;

    private static final long MESSAGES = 0xfee0_0000L;

    /** {@code mov ecx, 0x1100; mov r11d, 2; sysretq} */
    private static final String TO_USER_MODE = "b90011000041bb02000000480f07";

    /** Sets the x2APIC mode in MSR 0x1b, and enables the APIC in MSR 0x80f; leaves EDX 0. */
    private static final String ENABLE_APIC =
            "b91b0000000f320d000c00000f30b90f080000b8ff01000031d20f30";

    /** Sets XCR0, and EAX, to 7. */
    private static final String ENABLE_AVX = "31c931d2b8070000000f01d1";

    /** {@code l: sti; hlt; jmp l} */
    private static final String WAIT = "fbf4ebfc";

    /** {@code mov byte [RUNNING], 1} */
    private static final String SET_RUNNING = "c604250070000001";

    /** {@code l: SET_RUNNING; cmp byte [RELEASED], 0; je l} */
    private static final String SPIN = SET_RUNNING + "803c25087000000074ee";

    private final Accelerator accelerator;
    private final CpuModel model;
    private final Timers timers;
    private final Duration patience;
    private volatile @Nullable String error;

    private SelfTest(Accelerator accelerator, Timers timers, Duration patience) {
        this.accelerator = accelerator;
        this.timers = timers;
        this.patience = patience;
        model = accelerator.cpuModels().getLast();
    }

    /**
     * Runs the steps, which takes some milliseconds each.
     *
     * @param patience how long a step may wait for its guest
     * @return null if all pass
     * @throws AcceleratorException if the host refuses to create a VM
     */
    static @Nullable Failure run(Accelerator accelerator, Duration patience) {
        try (TimerThread timers = new TimerThread(new VmClock())) {
            SelfTest test = new SelfTest(accelerator, timers, patience);
            for (Step step : Step.values()) {
                try {
                    if (!test.passes(step)) {
                        return new Failure(step, false, test.error);
                    }
                } catch (IllegalArgumentException e) {
                    return new Failure(step, false, e.getMessage()); // a valid state was refused
                } catch (TimeoutException e) {
                    return new Failure(step, true, test.error);
                }
            }
            return null;
        }
    }

    private ProbeGuest guest(int cpus) {
        return new ProbeGuest(accelerator, model, cpus, timers, patience, reason -> error = reason);
    }

    private boolean passes(Step step) throws TimeoutException {
        try (ProbeGuest guest = guest(step == Step.SECOND_CPU ? 2 : 1)) {
            return switch (step) {
                case SYSTEM_CALL -> systemCall(guest);
                case HYPERCALL -> hypercall(guest);
                case HIGHEST_ADDRESS -> highestAddress(guest);
                case KICK -> kick(guest);
                case SECOND_CPU -> secondCpu(guest);
                case TSC_DEADLINE -> deadline(guest);
                case MSI -> message(guest);
                case XSETBV -> !hasAvx() || enablesAvx(guest);
                case RESTORE -> restore(guest);
            };
        }
    }

    private static void start(ProbeGuest guest, String code) {
        guest.write(CODE, code);
        guest.start(CODE);
    }

    private static boolean systemCall(ProbeGuest guest) throws TimeoutException {
        guest.write(USER, "0f05ebfe"); // syscall; l: jmp l
        start(guest, TO_USER_MODE);
        return guest.reports(0)
                && guest.first().state().segments().cs().selector() == ProbeGuest.KERNEL_CODE;
    }

    private boolean hypercall(ProbeGuest guest) throws TimeoutException {
        // mov eax, KVM_HC_VAPIC_POLL_IRQ; vmmcall or vmcall
        guest.write(CODE, "b801000000" + (model.identity().isAmd() ? "0f01d9" : "0f01c1") + REPORT);
        guest.start(ProbeGuest.READ_ONLY + CODE);
        return guest.reports(0);
    }

    private static boolean highestAddress(ProbeGuest guest) throws TimeoutException {
        start(guest, "8b0425f8ff5f00" + REPORT); // mov eax, [0x5ffff8]
        return guest.reports(ProbeGuest.DEVICE_VALUE);
    }

    private static boolean kick(ProbeGuest guest) throws TimeoutException {
        start(guest, SPIN + REPORT);
        return stopsSpinning(guest);
    }

    private static boolean stopsSpinning(ProbeGuest guest) throws TimeoutException {
        try {
            boolean spins = guest.await(() -> guest.memory.read8(RUNNING) != 0);
            guest.stop();
            return spins;
        } finally {
            guest.memory.write64(RELEASED, 1);
        }
    }

    private static boolean secondCpu(ProbeGuest guest) throws TimeoutException {
        // lgdt [0x7300]; set CR0.PE; jmp 0x18:0x8100
        guest.write(REAL_MODE, "0f011600730f20c00c010f22c0ea00811800");
        // An IPI with the vector 0x40 to APIC 0, by MSR 0x830; l: hlt; jmp l
        guest.write(PROTECTED_MODE, ENABLE_APIC + "b930080000b8400000000f30f4ebfd");
        // INIT, then SIPI with the vector 8, to APIC 1.
        start(guest, ENABLE_APIC + "b930080000ba01000000b8004500000f30b8084600000f30" + WAIT);
        return guest.reports(0);
    }

    private static boolean deadline(ProbeGuest guest) throws TimeoutException {
        // The timer's mode and vector in MSR 0x832; the TSC plus a million in MSR 0x6e0.
        String arm = "b932080000b84000040031d20f30" + "0f310540420f0083d200b9e00600000f30";
        start(guest, ENABLE_APIC + arm + WAIT);
        return guest.reports(0);
    }

    private static boolean message(ProbeGuest guest) throws TimeoutException {
        start(guest, ENABLE_APIC + SET_RUNNING + WAIT);
        return guest.await(() -> guest.memory.read8(RUNNING) != 0)
                && guest.cpus.apics().deliver(MESSAGES, ProbeGuest.VECTOR)
                && guest.reports(0);
    }

    /** A virtual host can report AVX without XSAVE, which is needed to enable it. */
    private boolean hasAvx() {
        return model.has(Feature.AVX) && model.has(Feature.XSAVE);
    }

    private boolean enablesAvx(ProbeGuest guest) throws TimeoutException {
        start(guest, ENABLE_AVX + REPORT);
        if (!guest.reports(7)) {
            return false;
        }
        if (guest.first().state().control().xcr0() != 7) {
            error =
                    "KVM has missed the guest's XSETBV; if QEMU emulates this host, add ',-xsave' to its -cpu";
            return false;
        }
        return true;
    }

    /** The guest sets EFER and a vector register, and reads them and its TSC in another VM. */
    private boolean restore(ProbeGuest guest) throws TimeoutException {
        boolean avx = hasAvx();
        int bytes = avx ? 32 : 16;
        for (int at = 0; at < bytes; at += Long.BYTES) {
            guest.memory.write64(VECTOR_IN + at, ~at);
        }
        int bits =
                (model.has(Feature.NX) ? 1 << 11 : 0)
                        | (model.identity().traits().contains(CpuTrait.AUTOIBRS) ? 1 << 21 : 0);
        String readEfer = "b9800000c00f32";
        // or eax, bits; wrmsr
        String setEfer =
                readEfer + "0d" + HexFormat.of().toHexDigits(Integer.reverseBytes(bits)) + "0f30";
        // vmovdqu ymm1, [VECTOR_IN], or movdqu xmm1, [VECTOR_IN]
        String load = (avx ? ENABLE_AVX + "c5fe" : "f30f") + "6f0c2500710000";
        String store = (avx ? "c5fe" : "f30f") + "7f0c2500720000";
        String storeTsc = "0f318904251070000089142514700000";
        start(guest, setEfer + load + SPIN + store + storeTsc + readEfer + REPORT);
        if (!stopsSpinning(guest)) {
            return false;
        }
        CpuState saved = guest.first().state();
        try (ProbeGuest other = guest(1)) {
            other.continueFrom(guest, saved);
            boolean same = other.reports(0x501 | bits);
            for (int at = 0; at < bytes; at += Long.BYTES) {
                same &= other.memory.read64(VECTOR_OUT + at) == ~at;
            }
            double seconds =
                    (other.memory.read64(TSC) - saved.tsc().value()) / (double) saved.tsc().hertz();
            return same
                    && seconds >= 0
                    && seconds <= (timers.clock().nanos() - saved.tsc().clock()) / 1e9 + 1;
        }
    }
}
