package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AsideStoreTest {
    private static final String ID = "ab".repeat(32);

    private final Path folder;
    private final Home home;
    private final AsideStore aside;

    AsideStoreTest(@TempDir Path folder) {
        this.folder = folder;
        home = new Home(Map.of("XDG_DATA_HOME", folder.toString()));
        aside = AsideStore.of(home);
    }

    private StoredVm create() throws IOException {
        VmStore store = VmStore.of(home);
        StoredVm vm = store.name(store.create(ID, VmMetadata.now(Restart.NO), "{}"), "db");
        Files.writeString(vm.folder().resolve("root.qcow2"), "late writes");
        return vm;
    }

    @Test
    void copies_keepTheirDisksAndVolumes_andFreeTheirNames() throws IOException {
        VolumeStore.of(home).create("data", Map.of());
        AsideStore.Copy first = aside.put(create(), "it is outdated", List.of("data"));
        assertThat(VolumeStore.of(home).find("data")).isNull();
        assertThat(aside.get("db")).isEqualTo(first);
        assertThat(first.disks()).hasSize(2).allMatch(Files::exists);
        assertThat(first.disks().getFirst()).hasContent("late writes");

        AsideStore.Copy second = aside.put(create(), "it is outdated again", List.of());
        assertThatThrownBy(() -> aside.get("db")).hasMessageContaining("several copies");
        aside.remove(aside.get(first.id()));
        assertThat(aside.list()).containsExactly(second);
        assertThatThrownBy(() -> aside.get("../vms")).hasMessageContaining("nothing");
    }

    @Test
    void lockedVm_stays() throws IOException {
        StoredVm vm = create();
        try (VmLock _ = VmLock.take(vm)) {
            assertThatThrownBy(() -> aside.put(vm, "no", List.of()))
                    .hasMessageContaining("running");
        }
        assertThat(vm.exists()).isTrue();
        assertThat(aside.list()).isEmpty();
    }

    @Test
    void interruptedCopyOfVersion1_isListed_andCompleted() throws IOException {
        Path copy = Files.createDirectories(folder.resolve("queztl/aside/abababababab-1"));
        Files.writeString(
                copy.resolve("aside.json"),
                """
                {"version":1,"vm":"%s","name":"db","epoch":4,"time":"2026-01-02T03:04:05Z","reason":"why"}
                """
                        .formatted(ID));
        assertThat(aside.get("db").origin())
                .isEqualTo(
                        new AsideStore.Origin(
                                ID, "db", 4, Instant.parse("2026-01-02T03:04:05Z"), "why"));
        assertThat(aside.put(create(), "again", List.of()).folder()).isEqualTo(copy);

        Files.writeString(copy.resolve("aside.json"), "damaged");
        assertThat(aside.get("abababababab-1").disks()).hasSize(1);
    }
}
