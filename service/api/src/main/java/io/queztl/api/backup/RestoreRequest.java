package io.queztl.api.backup;

import io.queztl.base.CommandException;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Restores VMs together, so that they share the volumes that they shared.
 *
 * @param backups names of backups, or of VMs for their newest backups
 * @param labels adds the newest backup of each VM that had all of them; see {@link VmSelection}
 * @param all the newest backup of every VM, and on a member of a cluster that of the cluster
 * @param before newer backups are not chosen
 * @param name another name for the only VM
 * @param suffix makes copies, whose VMs, volumes and networks have it after their names
 * @param useVolumes volumes that exist are used as they are, and not restored
 * @param start starts the only VM; of several, those that were running, each after those that it
 *     depends on in its Compose project
 * @param hostAccess allows VMs that use folders, sockets and other things of this host
 */
public record RestoreRequest(
        List<String> backups,
        List<String> labels,
        boolean all,
        @Nullable Instant before,
        @Nullable String name,
        @Nullable String suffix,
        boolean useVolumes,
        boolean start,
        boolean hostAccess) {
    /** Refuses components that contradict each other. */
    public RestoreRequest {
        backups = backups.stream().distinct().toList();
        labels = List.copyOf(labels);
        VmSelection.checkLabels(labels);
        if (all == (!backups.isEmpty() || !labels.isEmpty())) {
            throw CommandException.usage(
                    "expected backups, VMs or labels, or else all; see 'queztl backup restore --help'.");
        }
        if (name != null && (backups.size() != 1 || !labels.isEmpty() || suffix != null)) {
            throw CommandException.usage(
                    "a new name needs exactly one backup, and no suffix; use --suffix for several.");
        }
        if (suffix != null && !suffix.matches("[\\w.-]{1,32}")) {
            throw CommandException.usage(
                    "invalid suffix; use at most 32 letters, digits, '.', '_' and '-'.");
        }
    }

    /** Returns the request for one backup. */
    public static RestoreRequest of(String backup, @Nullable String name) {
        return new RestoreRequest(
                List.of(backup), List.of(), false, null, name, null, false, false, false);
    }

    /** Returns whether it names exactly one backup or VM. */
    public boolean isSingle() {
        return backups.size() == 1 && labels.isEmpty();
    }

    /** Parses a time such as {@code 2026-03-01T12:00:00Z}; a date means its start in UTC. */
    public static @Nullable Instant time(@Nullable String text) {
        try {
            return text == null
                    ? null
                    : Instant.parse(text.contains("T") ? text : text + "T00:00:00Z");
        } catch (DateTimeParseException e) {
            throw CommandException.usage(
                    "invalid time '%s'; expected one like 2026-03-01 or 2026-03-01T12:00:00Z."
                            .formatted(text));
        }
    }

    /** Returns the choice of backups as it is typed. */
    @Override
    public String toString() {
        return new VmSelection(backups, labels, all, false).toString();
    }
}
