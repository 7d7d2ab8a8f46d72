package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Images, VMs and snapshots on bindfs, which reports no holes: it is built on FUSE 2. */
@Timeout(900)
@WhenChanged({"images.disk", "store.backup", "store.snapshot", "store.transfer"})
class WithoutHolesTest {
    /** The image's disk has 8 GiB, and the VM's memory 2 GiB. */
    private static final long MOST_BYTES = 1L << 30;

    @TempDir Path folder = Path.of("");
    private OwnFolders own = new OwnFolders(folder);
    private long bindfs;

    /** All that the file system's process has read and written, for any client. */
    private long transferred() throws IOException {
        return Files.readAllLines(Path.of("/proc/%d/io".formatted(bindfs))).stream()
                .filter(line -> line.startsWith("rchar: "))
                .mapToLong(line -> Long.parseLong(line.substring("rchar: ".length())))
                .sum();
    }

    private String cheaply(String... arguments) throws Exception {
        long before = transferred();
        String output = own.done(arguments);
        assertThat(transferred() - before).as(String.join(" ", arguments)).isLessThan(MOST_BYTES);
        return output.strip();
    }

    /** Shares the kernel and the JVM's cache with the other tests. */
    private void useFolders(Path mount) throws Exception {
        new OwnFolders(folder).done("run", "--exec", "true");
        Path cache = Files.createDirectories(mount.resolve("cache/queztl"));
        try (Stream<Path> shared = Files.list(CacheFolder.of(new Home(System.getenv())).root())) {
            for (Path each : shared.filter(Files::isDirectory).toList()) {
                if (!each.endsWith("images")) {
                    Files.createSymbolicLink(cache.resolve(each.getFileName()), each);
                }
            }
        }
        List<String> launcher =
                new ArrayList<>(
                        List.of(
                                "env",
                                "XDG_CACHE_HOME=" + mount.resolve("cache"),
                                "XDG_DATA_HOME=" + mount.resolve("data")));
        launcher.addAll(Queztl.command());
        own = new OwnFolders(folder, launcher);
    }

    @Test
    void copiesOfASmallVm_readNoHoles_andDamageIsStillFound() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("bindfs")), "bindfs is not installed");
        assumeTrue(
                Files.isWritable(Path.of("/dev/fuse"))
                        && Tool.result(new ProcessBuilder("unshare", "-m", "true")).status() == 0,
                "only root may mount");
        Path real = Files.createDirectory(folder.resolve("real"));
        Path mount = Files.createDirectory(folder.resolve("mount"));
        Files.createFile(real.resolve("mounted"));
        Process server =
                new ProcessBuilder("bindfs", "-f", real.toString(), mount.toString())
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("bindfs.log").toFile())
                        .start();
        bindfs = server.pid();
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        try {
            await("the mount")
                    .failFast("bindfs has ended", () -> !server.isAlive())
                    .until(() -> Files.exists(mount.resolve("mounted")));
            useFolders(mount);
            copyInEachWay("127.0.0.1:%d/os:1".formatted(registry.getAddress().getPort()));
            damageSilently(mount.resolve("data/queztl/snapshots/imported/disk0.base.layers"));
            assertThat(own.run("doctor").out())
                    .containsPattern("--  data holes .* does not report holes, so backups")
                    .containsPattern("--  cache holes .* does not report holes, so snapshots");
        } finally {
            registry.stop(0);
            OwnFolders.endProcesses(folder);
            server.destroy(); // it unmounts
            server.waitFor();
        }
    }

    private void copyInEachWay(String image) throws Exception {
        cheaply("run", "-d", "--name=box", "-m", "2G", image, "sleep", "900");
        own.done("exec", "box", "sh", "-c", "echo written >/file; busybox sync");
        cheaply("snapshot", "box", "first");
        cheaply("snapshot", "box", "second");
        String archive = folder.resolve("archive").toString();
        cheaply("snapshot", "export", "second", archive);
        cheaply("snapshot", "import", archive, "imported");
        assertThat(own.done("snapshot", "ls")).doesNotContain("GiB");

        cheaply("restore", "-d", "--name=restored", "imported");
        String place = folder.resolve("backups").toString();
        String backup = cheaply("backup", "create", "restored", "--to", place);
        own.done("rm", "-f", "box", "restored");
        cheaply("backup", "restore", backup, "--from", place);
        cheaply("start", "restored");
        assertThat(own.done("exec", "restored", "cat", "/file")).isEqualTo("written\n");
        cheaply("snapshot", "restored", "third");
    }

    private void damageSilently(Path base) throws Exception {
        cheaply("snapshot", "check", "imported");
        FileTime modified = Files.getLastModifiedTime(base);
        try (RandomAccessFile file = new RandomAccessFile(base.toFile(), "rw")) {
            file.seek(4096);
            file.write(0x55);
        }
        Files.setLastModifiedTime(base, modified);
        own.refused(9, "its checksum is wrong", "snapshot", "check", "imported");
    }
}
