package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import io.queztl.limits.SecondCase;
import org.junit.jupiter.api.Test;

class InvitationTest extends NodesFixture {
    @Test
    @SecondCase
    void nodeWithoutItsFiles_replacesItsFormerSelf_butNoRunningNode() throws Exception {
        TestNode a = founder();
        Invitations invitations = a.service().invitations();
        TestNode b = node();
        b.join(invitations.invite(b.name, b.address));
        a.store().commit(new VmChange.AddVm(TestRecords.vm("1", "plain", b.name)));
        refused(
                ErrorCode.CONFLICT,
                "another node 'b'",
                () -> invitations.invite(b.name, b.address));
        refused(
                ErrorCode.CONFLICT,
                "another node 'a'",
                () -> invitations.invite(a.name, a.address));

        b.stop();
        FileTrees.deleteQuietly(b.files());
        b.start();
        await("b's silence").until(() -> !a.status().nodes().getLast().reachable());
        NodeAddress elsewhere = node().address;
        refused(
                ErrorCode.CONFLICT,
                "another node 'b'",
                () -> invitations.invite(b.name, elsewhere));

        ClusterStatus joined = b.join(invitations.invite(b.name, b.address));
        assertThat(joined.id()).isEqualTo(a.status().id());
        assertThat(joined.nodes()).hasSize(2).allMatch(NodeInfo::reachable);
        assertThat(a.log).anyMatch(line -> line.endsWith("VMs lost with it: plain."));
    }
}
