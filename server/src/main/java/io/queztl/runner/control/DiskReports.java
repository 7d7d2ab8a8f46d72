package io.queztl.runner.control;

import io.queztl.base.process.HostIo;
import io.queztl.images.disk.FormatRule;
import io.queztl.images.disk.NoRoomException;
import io.queztl.linux.Terminal;
import io.queztl.vmm.builder.DiskWatch;
import io.queztl.vmm.config.DiskConfig;
import java.io.PrintStream;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** What the user hears of a VM's disks, and how long they wait for room on the host. */
public final class DiskReports {
    /** How long a VM waits for room where nobody may be there to make some. */
    private static final long UNATTENDED_SECONDS = 300;

    private final List<String> doubts;

    /**
     * Looks at the images before they are open: to look at a file that this process has locked
     * would unlock it.
     */
    public DiskReports(List<DiskConfig> disks) {
        doubts =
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
     * Has the VM do what is wanted, and the user told of it.
     *
     * @param wanted as in {@code VmSpec#patience}
     */
    public void watch(DiskWatch disks, @Nullable Long wanted, HostIo io) {
        boolean attended = io.terminal() != null || new Terminal(2).isTerminal();
        long patience =
                wanted != null ? wanted : attended ? DiskWatch.FOR_EVER : UNATTENDED_SECONDS;
        doubts.forEach(doubt -> io.err().println("queztl: " + doubt + "."));
        disks.patience(patience);
        disks.listener(new Told(io.err(), patience));
    }

    /** Says each thing in a line. */
    private record Told(PrintStream err, long patience) implements DiskWatch.Listener {
        @Override
        public void standing(NoRoomException reason) {
            err.println(
                    "queztl: the VM is paused: %s; %s and it goes on by itself%s."
                            .formatted(
                                    reason.getMessage(),
                                    reason.remedy(),
                                    patience == DiskWatch.FOR_EVER
                                            ? ""
                                            : ", else it ends after %d s".formatted(patience)));
        }

        @Override
        public void goingOn() {
            err.println("queztl: there is room again: the VM goes on.");
        }

        @Override
        public void failed(String message, long more) {
            err.println(
                    "queztl: %s; the guest gets an I/O error%s."
                            .formatted(
                                    message,
                                    more == 0 ? "" : " (and got %d more)".formatted(more)));
        }

        @Override
        public void deleted(String message) {
            err.println("queztl: " + message + ".");
        }
    }
}
