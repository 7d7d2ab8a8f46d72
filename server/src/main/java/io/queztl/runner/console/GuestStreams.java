package io.queztl.runner.console;

import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * What the streams of this process are to a guest: its console, and where its command has pipes,
 * the ends of those.
 */
public final class GuestStreams implements AutoCloseable {
    private final SerialConsole console;
    private final @Nullable CommandStreams command;
    private final @Nullable Gate gate;
    private final boolean deferred;
    private final boolean terminal;

    /** What is typed before a guest has a terminal for it is lost, however far it has come. */
    private static final class Gate implements ConsoleInput {
        private final ConsoleInput guest;
        private volatile boolean open;

        Gate(ConsoleInput guest) {
            this.guest = guest;
        }

        @Override
        public int send(byte[] bytes, int start, int length) {
            return open ? guest.send(bytes, start, length) : length;
        }

        @Override
        public boolean awaitRoom(long millis) throws InterruptedException {
            return guest.awaitRoom(millis);
        }
    }

    /**
     * Before the guest starts.
     *
     * @param agent carries a command's pipes; null if there is none
     * @param deferred whether the guest is a {@code PrebootedGuest}: until {@link #commandSent} it
     *     gets nothing
     * @param disposable whether the VM is to end with the command
     */
    public GuestStreams(
            VirtualMachine vm,
            StdioMode stdio,
            @Nullable GuestAgent agent,
            boolean deferred,
            boolean disposable) {
        this.deferred = deferred;
        terminal = stdio.io().terminal() != null;
        command =
                stdio.piped() && agent != null
                        ? new CommandStreams(
                                agent, stdio.io(), stdio.reads(), disposable ? vm::switchOff : null)
                        : null;
        ConsoleInput input = ConsoleInput.of(vm, stdio.io().terminal());
        gate = deferred && command == null ? new Gate(input) : null;
        console =
                new SerialConsole(
                        stdio.io(), gate == null ? input : gate, vm::stop, stdio.tellsEnd());
    }

    /**
     * Makes the terminal, if there is one, raw, and starts to read for the console. What is no
     * terminal's is for the guest's command and waits for that.
     *
     * @param commanded whether the guest runs a command
     * @param status hears when it starts
     */
    public void start(boolean commanded, StatusPort status) {
        console.start();
        if (!commanded || terminal) {
            console.startReading();
        } else if (command == null) {
            status.whenReady(console::startReading);
        } else if (!deferred) {
            command.startReading();
        }
    }

    /** The guest's command, if its agent carries its streams; else null. */
    public @Nullable AgentSession command() {
        return command == null ? null : command.session();
    }

    /** A guest that has waited has been told its command. */
    public void commandSent() {
        if (gate != null) {
            gate.open = true;
        }
        if (command != null) {
            command.startReading();
        }
    }

    /**
     * Once the guest has ended: waits until all that its command has printed is written.
     *
     * @return the command's status, if it has told one by its pipes
     */
    public OptionalInt finish(Outcome outcome) throws InterruptedException {
        return command == null
                ? OptionalInt.empty()
                : command.finish(outcome instanceof Outcome.Stopped);
    }

    /** Puts the terminal back. Any thread may call this, more than once. */
    @Override
    public void close() {
        console.close();
    }
}
