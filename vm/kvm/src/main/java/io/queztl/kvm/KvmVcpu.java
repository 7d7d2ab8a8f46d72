package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.ThreadSignal;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.DebugState;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.irq.ExternalInterrupts;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A vCPU that KVM runs.
 *
 * <p>Its thread is in the kernel while the guest runs, also while that is halted or waits for SIPI.
 * Who wants something of it notes that in {@link #requests}, and has it come out if it is there:
 *
 * <pre>
 *   the vCPU's thread                          another one
 *   immediate_exit = 0                         requests |= …
 *   inside = true                              if inside: immediate_exit = 1, a signal
 *   requests? then immediate_exit = 1
 *   KVM_RUN                                    (the signal ends it, immediate_exit the next one)
 *   inside = false
 * </pre>
 *
 * <p>Each side writes before it looks, so one of them sees the other.
 */
final class KvmVcpu implements Vcpu {
    /** What others may want: {@link #kick}, a look at the 8259, an edge on LINT1. */
    private static final int KICK = 1, EXTERNAL = 2, LINT1 = 4;

    private static final int EINTR = LinuxException.EINTR, EAGAIN = 11;
    private static final int MASKED = 1 << 16, NMI_MODE = 4;
    private static final long MESSAGES = 0xfee0_0000L;
    private static final int LONGEST_INSTRUCTION = 15;

    private static final VarHandle INSIDE;

    static {
        try {
            INSIDE = MethodHandles.lookup().findVarHandle(KvmVcpu.class, "inside", boolean.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final int index;
    private final DeviceFile file;
    private final RunPage page;
    private final KvmCpus vm;
    private final GuestDebug debug;
    private final Exits exits;
    private final AtomicInteger requests = new AtomicInteger();
    private volatile boolean inside;
    private volatile @Nullable ThreadSignal signal;

    // Of the thread that runs it.
    private final LongSupplier rip = this::rip;
    private @Nullable Thread runner;
    private boolean kicked;

    /** Whether {@link RunPage#interruptible} is of the state that the vCPU is in. */
    private boolean asked;

    /** Whether the page has the registers of that state, too: only a debugger needs them often. */
    private boolean shared;

    private List<CpuidLeaf> cpuid = List.of();

    KvmVcpu(int index, DeviceFile file, RunPage page, KvmCpus vm) {
        this.index = index;
        this.file = file;
        this.page = page;
        this.vm = vm;
        debug = new GuestDebug(file);
        exits = new Exits(page, vm);
    }

    /** To be asked by KVM's names; the vCPU must not run. */
    DeviceFile file() {
        return file;
    }

    /** What it has come out for. */
    Exits exits() {
        return exits;
    }

    @Override
    public int index() {
        return index;
    }

    // ---- what others want

    private void request(int what) {
        requests.getAndAccumulate(what, (all, more) -> all | more);
        if (inside) {
            comeOut();
        }
    }

    private void comeOut() {
        ThreadSignal s = signal;
        if (s == null) {
            return;
        }
        try {
            page.immediateExit(true);
        } catch (IllegalStateException e) {
            return; // the VM is gone
        }
        s.send();
    }

    @Override
    public void kick() {
        request(KICK);
    }

    /** The 8259 has something to say, or no longer. */
    void externalChanged() {
        request(EXTERNAL);
    }

    /** An edge on its LINT1. */
    void lint1() {
        request(LINT1);
    }

    /** Asks the vCPU to leave the guest; returns true as long as it is still inside. */
    boolean leaves() {
        if (!inside) {
            return false;
        }
        comeOut();
        return true;
    }

    /** KVM has a halted vCPU wait inside {@link #run}. */
    @Override
    public boolean hasWork() {
        return true;
    }

    // ---- running

    @Override
    public VcpuExit run() {
        if (runner != Thread.currentThread()) {
            runner = Thread.currentThread();
            signal = ThreadSignal.ofCurrentThread();
        }
        try (DeviceFile.Use use = file.use()) {
            return run(use);
        }
    }

    private VcpuExit run(DeviceFile.Use use) {
        while (true) {
            if (requests.get() != 0) {
                int wanted = requests.getAndSet(0);
                kicked |= (wanted & KICK) != 0;
                if ((wanted & LINT1) != 0) {
                    takeLint1();
                }
            }
            if (index == 0) {
                takeExternal();
            }
            debug.arm(rip);
            int result = enter(use);
            if (result == -EINTR || result == -EAGAIN) {
                // What the guest was at has ended, too: its state is that between two instructions.
                if (kicked) {
                    kicked = false;
                    vm.time().look(index);
                    return new VcpuExit.Kicked();
                }
            } else if (result < 0) {
                return new VcpuExit.Failure(
                        "KVM cannot run the guest: " + new LinuxException("KVM_RUN", -result));
            } else {
                VcpuExit exit = exits.handle(this, debug);
                if (exit != null) {
                    return exit;
                }
            }
        }
    }

    private int enter(DeviceFile.Use use) {
        page.immediateExit(kicked || !asked);
        asked = true;
        if (shared || debug.isActive()) {
            shared = page.shareRegisters(debug.isActive());
        }
        inside = true;
        try {
            while (vm.changesMemory()) {
                inside = false;
                vm.awaitMemory();
                inside = true;
            }
            if (requests.get() != 0) {
                page.immediateExit(true);
            }
            return use.once(Request.RUN.number, 0);
        } finally {
            // Who still sees it inside sends a signal too many.
            INSIDE.setRelease(this, false);
        }
    }

    /** Gives the guest what the 8259 has, or has KVM say when it can take it. */
    private void takeExternal() {
        ExternalInterrupts controller = vm.apics().external();
        if (controller == null) {
            return;
        }
        if (controller.pending() && page.interruptible()) {
            try (Arena local = Arena.ofConfined()) {
                MemorySegment vector = local.allocate(Request.INTERRUPT.bytes, 4);
                vector.set(JAVA_INT, 0, controller.acknowledge());
                Request.INTERRUPT.on(file, vector);
            }
            page.interrupted();
        }
        page.requestInterruptWindow(controller.pending());
    }

    private void takeLint1() {
        int entry = LocalApicPage.lint1(file);
        if ((entry & MASKED) != 0) {
            return;
        }
        int mode = entry >>> 8 & 7;
        if (mode == NMI_MODE) {
            Request.NMI.on(file, 0);
        } else if (mode == 0) {
            boolean _ = vm.apics().deliver(MESSAGES | (long) index << 12, entry & 0xff);
        }
    }

    /** Returns the vCPU's instruction pointer; for the vCPU's own thread. */
    long rip() {
        if (shared && asked) {
            return page.rip();
        }
        try (Arena local = Arena.ofConfined()) {
            return new Registers(file, local).rip();
        }
    }

    /** Describes the next instruction, for diagnostics. */
    String instruction() {
        try (Arena local = Arena.ofConfined()) {
            Registers registers = new Registers(file, local);
            long linear = registers.segments().cs().base() + registers.rip();
            byte[] code = new byte[LONGEST_INSTRUCTION];
            int known = 0;
            for (; known < code.length; known++) {
                long physical = translate(linear + known);
                if (physical < 0 || !vm.parameters().memory().isRam(physical, 1)) {
                    break;
                }
                code[known] = (byte) vm.parameters().memory().read8(physical);
            }
            return "the instruction at 0x%x that begins with '%s'"
                    .formatted(
                            registers.rip(), HexFormat.ofDelimiter(" ").formatHex(code, 0, known));
        }
    }

    // ---- state

    /** Tells the guest what CPU it has; only before it has run. */
    void cpuid(List<CpuidLeaf> leaves) {
        Cpuid.set(file, leaves);
        cpuid = leaves;
    }

    @Override
    public CpuState state() {
        try (Arena local = Arena.ofConfined()) {
            CpuState.Events events = PendingEvents.read(file);
            Registers registers = new Registers(file, local);
            SortedMap<Integer, Long> msrs = ModelSpecific.read(file);
            msrs.put(ModelSpecific.APIC_BASE, registers.apicBase());
            return new CpuState(
                    cpuid,
                    registers.general(),
                    registers.rip(),
                    registers.rflags(),
                    registers.segments(),
                    registers.control(),
                    registers.debug(),
                    vm.time().counter(file),
                    msrs,
                    Vectors.read(file, cpuid),
                    events);
        }
    }

    @Override
    public void restore(CpuState state) {
        asked = false;
        try (Arena local = Arena.ofConfined()) {
            if (!state.cpuid().equals(cpuid)) {
                vm.cpuid().check(state);
                cpuid(state.cpuid());
            }
            Registers registers = new Registers(file, local);
            long apicBase =
                    state.msrs().getOrDefault(ModelSpecific.APIC_BASE, registers.apicBase());
            registers.special(state.segments(), state.control(), apicBase);
            registers.general(state.general(), state.rip(), state.rflags());
            Vectors.write(file, cpuid, state.xsave());
            vm.time().counter(file, state.tsc());
            ModelSpecific.write(file, state.msrs());
            restoreEvents(registers, state);
        } catch (LinuxException e) {
            throw new IllegalArgumentException("KVM rejected the state: " + e.getMessage(), e);
        }
    }

    /**
     * Puts back what instructions have made of its state elsewhere, while time went on here.
     *
     * @param before what {@link #state} said
     */
    void replace(CpuState before, CpuState after) {
        asked = false;
        try (Arena local = Arena.ofConfined()) {
            Registers registers = new Registers(file, local);
            registers.special(after.segments(), after.control(), registers.apicBase());
            registers.general(after.general(), after.rip(), after.rflags());
            Vectors.write(file, cpuid, after.xsave());
            SortedMap<Integer, Long> changed = new TreeMap<>(after.msrs());
            changed.entrySet().removeAll(before.msrs().entrySet());
            changed.keySet().retainAll(before.msrs().keySet());
            ModelSpecific.write(file, changed);
            restoreEvents(registers, after);
        }
    }

    private void restoreEvents(Registers registers, CpuState state) {
        CpuState.Events events = state.events();
        EventInFlight f = events.inFlight();
        DebugState d = state.debug();
        // KVM has the conditions of a trap in DR6 as soon as it is on its way.
        long dr6 = f.kind() == EventInFlight.Kind.EXCEPTION ? d.dr6() | f.conditions() : d.dr6();
        registers.debug(new DebugState(d.dr0(), d.dr1(), d.dr2(), d.dr3(), dr6, d.dr7()));
        PendingEvents.write(file, events);
        long self = MESSAGES | (long) index << 12;
        if (events.initPending()) {
            boolean _ = vm.apics().deliver(self, 0x500);
        }
        if (events.startupVector() >= 0) {
            boolean _ = vm.apics().deliver(self, 0x600 | events.startupVector());
        }
    }

    // ---- what a debugger needs

    @Override
    public long translate(long linear) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment t = local.allocate(Request.TRANSLATE.bytes, 8);
            t.set(JAVA_LONG, 0, linear);
            Request.TRANSLATE.on(file, t);
            return t.get(JAVA_BYTE, 16) != 0 ? t.get(JAVA_LONG, 8) : -1;
        }
    }

    @Override
    public void breakpoints(long[] addresses) {
        debug.breakpoints(addresses);
    }

    @Override
    public void watchpoints(List<Watchpoint> watchpoints) {
        debug.watchpoints(watchpoints);
    }

    @Override
    public void singleStep(boolean on) {
        debug.singleStep(on);
    }
}
