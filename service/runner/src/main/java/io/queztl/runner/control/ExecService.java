package io.queztl.runner.control;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CountDownLatch;

/** The runner's side of {@code exec}: connects a program in the guest to a control connection. */
public final class ExecService {
    private static final int POLL_MILLIS = 50;
    private static final int WAIT_MILLIS = 60_000;

    private ExecService() {}

    /**
     * Runs the program of a request. A script, which Queztl uses to copy files, runs as root.
     *
     * @param folder where the program starts unless the request says; empty for the agent's folder
     * @throws ControlException before the request is answered, if the agent does not respond
     */
    public static void serve(
            GuestAgent agent,
            ProcessSettings settings,
            String folder,
            Operation.Exec exec,
            ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        GuestProgram program = program(exec, settings, folder);
        agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
        if (exec.user() != null) {
            program = GuestUser.runAs(program, exec.user(), agent);
        }
        // Unique, but no secret: all clients of the socket are equally trusted.
        String name = exec.detached() ? null : Long.toHexString(new SecureRandom().nextLong());
        connection.answer(RecordJson.PLAIN.write(new Operation.ExecStarted(name)));
        try {
            if (exec.detached()) {
                AgentSession session = detach(agent, program);
                if (!reportNotStarted(agent, session, connection)) {
                    status(connection, 0);
                }
            } else {
                try (AgentSession session =
                        agent.start(
                                program,
                                ExecFrames.stream(connection, ExecFrames.OUTPUT),
                                ExecFrames.stream(connection, ExecFrames.ERROR),
                                name)) {
                    run(agent, session, exec.consumed(), program.isRelay(), connection);
                }
            }
        } catch (ControlException e) {
            fail(connection, String.valueOf(e.getMessage()));
        } finally {
            // The input thread may still be reading, so no further request can follow.
            connection.close();
        }
    }

    /**
     * Connects a program that has migrated with the VM to its client again.
     *
     * @throws ControlException before the request is answered, if that is not possible
     */
    public static void resume(
            GuestAgent agent, Operation.ResumeExec position, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        if (agent.hasMigrated()) {
            // The client has reached the source again. An error would end it; this makes it retry.
            connection.close();
            return;
        }
        CountDownLatch answered = new CountDownLatch(1);
        AgentSession session =
                agent.claim(
                        position,
                        after(answered, connection, ExecFrames.OUTPUT),
                        after(answered, connection, ExecFrames.ERROR));
        try (session;
                connection) {
            try {
                connection.answer(Map.of());
                ExecFrames.send(connection, ExecFrames.RESUMED, session.inputPosition());
            } finally {
                answered.countDown();
            }
            run(agent, session, true, false, connection);
        }
    }

    /** Returns a stream of frames whose writes wait for a latch. */
    private static OutputStream after(
            CountDownLatch latch, ControlConnection connection, int kind) {
        return new FilterOutputStream(ExecFrames.stream(connection, kind)) {
            @Override
            public void write(byte[] bytes, int start, int length) throws IOException {
                try {
                    latch.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new InterruptedIOException();
                }
                out.write(bytes, start, length);
            }
        };
    }

    /** Asks the client to start the program again at the target, if the VM has left without it. */
    private static boolean reportNotStarted(
            GuestAgent agent, AgentSession session, ControlConnection connection)
            throws IOException {
        boolean missed = agent.hasMigrated() && !session.hasMigrated();
        if (missed) {
            ExecFrames.send(connection, ExecFrames.NOT_STARTED, ByteBuffer.allocate(0));
        }
        return missed;
    }

    private static GuestProgram program(
            Operation.Exec exec, ProcessSettings settings, String folder) throws ControlException {
        if (GuestProgram.RELAY_SCRIPT.equals(exec.script())) {
            return GuestProgram.relay(List.of());
        }
        if (exec.script() != null) {
            return GuestProgram.script(exec.script());
        }
        if (exec.words().isEmpty()) {
            throw new ControlException("no program to run was given; name one.");
        }
        Long rows = exec.rows();
        Long columns = exec.columns();
        return new GuestProgram(
                        exec.words(),
                        exec.variables(),
                        exec.folder() == null ? folder : exec.folder(),
                        "",
                        rows == null || columns == null
                                ? null
                                : new Terminal.Size(rows.intValue(), columns.intValue()),
                        !exec.noInput())
                .with((exec.privileged() ? settings.withAllCapabilities() : settings).encoded());
    }

    /** Starts a program in the background and discards its output. */
    private static AgentSession detach(GuestAgent agent, GuestProgram program)
            throws ControlException, InterruptedException {
        OutputStream nothing = OutputStream.nullOutputStream();
        AgentSession session = agent.start(program, nothing, nothing);
        session.endInput();
        session.detach();
        start(
                "detached",
                () -> {
                    try (session) {
                        while (session.await(WAIT_MILLIS).isEmpty() && agent.serves(session)) {
                            // The session stays open, or the program would block on its output.
                        }
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
        return session;
    }

    private static void status(ControlConnection connection, int status) throws IOException {
        ExecFrames.send(connection, ExecFrames.STATUS, ByteBuffer.allocate(4).putInt(0, status));
    }

    private static void run(
            GuestAgent agent,
            AgentSession session,
            boolean reportsConsumed,
            boolean relay,
            ControlConnection connection)
            throws IOException, InterruptedException {
        Thread reader = start("input", () -> read(connection, session));
        if (reportsConsumed) {
            start("consumed", () -> reportConsumed(connection, session));
        }
        OptionalInt status;
        do {
            status = session.await(POLL_MILLIS);
        } while (status.isEmpty()
                && agent.serves(session)
                && reader.isAlive()
                && !agent.hasMigrated());
        if (status.isPresent()) {
            if (reportsConsumed) {
                reportConsumed(connection, session.consumed());
            }
            status(connection, status.getAsInt());
        } else if (agent.hasMigrated()) {
            reportNotStarted(agent, session, connection);
            // Now, because closing the session waits for a guest that no longer runs here.
            connection.close();
        } else if (!agent.serves(session)) {
            fail(connection, "the command was lost because the guest's agent has exited.");
        } else if (relay) {
            session.endInput(); // it still delivers what it has received
        } else {
            session.kill(); // the client has disconnected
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

    private static void reportConsumed(ControlConnection connection, long consumed)
            throws IOException {
        ExecFrames.send(connection, ExecFrames.CONSUMED, ByteBuffer.allocate(8).putLong(consumed));
    }

    private static void reportConsumed(ControlConnection connection, AgentSession session) {
        long reported = 0;
        try {
            while (session.awaitConsumed(reported, WAIT_MILLIS)) {
                long now = session.consumed();
                if (now > reported) {
                    reportConsumed(connection, now);
                    reported = now;
                }
            }
        } catch (IOException e) {
            // The client has disconnected.
            Log.debug(ExecService.class, "the client of an exec", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Forwards the client's frames until it disconnects, which may be long after its input ends.
     */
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
            // The client has disconnected.
            Log.debug(ExecService.class, "the client of an exec", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
