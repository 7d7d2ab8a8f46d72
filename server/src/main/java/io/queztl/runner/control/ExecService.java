package io.queztl.runner.control;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.base.DebugLog;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.OptionalInt;

/** The end of {@code exec} in the VM's process: a program of the guest on a control connection. */
public final class ExecService {
    private static final int POLL_MILLIS = 250;
    private static final int TELL_MILLIS = 60_000;

    private ExecService() {}

    /**
     * Runs the program of a request. A script, by which Queztl copies files, keeps root's rights.
     *
     * @throws ControlException before the request is answered, if there is no agent
     */
    public static void serve(
            GuestAgent agent,
            ProcessSettings settings,
            Operation.Exec exec,
            ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        GuestProgram program = program(exec, settings);
        agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        if (exec.user() != null) {
            program = GuestUser.runs(program, exec.user(), agent);
        }
        connection.answer(Map.of());
        try {
            if (exec.detached()) {
                detach(agent, program);
                status(connection, 0);
            } else {
                run(agent, program, exec.consumed(), connection);
            }
        } catch (ControlException e) {
            fail(connection, String.valueOf(e.getMessage()));
        } finally {
            // What the reader waits for makes no request.
            connection.close();
        }
    }

    private static GuestProgram program(Operation.Exec exec, ProcessSettings settings)
            throws ControlException {
        if (exec.script() != null) {
            return GuestProgram.script(exec.script());
        }
        if (exec.words().isEmpty()) {
            throw new ControlException("there is no program to run; name one.");
        }
        Long rows = exec.rows();
        Long columns = exec.columns();
        return new GuestProgram(
                        exec.words(),
                        exec.variables(),
                        exec.folder() == null ? "" : exec.folder(),
                        "",
                        rows == null || columns == null
                                ? null
                                : new Terminal.Size(rows.intValue(), columns.intValue()))
                .with((exec.privileged() ? settings.privileged() : settings).encoded());
    }

    /** Leaves it to itself; what it prints is dropped. */
    private static void detach(GuestAgent agent, GuestProgram program)
            throws ControlException, InterruptedException {
        OutputStream nothing = OutputStream.nullOutputStream();
        AgentSession session = agent.start(program, nothing, nothing);
        session.endInput();
        session.leave();
        start(
                "detached",
                () -> {
                    try (session) {
                        while (session.await(TELL_MILLIS).isEmpty() && agent.isReady()) {
                            // Whoever prints needs somebody who takes it.
                        }
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private static void status(ControlConnection connection, int status) throws IOException {
        ExecFrames.send(connection, ExecFrames.STATUS, ByteBuffer.allocate(4).putInt(0, status));
    }

    private static void run(
            GuestAgent agent, GuestProgram program, boolean tell, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        try (AgentSession session =
                agent.start(
                        program,
                        ExecFrames.stream(connection, ExecFrames.OUTPUT),
                        ExecFrames.stream(connection, ExecFrames.ERROR))) {
            Thread reader = start("input", () -> read(connection, session));
            if (tell) {
                start("consumed", () -> tell(connection, session));
            }
            OptionalInt status;
            do {
                status = session.await(POLL_MILLIS);
            } while (status.isEmpty() && agent.isReady() && reader.isAlive());
            if (status.isPresent()) {
                if (tell) {
                    tell(connection, session.consumed());
                }
                status(connection, status.getAsInt());
            } else if (!agent.isReady()) {
                fail(connection, "the agent in the guest has gone away, and the command with it.");
            } else {
                session.kill(); // whoever wanted it is gone
            }
        }
    }

    private static Thread start(String name, Runnable task) {
        return Thread.ofPlatform().daemon().name("queztl-exec-" + name).start(task);
    }

    private static void fail(ControlConnection connection, String reason) throws IOException {
        ExecFrames.send(
                connection,
                ExecFrames.FAILURE,
                ByteBuffer.wrap(reason.getBytes(StandardCharsets.UTF_8)));
    }

    private static void tell(ControlConnection connection, long consumed) throws IOException {
        ExecFrames.send(connection, ExecFrames.CONSUMED, ByteBuffer.allocate(8).putLong(consumed));
    }

    private static void tell(ControlConnection connection, AgentSession session) {
        long told = 0;
        try {
            while (session.awaitConsumed(told, TELL_MILLIS)) {
                long now = session.consumed();
                if (now > told) {
                    tell(connection, now);
                    told = now;
                }
            }
        } catch (IOException e) {
            // The other side is gone.
            DebugLog.ended(ExecService.class, "the other side of a command", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Ends when the other side goes away; the end of the input does not end it. */
    private static void read(ControlConnection connection, AgentSession session) {
        try {
            for (; ; ) {
                ExecFrames.Frame frame = ExecFrames.read(connection);
                byte[] data = frame.data();
                switch (frame.kind()) {
                    case ExecFrames.INPUT -> {
                        if (data.length == 0) {
                            session.endInput();
                        } else {
                            session.input(data, data.length);
                        }
                    }
                    case ExecFrames.RESIZE -> {
                        if (data.length == 4) {
                            ByteBuffer b = ByteBuffer.wrap(data);
                            session.resize(new Terminal.Size(b.getShort(), b.getShort()));
                        }
                    }
                    case ExecFrames.READER_GONE -> {
                        if (data.length == 1) {
                            session.readerGone(data[0] == ExecFrames.ERROR ? 1 : 0);
                        }
                    }
                    default -> {
                        return;
                    }
                }
            }
        } catch (IOException e) {
            // The other side is gone.
            DebugLog.ended(ExecService.class, "the other side of a command", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
