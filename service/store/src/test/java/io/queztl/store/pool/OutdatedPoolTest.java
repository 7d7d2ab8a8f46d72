package io.queztl.store.pool;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A pool that an earlier version of Queztl has filled. */
class OutdatedPoolTest {
    @Test
    void workersOfAnotherProtocol_areEndedAndNotOffered(@TempDir Path folder) throws Exception {
        Home home = new Home(Map.of("XDG_RUNTIME_DIR", folder.toString()));
        Pool.keep(home, PoolKey.anyVm(), 0, step -> {});
        Path pool;
        try (Stream<Path> pools = Files.list(folder.resolve("queztl/pools"))) {
            pool = pools.filter(Files::isDirectory).findAny().orElseThrow();
        }
        Process worker = new ProcessBuilder("sleep", "600").start();
        try {
            Files.createFile(pool.resolve(String.valueOf(worker.pid())));
            Path socket = Files.createFile(pool.resolve(worker.pid() + ".sock"));
            assertThat(Pool.ready(home, PoolKey.any(home))).containsExactly(socket);

            Files.delete(pool.resolve("protocol"));

            assertThat(Pool.ready(home, PoolKey.any(home))).isEmpty();
            assertThat(worker.waitFor(Duration.ofMinutes(1))).isTrue();
            assertThat(pool.resolve("protocol")).hasContent("1");
        } finally {
            worker.destroy();
        }
    }
}
