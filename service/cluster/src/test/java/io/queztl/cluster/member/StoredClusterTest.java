package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.files.DataFolder;
import io.queztl.cluster.replica.LedgerFile;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.Settings;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.VmFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Opens the cluster folders that testing/e2e/fixtures/write-cluster.sh had each version write. */
class StoredClusterTest extends NodesFixture {
    @Test
    void folderOfVersion1_replaysItsLog_toTheStateThatVersion1Had() throws Exception {
        ClusterState state = open(node(), "cluster-1", 1);

        assertThat(state.settings()).isEqualTo(Settings.NONE);
        assertThat(state.vms().values())
                .allMatch(vm -> vm.placement().isDefault() && !vm.isMovable());
    }

    @Test
    void folderOfVersion2_hasItsSettingsLabelsAndPlacement() throws Exception {
        TestNode a = node();
        ClusterState state = open(a, "cluster-2", 2);

        assertThat(state.settings().get(Setting.CPU_OVERCOMMIT)).isEqualTo("2.5");
        assertThat(state.settings().labels("a")).isEqualTo(Map.of("zone", "z"));
        VmRecord vm = state.vms().values().iterator().next();
        assertThat(vm.isMovable()).isTrue();
        assertThat(vm.placement())
                .isEqualTo(
                        new PlacementSpec(
                                PlacementSpec.Ha.OFF,
                                Map.of("zone", "z"),
                                List.of(),
                                List.of("db"),
                                null))
                .isEqualTo(
                        VmFile.read(
                                DataFolder.of(a.home).resolve("last/placement.json"),
                                PlacementSpec.class));
    }

    @ParameterizedTest
    @CsvSource({"cluster-3, 3", "c576597b/cluster-3, 4"})
    void folderOfVersion3_hasItsBoundOnTheLoss(String archive, int supported) throws Exception {
        assertThat(open(node(), archive, supported).settings().get(Setting.FAILOVER_MAX_LOSS))
                .isEqualTo("90");
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster-4", "c576597b/cluster-4", "fcc9cb32/cluster-4"})
    void folderOfVersion4_hasItsTokens(String archive) throws Exception {
        assertThat(open(node(), archive, 4).settings().tokens().values())
                .extracting(token -> token.name() + " " + token.revoked())
                .containsExactlyInAnyOrder("early false", "late true");
    }

    @Test
    void folderOfVersion5_hasItsScheduleAndItsPlace() throws Exception {
        Settings settings = open(node(), "cluster-5", 5).settings();

        assertThat(settings.schedules()).containsOnlyKeys("nightly");
        assertThat(settings.places()).hasSize(1);
    }

    /**
     * Starts a node on a stored folder, checks what all versions have, and returns the state.
     *
     * @param version the highest that the folder's writer supported
     */
    private ClusterState open(TestNode a, String archive, int version) throws Exception {
        Path data = DataFolder.createPrivate(DataFolder.of(a.home));
        Process tar =
                new ProcessBuilder(
                                "tar",
                                "-C",
                                data.toString(),
                                "-xzf",
                                "../../testing/e2e/fixtures/%s.tar.gz".formatted(archive))
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(tar.waitFor()).isZero();
        // Another run of this test may be listening on the stored address.
        Path member = a.files().resolve("member.json");
        Files.writeString(
                member, Files.readString(member).replace("127.99.250.1", a.address.host()));

        LedgerFormat format = new LedgerFormat(a.home, ClusterState.VERSION);
        ClusterState stored = new LedgerFile(data.resolve("last"), format).read().state();

        // A newer node would record its version at once, which is a further change.
        a.start(version);
        Change moved = new MemberChange.SetAddress("a", a.address);
        if (version >= moved.version()) {
            await("the node's new address")
                    .until(() -> a.store().latest().member("a").address().equals(a.address));
            stored = moved.apply(stored).at(stored.index() + 1);
        }
        ClusterState state = a.store().latest();

        assertThat(state.members()).containsOnlyKeys("a");
        assertThat(state.roster().tokens()).hasSize(1);
        assertThat(state.vms().values()).extracting(VmRecord::name).containsExactly("shop");
        assertThat(state.networks().named()).containsOnlyKeys("backend");
        assertThat(state.networks().vms()).hasSize(1);
        assertThat(state).isEqualTo(stored);

        a.start();
        await("the restart").until(a.service()::isRunning);
        await("the node's version").until(() -> a.store().current().supports(ClusterState.VERSION));
        assertThat(a.store().commit(mark("new")).roster().tokens()).hasSize(2);
        return state;
    }
}
