package io.queztl.docker.saved;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDetails;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.container.Containers;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SyncWarningsTest {
    private static final String SPEC =
            "{\"version\":1,\"guest\":{\"kind\":\"image\",\"image\":\"db\"}}";

    @TempDir Path folder;

    private LocalNode node() {
        return new LocalNode(
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                folder.toString(),
                                "XDG_RUNTIME_DIR",
                                folder.toString(),
                                "XDG_CACHE_HOME",
                                folder.toString())));
    }

    private StoredVm create() {
        VmStore store = node().store();
        return store.name(store.create(VmMetadata.now(Restart.NO), SPEC), "db");
    }

    private String warning(StoredVm vm) {
        List<VmDetails.Warning> all = node().store().journal().warnings(vm);
        assertThat(all).hasSize(1);
        return all.getFirst().message();
    }

    @Test
    void volumesThatCannotBeSynced_areAWarning() throws Exception {
        StoredVm vm = create();
        try (FileChannel unsyncable = FileChannel.open(Path.of("/dev/null"))) {
            SavedStarts.sync(vm, () -> unsyncable.force(true));
        }

        assertThat(warning(vm)).contains("cannot sync the volumes", "a power cut may damage");
    }

    @Test
    void guestThatCannotSyncBeforeItsCheckpoint_isAWarning() throws Exception {
        StoredVm stopped = create();
        Containers containers =
                new Containers(node(), ClusterEngines.none(node()), Path.of("unused"));

        ContainerCheckpoints.flush(containers, containers.get("db"));

        assertThat(warning(stopped))
                .contains(
                        "cannot sync the guest's files", "is not running", "lack the last writes");
    }
}
