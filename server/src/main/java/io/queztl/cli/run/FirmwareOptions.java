package io.queztl.cli.run;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that boot firmware, and with it what is on a disk. */
final class FirmwareOptions {
    @Option(
            names = "--firmware",
            paramLabel = "seabios|ovmf|FILE",
            description =
                    "boot a disk that carries its own boot loader: by Debian's SeaBIOS (BIOS) or"
                            + " OVMF (UEFI), or a ROM in a file")
    private @Nullable String firmware;

    @Option(
            names = "--firmware-vars",
            paramLabel = "FILE",
            description =
                    "keep the UEFI variables in this file, made if it does not exist; default:"
                            + " they are forgotten with the VM")
    private @Nullable Path variables;

    @Option(
            names = "--firmware-debug",
            description = "print what the firmware writes to its debug port to standard error")
    private boolean debug;

    /** For picocli. */
    FirmwareOptions() {}

    /** Whether firmware is to boot the VM. */
    boolean asked() {
        return firmware != null;
    }

    /**
     * Checks the options against the others, before anything is fetched.
     *
     * @param others whether an option is there that only goes with a kernel
     * @throws CommandException if they do not go together
     */
    void check(boolean others) {
        if (firmware == null && (variables != null || debug)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--firmware-vars and --firmware-debug need --firmware, whose they are.");
        }
        if (firmware != null && others) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--firmware boots what is on a disk; leave --kernel, --initrd, --append, --exec"
                            + " and --unpack-initrd out.");
        }
    }

    /**
     * What is booted.
     *
     * @param cloudInit what cloud-init on its disk is told
     */
    Guest guest(CloudInit cloudInit) {
        return new Guest.Firmware(Objects.requireNonNull(firmware), variables, debug, cloudInit);
    }
}
