package io.queztl.cluster.failover;

import java.io.IOException;
import java.util.Set;
import java.util.function.Consumer;

/** Work for one VM that may wait for other nodes or for storage, and must not delay other VMs. */
@FunctionalInterface
interface Task {
    void run() throws IOException, InterruptedException;

    /** Runs a task on a thread of its own, unless the VM is in the set; it is there meanwhile. */
    static void start(Set<String> busy, String vm, Task task, Consumer<Exception> failures) {
        if (!busy.add(vm)) {
            return;
        }
        // Not virtual: calls of librbd block their carrier.
        Thread.ofPlatform()
                .daemon()
                .name("queztl-failover")
                .start(() -> {
                    try {
                        task.run();
                    } catch (IOException | InterruptedException | RuntimeException e) {
                        failures.accept(e);
                    } finally {
                        busy.remove(vm);
                    }
                });
    }
}
