package io.queztl.cluster.state;

/** A change of the members. */
public sealed interface MemberChange extends Change {
    /** Adds a member. */
    record AddMember(Member member) implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withMember(member.name(), member);
        }
    }
}
