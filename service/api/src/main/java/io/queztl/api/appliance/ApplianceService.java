package io.queztl.api.appliance;

import io.queztl.api.control.VmStream;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Updates and reboots appliances. The parameter {@code node} names a member, or is null for the
 * node that is asked. Failures are {@code CommandException}s.
 */
public interface ApplianceService {
    /** The commands of {@link #maintain}. */
    List<String> MAINTENANCE = List.of("df", "prune", "doctor");

    /** Returns the versions and the health of a node. */
    ApplianceStatus status(@Nullable String node) throws IOException;

    /**
     * Installs an update for the next boot. The caller writes its file as {@code INPUT} frames. It
     * reads an {@code OUTPUT} frame for each step, and at last {@code STATUS} or {@code FAILURE}.
     */
    VmStream openUpdate(@Nullable String node) throws IOException;

    /** Returns the end of the system's journal, which includes the daemon's log. */
    List<String> log(@Nullable String node) throws IOException;

    /** Runs a command for which other hosts have a shell; its name is the first argument. */
    CommandOutput maintain(@Nullable String node, List<String> arguments)
            throws IOException, InterruptedException;

    /** Begins to shut down the guests and to reboot. */
    void reboot(@Nullable String node) throws IOException;

    /** Begins to shut down the guests and the machine. */
    void powerOff(@Nullable String node) throws IOException;
}
