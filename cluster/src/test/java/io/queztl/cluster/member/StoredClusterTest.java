package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.DataFolder;
import io.queztl.cluster.replica.LedgerFile;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Opens the cluster folder that e2e/fixtures/write-cluster.sh had version 1 write. */
class StoredClusterTest extends NodesFixture {
    @Test
    void folderOfVersion1_replaysItsLog_toTheStateThatVersion1Had() throws Exception {
        TestNode a = node();
        Path data = DataFolder.createPrivate(DataFolder.of(a.home));
        Process tar =
                new ProcessBuilder(
                                "tar",
                                "-C",
                                data.toString(),
                                "-xzf",
                                "../e2e/fixtures/cluster-1.tar.gz")
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(tar.waitFor()).isZero();
        // Another run of this test may be listening on the stored address.
        Path member = a.files().resolve("member.json");
        Files.writeString(
                member, Files.readString(member).replace("127.99.250.1", a.address.host()));

        a.start();
        ClusterState state = a.store().latest();

        assertThat(state.members()).containsOnlyKeys("a");
        assertThat(state.roster().tokens()).hasSize(1);
        assertThat(state.vms().values()).extracting(VmRecord::name).containsExactly("shop");
        assertThat(state.networks().named()).containsOnlyKeys("backend");
        assertThat(state.networks().vms()).hasSize(1);
        LedgerFormat format = new LedgerFormat(a.home, ClusterState.VERSION);
        assertThat(state).isEqualTo(new LedgerFile(data.resolve("last"), format).read().state());
        assertThat(a.store().commit(mark("new")).roster().tokens()).hasSize(2);
    }
}
