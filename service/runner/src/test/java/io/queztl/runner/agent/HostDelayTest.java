package io.queztl.runner.agent;

import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class HostDelayTest {
    @Test
    void vcpuOnABusyHost_waits() throws Exception {
        assumeThat(Path.of("/proc/self/schedstat")).as("Linux counts the waiting").exists();
        AtomicBoolean over = new AtomicBoolean();
        List<Thread> busy = new ArrayList<>();
        for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors() + 1; i++) {
            busy.add(
                    Thread.ofPlatform()
                            .name("queztl-vcpu-" + i)
                            .start(() -> {
                                while (!over.get()) {
                                    Thread.onSpinWait();
                                }
                            }));
        }
        await("a delay").until(() -> HostDelay.nanos() != 0);
        over.set(true);
        for (Thread thread : busy) {
            thread.join();
        }
    }
}
