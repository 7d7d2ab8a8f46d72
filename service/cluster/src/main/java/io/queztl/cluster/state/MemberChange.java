package io.queztl.cluster.state;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A change of the members. Times are in milliseconds since 1970, by the committing node's clock.
 */
public sealed interface MemberChange extends Change {
    private static CommandException conflict(String format, Object... arguments) {
        return new CommandException(ErrorCode.CONFLICT, format.formatted(arguments));
    }

    /** Adds the first member, which needs no token. */
    record AddMember(Member member) implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withMember(member.name(), member);
        }
    }

    /**
     * Records a new join token, and forgets those that expired more than a day ago.
     *
     * @param hash the SHA-256 of its secret
     */
    record IssueToken(String hash, long now, long expires) implements MemberChange {
        private static final int MAX_TOKENS = 1000;
        private static final long REMEMBERED = Duration.ofDays(1).toMillis();

        @Override
        public ClusterState apply(ClusterState state) {
            Map<String, Roster.Token> tokens = new HashMap<>(state.roster().tokens());
            tokens.values().removeIf(token -> token.expires() + REMEMBERED < now);
            if (tokens.size() >= MAX_TOKENS) {
                tokens.values().removeIf(token -> token.expires() < now || token.usedBy() != null);
            }
            if (tokens.size() >= MAX_TOKENS) {
                throw conflict(
                        "the cluster has %d unused join tokens; use one, or wait until one expires.",
                        MAX_TOKENS);
            }
            tokens.put(hash, new Roster.Token(expires, null));
            return state.withRoster(state.roster().withTokens(tokens));
        }
    }

    /**
     * Adds a member in exchange for a token. A node that has not received the answer may repeat it.
     *
     * @param hash the SHA-256 of the token's secret
     * @param supported the highest state version that the node supports
     */
    record Join(String hash, long now, Member member, int supported) implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Roster.Token token = state.roster().tokens().get(hash);
            if (token == null) {
                throw CommandException.usage(
                        "the cluster does not know this join token; create one with 'queztl cluster token' on a member.");
            }
            Member earlier = state.members().get(member.name());
            boolean repeated =
                    earlier != null
                            && earlier.fingerprint().equals(member.fingerprint())
                            && earlier.address().equals(member.address());
            if (repeated && member.fingerprint().equals(token.usedBy())) {
                return state;
            }
            if (token.usedBy() != null || token.expires() < now) {
                throw conflict(
                        "the join token has %s; create another with 'queztl cluster token' on a member.",
                        token.usedBy() != null ? "been used" : "expired");
            }
            Roster.Token used = new Roster.Token(token.expires(), member.fingerprint());
            Roster roster =
                    state.roster()
                            .withTokens(ClusterState.with(state.roster().tokens(), hash, used))
                            .withVersion(member.name(), supported);
            if (repeated) {
                return state.withRoster(roster);
            }
            new TreeMap<>(state.members()).values().forEach(this::requireDistinct);
            return state.withMember(member.name(), member).withRoster(roster);
        }

        private void requireDistinct(Member other) {
            if (other.fingerprint().equals(member.fingerprint())) {
                throw conflict(
                        "this node has begun to join as '%s' at %s; join with that name and address, or run 'queztl cluster leave --force %s' on a member.",
                        other.name(), other.address(), other.name());
            }
            if (other.name().equals(member.name())) {
                throw conflict(
                        "the cluster already has a node '%s'; choose another name with --name.",
                        member.name());
            }
            if (other.address().host().equalsIgnoreCase(member.address().host())
                    && Math.abs(other.address().port() - member.address().port())
                            < NodeAddress.PORTS) {
                throw conflict(
                        "node '%s' has the address %s and uses %d ports from there; choose another with --address.",
                        other.name(), other.address(), NodeAddress.PORTS);
            }
        }
    }

    /**
     * Begins to remove a member. New VMs avoid it from now on.
     *
     * @param force also if it has VMs
     */
    record Leave(String node, boolean force) implements MemberChange {
        private static final int NAMED_VMS = 5;

        @Override
        public ClusterState apply(ClusterState state) {
            Member member = state.member(node);
            if (!force) {
                requireNoVms(state, node);
            }
            requireNoneFailsOver(state);
            List<String> leaving =
                    Stream.concat(state.roster().leaving().stream(), Stream.of(node))
                            .distinct()
                            .toList();
            if (leaving.containsAll(state.members().keySet())) {
                throw conflict("all other nodes are leaving; try again when they have left.");
            }
            return state.withMember(
                            node, new Member(node, member.address(), member.fingerprint(), true))
                    .withRoster(state.roster().withLeaving(leaving));
        }

        /** Refuses if a VM is on a node, or is being migrated to it. */
        public static void requireNoVms(ClusterState state, String node) {
            List<String> names =
                    state.vms().values().stream()
                            .filter(vm -> vm.isAt(node))
                            .map(VmRecord::name)
                            .sorted()
                            .toList();
            if (!names.isEmpty()) {
                throw conflict(
                        "node '%s' has VMs of the cluster (%s%s); migrate them with 'queztl cluster drain %s', or add --force, which leaves them on that node as local VMs.",
                        node,
                        String.join(", ", names.stream().limit(NAMED_VMS).toList()),
                        names.size() > NAMED_VMS ? ", ..." : "",
                        node);
            }
        }

        /** Such a VM would lose its lease, and with its record its copies on other nodes. */
        private void requireNoneFailsOver(ClusterState state) {
            state.vms().values().stream()
                    .filter(vm -> vm.placement().failsOver())
                    .filter(vm -> vm.isAt(node))
                    .map(VmRecord::name)
                    .sorted()
                    .findFirst()
                    .ifPresent(name -> {
                        throw conflict(
                                "node '%1$s' has VM '%2$s', which fails over; drain the node or, if it is lost, move the VM with 'queztl start %2$s' or give it up with 'queztl rm -f %2$s'.",
                                node, name);
                    });
        }
    }

    /** Removes a member that is leaving and has no seat, and the records of its VMs. */
    record RemoveMember(String node) implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            List<String> leaving = new ArrayList<>(state.roster().leaving());
            if (!leaving.remove(node) || state.roster().seats().containsKey(node)) {
                throw conflict("node '%s' is not ready to be removed.", node);
            }
            Map<String, VmRecord> vms = new HashMap<>(state.vms());
            vms.values().removeIf(vm -> vm.node().equals(node));
            return state.withVms(vms)
                    .withMember(node, null)
                    .withSettings(state.settings().withLabels(node, Map.of()))
                    .withRoster(state.roster().withLeaving(leaving).withVersion(node, null));
        }
    }

    /**
     * Compares and sets the seat of a member.
     *
     * @param expected null for none
     * @param seat null to release it
     */
    record SetSeat(String node, @Nullable Seat expected, @Nullable Seat seat)
            implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Map<String, Seat> seats = state.roster().seats();
            if (!state.members().containsKey(node) || !Objects.equals(seats.get(node), expected)) {
                throw conflict("the seat of node '%s' has changed.", node);
            }
            return state.withRoster(state.roster().withSeats(ClusterState.with(seats, node, seat)));
        }
    }

    /** Records the address on which a member listens now. */
    record SetAddress(String node, NodeAddress address) implements MemberChange {
        @Override
        public int version() {
            return 3;
        }

        @Override
        public ClusterState apply(ClusterState state) {
            Member old = state.member(node);
            return state.withMember(
                    node, new Member(node, address, old.fingerprint(), old.drained()));
        }
    }

    /** Records the highest state version that a member supports, after its Queztl was replaced. */
    record SetVersion(String node, int supported) implements MemberChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withRoster(
                    state.roster().withVersion(state.member(node).name(), supported));
        }
    }
}
