package io.queztl.runner.cpu;

import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.emulator.TranslatedCode;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.runner.nodes.ClusterNodes;
import java.io.PrintStream;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The accelerator that runs one VM's vCPUs, with the features that only the software CPU has. */
public final class SelectedAccelerator {
    private final Accelerator accelerator;
    private final Instruments instruments;
    private final AcceleratorPolicy.Decision decision;
    private final @Nullable SoftwareAccelerator software;

    private SelectedAccelerator(
            Accelerator accelerator,
            @Nullable SoftwareAccelerator software,
            Instruments instruments,
            AcceleratorPolicy.Decision decision) {
        this.instruments = instruments;
        this.accelerator = accelerator;
        this.software = software;
        this.decision = decision;
    }

    /**
     * Selects and opens the accelerator for a VM.
     *
     * @param err receives a line if a host that has KVM cannot use it for this VM
     * @param progress receives a line for each slow step
     * @throws CommandException if the host lacks the requested accelerator
     */
    public static SelectedAccelerator of(
            Home home,
            VmSpec spec,
            AcceleratorPolicy.History history,
            PrintStream err,
            Consumer<String> progress) {
        DebugOptions inspection = spec.inspection();
        Instruments instruments = new Instruments(inspection.counters());
        AcceleratorPolicy.Decision decision =
                new AcceleratorPolicy(
                                home, HostKvm.of(home), line -> err.println("queztl: " + line))
                        .decide(spec, history);
        if (decision.kvm() instanceof Accelerator kvm) {
            SoftwareAccelerator.leave();
            return new SelectedAccelerator(kvm, null, instruments, decision);
        }
        SoftwareAccelerator software;
        try {
            software =
                    new SoftwareAccelerator(
                            ExecutionMode.byDefault(),
                            check(inspection.check()),
                            instruments.instrumentation());
        } catch (IllegalArgumentException e) {
            // A system property has an unknown value.
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, e.getMessage() + ".", e);
        }
        return new SelectedAccelerator(
                spec.members() == 1
                        ? software
                        : ClusterNodes.accelerator(home, spec, software, progress),
                software,
                instruments,
                decision);
    }

    private static SoftwareAccelerator.Check check(DebugOptions.Check check) {
        return switch (check) {
            case NONE -> SoftwareAccelerator.Check.NONE;
            case SAMPLES -> SoftwareAccelerator.Check.SAMPLES;
            case ALL -> SoftwareAccelerator.Check.ALL;
        };
    }

    public Accelerator accelerator() {
        return accelerator;
    }

    /** The name of the accelerator, such as {@code kvm}. */
    public String name() {
        return accelerator.name();
    }

    /** The counters, profiler and dumps that the spec requests. */
    public Instruments instruments() {
        return instruments;
    }

    /** Returns why this accelerator was selected, as a clause. */
    public String reason() {
        return decision.reason();
    }

    /** Returns a text that differs between the CPUs that a booting guest may see. */
    public String cpuKey() {
        // The caches are left out: on a hybrid CPU they depend on the core that has asked.
        return accelerator.hardware() instanceof CpuIdentity cpu
                ? name()
                        + " "
                        + List.of(cpu.vendor(), cpu.signature(), cpu.physicalBits(), cpu.traits())
                : name();
    }

    /** Whether the accelerator is KVM. */
    public boolean isKvm() {
        return software == null;
    }

    /** Whether the user has left the choice to Queztl. */
    public boolean isAutomatic() {
        return decision.automatic();
    }

    /**
     * Returns why the software CPU cannot run user code natively on this host, or null if it can.
     */
    public static @Nullable String nativeModeProblem() {
        return SoftwareAccelerator.nativeModeProblem();
    }

    /** Returns why hot code becomes bytecode and not machine code on this host, or null. */
    public static @Nullable String machineCodeProblem() {
        return SoftwareAccelerator.machineCodeProblem();
    }

    /** The VM's machine code, if the accelerator makes any. */
    public @Nullable TranslatedCode translatedCode() {
        return software == null ? null : software.translatedCode();
    }

    /** Drops the decoded form of code that ran rarely, such as that of the boot. */
    public void dropCold() {
        if (software != null) {
            software.dropCold();
        }
    }

    /** Returns a line on what {@code --check} has compared, or null without that option. */
    public @Nullable String checked() {
        return software == null ? null : software.checked();
    }

    /** Returns the lines on how translated code differed from the interpreter, or null. */
    public @Nullable String difference() {
        return software == null ? null : software.difference();
    }
}
