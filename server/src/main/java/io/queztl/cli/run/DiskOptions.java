package io.queztl.cli.run;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.builder.DiskWatch;
import io.queztl.vmm.config.DiskConfig;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} about disks. */
final class DiskOptions {
    @Option(
            names = "--disk",
            paramLabel =
                    "PATH|URI,format=raw|qcow2|nbd[,ro][,snapshot][,backing][,serial=TEXT][,cache=writeback|writethrough]",
            description =
                    "a disk; may be given several times: the guest's /dev/vda, /dev/vdb and so on; with"
                            + " 'snapshot', what is written is gone after the run; with 'backing', a"
                            + " qcow2 may name another image that it is based on; a comma in PATH is"
                            + " written ',,'")
    private List<String> disks = new ArrayList<>();

    @Option(
            names = "--disk-full",
            paramLabel = "wait|error|SECONDS",
            description =
                    "when the host has no room for what the guest writes: 'wait' until there is some"
                            + " (the default on a terminal), give the guest an 'error', or end the VM"
                            + " after so many seconds (300 without a terminal)")
    private @Nullable String full;

    /** For picocli. */
    DiskOptions() {}

    /** What the options ask for. */
    List<DiskConfig> configs() {
        return disks.stream().map(DiskConfig::parse).toList();
    }

    /**
     * How many seconds a write waits for room, as {@link VmSpec#patience} says it.
     *
     * @throws CommandException if the option is written differently
     */
    @Nullable Long patience() {
        String text = full;
        if (text == null) {
            return null;
        }
        if (text.equals("wait")) {
            return DiskWatch.FOR_EVER;
        }
        if (text.equals("error")) {
            return 0L;
        }
        if (text.matches("[1-9][0-9]{0,8}")) {
            return Long.valueOf(text);
        }
        throw new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "--disk-full takes 'wait', 'error' or a number of seconds, not '%s'."
                        .formatted(text));
    }
}
