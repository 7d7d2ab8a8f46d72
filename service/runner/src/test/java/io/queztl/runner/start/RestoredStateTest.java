package io.queztl.runner.start;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses a snapshot that an earlier version wrote. */
class RestoredStateTest {
    private static final RestoredState.Resume AS_SAVED = new RestoredState.Resume(null, List.of());
    private static final byte MARK = 0x5a;

    @TempDir Path folder = Path.of("");

    private Home home;
    private Path snapshot;
    private VmSpec saved;
    private VmSpec definition;
    private RestoredState state;

    @BeforeEach
    void restore() throws IOException {
        home = new Home(Map.of("XDG_DATA_HOME", folder.toString()));
        snapshot = SavedVm.unpack(SavedVm.VERSION_2, folder.resolve("snapshot"));
        saved = SnapshotManifest.read(snapshot, home).spec();
        definition = CloneSpec.restored(saved, "b");
        state = RestoredState.of(Files.createDirectory(folder.resolve("vm")));
        state.create(snapshot, saved, definition.guest(), AS_SAVED);
    }

    private DiskImage openDisk() throws IOException {
        DiskConfig disk = state.bootSpec(definition).devices(DiskConfig.class).getFirst();
        return Images.open(disk.location(), disk.format(), new ImageOptions(false, true));
    }

    private void runAndWrite() throws IOException {
        state.markResumed();
        try (DiskImage disk = openDisk()) {
            disk.write(0, MemorySegment.ofArray(new byte[] {MARK}));
        }
        state.trim();
    }

    private byte firstByte() throws IOException {
        byte[] first = new byte[1];
        try (DiskImage disk = openDisk()) {
            disk.read(0, MemorySegment.ofArray(first));
        }
        return first[0];
    }

    @Test
    void deletedSnapshot_isStillResumed() throws IOException {
        FileTrees.deleteQuietly(snapshot);
        state.trim();

        assertThat(state.willResume()).isTrue();
        assertThat(state.resumeSpec(definition, home).guest()).isInstanceOf(Guest.Saved.class);
        assertThat(SnapshotManifest.faults(state.snapshot(), home)).isEmpty();
    }

    @Test
    void afterTheFirstRun_writesRemain_andOnlyTheVmsMemoryIsFreed() throws IOException {
        runAndWrite();

        assertThat(state.willResume()).isFalse();
        assertThat(firstByte()).isEqualTo(MARK);
        assertThat(state.snapshot().resolve("memory")).doesNotExist();
        assertThat(SnapshotManifest.faults(snapshot, home)).isEmpty();
    }

    @Test
    void rollback_changesNothingUntilItIsCommitted() throws IOException {
        byte original = firstByte();
        runAndWrite();

        try (RestoredState.Replacement next =
                state.prepare(snapshot, saved, definition.guest(), AS_SAVED)) {
            assertThat(firstByte()).isEqualTo(MARK);
            assertThat(state.willResume()).isFalse();
            next.commit();
        }

        assertThat(firstByte()).isEqualTo(original).isNotEqualTo(MARK);
        assertThat(state.willResume()).isTrue();
    }
}
