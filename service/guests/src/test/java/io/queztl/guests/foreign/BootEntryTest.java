package io.queztl.guests.foreign;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.partition.DiskSlice;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The search for a loader, in file systems that mtools has written. */
class BootEntryTest {
    @TempDir Path folder = Path.of("");

    private void sh(String script) throws Exception {
        Prerequisites.require(Files.exists(Path.of("/usr/bin/mformat")), "mtools is not installed");
        ProcessBuilder shell = new ProcessBuilder("sh", "-ec", script).directory(folder.toFile());
        assertThat(shell.inheritIO().start().waitFor()).as(script).isZero();
    }

    /** Debian's folder takes several clusters that are not adjacent. */
    private void installDebian(String size) throws Exception {
        sh(
                """
                mformat -C -i fat -c 1 -h 1 -s 32 %s ::
                mmd -i fat ::/EFI ::/EFI/debian
                for n in $(seq 30); do echo $n >"a long name $n"; done
                mcopy -i fat a* ::/EFI/debian
                mcopy -i fat 'a long name 1' ::/EFI/debian/grubx64.efi
                """
                        .formatted(size));
    }

    private @Nullable String loader() throws IOException {
        try (DiskImage disk =
                Images.open(folder.resolve("fat"), ImageFormat.RAW, ImageOptions.READ_ONLY)) {
            return BootEntry.findLoader(DiskSlice.of(disk));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"-T 2048", "-T 32768", "-F -T 131072"})
    void eachKindOfFat_givesTheBestLoader(String size) throws Exception {
        installDebian(size);
        assertThat(loader()).isEqualTo("\\EFI\\DEBIAN\\GRUBX64.EFI");
        sh("mcopy -i fat 'a long name 1' ::/EFI/debian/shimx64.efi");
        assertThat(loader()).isEqualTo("\\EFI\\DEBIAN\\SHIMX64.EFI");
        sh("mmd -i fat ::/EFI/other; mcopy -i fat 'a long name 1' ::/EFI/other/grubx64.efi");
        assertThat(loader()).as("of two systems").isNull();
        sh("mmd -i fat ::/EFI/Boot; mcopy -i fat 'a long name 1' ::/EFI/Boot/bootx64.efi");
        assertThat(loader()).isEqualTo(BootEntry.DEFAULT_LOADER);
        sh("mdel -i fat ::/EFI/Boot/bootx64.efi ::/EFI/other/grubx64.efi");
        assertThat(loader()).isEqualTo("\\EFI\\DEBIAN\\SHIMX64.EFI");
    }

    @Test
    void damagedFat_isReadOrRefused() throws Exception {
        installDebian("-T 256");
        byte[] intact = Files.readAllBytes(folder.resolve("fat"));
        Random random = new Random(Seeds.seed("BootEntryTest"));
        int refused = 0;
        for (int round = 0; round < 300; round++) {
            byte[] damaged = intact.clone();
            for (int i = 0; i < 6; i++) {
                damaged[random.nextInt(48 << random.nextInt(10))] = (byte) random.nextInt();
            }
            Files.write(folder.resolve("fat"), damaged);
            try {
                String _ = loader();
            } catch (DiskFormatException e) {
                refused++;
            }
        }
        assertThat(refused).isBetween(1, 299);
    }
}
