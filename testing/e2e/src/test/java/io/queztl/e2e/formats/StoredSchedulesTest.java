package io.queztl.e2e.formats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.files.Home;
import io.queztl.cluster.backup.Backups;
import io.queztl.linux.DataMap;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.Storages;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Opens what {@code fixtures/write-schedules.sh} had the release store, in another folder. */
class StoredSchedulesTest {
    @TempDir Path folder = Path.of("");

    @BeforeEach
    void unpack() throws Exception {
        Release.FCC9CB32.unpack("schedules.tar.xz", folder);
    }

    private LocalNode node() {
        String data = folder + "/data";
        return new LocalNode(
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                data,
                                "XDG_RUNTIME_DIR",
                                data,
                                "XDG_CACHE_HOME",
                                data)));
    }

    private Backups backups() {
        LocalNode node = node();
        InstantSource clock = InstantSource.system();
        return new Backups(node, node, () -> null, Storages.of(node.home(), clock), clock, _ -> {});
    }

    private BackupPlace place() {
        return new BackupPlace(folder + "/backups", Map.of());
    }

    @Test
    void book_hasItsPlanItsRemovalAndItsPlace_andTheResults() throws Exception {
        List<ScheduleInfo> all = backups().schedules(false);
        assertThat(all).extracting(ScheduleInfo::schedule).containsExactly("nightly");
        ScheduleInfo nightly = all.getFirst();
        assertThat(nightly.selection()).isEqualTo(VmSelection.of("db"));
        assertThat(nightly.everySeconds()).isEqualTo(86400);
        assertThat(nightly.verifyEverySeconds()).isEqualTo(604800);
        assertThat(nightly.keep()).isEqualTo(new Retention(2, 7, 0, 0));
        assertThat(nightly.succeeded()).isNotNull();
        assertThat(nightly.problem()).isNull();

        ScheduleBook book = ScheduleBook.read(node().home());
        assertThat(book.schedules()).containsOnlyKeys("nightly", "removed");
        assertThat(book.places()).containsExactly(new BackupPlace(nightly.place(), Map.of()).key());
    }

    @Test
    void backups_areIntactAndProtected_andARestoreSharesTheRestoredVolume() throws Exception {
        List<BackupInfo> all = backups().verify(List.of(), place());
        assertThat(all).hasSize(3).allMatch(backup -> backup.damaged() == null);
        List<String> web =
                all.stream().map(BackupInfo::name).filter(name -> name.startsWith("web")).toList();
        assertThatThrownBy(() -> backups().remove(web, place(), _ -> {}))
                .hasMessageContaining("protect");

        backups().restore("web", place(), null, _ -> {});
        assertThat(node().volumes().users("shared")).hasSize(2);
        backups().restoreVolume("web", place(), "shared", "copy", _ -> {});
        assertThat(node().volumes().list())
                .hasSize(2)
                .allSatisfy(volume ->
                        assertThat(volume.folder().resolve("orders")).hasContent("order 1\n"));
    }

    @Test
    void mapOfData_isValidForItsFile() throws Exception {
        assertThat(DataMap.fingerprint(folder.resolve("sparse"))).isNotZero();
    }
}
