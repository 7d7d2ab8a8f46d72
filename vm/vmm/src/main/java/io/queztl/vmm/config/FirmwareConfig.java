package io.queztl.vmm.config;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The firmware that boots a VM in place of a kernel.
 *
 * @param rom its code, which ends at 4 GiB: 64 KiB or more, a multiple of 4096
 * @param variables what its flash for variables holds at first; null if it has none
 * @param keep the file in which the variables persist, created from {@code variables} if it does
 *     not exist; null to discard them with the VM
 * @param debug whether what it prints to its debug port is shown
 * @param vgaBios the option ROM with which a BIOS drives a VGA; null for a machine without one
 */
public record FirmwareConfig(
        Path rom,
        @Nullable Path variables,
        @Nullable Path keep,
        boolean debug,
        @Nullable Path vgaBios) {
    /** For a machine without a VGA. */
    public FirmwareConfig(Path rom, @Nullable Path variables, @Nullable Path keep, boolean debug) {
        this(rom, variables, keep, debug, null);
    }

    /** Checks that there is a flash if the variables are to be persistent. */
    public FirmwareConfig {
        if (keep != null && variables == null) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "firmware %s has no variable store; omit the variables file.".formatted(rom));
        }
    }
}
