package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class QueuedStartTest {
    @TempDir Path folder = Path.of("");

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stopOrRemoval_cancelsAQueuedStart(boolean remove) throws Exception {
        String own = folder.toString();
        Home home = new Home(Map.of("XDG_DATA_HOME", own, "XDG_RUNTIME_DIR", own));
        StartQueue queue = new StartQueue(1, 1);
        LocalNode node = new LocalNode(home, new Launcher(home), queue, Supervision.NONE);
        // A launch of this VM would fail the start.
        String spec =
                """
                {"version":1,"name":"a","guest":{"kind":"kernel","kernel":"/nonexistent"}}\
                """;
        node.create(VmDefinition.of(VmSpecJson.read(spec, "test", home)));
        CountDownLatch queued = new CountDownLatch(1);
        FutureTask<Boolean> start =
                new FutureTask<>(() -> {
                    node.start("a", line -> queued.countDown());
                    return true;
                });

        queue.inTurn(
                line -> {},
                () -> {
                    Thread.ofVirtual().start(start);
                    queued.await();
                    assertThat(queue.isFull()).isTrue();
                    if (remove) {
                        node.remove("a", false);
                    } else {
                        assertThat(node.stop("a", StopOptions.FORCE)).isTrue();
                    }
                    return true;
                });

        assertThat(start.get()).isTrue();
        assertThat(node.list(true))
                .extracting(VmInfo::state)
                .isEqualTo(remove ? List.of() : List.of(VmInfo.CREATED));
    }
}
