package io.queztl.runner.relay;

import io.queztl.api.control.ControlException;
import io.queztl.devices.virtio.fs.HostChanges;
import io.queztl.devices.virtio.fs.VirtioFs;
import io.queztl.linux.LinuxException;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.ShareConfig;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/**
 * Has the guest's agent raise inotify events for the host's changes to shared folders ({@code
 * docs/inside/file-events.md}). Each folder has a thread. Volumes are not watched.
 */
public final class FileEvents implements AutoCloseable {
    /** The exit status of an agent from before this feature, in a snapshot. */
    private static final int OLD_AGENT = 125;

    private static final Duration POLL = Duration.ofMillis(50);

    /** The pause after changes that no program in the guest was watching for. */
    private static final Duration UNWATCHED = Duration.ofSeconds(1);

    private final GuestAgent agent;
    private final Future<Void> running;
    private final Consumer<String> log;
    private final List<Thread> threads = new ArrayList<>();

    private FileEvents(GuestAgent agent, Future<Void> running, Consumer<String> log) {
        this.agent = agent;
        this.running = running;
        this.log = log;
    }

    /**
     * Starts to watch a VM's shares.
     *
     * @param running completes when the guest runs
     * @param log receives problems
     */
    public static FileEvents start(
            VirtualMachine vm,
            List<ShareConfig> shares,
            GuestAgent agent,
            Future<Void> running,
            Consumer<String> log) {
        FileEvents events = new FileEvents(agent, running, log);
        for (VirtioFs device : vm.devices(VirtioFs.class)) {
            for (ShareConfig share : shares) {
                if (share.tag().equals(device.tag()) && !VolumeStore.isVolume(share.folder())) {
                    events.threads.add(
                            Thread.ofPlatform()
                                    .daemon()
                                    .name("queztl-file-events")
                                    .start(() -> events.watch(device, share)));
                }
            }
        }
        return events;
    }

    private void watch(VirtioFs device, ShareConfig share) {
        try (HostChanges changes = device.hostChanges()) {
            while (!running.isDone() || !agent.isReady()) {
                Thread.sleep(POLL);
            }
            boolean warned = false;
            for (int status; (status = replay(share.tag(), changes.take())) != OLD_AGENT; ) {
                if (status != 0) {
                    Thread.sleep(UNWATCHED);
                } else if (changes.isIncomplete() && !warned) {
                    warned = true;
                    warn("parts of " + share.target(), "max_user_watches");
                }
            }
        } catch (LinuxException e) {
            warn(share.target().toString(), "max_user_instances");
        } catch (InterruptedException e) {
            // The VM has ended.
        }
    }

    private void warn(String where, String limit) {
        log.accept(
                "the guest receives no inotify events for the host's changes in %s; raise the host's sysctl fs.inotify.%s."
                        .formatted(where, limit));
    }

    /** Returns the agent's exit status; -1 if there is no agent now. */
    private int replay(String tag, byte[] changes) throws InterruptedException {
        // The agent executes this in a copy of itself, wherever the guest has installed it.
        GuestProgram program =
                new GuestProgram(List.of("/proc/self/exe", "-e" + tag), List.of(), "/", "", null);
        OutputStream nothing = OutputStream.nullOutputStream();
        try (AgentSession session = agent.start(program, nothing, nothing)) {
            session.input(changes, changes.length);
            session.endInput();
            OptionalInt status;
            do {
                status = session.await(UNWATCHED.toMillis());
            } while (status.isEmpty() && agent.serves(session));
            return status.orElse(-1);
        } catch (ControlException e) {
            throw new IllegalStateException(e); // a tag is a valid argument
        }
    }

    @Override
    public void close() {
        threads.forEach(Thread::interrupt);
    }
}
