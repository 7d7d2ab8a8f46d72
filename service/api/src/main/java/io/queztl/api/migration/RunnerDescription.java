package io.queztl.api.migration;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the process of a running VM reports before a migration. Paths are absolute unless stated
 * otherwise.
 *
 * @param version of the Queztl that the process runs, which may be older than its node's
 * @param revision changes with the VM's name, description and metadata
 * @param memoryBytes the machine's RAM, including what can be hot-plugged
 * @param obstacles what prevents any migration, such as "its debugger"
 * @param ties what prevents a migration to another node, such as "the socket /run/x"
 * @param disks writable disks of the user, which the stream carries; the target needs a new path
 *     for each
 * @param files other files of the user that the machine has open; the target needs a copy of each
 * @param parent the process that the VM ends with; null if there is none
 * @param streamed the files of the VM's folder that the stream carries, relative to that folder
 */
public record RunnerDescription(
        String name,
        String version,
        String revision,
        TargetCheck requirements,
        int cpus,
        long memoryBytes,
        List<String> obstacles,
        List<String> ties,
        List<String> disks,
        List<String> files,
        List<Share> shares,
        @Nullable Long parent,
        List<String> streamed) {
    /** A shared folder or volume. */
    public record Share(String tag, String folder, boolean writable) {}

    /**
     * Refuses a VM that cannot migrate.
     *
     * @throws CommandException that names the first reason
     */
    public void requireMigratable(boolean sameNode) {
        if (QueztlVersion.isTooOld(version)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot migrate VM '%1$s': its process runs Queztl %2$s, and this node works only with %3$s or later; run 'queztl restart %1$s'."
                            .formatted(name, version, QueztlVersion.PREVIOUS));
        }
        if (!obstacles.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot migrate VM '%s': %s cannot be migrated; restart the VM without it."
                            .formatted(name, obstacles.getFirst()));
        }
        if (!sameNode && !ties.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot migrate VM '%s': %s ties it to its node; restart the VM without it."
                            .formatted(name, ties.getFirst()));
        }
    }
}
