package io.queztl.runner.relay;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.RelaySettings;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Log;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the relays of a VM running ({@code docs/inside/relay.md}): one for its bound sockets, and
 * one for its shared ports. Each has a thread, which starts it again if it ends, as after a reboot.
 */
public final class Relays implements AutoCloseable {
    private static final Duration POLL = Duration.ofMillis(10);
    private static final Duration TURN = Duration.ofMillis(500);

    /** Each problem is reported once, up to this many in total. */
    private static final int MAX_PROBLEMS = 50;

    private final Home home;
    private final GuestAgent agent;
    private final Future<Void> running;
    private final Consumer<String> log;
    private final List<Thread> threads = new ArrayList<>();
    private final Set<String> reported = new HashSet<>(); // guarded by this
    private volatile @Nullable HostRelay ofSockets;
    private volatile @Nullable HostRelay ofPorts;

    /** Starts a relay and serves it until it ends. */
    private interface Run {
        void serve(GuestRelay relay) throws IOException, ControlException, InterruptedException;
    }

    private Relays(Home home, GuestAgent agent, Future<Void> running, Consumer<String> log) {
        this.running = running;
        this.home = home;
        this.agent = agent;
        this.log = log;
    }

    /**
     * Starts the relays as soon as the guest's agent is ready.
     *
     * @param running completes when the guest runs
     * @param log receives problems
     * @throws CommandException if the VM has no agent
     */
    public static Relays start(
            Home home,
            RelaySettings settings,
            @Nullable GuestAgent agent,
            Future<Void> running,
            Consumer<String> log) {
        if (agent == null) {
            throw CommandException.usage(
                    "cannot share %s without the guest's agent; add --agent."
                            .formatted(settings.tie()));
        }
        Relays relays = new Relays(home, agent, running, log);
        if (!settings.sockets().isEmpty()) {
            BoundSockets sockets = new BoundSockets(settings.sockets(), relays::report);
            List<String> paths =
                    settings.sockets().stream().map(RelaySettings.Socket::path).toList();
            relays.keep("the bound sockets", relay -> relays.serveSockets(relay, sockets, paths));
        }
        if (settings.ports() instanceof String peer) {
            relays.keep(
                    "the network's ports",
                    peer.equals(RelaySettings.HOST)
                            ? relays::serveHost
                            : relay -> relays.serveVm(relay, peer));
        }
        return relays;
    }

    private void keep(String what, Run run) {
        threads.add(
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-sockets")
                        .start(() -> {
                            try {
                                while (true) {
                                    once(what, run);
                                    Thread.sleep(TURN);
                                }
                            } catch (InterruptedException e) {
                                // The VM has ended.
                            }
                        }));
    }

    private void once(String what, Run run) throws InterruptedException {
        while (!running.isDone() || !agent.isReady()) {
            Thread.sleep(POLL);
        }
        try (GuestRelay relay = new GuestRelay()) {
            run.serve(relay);
        } catch (IOException | ControlException | CommandException e) {
            // A relay that ends without a reason has ended with its guest.
            if (e.getMessage() instanceof String reason
                    && !reason.isEmpty()
                    && !Thread.currentThread().isInterrupted()) {
                report("cannot share %s: %s.".formatted(what, reason.replaceFirst("\\.$", "")));
            }
        }
    }

    private void serveSockets(GuestRelay relay, BoundSockets sockets, List<String> paths)
            throws IOException, ControlException, InterruptedException {
        try (HostRelay host = new HostRelay(relay::send, sockets)) {
            ofSockets = host;
            relay.start(agent, paths, host);
            while (true) {
                relay.await(TURN);
            }
        }
    }

    private void serveHost(GuestRelay relay)
            throws IOException, ControlException, InterruptedException {
        try (HostPorts ports = new HostPorts(relay::send, Path.of("/proc/net"), this::report)) {
            ofPorts = ports.relay();
            relay.start(agent, List.of(), ports.relay());
            while (true) {
                ports.scan();
                relay.await(TURN);
            }
        }
    }

    /** The two guests' relays speak with each other; their bytes only pass through. */
    private void serveVm(GuestRelay relay, String id)
            throws IOException, ControlException, InterruptedException {
        StoredVm vm = VmStore.of(home).find(id);
        if (vm == null || !vm.running()) {
            throw new IOException(
                    "container %s is not running on this host; start it"
                            .formatted(vm == null ? id : vm.title()));
        }
        RuntimeFolder sockets = RuntimeFolder.of(home);
        if (!sockets.isInUse(vm.title())) {
            return; // it is starting
        }
        try (ControlClient client = ControlClient.connect(sockets, vm.title())) {
            Operations.ask(client, Operation.Exec.script(GuestProgram.RELAY_SCRIPT));
            relay.start(agent, List.of(), ExecFrames.stream(client.connection(), ExecFrames.INPUT));
            Thread reader =
                    Thread.ofVirtual()
                            .name("queztl-sockets")
                            .start(() -> pass(client, vm.title(), relay));
            while (reader.isAlive()) {
                relay.await(TURN);
            }
            relay.release();
        }
    }

    private void pass(ControlClient client, String owner, GuestRelay relay) {
        try {
            while (true) {
                ExecFrames.Frame frame = ExecFrames.read(client.connection());
                if (frame.kind() == ExecFrames.OUTPUT) {
                    relay.send(frame.data());
                } else if (frame.kind() == ExecFrames.ERROR) {
                    report(
                            "cannot share the network's ports: the relay in container %s has failed; restart that container."
                                    .formatted(owner));
                }
            }
        } catch (IOException e) {
            Log.debug(Relays.class, "the relay in another VM", e);
        }
    }

    private synchronized void report(String problem) {
        if (reported.size() < MAX_PROBLEMS && reported.add(problem)) {
            log.accept(problem);
        }
    }

    /** On return, the host's sockets are in {@code ClosingSockets}. Any thread may call. */
    @Override
    public void close() {
        Stream.of(ofSockets, ofPorts).filter(Objects::nonNull).forEach(HostRelay::close);
        threads.forEach(Thread::interrupt);
    }
}
