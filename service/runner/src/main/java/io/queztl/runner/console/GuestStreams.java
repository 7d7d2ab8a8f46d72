package io.queztl.runner.console;

import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Connects the streams of this process to a guest: to its console, and to its command's pipes if it
 * has any.
 */
public final class GuestStreams implements AutoCloseable {
    private final SerialConsole console;
    private final @Nullable CommandStreams command;
    private final @Nullable Gate gate;
    private final boolean deferred;
    private final boolean terminal;

    /**
     * Drops input until the guest has set up its terminal, so that a restored guest behaves like a
     * booting one.
     */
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
     * Connects the streams; must be called before the guest starts.
     *
     * @param agent carries the command's pipes; null if the VM has none
     * @param deferred whether the guest is pre-booted and gets no input until {@link #commandSent}
     * @param disposable whether the VM is switched off when the command exits
     * @param quit runs when the user types Ctrl-A x
     */
    public GuestStreams(
            VirtualMachine vm,
            StdioMode stdio,
            @Nullable GuestAgent agent,
            boolean deferred,
            boolean disposable,
            Runnable quit) {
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
                new SerialConsole(stdio.io(), gate == null ? input : gate, quit, stdio.sendsEof());
    }

    /**
     * Puts the terminal, if any, into raw mode and starts to read for the console. Input that is
     * not a terminal is meant for the guest's command, and waits for it.
     *
     * @param commanded whether the guest runs a command
     * @param status reports the command's start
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

    /** The guest's command, if the agent carries its streams; otherwise null. */
    public @Nullable AgentSession command() {
        return command == null ? null : command.session();
    }

    /** Called when a pre-booted guest has received its command. */
    public void commandSent() {
        if (gate != null) {
            gate.open = true;
        }
        if (command != null) {
            command.startReading();
        }
    }

    /**
     * After the guest has ended: waits until all of its command's output is written.
     *
     * @return the command's exit status, if the agent reported one
     */
    public OptionalInt finish(Outcome outcome) throws InterruptedException {
        return command == null
                ? OptionalInt.empty()
                : command.finish(outcome instanceof Outcome.Stopped);
    }

    /** Restores the terminal. Any thread may call this, more than once. */
    @Override
    public void close() {
        console.close();
    }
}
