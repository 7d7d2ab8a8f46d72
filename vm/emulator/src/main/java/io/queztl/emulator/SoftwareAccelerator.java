package io.queztl.emulator;

import io.queztl.emulator.apic.ApicSystem;
import io.queztl.emulator.apic.LocalApic;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.decode.InstructionTable;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.interpret.JvmCompilers;
import io.queztl.emulator.interpret.StoredCode;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.mmu.RemotePages;
import io.queztl.emulator.nativemode.HostCosts;
import io.queztl.emulator.nativemode.NativeMode;
import io.queztl.emulator.ops.Reset;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.Topology;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.node.OtherNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The accelerator that needs nothing but a JVM: a CPU in Java. */
public final class SoftwareAccelerator implements Accelerator {
    /** Which translated code is also interpreted, to compare the two. */
    public enum Check {
        /** No region is compared. */
        NONE,

        /** The first entries of every region, and some of the later ones. */
        SAMPLES,

        /** Every entry of every region. */
        ALL
    }

    private final ExecutionMode mode;
    private final NativeMode wantedNativeMode = NativeMode.byDefault();
    private final Check check;
    private final Instrumentation sight;
    private volatile @Nullable SoftwareVcpu checked;
    private volatile List<SoftwareVcpu> made = List.of();
    private volatile @Nullable TranslatedCode translated;

    /** Runs guest code as {@link ExecutionMode#byDefault} says. */
    public SoftwareAccelerator() {
        this(ExecutionMode.byDefault(), Check.NONE);
    }

    /** Runs guest code in a given mode. */
    public SoftwareAccelerator(ExecutionMode mode) {
        this(mode, Check.NONE);
    }

    /** Runs guest code in a given mode, and has its translated code checked. */
    public SoftwareAccelerator(ExecutionMode mode, Check check) {
        this(mode, check, new Instrumentation());
    }

    /** As the other constructors; {@code sight} shows the one VM that is made. */
    public SoftwareAccelerator(ExecutionMode mode, Check check, Instrumentation sight) {
        this.sight = sight;
        this.mode = mode;
        this.check = check;
    }

    /**
     * Runs the first VM's one-time setup, such as reading the instruction table, on a separate
     * thread. Calling it as soon as a VM is likely to be requested saves a fifth of a second. If
     * another accelerator takes the VM, it calls {@link #leave}.
     */
    public static void prepare() {
        JvmCompilers.begin();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-prepare")
                .start(() -> {
                    JvmCompilers.applyLimit();
                    InstructionTable.get();
                    HostCode.prepare();
                });
    }

    /** Sets whether VMs run only for HotSpot to compile their code, which it then does early. */
    public static void setWarmingUp(boolean warmingUp) {
        if (warmingUp) {
            JvmCompilers.compileEagerly();
        } else {
            JvmCompilers.endEagerness();
        }
    }

    /** Returns why hot code becomes bytecode and not machine code on this host, or null. */
    public static @Nullable String machineCodeProblem() {
        return HostCode.problem();
    }

    /** Returns why user code cannot run natively in this process's VMs, or null if it can. */
    public static @Nullable String nativeModeProblem() {
        try {
            if (NativeMode.byDefault() == NativeMode.OFF) {
                return NativeMode.PROPERTY + " is off";
            }
            if (HostCode.problem() instanceof String problem) {
                return problem;
            }
            HostCosts.checkHost();
            return null;
        } catch (UnsupportedOperationException | IllegalArgumentException e) {
            return e.getMessage();
        }
    }

    /**
     * Announces work before the VM's start, such as a download, whose hashes and decompression need
     * C2.
     */
    public static void expectSlowStep() {
        JvmCompilers.liftLimit();
    }

    /** Another accelerator runs the guest, and the JVM works as if this one were not there. */
    public static void leave() {
        JvmCompilers.all();
    }

    private NativeMode nativeMode() {

        // The other modes exist to test one way of running all code.
        boolean allowed = mode == ExecutionMode.AUTO || wantedNativeMode != NativeMode.AUTO;
        return allowed && check == Check.NONE ? wantedNativeMode : NativeMode.OFF;
    }

    /** One line of what was compared so far, or null if nothing is. */
    public @Nullable String checked() {
        SoftwareVcpu v = checked;
        return v == null ? null : v.interpreter().checked();
    }

    /** What translated code does otherwise than the interpreter, several lines, or null. */
    public @Nullable String difference() {
        SoftwareVcpu v = checked;
        return v == null ? null : v.interpreter().difference();
    }

    /**
     * Drops what the VM has decoded of code that ran seldom, such as that of its boot, so that the
     * next collection frees it. The guest may run meanwhile.
     */
    public void dropCold() {
        made.stream().findFirst().ifPresent(v -> v.interpreter().dropCold());
        made.forEach(v -> v.interpreter().forgetDead());
    }

    /** The machine code of the VM; null if it has none, or if that is being checked or dumped. */
    public @Nullable TranslatedCode translatedCode() {
        return translated;
    }

    /** See {@link io.queztl.machine.cpu.SpareCpu}. */
    public static Vcpu spare(VmParameters p, int index) {
        Shared shared = Shared.forSingleInstructions(p.memory(), p.mmio(), p.cpus());
        // The guest's local APIC is elsewhere: who looks for it here finds one after power-on.
        LocalApic apic = new ApicSystem(1, p.timers()).localApics().getFirst();
        Cpu cpu = new Cpu(index, shared, p.ports(), apic, p.timers().clock(), p.cpuModel());
        shared.exclusive.register(cpu);
        Reset.powerOn(cpu);
        SoftwareVcpu vcpu = new SoftwareVcpu(cpu);
        vcpu.singleStep(true);
        return vcpu;
    }

    @Override
    public String name() {
        return "software";
    }

    @Override
    public List<CpuModel> cpuModels() {
        return CpuidTable.models();
    }

    @Override
    public CpuModel cpuModel(String name) {
        return CpuModelName.resolve(name, cpuModels(), true);
    }

    @Override
    public Set<Feature> supportedFeatures() {
        return CpuidTable.ofAll().features();
    }

    @Override
    public VmCpus create(VmParameters p) {
        CpuModel model = p.cpuModel();
        if (!CpuidTable.ofAll().features().containsAll(model.features())) {
            throw new IllegalArgumentException("the software CPU lacks features of " + model);
        }
        int count = p.cpus();
        if (check != Check.NONE && count != 1) {
            throw new IllegalArgumentException("only a VM with one vCPU can be checked");
        }
        Topology topology = p.topology();
        OtherNodes peers = p.peers();
        Shared shared =
                new Shared(p.memory(), p.mmio(), topology, mode, sight, check != Check.NONE);
        if (peers != null) {
            // Each remote page passes through Java code, whose ciphers need C2.
            JvmCompilers.all();
        }
        ApicSystem apics = new ApicSystem(topology, peers, p.timers());
        int first = peers == null ? 0 : peers.self() * topology.cpusPerNode();
        List<SoftwareVcpu> vcpus = new ArrayList<>();
        for (int k = 0; k < apics.localApics().size(); k++) {
            LocalApic apic = apics.localApics().get(k);
            Cpu cpu = new Cpu(first + k, shared, p.ports(), apic, p.timers().clock(), model);
            cpu.remote = peers == null ? null : new RemotePages(cpu, peers);
            shared.exclusive.register(cpu);
            sight.add(cpu);
            Reset.powerOn(cpu);
            // A sandboxed process would keep copies of code that a host device has overwritten.
            boolean sandboxed = !shared.unseenWrites;
            SoftwareVcpu vcpu = new SoftwareVcpu(cpu, sandboxed ? nativeMode() : NativeMode.OFF);
            if (check != Check.NONE) {
                vcpu.interpreter().check(check == Check.ALL);
                checked = vcpu;
            }
            apics.attach(k, vcpu);
            vcpus.add(vcpu);
        }
        made = vcpus;
        HostCode code = shared.hostCode;
        boolean plain =
                check == Check.NONE
                        && sight.dump() == null
                        && peers == null
                        && !shared.unseenWrites;
        translated =
                code != null && plain
                        ? new TranslatedCode(
                                new StoredCode(
                                        Objects.requireNonNull(shared.exclusive.cpu(0)), code))
                        : null;
        return new SoftwareCpus(vcpus, apics, p.memory().secondStage(), sight);
    }
}
