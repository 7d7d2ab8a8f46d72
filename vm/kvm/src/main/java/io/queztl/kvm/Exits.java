package io.queztl.kvm;

import io.queztl.machine.bus.Bus;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.memory.SecondStage;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Handles a vCPU's exits from KVM. Used by the vCPU's thread; any thread may read the counters. */
final class Exits {
    /** Why KVM has returned, by its number in {@code struct kvm_run}. */
    private enum Reason {
        PORT(2, "portAccesses"),
        DEBUG(4, "debug"),
        HALT(5, "halted"),
        MEMORY(6, "memoryMappedAccesses"),
        INTERRUPT_WINDOW(7, "interruptWindows"),
        SHUTDOWN(8, "shutdown"),
        FAILED_ENTRY(9, "failure"),
        SIGNAL(10, "signals"),
        TASK_PRIORITY(11, "taskPriority"),
        INTERNAL_ERROR(17, "internalErrors"),
        SYSTEM_EVENT(24, "failure"),
        END_OF_INTERRUPT(26, "endsOfInterrupt"),
        DIRTY_RING_FULL(31, "dirtyRingsFull");

        private static final @Nullable Reason[] ALL = new Reason[64];

        static {
            for (Reason reason : values()) {
                ALL[reason.number] = reason;
            }
        }

        final int number;
        final String shown;

        Reason(int number, String shown) {
            this.number = number;
            this.shown = shown;
        }

        static @Nullable Reason of(int number) {
            return number >= 0 && number < ALL.length ? ALL[number] : null;
        }
    }

    /** An internal error: KVM was to interpret an instruction, and does not know it. */
    private static final int EMULATION = 1;

    private final RunPage page;
    private final KvmCpus vm;
    private final Bus ports;
    private final Bus mmio;
    private final SecondStage memory;
    private final long[] counts = new long[Reason.values().length];

    Exits(RunPage page, KvmCpus vm) {
        this.page = page;
        this.vm = vm;
        ports = vm.parameters().ports();
        mmio = vm.parameters().mmio();
        memory = vm.parameters().memory().secondStage();
    }

    /** Adds how often it was for each reason. */
    void addTo(Map<String, Number> counters) {
        for (Reason reason : Reason.values()) {
            long n = counts[reason.ordinal()];
            if (n != 0) {
                counters.merge(reason.shown, n, (a, b) -> a.longValue() + b.longValue());
            }
        }
    }

    /** Returns the exit to report to the vCPU's caller, or null if the guest continues. */
    @Nullable VcpuExit handle(KvmVcpu vcpu, GuestDebug debug) {
        Reason reason = Reason.of(page.exitReason());
        if (reason == null) {
            return new VcpuExit.Failure(
                    "KVM exited for an unknown reason (%d)".formatted(page.exitReason()));
        }
        counts[reason.ordinal()]++;
        return switch (reason) {
            case PORT -> {
                port();
                yield null;
            }
            case MEMORY -> {
                memory();
                yield null;
            }
            case END_OF_INTERRUPT -> {
                vm.apics().ended(page.byteAt(0));
                yield null;
            }
            case DIRTY_RING_FULL -> {
                vm.ringIsFull();
                yield null;
            }
            // The caller checks for pending work.
            case HALT, INTERRUPT_WINDOW, SIGNAL, TASK_PRIORITY -> null;
            case DEBUG -> debug.stopped(page.longAt(8), page.longAt(16));
            case SHUTDOWN -> new VcpuExit.Shutdown("triple fault");
            case FAILED_ENTRY ->
                    new VcpuExit.Failure(
                            "the host's CPU rejected the guest's state (reason 0x%x)"
                                    .formatted(page.longAt(0)));
            case SYSTEM_EVENT ->
                    new VcpuExit.Failure(
                            "KVM stopped the guest with system event " + page.intAt(0));
            case INTERNAL_ERROR -> {
                if (page.intAt(0) != EMULATION) {
                    yield new VcpuExit.Failure(error() + " at " + vcpu.instruction());
                }
                VcpuExit exit = vm.fallback().run(vcpu, "KVM cannot emulate " + vcpu.instruction());
                yield exit == null ? debug.stepped(vcpu.rip()) : exit;
            }
        };
    }

    private void port() {
        int size = page.portSize();
        int port = page.port();
        long at = page.portData();
        for (int n = page.portCount(); n > 0; n--, at += size) {
            if (page.portWrite()) {
                ports.write(port, size, page.load(at, size));
            } else {
                page.store(at, size, ports.read(port, size));
            }
        }
    }

    private void memory() {
        long address = page.address();
        boolean write = page.addressWrite();
        if (write && (memory.state(address) & SecondStage.READ_ONLY) != 0) {
            return;
        }
        // One that crosses a page, or has 10 bytes, comes in parts of any size.
        int size;
        for (int done = 0; done < page.addressSize(); done += size) {
            size = Integer.highestOneBit(page.addressSize() - done);
            long at = RunPage.MMIO_DATA + done;
            if (write) {
                mmio.write(address + done, size, page.load(at, size));
            } else {
                page.store(at, size, mmio.read(address + done, size));
            }
        }
        if (write) {
            vm.doorbells().written(address);
        }
    }

    private String error() {
        int words = Math.clamp(page.intAt(4), 0, 16);
        long[] data = new long[words];
        Arrays.setAll(data, n -> page.longAt(8 + 8L * n));
        return "KVM internal error %d, data %s,"
                .formatted(page.intAt(0), Arrays.stream(data).mapToObj(Long::toHexString).toList());
    }
}
