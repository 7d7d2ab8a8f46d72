package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MigrationFilesTest {
    @TempDir Path folder = Path.of("");

    private VmStore store() {
        return VmStore.of(new Home(Map.of("XDG_DATA_HOME", folder.toString())));
    }

    private StoredVm create(Place.State state) throws IOException {
        StoredVm vm = store().create(VmMetadata.now(Restart.parse("always")), "{\"version\":1}");
        vm.place(new Place(3, state, "m1"));
        return store().adopt(vm, "web");
    }

    @ParameterizedTest
    @CsvSource({
        "ARRIVING,false,is migrating",
        "LEAVING,true,is migrating",
        "LEFT,false,has migrated"
    })
    void folderThatIsNotHere_cannotBeLockedOrRestarted(
            Place.State state, boolean listed, String message) throws IOException {
        StoredVm vm = create(state);
        vm.run(VmRun.after(null));

        assertThatThrownBy(() -> VmLock.take(vm)).hasMessageContaining(message);
        assertThat(Restarts.pending(vm)).isFalse();
        assertThat(store().find("web") != null).isEqualTo(listed);
        assertThat(store().list().contains(vm)).isEqualTo(listed);
        assertThat(store().folder(vm.id())).isEqualTo(vm);
    }

    @Test
    void placeFile_ofVersion1_isRead_andADamagedOneBlocksStarts() throws IOException {
        StoredVm vm = create(Place.State.HERE);
        Path file = vm.folder().resolve("place.json");
        Files.writeString(
                file, "{\"version\":1,\"epoch\":7,\"state\":\"left\",\"migration\":\"m2\"}");
        assertThat(vm.place()).isEqualTo(new Place(7, Place.State.LEFT, "m2"));

        Files.writeString(file, "{");
        assertThatThrownBy(() -> VmLock.take(vm)).hasMessageContaining("place.json cannot be read");
        assertThat(store().list()).containsExactly(vm);
    }

    @Test
    void settle_beforeTheClaim_abortsForGood() throws Exception {
        StoredVm vm = create(Place.State.ARRIVING);
        MigrationFiles files = MigrationFiles.of(vm);

        assertThat(files.settle("m1")).isFalse();

        assertThat(files.claim("m1")).isFalse();
        assertThat(files.settle("m1")).isFalse();
        store().discard(vm);
        assertThat(store().isTaken("web")).isFalse();
    }

    @Test
    void settle_afterTheClaim_makesTheFolderHere() throws Exception {
        StoredVm vm = create(Place.State.ARRIVING);
        MigrationFiles files = MigrationFiles.of(vm);

        assertThat(files.claim("m1")).isTrue();

        assertThat(files.settle("m1")).isTrue();
        assertThat(vm.place()).isEqualTo(new Place(3, Place.State.HERE, "m1"));
        assertThatThrownBy(() -> store().discard(vm)).hasMessageContaining("belongs to this node");
    }

    @Test
    void finish_changesOnlyThePlaceOfItsOwnMigration() throws IOException {
        StoredVm vm = create(Place.State.LEAVING);
        MigrationFiles files = MigrationFiles.of(vm);

        files.finish("earlier", false);
        assertThat(vm.isHere()).isFalse();
        files.finish("m1", false);
        files.finish("m1", true);

        assertThat(vm.place()).isEqualTo(new Place(3, Place.State.HERE, null));
    }

    @Test
    void runWatch_tellsAMigrationFromAnEnd_evenAfterTheFolderIsDeleted() throws IOException {
        StoredVm vm = create(Place.State.HERE);
        RunWatch watch = new RunWatch(vm);
        try (VmLock _ = VmLock.take(vm)) {
            vm.place(new Place(4, Place.State.LEAVING, "m2"));
            assertThat(watch.running()).isTrue();
        }
        assertThat(watch.running()).isTrue();

        MigrationFiles.of(vm).finish("m2", true);
        store().discard(vm);

        assertThat(watch.running()).isFalse();
        assertThatThrownBy(watch::requireNotLeft).hasMessageContaining("has migrated");
    }
}
