package io.queztl.runner.control;

import io.queztl.base.process.HostIo;
import io.queztl.images.disk.FormatRule;
import io.queztl.images.disk.NoRoomException;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.vmm.builder.DiskWatch;
import io.queztl.vmm.config.DiskConfig;
import java.io.PrintStream;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Prints the warnings about a VM's disks, and sets how long they wait when the host's disk is full.
 */
public final class DiskReports {
    /** How long a VM that keeps no data waits for free space if no user may be present. */
    private static final long UNATTENDED_SECONDS = 300;

    private final List<String> warnings;

    /**
     * Checks the images' formats. This must precede opening them: reading a file that this process
     * has locked would release the lock.
     */
    public DiskReports(List<DiskConfig> disks) {
        warnings =
                disks.stream()
                        .map(disk ->
                                FormatRule.doubt(
                                        disk.location(),
                                        disk.format(),
                                        disk.readOnly() || disk.snapshot()))
                        .filter(Objects::nonNull)
                        .toList();
    }

    /**
     * Prints the warnings about formats, and starts to report disk errors.
     *
     * @param requested as in {@link VmSpec#patience}
     * @param keepsData whether a stop would lose writes that should outlive the run
     */
    public void watch(DiskWatch disks, @Nullable Long requested, boolean keepsData, HostIo io) {
        boolean waits = keepsData || io.terminal() != null || new Terminal(2).isTerminal();
        long patience =
                requested != null ? requested : waits ? DiskWatch.FOR_EVER : UNATTENDED_SECONDS;
        warnings.forEach(warning -> io.err().println("queztl: " + warning + "."));
        disks.patience(patience);
        disks.listener(new Printer(io.err(), patience));
    }

    /** Prints a line for each event. */
    private record Printer(PrintStream err, long patience) implements DiskWatch.Listener {
        @Override
        public void standing(NoRoomException reason) {
            report(
                    "the VM is paused: %s; %s and it resumes automatically%s."
                            .formatted(
                                    reason.getMessage(),
                                    reason.remedy(),
                                    patience == DiskWatch.FOR_EVER
                                            ? ""
                                            : ", otherwise it is stopped after %d s"
                                                    .formatted(patience)));
        }

        @Override
        public void goingOn(NoRoomException reason) {
            err.println(
                    "queztl: %s again: the VM resumes."
                            .formatted(reason.isStalled() ? "the disk answers" : "there is room"));
        }

        @Override
        public void failed(String message, long more) {
            report(
                    "%s; the guest gets an I/O error%s."
                            .formatted(
                                    message,
                                    more == 0 ? "" : " (and got %d more)".formatted(more)));
        }

        @Override
        public void deleted(String message) {
            report(message + ".");
        }

        private void report(String message) {
            err.println("queztl: " + message);
            Log.recordPrinted(message);
        }
    }
}
