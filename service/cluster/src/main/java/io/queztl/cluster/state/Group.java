package io.queztl.cluster.state;

import io.queztl.api.cluster.GroupEvent;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.store.network.Reservation;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * VMs of one definition, whose number follows their load. Users set all but {@code status}.
 *
 * @param id has the form of a VM's id, and tells the group from an earlier group of the same name
 * @param serial grows with each change of the group
 * @param networking its addresses and published ports, which lead to the serving members; they
 *     never change
 * @param revision what the members are to run
 * @param previous what they ran before, until a roll-out has finished
 * @param removing the members are being deleted, and then the group
 */
public record Group(
        String name,
        String id,
        long serial,
        GroupPolicy policy,
        Reservation networking,
        Revision revision,
        @Nullable Revision previous,
        boolean removing,
        Status status) {
    /**
     * One version of the members.
     *
     * @param number counts from 1
     * @param definition a {@link VmDefinition} as JSON text, without name and published ports
     * @param image the image as the user named it
     * @param digest what that name referred to
     * @param origin the node on which the user named it, and which has the image
     */
    public record Revision(
            long number, String definition, String image, String digest, String origin) {}

    /**
     * What the leader has decided so far; the next leader continues from it.
     *
     * @param desired how many members the autoscaler wants
     * @param members by id
     * @param lastNumber that of the youngest member there has been
     * @param failures how often members have failed since the group was last healthy for a while
     * @param halted the roll-out has stopped, and new members run the previous revision
     * @param problem why members are missing or the roll-out has stopped
     * @param events the latest ones, oldest first
     */
    public record Status(
            int desired,
            Map<String, GroupMember> members,
            long lastNumber,
            int failures,
            boolean halted,
            @Nullable String problem,
            List<GroupEvent> events) {
        /** Copies the collections. */
        public Status {
            members = Map.copyOf(members);
            events = List.copyOf(events);
        }

        /** Returns the status of a new group. */
        public static Status initial(int desired) {
            return new Status(desired, Map.of(), 0, 0, false, null, List.of());
        }
    }

    /** Returns a new group. */
    public static Group of(
            String name, String id, GroupPolicy policy, Reservation networking, Revision revision) {
        return new Group(
                name,
                id,
                0,
                policy,
                networking,
                revision,
                null,
                false,
                Status.initial(policy.min()));
    }

    /** Returns the members, oldest first. */
    public List<GroupMember> members() {
        return status.members().values().stream()
                .sorted(Comparator.comparingLong(GroupMember::number))
                .toList();
    }

    /** Returns the ids of the VMs that get new connections, oldest first. */
    public List<String> serving() {
        return members().stream()
                .filter(member -> member.phase() == GroupMember.Phase.SERVING)
                .map(GroupMember::id)
                .toList();
    }

    /** Returns the name of a member's VM. */
    public String nameOf(GroupMember member) {
        return name + "-" + member.number();
    }

    /** Returns the revision that new members run. */
    public Revision target() {
        return status.halted() && previous != null ? previous : revision;
    }

    Group next(
            GroupPolicy otherPolicy,
            Revision otherRevision,
            @Nullable Revision otherPrevious,
            boolean otherRemoving,
            Status otherStatus) {
        return new Group(
                name,
                id,
                serial + 1,
                otherPolicy,
                networking,
                otherRevision,
                otherPrevious,
                otherRemoving,
                otherStatus);
    }
}
