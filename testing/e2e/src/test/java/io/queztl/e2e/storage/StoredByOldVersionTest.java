package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedCache;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.AptSources;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens the images, VMs, container, volume, network, disk and snapshots that commit fc33a339 wrote
 * by {@code fixtures/write-stores.sh}, in another folder than they were written in.
 */
@Timeout(900)
class StoredByOldVersionTest {
    @TempDir Path folder = Path.of("");
    private OwnFolders own = new OwnFolders(folder);
    private Path kernelLink = folder;

    @BeforeEach
    void unpack() throws Exception {
        Path archive = Launcher.ROOT.resolve("testing/e2e/fixtures/stores-fc33a339.tar.xz");
        Tool.run("tar", "-C", folder.toString(), "--no-same-owner", "-xf", archive.toString());
        // It is the folder for sockets, too.
        Files.setPosixFilePermissions(
                folder.resolve("data/queztl"), PosixFilePermissions.fromString("rwx------"));
        String kernel = "debian" + AptSources.of(new Home(System.getenv())).key();
        kernelLink = folder.resolve("cache/queztl").resolve(kernel);
        Files.createSymbolicLink(
                kernelLink, CacheFolder.of(new Home(System.getenv())).folder(kernel));
        List<String> launcher = new ArrayList<>(Queztl.command());
        SharedCache.warmStarts(folder.resolve("cache"));
        launcher.add(1, "XDG_CACHE_HOME=" + folder.resolve("cache"));
        own = new OwnFolders(folder.resolve("data"), launcher);
    }

    @AfterEach
    void stopAll() throws Exception {
        own.stopAll();
        Files.delete(kernelLink);
    }

    @Test
    void builtImageAndPersistentDisk_run_afterTheCacheIsDeleted() throws Exception {
        assertThat(own.done("image", "ls")).contains("built", "imported");
        Tool.run("rm", "-r", folder.resolve("cache/queztl/images").toString());

        assertThat(own.done("run", "built:1", "/note", "now", "/log")).isEqualTo("built\nnow\n");
        assertThat(own.done("run", "--persist", "disk", "built:1", "/note", "now", "/log"))
                .isEqualTo("built\npersisted\nnow\n");
    }

    @Test
    void vm_startsWithItsDiskAndItsVolume() throws Exception {
        assertThat(own.done("ps", "-aq").lines()).containsExactlyInAnyOrder("kept", "container");
        assertThat(own.run("volume", "rm", "notes").status()).as("VM 'kept' uses it").isNotZero();

        own.done("start", "kept");
        assertThat(own.done("wait", "kept")).isEqualTo("0\n");
        assertThat(own.done("logs", "kept")).endsWith("built\nkept\nkept\nkept\nkept\n");
        assertThat(folder.resolve("data/queztl/volumes/notes/_data/log"))
                .hasContent("kept\nkept\n");
    }

    @Test
    void container_startsInItsNetwork() throws Exception {
        String socket = own.done("docker").strip().substring("unix://".length());
        assertThat(request(socket, "GET", "/containers/container/json"))
                .contains("\"made\":\"before\"", "\"lab\"", "\"exited\"");
        assertThat(request(socket, "GET", "/networks/lab")).contains("\"10.89.0.0/24\"");

        request(socket, "POST", "/containers/container/start");
        assertThat(request(socket, "POST", "/containers/container/wait"))
                .contains("\"StatusCode\":0");
        String frames = request(socket, "GET", "/containers/container/logs?stdout=1");
        assertThat(frames.replaceAll("(?s)\\x01\\x00{6}.", ""))
                .contains("built\ncontainer\ncontainer\n");
    }

    @Test
    void snapshotsWithADiskAndA9pDevice_areWhole_andRestore() throws Exception {
        for (String snapshot : List.of("whole", "changes")) {
            own.done("snapshot", "check", snapshot);
            Process process = own.builder("restore", snapshot).redirectErrorStream(true).start();
            try (OutputStream in = process.getOutputStream()) {
                in.write('x');
            }
            byte[] printed = process.getInputStream().readAllBytes();
            assertThat(new String(printed, StandardCharsets.UTF_8)).isEqualTo("x");
            assertThat(process.waitFor()).as("the guest's own exit status").isEqualTo(43);
        }
    }

    private static String request(String socket, String method, String path) throws Exception {
        return Tool.run("curl", "-sSf", "--unix-socket", socket, "-X", method, "http://q" + path);
    }
}
