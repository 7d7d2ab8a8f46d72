package io.queztl.runner.agent;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.base.process.InputPump;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.state.Snapshottable;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The host's side of the agent, a small program in the guest ({@code docs/inside/agent.md}). Data
 * from the guest is treated as its programs' output and is otherwise not trusted. Any thread may
 * call.
 */
public final class GuestAgent implements Snapshottable<GuestAgentState> {
    /**
     * Powers a guest off. An image's guest ends with its command, so that is terminated instead.
     */
    private static final String SHUTDOWN =
            """
            [ ! -d /dev/.queztl ] || true >/dev/.queztl/stopping
            if [ -d /run/systemd/system ]; then
                systemctl poweroff
            elif [ -d /dev/.queztl ]; then
                kill -TERM -1 1
                sleep 10
                kill -KILL -1 1
            else
                [ ! -w /proc/sys/kernel/printk ] || echo 0 >/proc/sys/kernel/printk
                sync
                umount -a -r
                poweroff -f
            fi >/dev/null 2>&1
            """;

    private static final int MAIN = 0;
    private static final int POLL_MILLIS = 100;

    /** Clients are admitted after this long even if the setup script hangs. */
    private static final long SETUP_MILLIS = 30_000;

    private final AgentLink link;
    private final ContainerFreezer freezer;
    private final AtomicInteger next = new AtomicInteger(MAIN);

    /** The setup script, while it still has to run before clients are admitted; otherwise null. */
    private volatile @Nullable String pendingSetup;

    /** The setup script, which runs again after each reboot; or null. */
    private volatile @Nullable String setup;

    /** Clients are blocked, because the guest is not yet set up for this run. */
    private volatile boolean blocked;

    /** The request for an agent that was started without a program; null until one is sent. */
    private volatile @Nullable InitRequest initRequest;

    /** Replaces {@link #initRequest} at the next reset; or null. */
    private @Nullable InitRequest amendedRequest; // guarded by this

    /** The session of the early program, or null. */
    private volatile @Nullable AgentSession early;

    /** The input of the latest {@link #command}, or null. */
    private volatile @Nullable CommandInput commandInput;

    /** After the last reset: sends the next agent what the previous one had received. */
    private @Nullable Thread resender; // guarded by this

    /** Programs whose clients were connected to the saved VM; not the detached ones. */
    private List<AgentSession> orphans = List.of();

    private final MigratedPrograms arrived = new MigratedPrograms();
    private boolean incoming;
    private volatile boolean longBoot;
    private volatile boolean slow;
    private volatile boolean migratedAway;
    private volatile boolean relayed;

    /** Listens for an agent on this port. */
    public GuestAgent(ConsolePort port) {
        link = new AgentLink(port);
        freezer = new ContainerFreezer(link);
        port.open(link);
    }

    /** Freezes the guest's container, if it has one. */
    public ContainerFreezer freezer() {
        return freezer;
    }

    /** Whether the agent is connected and accepts programs from clients. */
    public boolean isReady() {
        return link.greeted() && pendingSetup == null && !blocked;
    }

    /** Whether the agent is ready, and is the one that started this program. */
    public boolean serves(AgentSession session) {
        return isReady() && !session.isLost();
    }

    /**
     * Sets a script that the guest's shell runs after the restore and after each reboot, before
     * clients are admitted. Must be called before the restore.
     */
    public void setupScript(String script) {
        setup = script;
        pendingSetup = script;
    }

    /** Extends the setup after this restore only. Must be called before {@link #resume}. */
    public synchronized void setupOnce(String script) {
        String first = pendingSetup;
        pendingSetup = first == null ? script : first + "\n" + script;
    }

    /** Makes {@link #await} use its longer timeout during the boot, which can take minutes. */
    public void expectLongBoot() {
        longBoot = true;
    }

    /** Makes {@link #await} always use its longer timeout: the guest also waits for other hosts. */
    public void expectRemoteDelays() {
        slow = true;
    }

    /**
     * Waits until the agent is ready.
     *
     * @param seconds the timeout, not counting the time that the vCPUs waited for a busy host
     * @param most the timeout including that time
     * @throws ControlException on timeout
     */
    public void await(int seconds, int most) throws ControlException, InterruptedException {
        long begin = System.nanoTime();
        if (isReady()) {
            return;
        }
        long delay = HostDelay.nanos();
        long timeout =
                TimeUnit.SECONDS.toNanos(slow || longBoot && link.isEarly() ? most : seconds);
        while (!isReady()) {
            long waited = System.nanoTime() - begin;
            if (waited > TimeUnit.SECONDS.toNanos(most)
                    || waited > timeout && waited - (HostDelay.nanos() - delay) > timeout) {
                throw new ControlException(
                        "the agent in the guest does not answer: the guest is still booting, or its agent is missing, outdated or has crashed.");
            }
            Thread.sleep(Math.clamp(TimeUnit.NANOSECONDS.toMillis(waited) / 8, 1, POLL_MILLIS));
        }
    }

    /**
     * Registers the guest's own command, whose streams the agent carries. Must be called before the
     * guest starts.
     *
     * @param out receives its standard output on a dedicated thread; likewise {@code err}
     */
    public AgentSession command(OutputStream out, OutputStream err) {
        return command(out, err, () -> Thread.ofPlatform().daemon().start(() -> farewell(MAIN)));
    }

    /**
     * Registers the command of a guest that need not shut down after it.
     *
     * @param whenEnded run instead of letting the agent exit; must not block
     */
    public AgentSession command(OutputStream out, OutputStream err, Runnable whenEnded) {
        AgentSession session = session(MAIN, out, err, whenEnded);
        commandInput = new CommandInput(session);
        return session;
    }

    /** The standard input of the {@link #command}, which continues after a reboot. */
    public InputPump.Reader commandInput() {
        return Objects.requireNonNull(commandInput);
    }

    /**
     * Registers a program that runs before the {@link #command}, under an agent of its own. Must be
     * called before the guest starts.
     */
    public void expectEarly() {
        link.expectEarly();
        OutputStream nothing = OutputStream.nullOutputStream();
        early =
                session(
                        AgentLink.EARLY,
                        nothing,
                        nothing,
                        () -> {
                            link.endEarly();
                            Thread.ofPlatform().daemon().start(() -> farewell(AgentLink.EARLY));
                        });
    }

    /**
     * For a guest that was paused at its entrypoint: it is first sent the time and fresh entropy,
     * and only {@link #startCommand} reaches it until {@link #admitClients}.
     */
    public void blockClients() {
        blocked = true;
        link.markRestored();
    }

    /** Sends the time and fresh entropy before the first program: the guest may be restored. */
    public void refreshFirst() {
        link.markRestored();
    }

    /** Admits clients, now that the guest is set up. */
    public void admitClients() {
        blocked = false;
    }

    /** Whether any agent of the guest has connected, which shows that its init runs. */
    public boolean hasConnected() {
        return link.hasConnected();
    }

    /** Waits, without a timeout, for the agent of the early program. */
    public void awaitEarly() throws InterruptedException {
        link.awaitAny();
    }

    /**
     * Starts the program of {@link #expectEarly}, as {@link #startCommand} does the command.
     *
     * @param input its whole standard input
     * @throws ControlException if Linux could not execute it
     */
    public void startEarly(GuestProgram program, byte[] input)
            throws ControlException, InterruptedException {
        sendAndRemember(new InitRequest(Bytes.of(program.encoded()), Bytes.of(input)));
    }

    /** Waits, without a timeout, for the first agent that serves all programs. */
    public void awaitFirst() throws InterruptedException {
        link.awaitFirst();
    }

    /**
     * Sends the {@link #command} to an agent that was started without a program; waits for the
     * first agent. If the guest reboots, the next agent receives it again.
     *
     * @throws ControlException if Linux could not execute it
     */
    public void startCommand(GuestProgram program) throws ControlException, InterruptedException {
        sendAndRemember(new InitRequest(Bytes.of(program.encoded()), null));
    }

    private void sendAndRemember(InitRequest request) throws InterruptedException {
        initRequest = request;
        send(request);
    }

    private void send(InitRequest request) throws InterruptedException {
        byte[] program = request.program().toArray();
        Bytes input = request.input();
        AgentSession reader = early;
        if (input == null || reader == null) {
            link.send(MAIN, AgentChannel.START, program, 0, program.length);
            return;
        }
        link.send(AgentLink.EARLY, AgentChannel.START, program, 0, program.length);
        reader.input(input.toArray(), input.size());
        reader.endInput();
    }

    /**
     * Lets the agent exit, and the guest with it, now that all the program's output has arrived.
     */
    private void farewell(int program) {
        try {
            link.send(program, AgentChannel.FAREWELL);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private AgentSession session(int id, OutputStream out, OutputStream err, Runnable whenEnded) {
        AgentSession session = new AgentSession(link, id, out, err, whenEnded);
        link.add(id, session);
        return session;
    }

    /**
     * Starts a program.
     *
     * @param out receives its standard output on a dedicated thread; likewise {@code err}
     * @throws ControlException if Linux could not execute it
     */
    public AgentSession start(GuestProgram program, OutputStream out, OutputStream err)
            throws ControlException, InterruptedException {
        return start(program, out, err, null);
    }

    /**
     * Starts a program that its client can {@link #claim} after a migration.
     *
     * @param name unique to the program; null if it ends with a migration
     */
    public AgentSession start(
            GuestProgram program, OutputStream out, OutputStream err, @Nullable String name)
            throws ControlException, InterruptedException {
        byte[] encoded = program.encoded();
        if (program.isRelay()) {
            relayed = true;
        }
        int id = next.incrementAndGet();
        AgentSession session = new AgentSession(link, id, out, err, () -> {});
        session.starting(name);
        link.add(id, session);
        link.send(id, AgentChannel.START, encoded, 0, encoded.length);
        return session;
    }

    /** Whether a relay was started in the guest, whose connections the host may not see. */
    public boolean hasRelayed() {
        return relayed;
    }

    /** Has the guest power itself off. */
    public void shutdown() throws ControlException, InterruptedException {
        OutputStream nothing = OutputStream.nullOutputStream();
        start(GuestProgram.script(SHUTDOWN), nothing, nothing).close();
    }

    @Override
    public GuestAgentState state() {
        return new GuestAgentState(next.get(), link.state(), initRequest, setup);
    }

    /** Called before the guest runs; {@link #resume} must be called once it does. */
    @Override
    public void restore(GuestAgentState state) {
        OutputStream nothing = OutputStream.nullOutputStream();
        List<AgentSession> attached = new ArrayList<>();
        link.removeClients();
        arrived.clear();
        for (AgentSessionState each : state.link().sessions()) {
            if (each.id() == MAIN && commandInput instanceof CommandInput input) {
                input.restored(each.sent());
            }
            if (each.id() <= MAIN) {
                continue;
            }
            if (incoming && each.client() instanceof AgentSessionState.Client client) {
                link.add(each.id(), arrived.add(link, each.id(), client));
                continue;
            }
            AgentSession session = session(each.id(), nothing, nothing, () -> {});
            if (!each.alone()) {
                attached.add(session);
            }
        }
        orphans = attached;
        initRequest = state.order();
        if (setup == null) {
            setup = state.identity();
        }
        next.set(state.next());
        link.restore(state.link());
    }

    /** Returns the input of {@link #startEarly}; null if the guest has no early program. */
    public byte @Nullable [] earlyInput() {
        return initRequest instanceof InitRequest request && request.input() instanceof Bytes input
                ? input.toArray()
                : null;
    }

    /** Gives the early program another input at the next reset. */
    public synchronized void amendEarlyInput(byte[] input) {
        if (initRequest instanceof InitRequest request) {
            amendedRequest = new InitRequest(request.program(), Bytes.of(input));
        }
    }

    /** After a reboot, the new agent must receive what the previous one did. */
    @Override
    public synchronized void reset(GuestAgentState powerOn) {
        if (resender != null) {
            resender.interrupt();
        }
        CommandInput input = link.isRunning(MAIN) ? commandInput : null;
        if (input != null) {
            input.reboot();
        }
        link.reset();
        InitRequest again = amendedRequest != null ? amendedRequest : initRequest;
        amendedRequest = null;
        if (early != null || again != null && again.input() != null) {
            expectEarly();
        } else if (again != null && !link.isRunning(MAIN)) {
            // The previous session only stored the command for the console, and has ended.
            OutputStream nothing = OutputStream.nullOutputStream();
            command(nothing, nothing);
        }
        pendingSetup = setup;
        resender =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-agent")
                        .start(() -> {
                            try {
                                if (again != null) {
                                    send(again);
                                }
                                runSetup();
                                if (input != null) {
                                    link.awaitFirst();
                                    input.repeat();
                                }
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
    }

    /**
     * Called after a restore, once the guest runs. Its own command continues to print; programs of
     * the saved VM's clients are killed, as if those had disconnected.
     */
    public void resume() {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-agent")
                .start(() -> {
                    try {
                        link.resume();
                        for (AgentSession orphan : orphans) {
                            orphan.kill();
                            orphan.close();
                        }
                        runSetup();
                        arrived.expire();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    // ---- migration

    /**
     * At the source, with the guest paused: waits until the output of the VM's own command is
     * written. Nothing more is sent to the guest until {@link #markMigrated} or {@link
     * #migrationFailed}. Returns false on timeout.
     */
    public boolean drain(long millis) throws InterruptedException {
        return link.drain(millis);
    }

    /** Whether the guest's setup is over, parts of which a saved state does not have. */
    public boolean isSettled() {
        return !blocked && pendingSetup == null && !link.isEarly();
    }

    /** At the source: the guest runs at the target now. */
    public void markMigrated() {
        migratedAway = true;
        link.thaw(true);
    }

    /** At the source: the migration has failed or was cancelled, and the guest stays. */
    public void migrationFailed() {
        link.thaw(false);
    }

    /** Whether the guest has left this process. */
    public boolean hasMigrated() {
        return migratedAway;
    }

    /**
     * At the target, before the first restore: states may be rehearsals, and clients' programs live
     * on.
     */
    public void expectMigration() {
        incoming = true;
        link.expectMigration();
    }

    /**
     * At the target, after the last restore and before the vCPUs start; in place of {@link
     * #resume}.
     */
    public void resumeMigrated() {
        pendingSetup = null;
        link.arrive();
        resume();
    }

    /**
     * Gives a program that has migrated to its client.
     *
     * @throws ControlException if there is no such program, or output is missing
     */
    public AgentSession claim(Operation.ResumeExec position, OutputStream out, OutputStream err)
            throws ControlException {
        return arrived.claim(position, out, err);
    }

    /** Runs a short script without output; returns its status, or nothing after a time limit. */
    public OptionalInt runScript(String script) throws ControlException, InterruptedException {
        OutputStream nothing = OutputStream.nullOutputStream();
        try (AgentSession session = start(GuestProgram.script(script), nothing, nothing)) {
            return session.await(SETUP_MILLIS);
        }
    }

    private void runSetup() throws InterruptedException {
        String script = pendingSetup;
        if (script == null) {
            return;
        }
        try {
            runScript(script);
        } catch (ControlException e) {
            throw new IllegalStateException(e);
        } finally {
            pendingSetup = null;
        }
    }
}
