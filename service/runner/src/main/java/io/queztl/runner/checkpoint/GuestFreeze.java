package io.queztl.runner.checkpoint;

import io.queztl.api.control.ControlException;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the guest's file systems frozen until it is closed, by {@code agent -f}. That program also
 * thaws them by itself after ten seconds, so a guest never stays frozen. A guest without Queztl's
 * agent may have QEMU's.
 */
final class GuestFreeze implements AutoCloseable {
    private static final GuestProgram PROGRAM =
            new GuestProgram(List.of("/proc/self/exe", "-f"), List.of(), "/", "", null);

    /** How long the guest may take to write its caches out. */
    private static final long FLUSH_MILLIS = 120_000;

    private static final long POLL_MILLIS = 2;

    private volatile boolean confirmed;
    private @Nullable AgentSession session;
    private @Nullable QemuAgent other;

    /** Like {@link #begin(GuestAgent)}. */
    void begin(QemuAgent agent) throws InterruptedException {
        other = agent;
        confirmed = agent.freeze(Duration.ofMillis(FLUSH_MILLIS));
    }

    /** Returns once the guest is frozen, or has failed to freeze. */
    void begin(GuestAgent agent) throws ControlException, InterruptedException {
        AgentSession started =
                agent.start(
                        PROGRAM,
                        new OutputStream() {
                            @Override
                            public void write(int b) {
                                confirmed = true;
                            }
                        },
                        OutputStream.nullOutputStream());
        session = started;
        long waited = 0;
        while (!confirmed && !started.isFinished() && waited < FLUSH_MILLIS) {
            Thread.sleep(POLL_MILLIS);
            waited += POLL_MILLIS;
        }
    }

    boolean isFrozen() {
        return confirmed && (session == null || !session.isFinished());
    }

    @Override
    public void close() {
        if (other != null) {
            other.thaw();
        }
        try (AgentSession started = session) {
            if (started != null) {
                started.endInput();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
