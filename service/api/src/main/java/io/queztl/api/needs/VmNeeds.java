package io.queztl.api.needs;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.vmm.config.DeviceConfig;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** All that one VM needs of its host, and what follows from {@link Policy}. */
public record VmNeeds(List<Need> all) {
    /** Copies the list. */
    public VmNeeds {
        all = List.copyOf(all);
    }

    /** Finds the needs of a VM. */
    public static VmNeeds of(VmSpec spec, HostFacts host) {
        return new VmNeeds(new NeedFinder(spec, host).all(spec.devices()));
    }

    /** Finds the needs that a VM would have with other devices. */
    public static VmNeeds of(VmSpec spec, List<DeviceConfig> devices) {
        return new VmNeeds(new NeedFinder(spec, HostFacts.NONE).all(devices));
    }

    /** Returns the first need that keeps a VM from KVM, or null; cheaper than {@link #of}. */
    public static @Nullable Need againstKvm(VmSpec spec) {
        return new VmNeeds(new NeedFinder(spec, HostFacts.NONE).ofCpu()).against(Action.USE_KVM);
    }

    /**
     * Refuses a spec that demands KVM or several nodes, and has a need against that.
     *
     * @throws CommandException that names the need
     */
    public static void requireRunnable(VmSpec spec) {
        if (spec.accelerator() == AcceleratorChoice.KVM && againstKvm(spec) instanceof Need need) {
            throw CommandException.usage(
                    "%s needs the software CPU; omit '--accel kvm'.".formatted(need.what()));
        }
        if (spec.members() > 1
                && of(spec, HostFacts.NONE).against(Action.DISTRIBUTE) instanceof Need need) {
            throw CommandException.usage(
                    "%s cannot be used with --nodes; leave it out.".formatted(need.what()));
        }
    }

    /** Returns the needs without those of some kinds, which the caller provides for. */
    public VmNeeds without(Need.Kind... kinds) {
        return new VmNeeds(
                all.stream().filter(need -> !List.of(kinds).contains(need.kind())).toList());
    }

    /** Returns the needs that are left if the user has given the option for an action. */
    public VmNeeds consented(Action action) {
        return new VmNeeds(
                all.stream()
                        .filter(need -> Policy.of(need.kind(), action) != Verdict.ASK)
                        .toList());
    }

    /** Returns the first need that refuses an action for a running VM; null if none does. */
    public @Nullable Need against(Action action) {
        return against(action, true);
    }

    /** Returns the first need that refuses an action; null if none does. */
    public @Nullable Need against(Action action, boolean running) {
        for (Need need : all) {
            if (Policy.of(need.kind(), action).refuses(running)) {
                return need;
            }
        }
        return null;
    }

    /** Says why an action is refused and what to do, without a full stop; null if it is allowed. */
    public @Nullable String refusal(Action action, boolean running) {
        return against(action, running) instanceof Need need
                ? "it uses %s; %s".formatted(need.what(), Policy.remedy(need.kind(), action))
                : null;
    }

    /** Says what an action changes for the VM, in clauses without a full stop. */
    public List<String> warnings(Action action) {
        return all.stream()
                .filter(need -> Policy.of(need.kind(), action) == Verdict.WARN)
                .map(need -> Policy.consequence(need, action))
                .distinct()
                .toList();
    }
}
