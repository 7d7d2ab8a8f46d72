package io.queztl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmUpdate;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemberChange;
import io.queztl.images.disk.ImageFormat;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What {@code --ha} changes about the commands, with VMs that never run. */
class FailoverRequestsTest extends ViewFixture {
    private static final ErrorCode USAGE = ErrorCode.INVALID_ARGUMENT;

    private static VmDefinition ha(String name, PlacementSpec.Ha mode, DeviceConfig... devices) {
        VmDefinition vm = vm(name).withNode("a").withPlacement(PlacementSpec.DEFAULT.withHa(mode));
        return vm.withSpec(vm.spec().toBuilder().devices(List.of(devices)).build());
    }

    @BeforeEach
    void upgrade() {
        store.commit(new MemberChange.SetVersion("a", ClusterState.VERSION));
        store.commit(new MemberChange.SetVersion("b", ClusterState.VERSION));
    }

    @Test
    void whatNoOtherNodeCouldStart_isRefused() throws Exception {
        VmDefinition plain = ha("x", PlacementSpec.Ha.ON);
        LocalNode alone = new TestMember("c").local;
        assertFails(USAGE, "needs a cluster", () -> alone.create(plain.withNode(null)));
        assertFails(USAGE, "--local", () -> a.command().create(plain.withNode(VmDefinition.LOCAL)));
        assertFails(USAGE, "--rm", () -> a.command().run(plain.withAutoRemove(true), _ -> {}));

        DiskConfig nbd =
                new DiskConfig(
                        "nbd://127.0.0.1:1/x", ImageFormat.NBD, false, "", false, false, false);
        assertFails(
                USAGE,
                "--ha=unfenced",
                () -> a.command().create(ha("x", PlacementSpec.Ha.ON, nbd)));
        assertThat(records()).isEmpty();
        a.command().create(ha("x", PlacementSpec.Ha.UNFENCED, nbd));
        assertFails(
                USAGE,
                "--ha=unfenced",
                () -> a.command().update("x", VmUpdate.NONE.withHa(PlacementSpec.Ha.ON)));
    }

    @Test
    void hostFolderOrFolderVolume_isRefused() {
        Path volume = VolumePaths.folder(a.local.home(), "plain");
        for (Path shared : List.of(folder, volume)) {
            VmSpec spec =
                    VmSpecJson.read(
                            "{\"version\":1,\"guest\":{\"kind\":\"stock\"},\"devices\":[{\"kind\":\"share\",\"tag\":\"t\",\"folder\":\"%s\"}]}"
                                    .formatted(shared),
                            "the test",
                            a.local.home());
            assertFails(
                    USAGE,
                    shared.equals(volume) ? "the folder volume 'plain'" : "the folder " + folder,
                    () -> a.command().create(ha("x", PlacementSpec.Ha.UNFENCED).withSpec(spec)));
        }
    }

    @Test
    void update_changesRecordAndFolder_andAfterLeavingOnlyTurnsItOff() throws Exception {
        String id = a.command().create(vm("web").withNode("b")).key();
        StoredVm stored = b.local.store().get(id);
        for (PlacementSpec.Ha mode :
                List.of(PlacementSpec.Ha.ON, PlacementSpec.Ha.OFF, PlacementSpec.Ha.UNFENCED)) {
            a.command().update("web", VmUpdate.NONE.withHa(mode));
            assertThat(StoredDefinition.placement(stored).ha()).isEqualTo(mode);
            assertThat(Objects.requireNonNull(store.current().vms().get(id)).placement().ha())
                    .isEqualTo(mode);
        }
        assertThat(log).anyMatch(line -> line.contains("failover needs three nodes"));
        VmUpdate off = VmUpdate.NONE.withHa(PlacementSpec.Ha.OFF);
        try (VmLock _ = VmLock.take(stored)) {
            assertFails(ErrorCode.CONFLICT, "while it runs", () -> b.daemon().update(id, off));
        }
        store.quorum(false);
        assertFails(ErrorCode.UNAVAILABLE, "", () -> b.command().update("web", off));
        assertThat(StoredDefinition.placement(stored).failsOver()).isTrue();

        MemberFile.delete(b.local.home());
        assertFails(
                USAGE,
                "needs a cluster",
                () -> b.local.update("web", off.withHa(PlacementSpec.Ha.ON)));
        b.local.update("web", off);
        assertThat(StoredDefinition.placement(stored).failsOver()).isFalse();
    }

    @Test
    void vmOfALostNode_isOnlyRemovedByForce() throws Exception {
        a.command().create(ha("db", PlacementSpec.Ha.ON).withNode("b"));
        a.command().create(vm("web").withNode("b"));
        b.disconnect();
        assertFails(
                ErrorCode.UNAVAILABLE, "does not answer", () -> a.command().remove("web", true));
        assertFails(
                ErrorCode.UNAVAILABLE, "does not answer", () -> a.command().remove("db", false));
        a.command().remove(a.command().resolve("db").key(), true);
        assertThat(records()).containsExactly("web@b");
    }
}
