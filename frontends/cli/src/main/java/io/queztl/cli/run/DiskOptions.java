package io.queztl.cli.run;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.builder.DiskWatch;
import io.queztl.vmm.config.DiskConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} about disks. */
final class DiskOptions {
    @Option(
            names = "--disk",
            paramLabel =
                    "PATH|URI,format=raw|qcow2|nbd|rbd[,ro][,snapshot][,backing][,serial=TEXT][,cache=writeback|writethrough]",
            description =
                    "a disk: a file, an NBD URI or rbd:POOL/IMAGE; repeatable (/dev/vda, /dev/vdb and so on); 'snapshot'"
                            + " discards all writes after the run; 'backing' lets a qcow2 image name"
                            + " a backing file; write a comma in PATH as ',,'")
    private List<String> disks = new ArrayList<>();

    @Option(
            names = "--cdrom",
            paramLabel = "FILE.iso",
            description =
                    "a CD-ROM drive; repeatable; with no other guest named, OVMF boots it unless a disk is bootable")
    private List<String> discs = new ArrayList<>();

    @Option(
            names = "--disk-full",
            paramLabel = "wait|error|SECONDS",
            description =
                    "when the host's disk is full: 'wait' for space (the default), return an 'error' to the guest, or stop the VM after this many seconds (300 if it keeps no data and has no terminal)")
    private @Nullable String full;

    /** For picocli. */
    DiskOptions() {}

    /** Returns the requested devices. */
    List<DiskConfig> configs() {
        return Stream.concat(
                        disks.stream().map(DiskConfig::parse),
                        discs.stream().map(DiskConfig::ofDisc))
                .toList();
    }

    boolean hasDisc() {
        return !discs.isEmpty();
    }

    /**
     * Returns how many seconds a write waits for space, as {@link VmSpec#patience} defines it.
     *
     * @throws CommandException if the option is invalid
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
