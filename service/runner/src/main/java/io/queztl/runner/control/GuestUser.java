package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.guests.oci.Account;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.agent.GuestProgram;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Looks up a user in the running guest's own files, as {@code docker exec -u} does. */
final class GuestUser {
    private static final long MILLIS = 20_000;
    private static final String HOME = "HOME=";

    private GuestUser() {}

    /**
     * Returns the program, set to run as this user.
     *
     * @param name a name or number, optionally with a colon and a group
     * @throws ControlException if the guest has no such user or group
     */
    static GuestProgram runAs(GuestProgram program, String name, GuestAgent agent)
            throws ControlException, InterruptedException {
        Account account;
        try {
            account = Account.find(name, (path, most) -> read(agent, path, most));
        } catch (IOException e) {
            throw new ControlException(
                    "--user: the guest has no user or group '%s'; numeric ids always work."
                            .formatted(name),
                    e);
        }
        List<String> variables = new ArrayList<>(program.variables());
        if (variables.stream().noneMatch(variable -> variable.startsWith(HOME))) {
            variables.add(HOME + account.home());
        }
        return new GuestProgram(
                program.argv(),
                variables,
                program.folder(),
                account.numbers(),
                program.terminal(),
                program.reads(),
                program.settings());
    }

    private static byte @Nullable [] read(GuestAgent agent, String path, int most)
            throws IOException {
        BoundedBytes content = new BoundedBytes(most);
        GuestProgram cat = new GuestProgram(List.of("cat", "/" + path), List.of(), "/", "", null);
        try (AgentSession session = agent.start(cat, content, OutputStream.nullOutputStream())) {
            session.endInput();
            return session.await(MILLIS).orElse(1) == 0 ? content.toByteArray() : null;
        } catch (ControlException e) {
            throw new IOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
    }
}
