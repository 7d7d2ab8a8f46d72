package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.Vm;
import io.queztl.api.control.Operation;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.daemon.Browser;
import io.queztl.e2e.support.DebianVm;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.ScreenText;
import io.queztl.guests.stock.StockGuest;
import io.queztl.node.LocalNode;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.screen.VncViewer;
import java.awt.image.BufferedImage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A guest's screen through each way to see it. */
@Timeout(900)
class ScreenTest {
    private static final String CANVAS = "document.querySelector('.display canvas')";
    private static final String DESKTOP =
            "xserver-xorg-core xserver-xorg-input-libinput xinit twm xterm x11-xserver-utils xdotool";

    @TempDir Path folder = Path.of("");
    private OwnFolders own = new OwnFolders(folder);
    private LocalNode node = new LocalNode(new Home(Map.of()));

    @BeforeEach
    void prepare() {
        own = new OwnFolders(folder);
        node = new LocalNode(new Home(own.builder().environment()));
    }

    @AfterEach
    void stopAll() {
        OwnFolders.endProcesses(folder);
    }

    /** Returns the output of a line for the guest's shell, which must succeed. */
    private String sh(String vm, String line) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int status = node.exec(vm, Operation.Exec.script(line), null, out, out);
        assertThat(status).as(out.toString(StandardCharsets.UTF_8)).isZero();
        return out.toString(StandardCharsets.UTF_8).strip();
    }

    private VncViewer viewer(String vm) throws IOException {
        String socket = Objects.requireNonNull(node.call(vm, new Operation.Display()).vnc());
        return new VncViewer(
                SocketChannel.open(UnixDomainSocketAddress.of(socket)),
                VncViewer.ZRLE,
                VncViewer.EXTENDED_SIZE);
    }

    private void awaitRow(String vm, String row) throws Exception {
        await(row + " on the screen of " + vm)
                .until(() -> ScreenText.rows(node.screenshot(vm)).contains(row));
    }

    /** Has the shell on the screen compute a word, which the typed line does not contain. */
    private void typeAndRead(String vm, String word) throws Exception {
        try (VncViewer viewer = viewer(vm)) {
            viewer.typeLine("echo %s$((6 * 7))".formatted(word));
            awaitRow(vm, word + 42);
        }
    }

    private void startConsole(String display) throws Exception {
        own.done("run", "-d", "--name", "vm", "-m", "192M", "--display", display);
        sh(
                "vm",
                "until pidof sh | grep -q ' .* '; do sleep 0.1; done; sleep 0.3; "
                        + ScreenText.PREPARE);
    }

    @Test
    @Journey("a screen")
    void textConsole_takesTheKeysOfAVncViewer_andItsForkHasTheSameScreen() throws Exception {
        startConsole("vnc,size=800x600");
        typeAndRead("vm", "Typed");
        String fork = own.done("fork", "vm").strip();
        Path file = folder.resolve("fork.png");
        own.done("screenshot", fork, file.toString());
        assertThat(ScreenText.rows(Files.readAllBytes(file))).contains("Typed42");
        typeAndRead(fork, "Forked");
        assertThat(ScreenText.rows(node.screenshot("vm"))).doesNotContain("Forked42");
    }

    @Test
    @LongTest
    void screen_survivesMigrationRenamingAndSnapshots() throws Exception {
        startConsole("vnc");
        typeAndRead("vm", "Before");
        try (VncViewer watching = viewer("vm")) {
            watching.update();
            own.done("migrate", "vm");
        }
        assertThat(ScreenText.rows(node.screenshot("vm"))).contains("Before42");
        own.done("rename", "vm", "other");
        Path socket = Path.of(own.done("screen", "other").strip());
        assertThat(socket).hasFileName("other.vnc");
        typeAndRead("other", "After");
        own.done("snapshot", "other", "saved");
        own.done("stop", "--force", "other");
        assertThat(socket).doesNotExist();

        own.done("restore", "-d", "--name", "again", "saved");
        assertThat(ScreenText.rows(node.screenshot("again"))).contains("Before42", "After42");
        try (VncViewer viewer = viewer("again")) {
            viewer.askForSize(1000, 700);
            await("the smaller size")
                    .until(() -> node.call("again", new Operation.Display()).width() == 1000);
            viewer.askForSize(1500, 900);
            await("all of the text console")
                    .until(() -> node.call("again", new Operation.Display()).width() == 1280);
        }
    }

    @Test
    @LongTest
    void browser_typesIntoTheTextConsole_andShowsTheText() throws Exception {
        startConsole("none,size=800x600");
        String address = own.done("screen", "vm").strip();
        try (Browser browser = Browser.start(folder)) {
            browser.open(address);
            browser.await(
                    "document.querySelector('.display-bar span').textContent === 'connected'");
            browser.value(CANVAS + ".focus()");
            browser.pressKeys("expr 1234567 - 1\n");
            await("the result in the browser")
                    .until(() -> {
                        String png = browser.value(CANVAS + ".toDataURL().split(',')[1]");
                        return ScreenText.rows(Base64.getDecoder().decode(png)).contains("1234566");
                    });
            Files.write(Path.of("target/web-screen.png"), browser.picture());
        }
        URI console = URI.create(address);
        HttpRequest request =
                HttpRequest.newBuilder(console.resolve("/v1/vms/vm/screenshot"))
                        .header(
                                "Authorization",
                                "Bearer " + console.getFragment().split("/", -1)[0])
                        .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            assertThat(
                            ScreenText.rows(
                                    http.send(request, HttpResponse.BodyHandlers.ofByteArray())
                                            .body()))
                    .contains("1234566");
        }
    }

    @Test
    @LongTest
    void library_takesAScreenshot_ofAnImage() throws Exception {
        HttpServer registry =
                ExampleImages.serve(
                        StockGuest.obtain(CacheFolder.of(node.home()), line -> {}).busybox());
        String image = "127.0.0.1:%d/screen:1".formatted(registry.getAddress().getPort());
        try (Vm vm =
                Vm.builder().image(image).command("sleep", "900").screen(640, 480).build().boot()) {
            assertThat(
                            vm.exec("sh", "-c", ScreenText.PREPARE + "; echo Container >/dev/tty1")
                                    .status())
                    .isZero();
            await("the text").until(() -> ScreenText.rows(vm.screenshot()).contains("Container"));
        } finally {
            registry.stop(0);
            own.run("image", "rm", image);
        }
    }

    @Test
    void seabios_showsTheMenuOfGrub_andTakesKeys() throws Exception {
        chooseInGrub("seabios");
    }

    @Test
    @LongTest
    void ovmf_showsTheMenuOfGrub_andTakesKeys() throws Exception {
        chooseInGrub("ovmf");
    }

    private void chooseInGrub(String firmware) throws Exception {
        GrubDisk.require();
        Path disk = GrubDisk.withMenu(folder);
        own.done(
                "run",
                "-d",
                "--name",
                "vm",
                "--display",
                "vnc",
                "--firmware",
                firmware,
                "--disk",
                disk + ",format=raw");
        await("the bar of the selected entry")
                .until(() -> hasBar(ScreenText.picture(node.screenshot("vm"))));
        try (VncViewer viewer = viewer("vm")) {
            viewer.typeLine("");
            await("the entry's output").until(() -> own.done("logs", "vm").contains("chosen"));
        }
    }

    /** Whether some row of pixels is lit from the first to the last quarter. */
    private static boolean hasBar(BufferedImage picture) {
        int quarter = picture.getWidth() / 4;
        return IntStream.range(0, picture.getHeight() / 2)
                        .filter(y ->
                                IntStream.range(quarter, 3 * quarter)
                                        .allMatch(x -> (picture.getRGB(x, y) & 255) != 0))
                        .count()
                > 4;
    }

    @Test
    @LongTest
    @Timeout(3600)
    void xorg_followsPointerKeysAndSize() throws Exception {
        own.done(
                "run",
                "-d",
                "--name",
                "vm",
                "-m",
                "1G",
                "--gpu",
                "--net",
                DebianVm.network(),
                "--display",
                "vnc,size=800x600",
                "debian");
        sh(
                "vm",
                "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "
                        + DESKTOP);
        sh(
                "vm",
                "systemd-run xinit /bin/sh -c 'xterm -geometry 60x20+20+20 & LANG=C twm' -- :0 vt2");
        String x = "DISPLAY=:0 ";
        sh(
                "vm",
                "until %s xdotool search --onlyvisible --class xterm; do sleep 1; done"
                        .formatted(x));
        try (VncViewer viewer = viewer("vm")) {
            for (int[] at : new int[][] {{700, 500}, {150, 120}}) {
                viewer.pointer(0, at[0], at[1]);
                await("the pointer")
                        .until(() ->
                                sh("vm", x + "xdotool getmouselocation")
                                        .startsWith("x:%d y:%d ".formatted(at[0], at[1])));
            }
            // Few keys: the guest's kernel queues 64 events for a busy X server.
            viewer.typeLine(">/K");
            await("the file").until(() -> sh("vm", "ls /").lines().anyMatch("K"::equals));
            viewer.askForSize(1000, 700);
            await("the new size")
                    .until(() -> {
                        sh("vm", x + "xrandr --output Virtual-1 --auto");
                        return node.call("vm", new Operation.Display()).width() == 1000;
                    });
        }
    }
}
