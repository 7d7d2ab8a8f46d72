package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.CopyBeforeWrite;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.NbdServer;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class DiskCopiesTest {
    @TempDir Path folder = Path.of("");

    private DiskCopies.Source disk(String name, boolean readOnly) throws IOException {
        Path file = folder.resolve(name);
        Images.createRaw(file, 1 << 20);
        DiskImage image = Images.open(file, ImageFormat.RAW, new ImageOptions(readOnly, false));
        return new DiskCopies.Source(
                config(file.toString(), ImageFormat.RAW, readOnly), new CopyBeforeWrite(image));
    }

    private static DiskConfig config(String location, ImageFormat format, boolean readOnly) {
        return new DiskConfig(location, format, readOnly, "", false, false, false);
    }

    @Test
    void machinesThatGoOn_haveDisksOfTheirOwn() throws Exception {
        Path saved = folder.resolve("saved");
        DiskCopies.Source first = disk("first", false);
        DiskCopies.Source second = disk("second", true);
        try (CopyBeforeWrite one = first.image();
                CopyBeforeWrite two = second.image();
                SavedMachine.Draft draft = SavedMachine.write(saved, true);
                DiskCopies copies = new DiskCopies(List.of(first, second), draft)) {
            one.write(0, MemorySegment.ofArray(new byte[] {1}));
            copies.begin();
            one.write(0, MemorySegment.ofArray(new byte[] {2}));
            copies.await();
            draft.complete(new MachineState(0, new LinkedHashMap<>()));
            assertThat(two.size()).isEqualTo(1 << 20);
        }
        Files.delete(folder.resolve("second"));
        SavedMachine origin = SavedMachine.in(saved);
        for (int i = 0; i < 2; i++) {
            Path overlay = folder.resolve("overlay" + i);
            DiskConfig disk = origin.disk(0, first.config(), overlay);
            try (DiskImage image =
                    Images.open(
                            disk.location(),
                            disk.format(),
                            new ImageOptions(disk.readOnly(), disk.overlay()))) {
                byte[] found = new byte[1];
                image.read(0, MemorySegment.ofArray(found));
                assertThat(found).containsExactly(1);
                image.write(0, MemorySegment.ofArray(new byte[] {3}));
            }
        }
        DiskConfig disk = origin.disk(1, second.config(), folder.resolve("overlay"));
        assertThat(disk.readOnly()).isTrue();
        Images.open(disk.location(), disk.format(), new ImageOptions(true, true)).close();
    }

    @Test
    void exportOfAServer_isSavedIfNobodyWritesIt() throws Exception {
        Path socket = folder.resolve("s");
        String uri = "nbd+unix:///?socket=" + socket;
        Path saved = folder.resolve("saved");
        DiskCopies.Source disk = disk("disk", false);
        try (DiskImage served = disk.image();
                NbdServer server = new NbdServer(served, "", UnixDomainSocketAddress.of(socket))) {
            Thread.ofPlatform()
                    .daemon()
                    .start(() -> {
                        try {
                            server.run();
                        } catch (IOException e) {
                            throw new UncheckedIOException(e);
                        }
                    });
            for (boolean readOnly : new boolean[] {true, false}) {
                DiskConfig config = config(uri, ImageFormat.NBD, readOnly);
                try (CopyBeforeWrite image = new CopyBeforeWrite(Images.openNbd(uri, readOnly));
                        SavedMachine.Draft draft = SavedMachine.write(saved, true)) {
                    List<DiskCopies.Source> disks = List.of(new DiskCopies.Source(config, image));
                    if (readOnly) {
                        new DiskCopies(disks, draft).close();
                        assertThat(SavedMachine.in(saved).disk(0, config, folder.resolve("x")))
                                .isEqualTo(config);
                    } else {
                        assertThatThrownBy(() -> new DiskCopies(disks, draft))
                                .isInstanceOf(VmException.class)
                                .hasMessageContaining(uri);
                    }
                }
                assertThat(saved).doesNotExist();
            }
        }
    }
}
