package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;

/** What runs a VM's CPUs. */
public enum AcceleratorChoice {
    /** KVM if it passes its self-test on this host and can run the guest, else the software CPU. */
    AUTO,
    /** The software CPU. */
    SOFTWARE,
    /** The host's CPU, under KVM. */
    KVM;

    /** What every front end uses unless the user chooses. */
    public static final AcceleratorChoice DEFAULT = AUTO;

    /**
     * Parses the value of {@code --accel}.
     *
     * @throws CommandException if it is unknown
     */
    public static AcceleratorChoice parse(String text) {
        return switch (text) {
            case "auto" -> AUTO;
            case "kvm" -> KVM;
            case "software" -> SOFTWARE;
            default ->
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--accel takes 'auto', 'kvm' or 'software', not '%s'.".formatted(text));
        };
    }
}
