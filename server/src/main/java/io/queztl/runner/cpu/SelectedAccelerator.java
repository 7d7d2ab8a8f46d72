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
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import java.io.PrintStream;
import org.jspecify.annotations.Nullable;

/** What runs the CPUs of one VM, and what only the software CPU can be asked. */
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
     * Makes it.
     *
     * @param err hears why it is the software CPU where that was not certain, a sentence
     * @throws CommandException if the host does not have what is wanted
     */
    public static SelectedAccelerator of(Home home, VmSpec spec, PrintStream err) {
        Instruments instruments = new Instruments(spec.inspection().counters());
        DebugOptions inspection = spec.inspection();
        CacheFolder cache = CacheFolder.of(home);
        boolean looksInside =
                inspection.check() != DebugOptions.Check.NONE
                        || inspection.counters().profile() != null
                        || inspection.counters().dumpRegion() != null;
        switch (spec.accelerator()) {
            case SOFTWARE -> {}
            case KVM -> {
                if (looksInside) {
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--check, --profile and --dump-region look into the software CPU; leave"
                                    + " '--accel kvm' out.");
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
                if (looksInside) {
                    reason = "--check, --profile and --dump-region look into it";
                } else if (spec.guest() instanceof Guest.Saved) {
                    reason = "it can be any CPU that a saved guest has seen";
                } else {
                    try {
                        return kvm(spec, cache, instruments);
                    } catch (AcceleratorException e) {
                        reason = String.valueOf(e.getMessage()).replaceFirst("[.]$", "");
                    }
                }
                err.println("queztl: --accel auto takes the software CPU: " + reason + ".");
            }
        }
        SoftwareAccelerator software =
                new SoftwareAccelerator(
                        ExecutionMode.byDefault(), check(inspection.check()), instruments.sight());
        return new SelectedAccelerator(software, software, instruments);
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
        SelectedAccelerator processor =
                new SelectedAccelerator(HostKvm.open(cache, spec.cpus()), null, instruments);
        SoftwareAccelerator.leave();
        return processor;
    }

    /** Drops what can be made again. */
    public void dropCold() {
        if (software != null) {
            software.dropCold();
        }
    }

    /** One line of what was compared so far, or null if nothing is. */
    public @Nullable String checked() {
        return software == null ? null : software.checked();
    }

    /** What translated code does otherwise than the interpreter, several lines, or null. */
    public @Nullable String difference() {
        return software == null ? null : software.difference();
    }
}
