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
 * The command that a guest runs without its console: its streams are pipes, or a terminal of its
 * own, carried by the guest's agent, and its status comes the same way.
 */
final class CommandStreams {
    private static final long STOPPED_MILLIS = 500;
    private static final long MILLIS = 3_600_000;

    private final AgentSession session;
    private final InputSource source;
    private volatile @Nullable InputPump input;

    /**
     * Before the guest starts.
     *
     * @param reads whether the command reads standard input; else that is empty
     * @param whenEnded see {@link GuestAgent#command}; null for a guest that goes on after it
     */
    CommandStreams(GuestAgent agent, HostIo io, boolean reads, @Nullable Runnable whenEnded) {
        session =
                whenEnded == null
                        ? agent.command(io.out(), io.errors())
                        : agent.command(io.out(), io.errors(), whenEnded);
        source = reads ? io.input() : InputSource.of(InputStream.nullInputStream());
    }

    /** Starts to read for the command, which the agent must know. */
    void startReading() {
        input = InputPump.start(source, reader(session));
    }

    /** The command itself, once its agent is there. */
    AgentSession session() {
        return session;
    }

    /** A program's end of the input. */
    static InputPump.Reader reader(AgentSession session) {
        return new InputPump.Reader() {
            @Override
            public void input(byte[] bytes, int length) throws InterruptedException {
                session.input(bytes, length);
            }

            @Override
            public void endInput() throws InterruptedException {
                session.endInput();
            }

            @Override
            public long consumed() {
                return session.consumed();
            }

            @Override
            public boolean awaitConsumed(long bytes, long millis) throws InterruptedException {
                return session.awaitConsumed(bytes, millis);
            }
        };
    }

    /**
     * Once the guest has ended: waits until all that has come is written, as long as that takes.
     *
     * @param stopped the user has ended the guest, and may have ended who reads
     * @return the command's status, if it has ended before the guest
     */
    OptionalInt finish(boolean stopped) throws InterruptedException {
        session.flush(stopped ? STOPPED_MILLIS : MILLIS);
        InputPump.finish(input);
        return session.status();
    }
}
