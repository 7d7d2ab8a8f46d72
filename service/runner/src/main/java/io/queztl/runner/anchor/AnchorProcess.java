package io.queztl.runner.anchor;

import io.queztl.base.files.Home;
import io.queztl.base.process.ShutdownHook;
import io.queztl.devices.net.migration.NetworkSource;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.store.vm.Anchors;
import io.queztl.store.vm.CappedLog;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** This process after its VM has migrated, for as long as it relays the VM's connections. */
public final class AnchorProcess {
    /** An anchor without connections ends sooner than this, and need not shrink. */
    private static final Duration SHORT_LIFE = Duration.ofSeconds(2);

    private final Home home;
    private final String vmId;
    private final String vmName;
    private volatile @Nullable Thread relay;
    private long deadlineMillis;

    /** Creates it for a VM; it does nothing unless the VM migrates. */
    public AnchorProcess(Home home, String vmId, String vmName) {
        this.home = home;
        this.vmId = vmId;
        this.vmName = vmName;
    }

    /** Starts to relay. The node lists the anchor when this returns. */
    void start(NetworkSource source, Duration linger) {
        deadlineMillis = System.currentTimeMillis() + linger.toMillis();
        Anchors anchors = Anchors.of(home);
        record(anchors, source.flows());
        relay =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-anchor-timer")
                        .start(() -> relay(source, anchors));
    }

    private void relay(NetworkSource source, Anchors anchors) {
        Runnable end =
                () -> {
                    source.close();
                    record(anchors, 0);
                };
        try (ShutdownHook _ = ShutdownHook.add("queztl-anchor-shutdown", end)) {
            source.relay(flows -> record(anchors, flows));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            end.run();
        }
    }

    private void record(Anchors anchors, int flows) {
        try {
            if (flows == 0) {
                anchors.withdraw();
            } else {
                anchors.record(vmId, vmName, flows, deadlineMillis);
            }
        } catch (IOException e) {
            Log.warn(
                    AnchorProcess.class,
                    "cannot record the connections that are relayed for a migrated" + " VM",
                    e,
                    "a drain of this node does not count them; check the runtime" + " folder");
        }
    }

    /**
     * Waits until the last connection has ended; returns at once if the VM has not migrated. The
     * machine must be closed and unreachable, so that its memory can return to the host.
     */
    public void await() throws InterruptedException {
        Thread thread = relay;
        if (thread == null || thread.join(SHORT_LIFE)) {
            return;
        }
        // The VM's log is deleted, or is the target's now. Its blocks are free only once it is
        // closed.
        CappedLog.stopWatching();
        try {
            DescriptorSocket.replace(1, Path.of("/dev/null"));
            DescriptorSocket.replace(2, Path.of("/dev/null"));
        } catch (IOException e) {
            Log.debug(AnchorProcess.class, "the VM's log", e);
        }
        // Repeated, because some of the machine's threads end only when they next wake up.
        for (Duration pause = SHORT_LIFE; ; pause = pause.multipliedBy(2)) {
            System.gc();
            if (thread.join(pause)) {
                return;
            }
        }
    }
}
