package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import io.queztl.testkit.cpu.AcceleratorContract;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

/** KVM keeps the contract, on hosts that have one. */
class KvmAcceleratorTest extends AcceleratorContract {
    private static final String OF_VMS = ".*(kvm|memfd|eventfd).*";

    /** The host is QEMU's emulation of SVM; see {@code scripts/kvm-bed.sh}. */
    private static final boolean EMULATED = Boolean.getBoolean("queztl.kvm.emulated");

    /** That lets guests write XCR0 behind KVM's back. */
    private static final EnumSet<Feature> XSAVE =
            EMULATED
                    ? EnumSet.of(
                            Feature.XSAVE,
                            Feature.XSAVEOPT,
                            Feature.XSAVEC,
                            Feature.XSAVES,
                            Feature.AVX,
                            Feature.AVX2,
                            Feature.FMA,
                            Feature.F16C,
                            Feature.VAES,
                            Feature.VPCLMULQDQ,
                            Feature.PKU)
                    : EnumSet.noneOf(Feature.class);

    /** The host is Bochs's emulation of VMX. */
    static final boolean BOCHS = Boolean.getBoolean("queztl.kvm.bochs");

    /** Vectors that follow AMD's manual, each with what Intel's CPUs do instead. */
    private static final Set<String> AMD_ONLY =
            Set.of(
                    "wrmsr_sysenterEip_keeps32Bits", // keep 64
                    "wrmsr_tscAux_keeps32Bits", // fault
                    "rdpmc_atCpl0_isZero", // fault without counters
                    "movToDr7_reservedBits_readAsTheyAre", // use bit 11 for RTM
                    "instructionBreakpoint_behindMovSs_faults", // suppress it
                    "instructionBreakpoint_behindPopSs_faults", // suppress it
                    "pushSegment_onA16BitStack", // write only 16 bits
                    "jmpFar_withRexW_takes32Bits", // take 64
                    "lss_withRexW_takes32Bits", // take 64
                    "jmp_with66In64BitMode_cutsRip"); // ignore the prefix

    @BeforeAll
    static void hostHasKvm() {
        AcceleratorProvider.Finding finding = new KvmProvider().look(portable());
        assumeTrue(
                finding.fitness() != AcceleratorProvider.Fitness.UNUSABLE, finding.explanation());
    }

    @BeforeEach
    void hostHasDebugRegisters(TestInfo test) {
        boolean needed =
                test.getTestMethod()
                        .filter(m -> m.getName().matches("(break|watch)points_.*"))
                        .isPresent();
        assumeFalse(EMULATED && needed, "QEMU's emulation has no debug registers for guests");
    }

    @BeforeEach
    void hostFaultsAsTheManualsSay(TestInfo test) {
        assumeFalse(
                EMULATED && test.getDisplayName().startsWith("vectors_"),
                "QEMU's CPU lets pass what must fault, and hangs of it; KVM_BED_QUEZTL runs these");
    }

    /** What guests are offered. */
    static Set<Feature> portable() {
        Set<Feature> portable =
                EnumSet.copyOf(new SoftwareAccelerator().cpuModels().getLast().features());
        portable.removeAll(XSAVE);
        return portable;
    }

    @Override
    protected Accelerator accelerator() {
        return new KvmAccelerator(portable(), SoftwareAccelerator::spare);
    }

    @Override
    protected void checkAfterMessages(VmCpus cpus) {
        assertThat(cpus.statistics().get("interrupts")).containsEntry("descriptors", 1);
    }

    @Override
    protected Accelerator other() {
        return new SoftwareAccelerator();
    }

    /**
     * KVM has a bank of machine checks, and keeps DR6 itself, where INT1 does not bring anything.
     */
    @Override
    protected Set<String> exceptions() {
        Set<String> names =
                new HashSet<>(
                        Set.of(
                                "rdmsr_mcgCap_hasNoBanks",
                                "movSs_hitsDataBreakpointBeforeInt1_oneTrap"));
        CpuModel model = accelerator().cpuModels().getLast();
        if (!model.identity().isAmd()) {
            names.addAll(AMD_ONLY);
        }
        if (!model.has(Feature.PKU)) {
            names.add("write_readOnlyPageWithDeniedKeyAtCpl0_tellsOfTheKey");
            names.add("write_readOnlyPageWithDeniedKeyAtCpl3_tellsOfTheKey");
        }
        if (BOCHS) {
            // Bochs traps by TF as it was before SYSCALL or SYSRET; CPUs take the new value.
            names.add("movSs_withTfBeforeSyscall_leavesNoTrapToTheKernel");
            names.add("sysret_settingTf_trapsBeforeTheFirstInstruction");
        }
        return names;
    }

    @Override
    protected int copyRounds() {
        return BOCHS ? 5 : super.copyRounds();
    }

    @Override
    protected int kicks() {
        return BOCHS ? 20 : 1000; // a garbage collection takes seconds there
    }

    /** Descriptors, mappings and threads of this process that have to do with KVM, or with RAM. */
    private static List<Long> held() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("/proc/self/fd"));
                Stream<Path> threads = Files.list(Path.of("/proc/self/task"));
                Stream<String> mappings = Files.lines(Path.of("/proc/self/maps"))) {
            return List.of(
                    files.map(KvmAcceleratorTest::target).filter(t -> t.matches(OF_VMS)).count(),
                    mappings.filter(m -> m.matches(".*(" + OF_VMS + ")")).count(),
                    threads.count());
        }
    }

    private static String target(Path link) {
        try {
            return Files.readSymbolicLink(link).toString();
        } catch (IOException e) {
            return ""; // closed meanwhile
        }
    }

    @Test
    void selfTest_passes() {
        assertThat(SelfTest.run(accelerator(), Duration.ofMinutes(1))).isNull();
    }

    @Test
    void vmsThatAreGone_leaveNothing() throws IOException {
        makeAndClose();
        List<Long> before = held();
        for (int n = 0; n < 100; n++) {
            makeAndClose();
        }
        List<Long> after = held();
        assertThat(after.get(0)).isEqualTo(before.get(0));
        // Those of the software CPU, which other tests have had, go with a garbage collection.
        assertThat(after.get(1)).isLessThanOrEqualTo(before.get(1));
        // The JVM has some come and go.
        assertThat(after.get(2)).isLessThan(before.get(2) + 20);
    }

    private void makeAndClose() {
        Accelerator accelerator = accelerator();
        try (TimerThread timers = new TimerThread(new VmClock());
                GuestMemory memory = new GuestMemory(1 << 20);
                VmCpus cpus =
                        accelerator.create(
                                new VmParameters(
                                        memory,
                                        new Bus(),
                                        new Bus(),
                                        timers,
                                        2,
                                        accelerator.cpuModels().getLast()))) {
            cpus.vcpus().getFirst().kick();
            assertThat(cpus.vcpus().getFirst().run()).isInstanceOf(VcpuExit.Kicked.class);
        }
    }

    @Override
    protected boolean ringsDoorbells() {
        return true;
    }

    /** A page that is read comes writable, where it can be. */
    @Override
    protected boolean takesReadForWritten() {
        return true;
    }
}
