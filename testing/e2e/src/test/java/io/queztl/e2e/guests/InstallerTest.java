package io.queztl.e2e.guests;

import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.ScreenText;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.screen.VncViewer;
import java.awt.image.BufferedImage;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Debian's graphical installer, on the CD that {@code testing/e2e/suites/installer.sh} makes. */
@Timeout(1800)
@LongTest
class InstallerTest extends OwnFoldersFixture {
    private static final int WHITE = 0xffff_ffff;
    private static final int BANNER_HEIGHT = 75;

    @Test
    void installer_bootsFromTheCdrom_showsItsDialogs_andTakesKeys() throws Exception {
        GrubDisk.require();
        String disc = SuiteGuest.build("installer").value("image");
        own.done("run", "-d", "--name", "vm", "-m", "1G", "--cdrom", disc, "--display", "vnc");
        int[] languages = awaitDialog(new int[0]);
        String socket = own.done("screen", "vm").strip();
        try (VncViewer viewer =
                new VncViewer(
                        SocketChannel.open(UnixDomainSocketAddress.of(socket)), VncViewer.ZRLE)) {
            viewer.typeLine("");
            awaitDialog(languages);
        }
    }

    /** Waits for a dialog with another title, and returns the pixels of its own. */
    private int[] awaitDialog(int[] previous) {
        Path file = Path.of("target/installer.png").toAbsolutePath();
        BufferedImage dialog =
                await("a new dialog")
                        .atMost(Duration.ofMinutes(25))
                        .pollInterval(Duration.ofSeconds(5))
                        .until(
                                () -> {
                                    own.done("screenshot", "vm", file.toString());
                                    return ScreenText.picture(Files.readAllBytes(file));
                                },
                                screen ->
                                        isDialog(screen)
                                                && !Arrays.equals(title(screen), previous));
        return title(dialog);
    }

    private static int[] title(BufferedImage screen) {
        return screen.getRGB(0, BANNER_HEIGHT, 300, 40, null, 0, 300);
    }

    /** Debian 12's dialogs have a teal banner above a white list with a teal selection. */
    private static boolean isDialog(BufferedImage screen) {
        int x = screen.getWidth() * 9 / 10;
        int[] below =
                screen.getRGB(x, BANNER_HEIGHT, 1, screen.getHeight() - BANNER_HEIGHT, null, 0, 1);
        return isTeal(screen.getRGB(x, BANNER_HEIGHT / 2))
                && Arrays.stream(below).filter(pixel -> pixel == WHITE).count() > below.length / 2
                && Arrays.stream(below).filter(InstallerTest::isTeal).count() > 10;
    }

    private static boolean isTeal(int pixel) {
        int red = pixel >> 16 & 0xff;
        return (pixel >> 8 & 0xff) > red + 50 && (pixel & 0xff) > red + 50;
    }
}
