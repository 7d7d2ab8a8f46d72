package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;

/** What is to run a VM's CPUs. */
public enum AcceleratorChoice {
    /** KVM where it runs guests, else the software CPU. */
    AUTO,
    /** The software CPU. */
    SOFTWARE,
    /** The host's CPU, under KVM. */
    KVM;

    /** What every front end uses unless the user chooses. */
    public static final AcceleratorChoice DEFAULT = SOFTWARE;

    /**
     * Reads what users write.
     *
     * @throws CommandException if it is none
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
