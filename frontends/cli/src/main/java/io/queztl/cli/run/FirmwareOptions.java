package io.queztl.cli.run;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that boot a disk through firmware. */
final class FirmwareOptions {
    @Option(
            names = "--firmware",
            paramLabel = "seabios|ovmf|FILE",
            description =
                    "boot a disk that has its own boot loader, with Debian's SeaBIOS"
                            + " (BIOS), OVMF (UEFI) or a ROM file")
    private @Nullable String firmware;

    @Option(
            names = "--firmware-vars",
            paramLabel = "FILE",
            description =
                    "store the UEFI variables in this file, which is created if needed"
                            + " (default: a persistent VM keeps them itself)")
    private @Nullable Path variables;

    @Option(
            names = "--firmware-debug",
            description = "print what the firmware writes to its debug port to standard error")
    private boolean debug;

    /** For picocli. */
    FirmwareOptions() {}

    /** Selects OVMF, which can show an installer on the screen, unless the user chose firmware. */
    void useByDefault() {
        firmware = Objects.requireNonNullElse(firmware, "ovmf");
    }

    /** Whether firmware is to boot the VM. */
    boolean given() {
        return firmware != null;
    }

    /**
     * Checks the options against the others, before anything is fetched.
     *
     * @param others whether an option for a kernel is given
     * @throws CommandException if they conflict
     */
    void check(boolean others) {
        if (firmware == null && (variables != null || debug)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--firmware-vars and --firmware-debug need --firmware.");
        }
        if (firmware != null && others) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--firmware boots from a disk; leave --kernel, --initrd, --append,"
                            + " --exec and --unpack-initrd out.");
        }
    }

    /**
     * Returns the guest.
     *
     * @param cloudInit the configuration for cloud-init on its disk
     */
    Guest guest(CloudInit cloudInit) {
        return new Guest.Firmware(Objects.requireNonNull(firmware), variables, debug, cloudInit);
    }
}
