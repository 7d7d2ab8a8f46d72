package io.queztl.cluster.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class MemberChangeTest {
    private static final Member A = member("a", "10.0.0.1", 7450);
    private static final Member B = member("b", "10.0.0.2", 7450);
    private static final ClusterState ONE =
            new MemberChange.IssueToken("t", 0, 100).apply(ClusterState.EMPTY.withMember("a", A));
    private static final ClusterState TWO = new MemberChange.Join("t", 50, B, 1).apply(ONE);

    private static Member member(String name, String host, int port) {
        return new Member(name, new NodeAddress(host, port), "key of " + name, false);
    }

    private static void refused(Change change, ClusterState state, String words) {
        assertThatThrownBy(() -> change.apply(state)).hasMessageContaining(words);
    }

    @Test
    void wrongUsedOrExpiredToken_isRefusedWithItsReason() {
        Member c = member("c", "10.0.0.3", 7450);
        refused(new MemberChange.Join("other", 50, c, 1), ONE, "does not know this join token");
        refused(new MemberChange.Join("t", 101, c, 1), ONE, "has expired");
        refused(new MemberChange.Join("t", 50, c, 1), TWO, "has been used");
    }

    @Test
    void repeatedJoin_changesNothing_evenAfterTheTokenHasExpired() {
        assertThat(new MemberChange.Join("t", 500, B, 1).apply(TWO)).isEqualTo(TWO);
    }

    @Test
    void overlappingPortsOnOneHost_areRefused() {
        refused(
                new MemberChange.Join("t", 50, member("b", "10.0.0.1", 7499), 1),
                ONE,
                "node 'a' has the address 10.0.0.1:7450");
        assertThat(
                        new MemberChange.Join("t", 50, member("b", "10.0.0.1", 7500), 1)
                                .apply(ONE)
                                .members())
                .hasSize(2);
    }

    @Test
    void tokens_areBounded_andForgottenADayAfterTheyExpire() {
        ClusterState state = ONE;
        for (int i = 1; i < 1000; i++) {
            state = new MemberChange.IssueToken("t" + i, 0, 100).apply(state);
        }
        refused(new MemberChange.IssueToken("more", 0, 100), state, "1000 unused join tokens");
        long later = Duration.ofDays(2).toMillis();
        assertThat(new MemberChange.IssueToken("u", later, later + 1).apply(ONE).roster().tokens())
                .containsOnlyKeys("u");
    }

    @Test
    void nodeWithVms_leavesOnlyByForce_andTheirRecordsGo() {
        ClusterState state =
                TWO.withVm("1", TestRecords.vm("1", "web", "b"))
                        .withVm("2", TestRecords.vm("2", "db", "a"));
        refused(new MemberChange.Leave("b", false), state, "has VMs of the cluster (web)");

        ClusterState leaving = new MemberChange.Leave("b", true).apply(state);
        assertThat(leaving.member("b").drained()).isTrue();
        ClusterState left = new MemberChange.RemoveMember("b").apply(leaving);

        assertThat(left.members()).containsOnlyKeys("a");
        assertThat(left.vms()).containsOnlyKeys("2");
        assertThat(left.roster().leaving()).isEmpty();
    }

    @Test
    void lastStayingMember_cannotLeave() {
        ClusterState leaving = new MemberChange.Leave("b", false).apply(TWO);
        refused(new MemberChange.Leave("a", true), leaving, "all other nodes are leaving");
    }

    @Test
    void seatThatHasChanged_isNotSet() {
        Seat seat = new Seat(5, Seat.Phase.JOINING);
        ClusterState seated = new MemberChange.SetSeat("b", null, seat).apply(TWO);
        refused(new MemberChange.SetSeat("b", null, seat), seated, "has changed");
        refused(
                new MemberChange.RemoveMember("b"),
                new MemberChange.Leave("b", true).apply(seated),
                "not ready");
    }
}
