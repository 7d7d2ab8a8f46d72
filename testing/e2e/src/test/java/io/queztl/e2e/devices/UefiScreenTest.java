package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.ScreenText;
import io.queztl.node.LocalNode;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.screen.VncViewer;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import org.junit.jupiter.api.Test;

/** The screen of a UEFI system that has no driver for the GPU at first. */
@LongTest
class UefiScreenTest extends OwnFoldersFixture {
    /** Asks for a word as an initramfs does for a passphrase, and then loads the driver. */
    private static final String INIT =
            """
            #!/busybox sh
            /busybox mkdir /bin /proc; /busybox --install -s /bin; PATH=/bin
            mount -t devtmpfs dev /dev; mount -t proc proc /proc
            %1$s
            echo Passphrase >/dev/tty1
            read -r word </dev/tty1
            for n in $(ls /modules | sort -n); do insmod /modules/$n; done
            until grep -q virtio /proc/fb; do sleep 0.1; done
            %1$s
            echo "$word on $(wc -l </proc/fb) monitor" >/dev/tty1
            exec sleep 9999
            """
                    .formatted(ScreenText.PREPARE);

    private void awaitRow(String row) {
        LocalNode node = new LocalNode(new Home(own.builder().environment()));
        await(row)
                .untilAsserted(
                        () -> assertThat(ScreenText.rows(node.screenshot("vm"))).contains(row));
    }

    @Test
    void prompt_isVisibleBeforeTheDriver_whichThenHasTheOnlyMonitor() throws Exception {
        GrubDisk.require();
        String disk = GrubDisk.withScreen(folder, INIT) + ",format=raw";
        own.done("run", "-d", "--name=vm", "--firmware=ovmf", "--display=vnc", "--disk", disk);
        awaitRow("Passphrase");

        own.done("migrate", "vm");
        awaitRow("Passphrase");
        UnixDomainSocketAddress socket =
                UnixDomainSocketAddress.of(own.done("screen", "vm").strip());
        try (VncViewer viewer = new VncViewer(SocketChannel.open(socket), VncViewer.ZRLE)) {
            viewer.typeLine("secret");
            awaitRow("secret on 1 monitor");
        }
    }
}
