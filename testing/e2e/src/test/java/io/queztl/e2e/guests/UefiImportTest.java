package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** A UEFI system that arrives without its variables. */
@LongTest
class UefiImportTest extends OwnFoldersFixture {
    @Test
    void loaderThatIsOnlyInDebiansFolder_isStarted() throws Exception {
        GrubDisk.require();
        Path disk = GrubDisk.create(folder);
        String partition = disk + "@@1M";
        Tool.run("mren", "-i", partition, "::/EFI/BOOT/BOOTX64.EFI", "::/EFI/BOOT/grubx64.efi");
        Tool.run("mren", "-i", partition, "::/EFI/BOOT", "::/EFI/debian");
        own.done("import", disk.toString());
        own.done("start", "grub");
        await("the guest's init")
                .untilAsserted(() ->
                        assertThat(own.done("logs", "grub")).contains(GrubDisk.MARKER + "uefi"));
    }
}
