package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.runner.agent.GuestAgent;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Has a guest's agent bring new vCPUs and memory online. Without a rule of udev, Linux finds them
 * but leaves them unused.
 */
final class GuestOnlining {
    private static final Duration LIMIT = Duration.ofSeconds(20);

    /** The port of qemu-guest-agent takes one request of at most 64 KiB. */
    private static final int MOST_ITEMS = 512;

    private static final String SCRIPT =
            """
            for file in /sys/devices/system/%1$s/%1$s[0-9]*/online; do
                read -r on <"$file" && [ "$on" = 0 ] && echo 1 >"$file"
            done 2>/dev/null
            """;

    private final @Nullable GuestAgent agent;
    private final boolean expected;
    private final @Nullable QemuAgent qemuAgent;

    /**
     * @param expected whether the guest is known to start {@code agent}
     */
    GuestOnlining(@Nullable GuestAgent agent, boolean expected, @Nullable QemuAgent qemuAgent) {
        this.agent = agent;
        this.expected = expected;
        this.qemuAgent = qemuAgent;
    }

    /** Waits for the agent of a guest that is known to have one. */
    void awaitBoot() throws ControlException, InterruptedException {
        if (agent != null && expected) {
            agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        }
    }

    /** Asks whichever agent runs; the caller checks the result. */
    void request(boolean cpus, boolean memory) throws ControlException, InterruptedException {
        if (agent != null && agent.isReady()) {
            var _ =
                    agent.runScript(
                            (memory ? SCRIPT.formatted("memory") : "")
                                    + (cpus ? SCRIPT.formatted("cpu") : ""));
        } else if (qemuAgent != null) {
            if (memory) {
                request(qemuAgent, "memory-blocks", "mem-blks", "phys-index");
            }
            if (cpus) {
                request(qemuAgent, "vcpus", "vcpus", "logical-id");
            }
        }
    }

    private static void request(QemuAgent agent, String kind, String argument, String key)
            throws InterruptedException {
        if (!(agent.call("guest-get-" + kind, LIMIT) instanceof String reply)) {
            return;
        }
        try {
            List<Map<String, Object>> offline =
                    JsonObject.lenient(Json.parse(reply)).objects("return").stream()
                            .filter(item -> !item.flag("online"))
                            .limit(MOST_ITEMS)
                            .map(item ->
                                    Map.<String, Object>of(key, item.number(key), "online", true))
                            .toList();
            String _ =
                    agent.call("guest-set-" + kind, Json.write(Map.of(argument, offline)), LIMIT);
        } catch (Json.SyntaxException e) {
            // The caller finds that nothing has come online.
        }
    }
}
