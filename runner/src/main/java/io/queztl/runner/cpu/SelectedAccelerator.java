package io.queztl.runner.cpu;

import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.emulator.TranslatedCode;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.runner.nodes.ClusterNodes;
import java.io.PrintStream;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The accelerator that runs one VM's vCPUs, with the features that only the software CPU has. */
public final class SelectedAccelerator {
    private final Accelerator accelerator;
    private final Instruments instruments;
    private final @Nullable SoftwareAccelerator software;

    private SelectedAccelerator(
            Accelerator accelerator,
            @Nullable SoftwareAccelerator software,
            Instruments instruments) {
        this.instruments = instruments;
        this.accelerator = accelerator;
        this.software = software;
    }

    /**
     * Selects and opens the accelerator for a VM.
     *
     * @param err receives the reason if {@code --accel auto} falls back to the software CPU
     * @throws CommandException if the host lacks the requested accelerator
     */
    public static SelectedAccelerator of(Home home, VmSpec spec, PrintStream err) {
        return of(home, spec, err, _ -> {});
    }

    /**
     * As {@link #of(Home, VmSpec, PrintStream)}; {@code progress} receives a line for each slow
     * step.
     */
    public static SelectedAccelerator of(
            Home home, VmSpec spec, PrintStream err, Consumer<String> progress) {
        Instruments instruments = new Instruments(spec.inspection().counters());
        DebugOptions inspection = spec.inspection();
        CacheFolder cache = CacheFolder.of(home);
        boolean needsSoftware =
                inspection.check() != DebugOptions.Check.NONE
                        || inspection.counters().profile() != null
                        || inspection.counters().dumpRegion() != null;
        switch (spec.accelerator()) {
            case SOFTWARE -> {}
            case KVM -> {
                if (needsSoftware) {
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--check, --profile and --dump-region need the software CPU; omit '--accel kvm'.");
                }
                try {
                    return kvm(spec, cache, instruments);
                } catch (AcceleratorException e) {
                    throw new CommandException(
                            ErrorCode.HOST_FAILURE, "--accel kvm: " + e.getMessage(), e);
                }
            }
            case AUTO -> {
                String reason;
                if (needsSoftware) {
                    reason = "--check, --profile and --dump-region need it";
                } else if (spec.isScaled()) {
                    reason = "--nodes, --numa and --time-scale need it";
                } else if (spec.guest() instanceof Guest.Saved) {
                    reason = "it can emulate the CPU of any snapshot";
                } else {
                    try {
                        return kvm(spec, cache, instruments);
                    } catch (AcceleratorException e) {
                        reason = String.valueOf(e.getMessage()).replaceFirst("[.]$", "");
                    }
                }
                err.println("queztl: --accel auto uses the software CPU: " + reason + ".");
            }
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
                instruments);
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

    private static SelectedAccelerator kvm(VmSpec spec, CacheFolder cache, Instruments instruments)
            throws AcceleratorException {
        SelectedAccelerator selected =
                new SelectedAccelerator(HostKvm.open(cache, spec.cpus()), null, instruments);
        SoftwareAccelerator.leave();
        return selected;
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
