package io.queztl.runner.agent;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The programs that have arrived in a migration, and wait for their clients to connect again. */
final class MigratedPrograms {
    /** A client first reads the output that is in transit, which a pager can delay. */
    private static final Duration CLIENT_TIME = Duration.ofMinutes(5);

    private final Map<String, Waiting> waiting = new ConcurrentHashMap<>();

    private record Waiting(AgentSession session, ResumedOutput out, ResumedOutput err) {}

    /** Returns a new session for a program that has a client. */
    AgentSession add(AgentChannel link, int id, AgentSessionState.Client client) {
        ResumedOutput out = new ResumedOutput(client.output().offset());
        ResumedOutput err = new ResumedOutput(client.errors().offset());
        AgentSession session = new AgentSession(link, id, out, err, () -> {});
        waiting.put(client.session(), new Waiting(session, out, err));
        return session;
    }

    /** Forgets the programs of a rehearsed state. */
    void clear() {
        waiting.clear();
    }

    /**
     * Gives a program to its client. The streams must not be written before the caller is ready.
     */
    AgentSession claim(Operation.ResumeExec position, OutputStream out, OutputStream err)
            throws ControlException {
        Waiting program = waiting.get(position.session());
        if (program == null
                || !program.out().continues(position.output())
                || !program.err().continues(position.errors())
                || !waiting.remove(position.session(), program)) {
            throw new ControlException(
                    "the command cannot be resumed: it has ended, or some of its output was lost.");
        }
        program.out().connect(out, position.output());
        program.err().connect(err, position.errors());
        return program.session();
    }

    /** Waits for the clients, and then kills the programs of those that have not come. */
    void expire() throws InterruptedException {
        if (waiting.isEmpty()) {
            return;
        }
        Thread.sleep(CLIENT_TIME);
        for (String name : List.copyOf(waiting.keySet())) {
            Waiting program = waiting.remove(name);
            if (program != null) {
                program.out().connect(OutputStream.nullOutputStream(), 0);
                program.err().connect(OutputStream.nullOutputStream(), 0);
                program.session().kill();
                program.session().close();
            }
        }
    }
}
