package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.guests.stock.AptSources;
import io.queztl.guests.stock.StockGuest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Kernels that differ from Debian's as Ubuntu's does, imitated by editing the index of its modules.
 */
@Timeout(600)
@WhenChanged({"guests.kernel", "runner.boot", "runner.start"})
class OtherKernelsTest {
    @TempDir private Path folder = Path.of("");

    /** Copies Debian's cloud kernel into the test's cache as a flavour, and edits its index. */
    private void install(StockGuest.Flavour flavour, UnaryOperator<String> edit) throws Exception {
        Home home = new Home(System.getenv());
        StockGuest stock = StockGuest.obtain(CacheFolder.of(home), _ -> {});
        Path copy =
                Files.createDirectories(folder.resolve("cache/queztl"))
                        .resolve(flavour.folder() + AptSources.of(home).key());
        Tool.run("cp", "-RL", String.valueOf(stock.kernel().getParent()), copy.toString());
        Path index = copy.resolve(stock.modules().getFileName() + "/load.properties");
        Files.writeString(index, edit.apply(Files.readString(index)));
    }

    private String run(String... arguments) throws Exception {
        ProcessBuilder builder = new OwnFolders(folder).builder(arguments);
        builder.environment().put("XDG_CACHE_HOME", folder + "/cache");
        return Tool.run(builder);
    }

    private String disk(int sectors) throws IOException {
        ByteBuffer disk = ByteBuffer.allocate(512 * sectors).order(ByteOrder.LITTLE_ENDIAN);
        // One partition, in the second half.
        disk.put(450, (byte) 0x83)
                .putInt(454, sectors / 2)
                .putInt(458, sectors / 2)
                .putShort(510, (short) 0xaa55);
        return "--disk="
                + Files.write(folder.resolve("disk" + sectors), disk.array())
                + ",format=raw";
    }

    @Test
    void builtInDrivers_warmStartSeesItsOwnDisk() throws Exception {
        install(
                StockGuest.Flavour.CLOUD,
                index ->
                        index.replaceFirst(
                                "(?m)^virtio_pci=.*",
                                "$0 virtio_blk.ko failover.ko net_failover.ko virtio_net.ko"));
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        try {
            String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
            String look = "cd /sys/block/vdb; cat size vdb1/start /sys/class/net/eth0/carrier";
            assertThat(run("run", disk(2048), image, "sh", "-c", look)).contains("2048\n1024\n1\n");
            assertThat(run("run", disk(8192), image, "sh", "-c", look)).contains("8192\n4096\n1\n");
        } finally {
            registry.stop(0);
        }
    }

    @Test
    void cloudKernelWithoutAWatchdog_givesWayToTheGenericOne() throws Exception {
        install(
                StockGuest.Flavour.CLOUD,
                index -> index.replaceFirst("(?m)^wdat_wdt=.*", "wdat_wdt=-"));
        install(StockGuest.Flavour.GENERIC, index -> index);
        assertThat(run("run", "--watchdog=pause", "--exec", "ls /dev")).contains("watchdog0");
    }
}
