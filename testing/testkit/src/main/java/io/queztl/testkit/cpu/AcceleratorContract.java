package io.queztl.testkit.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.queztl.linux.EventCounter;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.GeneralRegisters;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.irq.ExternalInterrupts;
import io.queztl.testkit.vector.Vector;
import io.queztl.testkit.vector.VectorMachine;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/**
 * What every accelerator must do for a VMM: run guest code as the manuals specify, save and restore
 * its state, stop on request, deliver interrupts, access devices, and report written pages. Nothing
 * here measures time; a test that hangs fails after some minutes.
 */
@Timeout(1800)
public abstract class AcceleratorContract extends WrittenPagesContract {
    /** What guest code here counts in. */
    private static final long COUNTER = 0xd000;

    /** {@code l: inc rax; mov [0xd000], rax; jmp l} */
    private static final String COUNT = "48ffc04889042500d00000ebf3";

    /** Another one that guests can move to and from; one VM is made with it. */
    protected Accelerator other() {
        return accelerator();
    }

    // ---- instructions

    /** Names of vectors in which it is another CPU than the manuals', and may be. */
    protected Set<String> exceptions() {
        return Set.of();
    }

    @TestFactory
    Stream<DynamicTest> vectors_giveWhatTheManualsSay() throws IOException {
        List<Vector> all = new ArrayList<>(Vector.resource("system.txt"));
        all.addAll(Vector.resource("stack.txt"));
        Set<String> exceptions = exceptions();
        return all.stream()
                .map(vector ->
                        DynamicTest.dynamicTest(
                                vector.name(),
                                () -> {
                                    assumeFalse(
                                            exceptions.contains(vector.name()),
                                            "this accelerator's CPU may differ");
                                    Accelerator accelerator = accelerator();
                                    CpuModel model = accelerator.cpuModels().getLast();
                                    assertThat(new VectorMachine(accelerator, model).run(vector))
                                            .isEmpty();
                                }));
    }

    // ---- stopping and moving

    @Test
    void kick_endsARunThatNeverEnds() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, COUNT);
            VcpuRunner runner = m.run(0);
            await().until(() -> m.memory.read64(COUNTER) > 1000);
            runner.close();
            assertThat(runner.end()).isNull();
        }
    }

    @Test
    void kick_beforeARun_endsIt() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, COUNT);
            m.vcpu(0).kick();
            assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Kicked.class);
        }
    }

    /** How often a vCPU is kicked; some accelerators have more to go wrong. */
    protected int kicks() {
        return 10;
    }

    @Test
    void kicks_ofSeveralThreads_duringGarbageCollections_endARunEach() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 1);
                ExecutorService kickers = Executors.newFixedThreadPool(3)) {
            m.start(0, COUNT);
            AtomicInteger ended = new AtomicInteger();
            AtomicBoolean enough = new AtomicBoolean();
            Thread collector =
                    Thread.ofPlatform()
                            .daemon()
                            .start(() -> {
                                while (!enough.get()) {
                                    System.gc();
                                    LockSupport.parkNanos(5_000_000);
                                }
                            });
            Thread runner =
                    Thread.ofPlatform()
                            .daemon()
                            .start(() -> {
                                while (ended.get() < kicks()) {
                                    assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Kicked.class);
                                    ended.incrementAndGet();
                                }
                            });
            for (int n = 1; n <= kicks(); n++) {
                int wanted = n;
                kickers.submit(() -> m.vcpu(0).kick()).get();
                await().until(() -> ended.get() >= wanted || !runner.isAlive());
            }
            runner.join();
            enough.set(true);
            collector.join();
            assertThat(ended).hasValue(kicks());
        }
    }

    @Test
    void state_inTheMiddleOfWork_goesOnInAnotherVm() throws Exception {
        Accelerator accelerator = accelerator();
        CpuModel model = accelerator.cpuModels().getLast();
        try (TestMachine m = new TestMachine(accelerator, 1, model);
                TestMachine other = new TestMachine(accelerator(), 1, model)) {
            m.start(0, COUNT);
            goesOn(m, other);
        }
    }

    @Test
    void state_inTheMiddleOfWork_goesOnUnderAnotherAccelerator_andBack() throws Exception {
        Accelerator accelerator = accelerator();
        Accelerator other = other();
        CpuModel model = inBoth(accelerator, other);
        try (TestMachine m = new TestMachine(accelerator, 1, model);
                TestMachine away = new TestMachine(other, 1, model);
                TestMachine back = new TestMachine(accelerator(), 1, model)) {
            m.start(0, COUNT);
            goesOn(m, away);
            goesOn(away, back);
        }
    }

    /** Saves a VM that is counting and resumes it in another one. */
    private static void goesOn(TestMachine from, TestMachine to) throws InterruptedException {
        long before = from.memory.read64(COUNTER);
        VcpuRunner runner = from.run(0);
        await().until(() -> from.memory.read64(COUNTER) > before + 1000);
        runner.close();
        CpuState state = from.vcpu(0).state();
        MemorySegment.copy(from.memory.ram(), 0, to.memory.ram(), 0, TestMachine.RAM);
        to.vcpu(0).restore(state);
        CpuState restored = to.vcpu(0).state();
        assertThat(restored.general()).isEqualTo(state.general());
        assertThat(restored.rip()).isEqualTo(state.rip());
        assertThat(restored.rflags()).isEqualTo(state.rflags());
        assertThat(restored.segments()).isEqualTo(state.segments());
        assertThat(restored.control()).isEqualTo(state.control());
        assertThat(restored.debug()).isEqualTo(state.debug());
        assertThat(restored.xsave()).isEqualTo(state.xsave());
        assertThat(restored.events()).isEqualTo(state.events());
        assertThat(restored.tsc().hertz()).isEqualTo(state.tsc().hertz());
        runner = to.run(0);
        await().until(() -> to.memory.read64(COUNTER) > state.general().rax() + 1000);
        runner.close();
    }

    /** The CPU that guests of both can have. */
    private static CpuModel inBoth(Accelerator one, Accelerator other) {
        Set<Feature> features = EnumSet.copyOf(one.cpuModels().getLast().features());
        features.retainAll(other.cpuModels().getLast().features());
        return new CpuModel("both", features, one.cpuModels().getLast().identity());
    }

    @Test
    void guestThatMoves_seesTheSameCpu() {
        Accelerator accelerator = accelerator();
        try (TestMachine m = new TestMachine(accelerator, 1, accelerator.cpuModels().getFirst());
                TestMachine other = new TestMachine(accelerator(), 1)) {
            // mov eax, 7; xor ecx, ecx; cpuid; mov r8d, ebx; mov eax, 1; cpuid; hlt
            m.start(0, "b80700000031c90fa24189d8b8010000000fa2f4");
            MemorySegment.copy(m.memory.ram(), 0, other.memory.ram(), 0, TestMachine.RAM);
            other.vcpu(0).restore(m.vcpu(0).state());
            assertThat(other.vcpu(0).state().cpuid()).isEqualTo(m.vcpu(0).state().cpuid());
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(Runs.toHalt(other.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            GeneralRegisters seen = m.vcpu(0).state().general();
            assertThat(seen.rdx()).as("features").isNotZero();
            assertThat(other.vcpu(0).state().general()).isEqualTo(seen);
        }
    }

    // ---- what a debugger needs

    /**
     * {@code inc rax; inc rbx; mov [0xd000], rax; mov rcx, [0xd008]; inc rdx; hlt}: the
     * instructions are at 0, 3, 6, 14, 22 and 25.
     */
    private static final String STEPS = "48ffc048ffc34889042500d00000488b0c2508d0000048ffc2f4";

    private static long offset(TestMachine m, long start) {
        return m.vcpu(0).state().rip() - start;
    }

    @Test
    void singleSteps_stopAfterEachInstruction() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, STEPS);
            long start = m.vcpu(0).state().rip();
            m.vcpu(0).singleStep(true);
            for (int next : new int[] {3, 6, 14, 22}) {
                assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Debug.class);
                assertThat(offset(m, start)).isEqualTo(next);
            }
            m.vcpu(0).singleStep(false);
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(m.vcpu(0).state().general().rdx()).isEqualTo(1);
        }
    }

    @Test
    void breakpoints_stopBeforeTheirInstruction_andOnlyOnce() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, STEPS);
            long start = m.vcpu(0).state().rip();
            m.vcpu(0).breakpoints(new long[] {start + 3, start + 22});
            for (int stop : new int[] {3, 22}) {
                assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Debug.class);
                assertThat(offset(m, start)).isEqualTo(stop);
                // Each command to a vCPU's thread comes with a kick.
                m.vcpu(0).kick();
                assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Kicked.class);
            }
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(offset(m, start)).isEqualTo(26);
        }
    }

    @Test
    void watchpoints_stopAfterTheAccess() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, STEPS);
            long start = m.vcpu(0).state().rip();
            Watchpoint written = new Watchpoint(0xd000, 8, false, true);
            Watchpoint touched = new Watchpoint(0xd008, 4, true, true);
            m.vcpu(0).watchpoints(List.of(written, touched));
            assertThat(m.vcpu(0).run()).isEqualTo(new VcpuExit.Watched(written));
            assertThat(offset(m, start)).isEqualTo(14);
            assertThat(m.memory.read64(0xd000)).isEqualTo(1);
            assertThat(m.vcpu(0).run()).isEqualTo(new VcpuExit.Watched(touched));
            assertThat(offset(m, start)).isEqualTo(22);
            m.vcpu(0).watchpoints(List.of());
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
        }
    }

    @Test
    void translate_followsTheGuestsPageTables() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.start(0, STEPS);
            assertThat(m.vcpu(0).translate(0xd123)).isEqualTo(0xd123);
            assertThat(m.vcpu(0).translate(1L << 40)).isEqualTo(-1);
        }
    }

    // ---- devices

    /** Writes down each access, and answers with their number. */
    private static final class Device implements BusDevice {
        final List<String> accesses = new ArrayList<>();

        @Override
        public long read(long offset, int size) {
            accesses.add("read %d at %d".formatted(size, offset));
            return accesses.size();
        }

        @Override
        public void write(long offset, int size, long value) {
            accesses.add("write %d at %d: %x".formatted(size, offset, value));
        }
    }

    @Test
    void portAccesses_reachTheirDeviceInOrder() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            Device device = new Device();
            m.ports.add(0x510, 4, device);
            m.memory.write32(0xd000, 0x030201);
            // mov edx, 0x510; mov eax, 0x11223344; out dx, al; out dx, ax; out dx, eax;
            // in al, dx; mov r8d, eax; in ax, dx; mov r9d, eax; in eax, dx; mov r10d, eax;
            // mov esi, 0xd000; mov ecx, 3; rep outsb; mov edi, 0xd100; mov ecx, 2; rep insw; hlt
            m.start(
                    0,
                    "ba10050000b844332211ee66efefec4189c066ed4189c1ed4189c2be00d00000b903000000"
                            + "f36ebf00d10000b90200000066f36df4");
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(device.accesses)
                    .containsExactly(
                            "write 1 at 0: 44",
                            "write 2 at 0: 3344",
                            "write 4 at 0: 11223344",
                            "read 1 at 0",
                            "read 2 at 0",
                            "read 4 at 0",
                            "write 1 at 0: 1",
                            "write 1 at 0: 2",
                            "write 1 at 0: 3",
                            "read 2 at 0",
                            "read 2 at 0");
            GeneralRegisters r = m.vcpu(0).state().general();
            assertThat(r.r8()).isEqualTo(0x11223304);
            assertThat(r.r9()).isEqualTo(0x11220005);
            assertThat(r.r10()).isEqualTo(6);
            assertThat(m.memory.read32(0xd100)).isEqualTo(11 << 16 | 10);
        }
    }

    @Test
    void memoryAccesses_whereIsNoRam_reachTheirDevice() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            Device device = new Device();
            m.mmio.add(TestMachine.DEVICE, 0x1000, device);
            // mov edi, 0x8000000; mov rax, 0x1122334455667788;
            // mov [rdi], al; mov [rdi+2], ax; mov [rdi+4], eax; mov [rdi+8], rax;
            // movzx r8d, byte [rdi]; movzx r9d, word [rdi+2]; mov r10d, [rdi+4]; mov r11, [rdi+8];
            // add dword [rdi+4], 5; hlt
            m.start(
                    0,
                    "bf0000000848b8887766554433221188076689470289470448894708440fb607440fb74f02"
                            + "448b57044c8b5f0883470405f4");
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(device.accesses)
                    .containsExactly(
                            "write 1 at 0: 88",
                            "write 2 at 2: 7788",
                            "write 4 at 4: 55667788",
                            "write 8 at 8: 1122334455667788",
                            "read 1 at 0",
                            "read 2 at 2",
                            "read 4 at 4",
                            "read 8 at 8",
                            "read 4 at 4",
                            "write 4 at 4: e");
            GeneralRegisters r = m.vcpu(0).state().general();
            assertThat(List.of(r.r8(), r.r9(), r.r10(), r.r11())).containsExactly(5L, 6L, 7L, 8L);
        }
    }

    @Test
    void instructionsThatSeldomMeetADevice_reachItToo() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            Device device = new Device();
            m.mmio.add(TestMachine.DEVICE, 0x1000, device);
            // fninit; mov edi, 0x8000000; movd xmm1, [rdi]; cvtsi2sd xmm2, qword [rdi+8];
            // fild dword [rdi]; fistp dword [rdi+4]; mov r8d, [rdi]; movd r9d, xmm1;
            // cvttsd2si ebx, xmm2; hlt
            m.start(0, "dbe3bf00000008660f6e0ff2480f2a5708db07db5f04448b0766410f7ec9f20f2cdaf4");
            assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
            assertThat(device.accesses)
                    .containsExactly(
                            "read 4 at 0",
                            "read 8 at 8",
                            "read 4 at 0",
                            "write 4 at 4: 3",
                            "read 4 at 0");
            GeneralRegisters r = m.vcpu(0).state().general();
            assertThat(List.of(r.r9(), r.rbx(), r.r8())).containsExactly(1L, 2L, 5L);
        }
    }

    @Test
    void access_whoseDeviceStopsTheVcpu_isWholeInItsState() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            BusDevice stopper =
                    new BusDevice() {
                        @Override
                        public long read(long offset, int size) {
                            m.vcpu(0).kick();
                            return 0x77;
                        }

                        @Override
                        public void write(long offset, int size, long value) {}
                    };
            m.ports.add(0x10, 1, stopper);
            // in al, 0x10; l: jmp l
            m.start(0, "e410ebfe");
            long start = m.vcpu(0).state().rip();
            assertThat(m.vcpu(0).run()).isInstanceOf(VcpuExit.Kicked.class);
            assertThat(m.vcpu(0).state().general().rax()).isEqualTo(0x77);
            assertThat(m.vcpu(0).state().rip()).isEqualTo(start + 2);
        }
    }

    /** Whether it uses {@link BusDevice#doorbell}, from a register's second write on. */
    protected boolean ringsDoorbells() {
        return false;
    }

    /** Counts the writes that reach it. */
    private record Bell(EventCounter counter, AtomicInteger writes) implements BusDevice {
        @Override
        public long read(long offset, int size) {
            return 0;
        }

        @Override
        public void write(long offset, int size, long value) {
            writes.incrementAndGet();
        }

        @Override
        public EventCounter doorbell(long offset) {
            return counter;
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void doorbell_hearsEachWriteOnce_alsoInThePlaceOfAnother() {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            for (int n = 0; n < 2; n++) {
                try (EventCounter counter = new EventCounter()) {
                    Bell bell = new Bell(counter, new AtomicInteger());
                    m.mmio.add(TestMachine.DEVICE, 0x1000, bell);
                    // mov edi, 0x8000000; mov [rdi], ax; mov [rdi], ax; mov [rdi], eax; hlt
                    m.start(0, "bf000000086689076689078907f4");
                    assertThat(Runs.toHalt(m.vcpu(0))).isInstanceOf(VcpuExit.Halted.class);
                    assertThat(bell.writes).hasValue(ringsDoorbells() ? 1 : 3);
                    counter.add(bell.writes.get());
                    assertThat(counter.take()).isEqualTo(3);
                    m.mmio.remove(bell);
                }
            }
        }
    }

    // ---- interrupts

    /**
     * Enables the local APIC as an x2APIC, with LINT1 for NMIs, and waits. {@code mov ecx, 0x1b;
     * rdmsr; or eax, 0xc00; wrmsr; mov ecx, 0x80f; xor edx, edx; mov eax, 0x1ff; wrmsr; mov ecx,
     * 0x836; mov eax, 0x400; wrmsr; sti; l: hlt; jmp l}
     */
    private static final String WAIT =
            "b91b0000000f320d000c00000f30b90f08000031d2b8ff0100000f30b936080000b8000400000f30"
                    + "fbf4ebfd";

    /** {@code inc qword [0xd000]; mov ecx, 0x80b; xor eax, eax; xor edx, edx; wrmsr; iretq} */
    private static final String COUNT_AND_END = "48ff042500d00000b90b08000031c031d20f3048cf";

    /** {@code inc qword [0xd008]; iretq} */
    private static final String COUNT_OTHERS = "48ff042508d0000048cf";

    private static final long OTHERS = 0xd008;
    private static final long MESSAGES = 0xfee0_0000L;

    /** For what else is known of a VM that has had one edge often, and other messages once. */
    protected void checkAfterMessages(VmCpus cpus) {}

    @Test
    void vcpuSavedRightAfterStiAndHlt_wakesForAnInterrupt() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            m.handler(0x40, COUNT_AND_END);
            m.start(0, WAIT);
            await("HLT")
                    .until(() -> {
                        try (VcpuRunner _ = new VcpuRunner(m.vcpu(0))) {
                            Thread.sleep(20);
                        }
                        return m.vcpu(0).state().events().halted();
                    });
            CpuState state = m.vcpu(0).state();
            assertThat(state.events().halted()).isTrue();
            m.vcpu(0)
                    .restore(
                            state.with(
                                    new CpuState.Events(
                                            true,
                                            false,
                                            false,
                                            -1,
                                            false,
                                            false,
                                            CpuState.Shadow.STI,
                                            EventInFlight.NONE,
                                            false)));
            m.run(0);
            assertThat(m.cpus.apics().deliver(MESSAGES, 0x40)).isTrue();
            await().until(() -> m.memory.read64(COUNTER) == 1);
        }
    }

    @Test
    void messages_wakeAHaltedVcpu_andLevelTriggeredOnesSayWhenTheyEnd() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            List<Integer> ended = new ArrayList<>();
            m.cpus.apics()
                    .onEndOfInterrupt(vector -> {
                        synchronized (ended) {
                            ended.add(vector);
                        }
                    });
            m.handler(0x40, COUNT_AND_END);
            m.handler(0x50, COUNT_AND_END);
            m.start(0, WAIT);
            m.run(0);
            // Messages are not accepted until the guest has enabled its APIC.
            await().until(() -> m.cpus.apics().deliver(MESSAGES, 0x40));
            for (int n = 1; n < 100; n++) {
                int before = n;
                await().until(() -> m.memory.read64(COUNTER) == before);
                assertThat(m.cpus.apics().deliver(MESSAGES, 0x40)).isTrue();
            }
            await().until(() -> m.memory.read64(COUNTER) == 100);
            assertThat(m.cpus.apics().deliver(MESSAGES, 0xc050)).isTrue();
            await().until(() -> {
                synchronized (ended) {
                    return !ended.isEmpty();
                }
            });
            assertThat(ended).containsExactly(0x50);
            assertThat(m.cpus.apics().deliver(MESSAGES | 7 << 12, 0x40)).as("nobody").isFalse();
            checkAfterMessages(m.cpus);
        }
    }

    @Test
    void interruptThatWaits_movesWithItsVm() throws Exception {
        Accelerator accelerator = accelerator();
        CpuModel model = accelerator.cpuModels().getLast();
        try (TestMachine m = new TestMachine(accelerator, 1, model);
                TestMachine other = new TestMachine(accelerator(), 1, model)) {
            waits(m);
            interruptMoves(m, other);
        }
    }

    @Test
    void interruptThatWaits_movesToAnotherAccelerator_andBack() throws Exception {
        Accelerator accelerator = accelerator();
        Accelerator other = other();
        CpuModel model = inBoth(accelerator, other);
        try (TestMachine m = new TestMachine(accelerator, 1, model);
                TestMachine away = new TestMachine(other, 1, model);
                TestMachine back = new TestMachine(accelerator(), 1, model)) {
            waits(m);
            interruptMoves(m, away);
            interruptMoves(away, back);
        }
    }

    /** Brings a guest where it waits for interrupts. */
    private static void waits(TestMachine m) throws InterruptedException {
        m.handler(0x40, COUNT_AND_END);
        m.start(0, WAIT);
        VcpuRunner runner = m.run(0);
        await().until(() -> m.cpus.apics().deliver(MESSAGES, 0x40));
        // Often enough for an accelerator to learn a shorter way.
        for (int n = 1; n < 50; n++) {
            int before = n;
            await().until(() -> m.memory.read64(COUNTER) == before);
            assertThat(m.cpus.apics().deliver(MESSAGES, 0x40)).isTrue();
        }
        await().until(() -> m.memory.read64(COUNTER) == 50);
        runner.close();
    }

    /** Interrupts a paused VM and resumes it in another one. */
    private static void interruptMoves(TestMachine from, TestMachine to)
            throws InterruptedException {
        long before = from.memory.read64(COUNTER);
        assertThat(from.cpus.apics().deliver(MESSAGES, 0x40)).isTrue();
        MemorySegment.copy(from.memory.ram(), 0, to.memory.ram(), 0, TestMachine.RAM);
        to.vcpu(0).restore(from.vcpu(0).state());
        to.cpus.apics().restore(from.cpus.apics().state());
        assertThat(to.cpus.apics().state()).isEqualTo(from.cpus.apics().state());
        VcpuRunner runner = to.run(0);
        await().until(() -> to.memory.read64(COUNTER) == before + 1);
        runner.close();
    }

    @Test
    void externalInterrupts_andTheNmiButton_reachTheGuest() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 1)) {
            AtomicBoolean high = new AtomicBoolean();
            m.cpus.apics()
                    .external(
                            new ExternalInterrupts() {
                                @Override
                                public boolean pending() {
                                    return high.get();
                                }

                                @Override
                                public int acknowledge() {
                                    high.set(false);
                                    return 0x60;
                                }
                            });
            m.handler(0x60, COUNT_OTHERS);
            m.handler(2, COUNT_OTHERS);
            m.start(0, WAIT);
            m.run(0);
            for (int n = 1; n <= 10; n++) {
                int after = n;
                high.set(true);
                m.cpus.apics().externalChanged();
                await().until(() -> m.memory.read64(OTHERS) == after);
            }
            // The guest has programmed LINT1: it was interrupted behind that.
            m.cpus.apics().nmi();
            await().until(() -> m.memory.read64(OTHERS) == 11);
        }
    }

    @Test
    void secondVcpu_startsWhenTheFirstSaysSo() throws Exception {
        try (TestMachine m = new TestMachine(accelerator(), 2)) {
            // In real mode: mov word cs:[0x100], 0x1234; hlt
            m.memory.write(
                    0x7000, new byte[] {0x2e, (byte) 0xc7, 6, 0, 1, 0x34, 0x12, (byte) 0xf4});
            // x2APIC as above; mov ecx, 0x830; mov edx, 1; mov eax, 0x4500; wrmsr;
            // mov eax, 0x4607; wrmsr; hlt
            m.start(
                    0,
                    "b91b0000000f320d000c00000f30b930080000ba01000000b8004500000f30"
                            + "b8074600000f30f4");
            assertThat(m.vcpu(1).state().events().waitForSipi()).isTrue();
            m.run(1);
            m.run(0);
            await().until(() -> m.memory.read16(0x7100) == 0x1234);
        }
    }
}
