package io.queztl.runner.console;

import io.queztl.base.process.HostIo;
import io.queztl.base.process.InputPump;
import io.queztl.base.process.InputSource;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import java.io.InputStream;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * The streams of a guest's command that does not use the console: pipes, or a terminal of its own.
 * The agent carries them, and the exit status.
 */
final class CommandStreams {
    private static final long STOPPED_MILLIS = 500;
    private static final long MILLIS = 3_600_000;

    private final AgentSession session;
    private final InputPump.Reader reader;
    private final InputSource source;
    private volatile @Nullable InputPump input;

    /**
     * Registers the command with the agent; must be called before the guest starts.
     *
     * @param reads whether the command receives standard input; otherwise its input is empty
     * @param whenEnded see {@link GuestAgent#command}; null if the guest shuts itself down
     *     afterwards
     */
    CommandStreams(GuestAgent agent, HostIo io, boolean reads, @Nullable Runnable whenEnded) {
        session =
                whenEnded == null
                        ? agent.command(io.out(), io.errors())
                        : agent.command(io.out(), io.errors(), whenEnded);
        reader = agent.commandInput();
        source = reads ? io.input() : InputSource.of(InputStream.nullInputStream());
    }

    /** Starts to forward standard input; the agent must already have the command. */
    void startReading() {
        input = InputPump.start(source, reader);
    }

    /** The command's session with the agent. */
    AgentSession session() {
        return session;
    }

    /**
     * After the guest has ended: waits until all received output is written.
     *
     * @param stopped whether the user stopped the guest, and so may have stopped the reader, too
     * @return the command's exit status, if it exited before the guest ended
     */
    OptionalInt finish(boolean stopped) throws InterruptedException {
        session.flush(stopped ? STOPPED_MILLIS : MILLIS);
        InputPump.finish(input);
        return session.status();
    }
}
