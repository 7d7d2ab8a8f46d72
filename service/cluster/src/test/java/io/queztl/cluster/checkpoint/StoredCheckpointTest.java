package io.queztl.cluster.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.VolumePaths;
import io.queztl.cluster.checkpoint.CheckpointRecovery.Fenced;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Restores a VM from a holder's folder that version 1 of the format wrote. */
class StoredCheckpointTest extends HoldersFixture {
    private static final String ID = "c".repeat(64);

    @Test
    void folderOfVersion1_restoresItsVm() throws Exception {
        Daemon b = new Daemon("b");
        Path copy = Files.createDirectories(b.copy(ID));
        Process tar =
                new ProcessBuilder(
                                "tar",
                                "-C",
                                copy.toString(),
                                "-xzf",
                                "../../testing/e2e/fixtures/checkpoint-1.tar.gz")
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        assertThat(tar.waitFor()).isZero();
        store.commit(new VmChange.AddVm(TestRecords.vm(ID, "shop", "b")));

        b.recovery()
                .restore(
                        ID,
                        new Fenced(List.of("b"), List.of(), Instant.EPOCH, true, null, false, null),
                        "b",
                        1);

        StoredVm vm = b.local.store().get("shop");
        assertThat(StoredDefinition.read(vm, b.home).placement().failsOver()).isTrue();
        assertThat(vm.log()).hasContent("booted");
        assertThat(vm.folder().resolve("attached/disk0.raw")).content().startsWith("data");
        assertThat(VolumePaths.disk(b.home, "db")).content().startsWith("volume");
        try (DiskImage root =
                Images.open(
                        vm.folder().resolve("root.qcow2"),
                        ImageFormat.QCOW2,
                        new ImageOptions(true, true))) {
            byte[] bytes = new byte[3 * DiskUnits.UNIT];
            root.read(0, MemorySegment.ofArray(bytes));
            assertThat(new byte[] {bytes[0], bytes[DiskUnits.UNIT], bytes[2 * DiskUnits.UNIT]})
                    .as("the base, a written unit, and a zeroed one")
                    .containsExactly('b', 'w', 0);
        }
    }
}
