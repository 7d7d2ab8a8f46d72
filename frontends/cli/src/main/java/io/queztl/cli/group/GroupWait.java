package io.queztl.cli.group;

import io.queztl.api.GroupService;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import java.time.Duration;
import picocli.CommandLine.Option;

/** Waits until the cluster has carried out a change of a group, and shows the progress. */
final class GroupWait {
    private static final Duration POLL = Duration.ofMillis(250);

    /** After so many polls in which no member comes or goes, the leader has had its chance. */
    private static final int STUCK_POLLS = 20;

    @Option(
            names = "--no-wait",
            description = "return as soon as the cluster has accepted the change")
    private boolean noWait;

    private String shown = "";
    private int idlePolls;

    /** For picocli. */
    GroupWait() {}

    /**
     * Waits until the desired members serve, and no others are left.
     *
     * @param first the group right after the change
     * @throws CommandException if a roll-out halts, a member fails, or no node has room
     */
    void untilSettled(GroupService groups, GroupInfo first, HostIo io) throws InterruptedException {
        for (GroupInfo group = first;
                !noWait && !isSettled(group);
                group = groups.get(first.name())) {
            requireProgress(first, group);
            show(progress(group), io);
            Thread.sleep(POLL);
        }
    }

    /** Like {@link #untilSettled}, but a halted roll-out is an error even if all members serve. */
    void untilRolledOut(GroupService groups, GroupInfo first, HostIo io)
            throws InterruptedException {
        untilSettled(groups, first, io);
        if (!noWait
                && groups.get(first.name()) instanceof GroupInfo group
                && group.state().equals(GroupInfo.HALTED)) {
            throw halted(group);
        }
    }

    private static boolean isSettled(GroupInfo group) {
        return group.state().equals(GroupInfo.READY)
                || group.state().equals(GroupInfo.HALTED)
                        && group.serving() == group.desired()
                        && group.members().size() == group.desired();
    }

    private void requireProgress(GroupInfo first, GroupInfo group) {
        if (group.state().equals(GroupInfo.REMOVING) || !group.id().equals(first.id())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "group '%s' has been removed meanwhile.".formatted(group.name()));
        }
        if (group.revision() != first.revision()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "group '%s' has been updated again meanwhile; see 'queztl group inspect %1$s'."
                            .formatted(group.name()));
        }
        // A problem from before the change, such as a halt, lasts until the leader's next pass or
        // longer.
        if (group.problem() == null
                || group.problem().equals(first.problem())
                        && group.failures() <= first.failures()
                        && !isStuck(group)) {
            return;
        }
        if (group.state().equals(GroupInfo.HALTED)) {
            throw halted(group);
        }
        throw new CommandException(
                ErrorCode.CONFLICT,
                "group '%s' has %d of %d members: %s. It keeps trying; change it with 'queztl group update' or 'scale', or delete it with 'queztl group rm %1$s'."
                        .formatted(
                                group.name(), group.serving(), group.desired(), group.problem()));
    }

    private boolean isStuck(GroupInfo group) {
        boolean busy =
                group.members().stream().anyMatch(member -> !member.phase().equals("serving"));
        idlePolls = busy ? 0 : idlePolls + 1;
        return idlePolls > STUCK_POLLS;
    }

    private static CommandException halted(GroupInfo group) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "group '%s': %s. Its other members keep serving; run 'queztl group update' again with a version that works."
                        .formatted(group.name(), group.problem()));
    }

    private static String progress(GroupInfo group) {
        long serving =
                group.members().stream()
                        .filter(member ->
                                member.phase().equals("serving")
                                        && (member.revision() == group.revision()
                                                || group.state().equals(GroupInfo.HALTED)))
                        .count();
        String revision =
                group.state().equals(GroupInfo.UPDATING) ? " revision " + group.revision() : "";
        return serving >= group.desired()
                ? "waiting for members to leave"
                : "%d of %d members serve%s".formatted(serving, group.desired(), revision);
    }

    /** Waits until a group that is being removed is gone. */
    void untilGone(GroupService groups, String name, HostIo io) throws InterruptedException {
        while (!noWait) {
            try {
                if (!groups.get(name).state().equals(GroupInfo.REMOVING)) {
                    return; // a new group has its name
                }
            } catch (CommandException e) {
                if (e.code() == ErrorCode.NOT_FOUND) {
                    return;
                }
                throw e;
            }
            show("stopping the members of '%s'".formatted(name), io);
            Thread.sleep(POLL);
        }
    }

    private void show(String step, HostIo io) {
        if (!step.equals(shown)) {
            io.err().println("queztl: " + step + " ...");
            shown = step;
        }
    }
}
