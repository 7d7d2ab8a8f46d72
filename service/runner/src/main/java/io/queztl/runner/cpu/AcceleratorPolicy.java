package io.queztl.runner.cpu;

import io.queztl.api.needs.Need;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.AcceleratorProvider.Finding;
import io.queztl.machine.cpu.AcceleratorProvider.Fitness;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.migration.CpuRequirements;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Decides whether a VM runs under KVM or on the software CPU, and says why. */
public final class AcceleratorPolicy {
    /** The variable that replaces {@code auto} by {@code software} or {@code kvm}. */
    public static final String VARIABLE = "QUEZTL_ACCEL";

    /**
     * What is known of a guest beyond its spec.
     *
     * @param cpu what a guest that arrives by migration relies on, or null
     * @param software why {@code auto} must take the software CPU, or null
     */
    public record History(@Nullable CpuRequirements cpu, @Nullable String software) {
        /** That of a guest which boots, or is restored from the snapshot in its spec. */
        public static final History NONE = new History(null, null);
    }

    /**
     * The decision.
     *
     * @param kvm null for the software CPU
     * @param reason a clause without a full stop
     * @param automatic whether the user has left the choice to Queztl
     */
    record Decision(@Nullable Accelerator kvm, String reason, boolean automatic) {}

    private final Home home;
    private final HostKvm host;
    private final Consumer<String> notices;

    /**
     * @param notices receives a sentence if a host that has KVM does not use it unexpectedly, or
     *     uses it at a risk
     */
    AcceleratorPolicy(Home home, HostKvm host, Consumer<String> notices) {
        this.home = home;
        this.host = host;
        this.notices = notices;
    }

    /**
     * Returns what {@code auto} means in this environment.
     *
     * @throws CommandException if the variable has an unknown value
     */
    public static AcceleratorChoice byVariable(Home home) {
        String value = home.environment().getOrDefault(VARIABLE, "");
        try {
            return value.isEmpty() ? AcceleratorChoice.AUTO : AcceleratorChoice.parse(value);
        } catch (CommandException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "%s takes 'auto', 'kvm' or 'software', not '%s'.".formatted(VARIABLE, value),
                    e);
        }
    }

    /**
     * Decides for a VM.
     *
     * @throws CommandException if KVM is requested and cannot run it
     */
    Decision decide(VmSpec spec, History history) {
        VmNeeds.requireRunnable(spec);
        if (spec.accelerator() == AcceleratorChoice.SOFTWARE) {
            return new Decision(null, "it was requested", false);
        }
        if (spec.accelerator() == AcceleratorChoice.KVM) {
            return new Decision(demanded("--accel kvm", spec, history), "it was requested", false);
        }
        AcceleratorChoice choice = byVariable(home);
        if (history.software() != null) {
            return new Decision(null, history.software(), true);
        }
        if (VmNeeds.againstKvm(spec) instanceof Need need) {
            return new Decision(null, need.what() + " needs it", true);
        }
        if (CpuModelName.isHost(spec.cpuModel())) {
            return new Decision(
                    demanded("--cpu host", spec, history), "'--cpu host' needs it", false);
        }
        return switch (choice) {
            case SOFTWARE -> new Decision(null, VARIABLE + " is 'software'", false);
            case KVM ->
                    new Decision(
                            demanded(VARIABLE + "=kvm", spec, history),
                            VARIABLE + " is 'kvm'",
                            false);
            case AUTO -> automatic(spec, history);
        };
    }

    private Accelerator demanded(String how, VmSpec spec, History history) {
        try {
            Finding finding = host.finding(false);
            if (finding.fitness() == Fitness.UNUSABLE) {
                // A snapshot keeps the option, which the user need not have given now.
                String advice =
                        spec.guest() instanceof Guest.Saved
                                        && history.cpu() == null
                                        && !CpuModelName.isHost(spec.cpuModel())
                                ? " To restore the snapshot without KVM, use '--accel software'."
                                : "";
                throw new AcceleratorException(finding.explanation() + advice);
            }
            Accelerator kvm = host.open(spec.cpus());
            CpuRequirements cpu = requirements(spec, history);
            if (cpu != null) {
                cpu.check(kvm);
                if (cpu.risk(kvm) instanceof String risk) {
                    notices.accept(
                            "%s: %s; the software CPU is safer for this guest."
                                    .formatted(how, risk));
                }
            }
            return kvm;
        } catch (AcceleratorException | VmException e) {
            throw new CommandException(ErrorCode.HOST_FAILURE, how + ": " + e.getMessage(), e);
        }
    }

    private Decision automatic(VmSpec spec, History history) {
        String reason = host.trouble();
        if (reason != null) {
            return new Decision(null, reason, true);
        }
        if (!provides(new SoftwareAccelerator(), spec.cpuModel())) {
            return new Decision(
                    null, "its CPU model is unknown", true); // building the VM reports that
        }
        try {
            Accelerator kvm = host.open(spec.cpus());
            reason = obstacle(kvm, spec, history);
            if (reason == null) {
                return new Decision(kvm, "it has passed its self-test on this host", true);
            }
        } catch (AcceleratorException | VmException e) {
            // The advice after the semicolon is for a user who has demanded KVM.
            reason =
                    String.valueOf(e.getMessage())
                            .replaceFirst(
                                    "(; use (the software CPU|'--accel software').*|[.])$", "");
        }
        notices.accept("this VM runs on the software CPU instead of KVM: " + reason + ".");
        return new Decision(null, reason, true);
    }

    private static boolean provides(Accelerator accelerator, String model) {
        try {
            CpuModel _ = accelerator.cpuModel(model);
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private static @Nullable String obstacle(Accelerator kvm, VmSpec spec, History history) {
        if (!provides(kvm, spec.cpuModel())) {
            return "this host's CPU cannot provide '--cpu %s'".formatted(spec.cpuModel());
        }
        CpuRequirements cpu = requirements(spec, history);
        if (cpu == null) {
            return null;
        }
        cpu.check(kvm);
        return cpu.risk(kvm);
    }

    /** Returns null for a guest that boots. */
    private static @Nullable CpuRequirements requirements(VmSpec spec, History history) {
        if (history.cpu() != null || !(spec.guest() instanceof Guest.Saved saved)) {
            return history.cpu();
        }
        try {
            return CpuRequirements.of(SavedMachine.in(saved.snapshot()).firstCpu());
        } catch (IOException e) {
            return null; // the restore reports the damage
        }
    }
}
