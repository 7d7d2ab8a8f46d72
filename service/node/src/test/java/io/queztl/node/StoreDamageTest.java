package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class StoreDamageTest {
    private static final String SPEC = "{\"version\":1}";

    @TempDir Path home;

    enum Damage {
        EMPTY,
        TRUNCATED,
        GARBAGE,
        MISSING,
        FOLDER,
        NEWER;

        void applyTo(Path file) throws IOException {
            String text = Files.readString(file);
            Files.delete(file);
            switch (this) {
                case EMPTY -> Files.createFile(file);
                case TRUNCATED -> Files.writeString(file, text.substring(0, text.length() / 2));
                case GARBAGE -> Files.write(file, new byte[] {-1, 0, -2});
                case MISSING -> {}
                case FOLDER -> Files.createDirectories(file.resolve("inside"));
                case NEWER ->
                        Files.writeString(file, text.replace("\"version\":1", "\"version\":2"));
            }
        }
    }

    private Map<String, String> environment() {
        return Map.of("XDG_DATA_HOME", home.toString(), "XDG_RUNTIME_DIR", home.toString());
    }

    private StoredVm create(String name, String spec) {
        VmStore store = VmStore.of(new Home(environment()));
        return store.name(store.create(VmMetadata.now(Restart.NO), spec), name);
    }

    @ParameterizedTest
    @EnumSource
    void damagedVm_isListedKeptAndRemovable(Damage damage) throws Exception {
        LocalNode node = new LocalNode(new Home(environment()));
        create("good", SPEC);
        for (String file : new String[] {"vm.json", "spec.json"}) {
            StoredVm bad = create("bad", SPEC);
            damage.applyTo(bad.folder().resolve(file));
            Files.setLastModifiedTime(bad.folder(), FileTime.fromMillis(0));
            node.store().draft(); // deletes old drafts, and must not take this VM for one
            assertThat(node.list(true))
                    .extracting(line -> line.name() + " " + line.state())
                    .containsExactlyInAnyOrder("good created", "bad damaged");
            assertThat(node.inspect("bad").info().reason()).contains(file);
            node.remove("bad", false);
            assertThat(node.list(true)).hasSize(1);
        }
    }

    @ParameterizedTest
    @EnumSource
    void damagedVolume_isListedAndRemovable(Damage damage) throws IOException {
        VolumeStore store = VolumeStore.of(new Home(environment()));
        damage.applyTo(store.create("bad", Map.of()).folder().resolveSibling("volume.json"));
        store.create("good", Map.of());
        assertThat(store.list())
                .extracting(each -> each.damage() == null)
                .containsExactly(false, true);
        new LocalNode(new Home(environment())).volumes().remove("bad");
        assertThat(store.list()).hasSize(1);
    }

    @ParameterizedTest
    @EnumSource(names = "MISSING", mode = EnumSource.Mode.EXCLUDE)
    void damagedNetwork_isListedAndRemovable(Damage damage) throws IOException {
        Path file = Files.createDirectories(home.resolve("queztl/networks")).resolve("bad.json");
        damage.applyTo(Files.writeString(file, SPEC));
        Files.setPosixFilePermissions(
                home.resolve("queztl/networks"), PosixFilePermissions.fromString("rwx------"));
        NetworkStore store = NetworkStore.of(new Home(environment()));
        assertThat(store.list()).isEmpty();
        assertThat(store.damaged()).containsOnlyKeys("bad");
        assertThat(store.removeDamaged("bad")).isTrue();
        assertThat(file).doesNotExist();
    }

    @Test
    void labelsPastTheLimit_areRefusedBeforeAnythingIsWritten() {
        VmStore store = VmStore.of(new Home(environment()));
        VmMetadata facts =
                new VmMetadata(
                        Instant.now(), home, Restart.NO, false, Map.of("a", "x".repeat(1 << 20)));
        assertThatThrownBy(() -> store.create(facts, SPEC)).hasMessageContaining("exceed 1 MiB");
        assertThat(store.list()).isEmpty();
    }

    @Test
    void endOfAVm_isJournaledOnlyWhenItNoLongerRuns() throws IOException {
        StoredVm vm = create("a", SPEC);
        Path journal = home.resolve("queztl/vms/events");
        try (VmLock hold = VmLock.take(vm)) {
            hold.started("a", line -> {});
            hold.ended(0, "powered off", true);
            assertThat(journal).content().doesNotContain("\"end\"");
        }
        assertThat(journal).content().contains("\"end\"");
    }

    @Test
    void lockedVolume_isNotDeletedUntilItsLastUserLetsGo() {
        VolumeInfo volume = VolumeStore.of(new Home(environment())).create("v", Map.of());
        VolumeService use = new LocalNode(new Home(environment())).volumes();
        try (LockFile _ = VolumeStore.use(volume.folder())) {
            try (LockFile _ = VolumeStore.use(volume.folder().resolve("below"))) {
                assertThat(use.users(volume.name())).isNotEmpty();
            }
            assertThatThrownBy(() -> use.remove(volume.name())).hasMessageContaining("in use");
        }
        use.remove(volume.name());
        assertThatThrownBy(() -> VolumeStore.use(volume.folder()))
                .hasMessageContaining("does not exist");
    }

    @Test
    void descriptionWithThePathOfAnEarlierDataFolder_stillProtectsItsVolume() {
        VolumeInfo volume = VolumeStore.of(new Home(environment())).create("v", Map.of());
        create(
                "a",
                "{\"version\":1,\"devices\":[{\"kind\":\"share\",\"folder\":\"/old/queztl/volumes/v/_data\",\"tag\":\"t\",\"writable\":true}]}");
        assertThat(new LocalNode(new Home(environment())).volumes().users(volume.name()))
                .containsExactly("a");
    }
}
