package io.queztl.e2e.migration;

import com.sun.net.httpserver.HttpServer;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.base.files.CacheFolder;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.guests.stock.StockGuest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two hosts without a cluster, and an image with BusyBox. */
@Timeout(1800)
public abstract class TwoHostsFixture {
    static final String COUNT = "i=0; while :; do i=$((i+1)); echo $i; busybox usleep 10000; done";
    static final MigrationOptions POST_COPY = new MigrationOptions(false, true, 0, 0);

    @TempDir public Path folder = Path.of("");

    @SuppressWarnings("NullAway.Init")
    public MigrationHost a;

    @SuppressWarnings("NullAway.Init")
    public MigrationHost b;

    private @Nullable String image;

    @BeforeEach
    void createHosts() throws IOException {
        a = new MigrationHost(folder.resolve("a"));
        b = new MigrationHost(folder.resolve("b"));
    }

    @AfterEach
    void endProcesses() throws Exception {
        a.endProcesses();
        b.endProcesses();
        if (image != null) {
            a.cli.run("image", "rm", image);
        }
    }

    /** Pulls the image into the cache, which the hosts share. */
    public String image() throws Exception {
        Path busybox = StockGuest.obtain(CacheFolder.of(a.node.home()), line -> {}).busybox();
        HttpServer registry = ExampleImages.serve(busybox);
        try {
            image = "127.0.0.1:%d/migrating:1".formatted(registry.getAddress().getPort());
            a.cli.done("image", "pull", image);
            return image;
        } finally {
            registry.stop(0);
        }
    }

    /** Starts a stock guest called {@code vm} on the first host that counts; returns its id. */
    String runCounter(String... options) throws Exception {
        List<String> line =
                new ArrayList<>(List.of("run", "-d", "--name", "vm", "-m", "128M", "--agent"));
        line.addAll(List.of(options));
        line.addAll(List.of("--exec", COUNT));
        a.cli.done(line.toArray(String[]::new));
        return a.node.get("vm").key();
    }

    public static ManualMigration migration(MigrationHost from, MigrationHost to) throws Exception {
        return new ManualMigration("vm", from, to, MigrationOptions.DEFAULT);
    }
}
