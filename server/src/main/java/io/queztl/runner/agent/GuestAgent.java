package io.queztl.runner.agent;

import io.queztl.api.control.ControlException;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.state.Snapshottable;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The agent in a guest, a small program there, as the host sees it ({@code docs/inside/agent.md}).
 * What the guest sends is what its programs print, and nothing else is believed. Any thread may
 * call.
 */
public final class GuestAgent implements Snapshottable<GuestAgentState> {
    /**
     * How a guest with the agent is switched off; the end of an image's command is that of the VM.
     */
    private static final String SHUTDOWN =
            """
            if [ -d /run/systemd/system ]; then
                systemctl poweroff
            elif [ -d /dev/.queztl ]; then
                kill -TERM -1
                sleep 10
                kill -KILL -1
            else
                [ ! -w /proc/sys/kernel/printk ] || echo 0 >/proc/sys/kernel/printk
                sync
                umount -a -r
                poweroff -f
            fi >/dev/null 2>&1
            """;

    private static final int MAIN = 0;
    private static final int POLL_MILLIS = 100;

    /** A guest whose shell hangs lets others in after so long. */
    private static final long FIRST_MILLIS = 30_000;

    private final AgentLink link;
    private final AtomicInteger next = new AtomicInteger(MAIN);

    /** What the guest's shell does before anybody else is let in; null if there is nothing left. */
    private volatile @Nullable String first;

    /** The same, for each time that the guest boots; null for nothing. */
    private volatile @Nullable String identity;

    /** The guest is not what it is to be yet. */
    private volatile boolean closed;

    /** What an agent is told that was started without a program; null until one is. */
    private volatile @Nullable InitRequest order;

    /** That of {@link #early}, null if there is none. */
    private volatile @Nullable AgentSession early;

    /** After the last reset: tells the next agent what the one before knew. */
    private @Nullable Thread teller; // guarded by this

    /** Programs whose listeners were in another process; not those that were left alone. */
    private List<AgentSession> orphans = List.of();

    /** An agent that may come to this port. */
    public GuestAgent(ConsolePort port) {
        link = new AgentLink(port);
        port.open(link);
    }

    /** True if it listens. */
    public boolean isReady() {
        return link.greeted() && first == null && !closed;
    }

    /**
     * Has the guest's shell do something after a restore, and whenever it boots, before anybody
     * else is let in. Before the restore.
     */
    public void setupScript(String script) {
        identity = script;
        first = script;
    }

    /**
     * Waits until it listens.
     *
     * @param seconds how long, without the time for which the host had no CPU for the guest
     * @param most with that time
     * @throws ControlException if it does not come
     */
    public void await(int seconds, int most) throws ControlException, InterruptedException {
        long begin = System.nanoTime();
        long delay = HostDelay.nanos();
        long patience = TimeUnit.SECONDS.toNanos(seconds);
        while (!isReady()) {
            long waited = System.nanoTime() - begin;
            if (waited > TimeUnit.SECONDS.toNanos(most)
                    || waited > patience && waited - (HostDelay.nanos() - delay) > patience) {
                throw new ControlException(
                        "the agent in the guest does not answer: the guest is not up yet, or has"
                                + " none, or an older one.");
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /**
     * The command that the guest runs by itself, through the agent; before the guest starts.
     *
     * @param out takes what it prints, on a thread of its own; so {@code err}
     */
    public AgentSession command(OutputStream out, OutputStream err) {
        return command(out, err, () -> Thread.ofPlatform().daemon().start(() -> farewell(MAIN)));
    }

    /**
     * The same for a guest that need not go on after it.
     *
     * @param whenEnded run on a thread that must not wait, in place of letting the agent end
     */
    public AgentSession command(OutputStream out, OutputStream err, Runnable whenEnded) {
        return session(MAIN, out, err, whenEnded);
    }

    /**
     * A program that comes before the command of {@link #command}, which another agent will run.
     * Before the guest starts.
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
     * The guest has stood for a while, and nobody has told it: the first thing that it hears now is
     * the time, with new random bytes. Nobody but {@link #startCommand} finds it until {@link
     * #admitClients}.
     */
    public void blockClients() {
        closed = true;
        link.markRestored();
    }

    /** The guest is what it is to be. */
    public void admitClients() {
        closed = false;
    }

    /** Waits until an agent is there for {@link #early}, however long that takes. */
    public void awaitEarly() throws InterruptedException {
        link.awaitAny();
    }

    /**
     * As {@link #startCommand}, for {@link #early}.
     *
     * @param input all that the program reads
     * @throws ControlException if Linux could not run it
     */
    public void startEarly(GuestProgram program, byte[] input)
            throws ControlException, InterruptedException {
        tellAlways(new InitRequest(Bytes.of(program.encoded()), Bytes.of(input)));
    }

    /** Waits until the first agent is there, however long that takes. */
    public void awaitFirst() throws InterruptedException {
        link.awaitFirst();
    }

    /**
     * Tells an agent that was started without a program which one it is there for: that of {@link
     * #command}. Waits for the first agent. If the guest resets the machine, the next one is told
     * the same.
     *
     * @throws ControlException if Linux could not run it
     */
    public void startCommand(GuestProgram program) throws ControlException, InterruptedException {
        tellAlways(new InitRequest(Bytes.of(program.encoded()), null));
    }

    private void tellAlways(InitRequest what) throws InterruptedException {
        order = what;
        tell(what);
    }

    private void tell(InitRequest what) throws InterruptedException {
        byte[] program = what.program().toArray();
        Bytes input = what.input();
        AgentSession reader = early;
        if (input == null || reader == null) {
            link.send(MAIN, AgentLink.START, program, 0, program.length);
            return;
        }
        link.send(AgentLink.EARLY, AgentLink.START, program, 0, program.length);
        reader.input(input.toArray(), input.size());
        reader.endInput();
    }

    /** Lets the agent of {@link #command} end, and with it the guest: all that it said has come. */
    private void farewell(int program) {
        try {
            link.send(program, AgentLink.FAREWELL);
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
     * @param out takes what it prints, on a thread of its own; so {@code err}
     * @throws ControlException if Linux could not run it
     */
    public AgentSession start(GuestProgram program, OutputStream out, OutputStream err)
            throws ControlException, InterruptedException {
        byte[] order = program.encoded();
        int id = next.incrementAndGet();
        AgentSession session = session(id, out, err, () -> {});
        link.send(id, AgentLink.START, order, 0, order.length);
        return session;
    }

    /** Has the guest switch itself off. */
    public void shutdown() throws ControlException, InterruptedException {
        OutputStream nothing = OutputStream.nullOutputStream();
        start(GuestProgram.script(SHUTDOWN), nothing, nothing).close();
    }

    @Override
    public GuestAgentState state() {
        return new GuestAgentState(next.get(), link.state(), order, identity);
    }

    /** Before the guest goes on; {@link #resume} is to be called once it does. */
    @Override
    public void restore(GuestAgentState state) {
        OutputStream nothing = OutputStream.nullOutputStream();
        List<AgentSession> listened = new ArrayList<>();
        for (AgentSessionState each : state.link().sessions()) {
            if (each.id() <= MAIN) {
                continue;
            }
            AgentSession session = session(each.id(), nothing, nothing, () -> {});
            if (!each.alone()) {
                listened.add(session);
            }
        }
        orphans = listened;
        order = state.order();
        if (identity == null) {
            identity = state.identity();
        }
        next.set(state.next());
        link.restore(state.link());
    }

    /** Another agent will come, and has to hear what the one before knew. */
    @Override
    public synchronized void reset(GuestAgentState powerOn) {
        if (teller != null) {
            teller.interrupt();
        }
        link.reset();
        InitRequest again = order;
        if (early != null || again != null && again.input() != null) {
            expectEarly();
        } else if (again != null && !link.awaits(MAIN)) {
            // Its last one was there to leave the command for a terminal, and has done that.
            OutputStream nothing = OutputStream.nullOutputStream();
            command(nothing, nothing);
        }
        first = identity;
        teller =
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-agent")
                        .start(() -> {
                            try {
                                if (again != null) {
                                    tell(again);
                                }
                                doFirst();
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
    }

    /**
     * After a restore, once the guest runs: the command that it runs by itself prints on, programs
     * that others had started for themselves end as if these had gone away.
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
                        doFirst();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private void doFirst() throws InterruptedException {
        String script = first;
        if (script == null) {
            return;
        }
        OutputStream nothing = OutputStream.nullOutputStream();
        try (AgentSession session = start(GuestProgram.script(script), nothing, nothing)) {
            session.await(FIRST_MILLIS);
        } catch (ControlException e) {
            throw new IllegalStateException(e);
        } finally {
            first = null;
        }
    }
}
