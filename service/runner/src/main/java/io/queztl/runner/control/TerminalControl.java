package io.queztl.runner.control;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ExecFrames;
import io.queztl.base.process.AttachedInput;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.AgentSession;
import io.queztl.runner.console.ConsoleInput;
import io.queztl.runner.console.StdioMode;
import java.io.EOFException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Passes input, terminal sizes and signals from clients to the guest's console or command. */
public final class TerminalControl {
    /** How long the guest may take to read earlier input. */
    private static final long INPUT_MILLIS = 2000;

    private static final int MAX_TERMINAL = 1000;
    private static final int MAX_SIGNAL = 64;

    private final RunningVm vm;

    /** Null if the guest's command has pipes. */
    private final @Nullable ConsoleInput console;

    private final @Nullable AgentSession command;

    /** The command's standard input; null if clients cannot attach to it. */
    private final @Nullable AttachedInput input;

    /**
     * Creates the control of a VM.
     *
     * @param command the guest's command, if the agent carries its streams; otherwise null
     */
    public TerminalControl(RunningVm vm, StdioMode stdio, @Nullable AgentSession command) {
        this.vm = vm;
        this.command = command;
        console = stdio.piped() ? null : ConsoleInput.of(vm.machine(), null);
        input =
                command != null && stdio.reads() && stdio.io().in() instanceof AttachedInput in
                        ? in
                        : null;
    }

    /**
     * Types on the guest's console; each character is one byte.
     *
     * @throws ControlException if the command has no terminal, or does not read
     */
    void type(String text) throws ControlException, InterruptedException {
        if (console == null) {
            throw new ControlException(
                    "VM '%s' has no terminal to type on; start it with -it.".formatted(vm.name()));
        }
        byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
        int sent = 0;
        while (sent < bytes.length) {
            sent += console.send(bytes, sent, bytes.length - sent);
            if (sent < bytes.length && !console.awaitRoom(INPUT_MILLIS)) {
                throw new ControlException(
                        "cannot send input to VM '%s': its guest is not reading its console."
                                .formatted(vm.name()));
            }
        }
    }

    /** Sets the size of the guest's terminal; only Queztl's init can resize a serial console. */
    void resize(long rows, long columns) throws InterruptedException {
        int height = Math.clamp(rows, 1, MAX_TERMINAL);
        int width = Math.clamp(columns, 1, MAX_TERMINAL);
        ConsolePort port = vm.machine().peripherals().console();
        if (command != null) {
            command.resize(new Terminal.Size(height, width));
        } else if (port != null) {
            port.resize(width, height);
        } else {
            boolean _ = vm.init().resize(new Terminal.Size(height, width));
        }
    }

    /**
     * Sends a signal to the guest's command.
     *
     * @throws ControlException if the number is invalid, or the command runs on the console
     */
    void signal(long number) throws ControlException, InterruptedException {
        if (command == null) {
            throw new ControlException(
                    "VM '%s' has no command that takes signals; stop it with 'queztl stop %s'."
                            .formatted(vm.name(), vm.name()));
        }
        if (number < 1 || number > MAX_SIGNAL) {
            throw new ControlException(
                    "invalid signal %d; Linux has signals 1 to %d.".formatted(number, MAX_SIGNAL));
        }
        command.signal((int) number);
    }

    /**
     * Copies a connection's input frames to the command's standard input, until it is closed.
     *
     * @throws ControlException if the command's standard input is not open
     */
    void attach(ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        if (input == null) {
            throw new ControlException(
                    "cannot attach to VM '%s': the standard input of its command is not open."
                            .formatted(vm.name()));
        }
        connection.answer(Map.of());
        try (connection) {
            for (; ; ) {
                ExecFrames.Frame frame = ExecFrames.read(connection);
                if (frame.kind() != ExecFrames.INPUT) {
                    return;
                }
                if (frame.data().length == 0) {
                    input.end();
                } else if (!input.give(frame.data())) {
                    return;
                }
            }
        } catch (EOFException e) {
            // The client has detached; another one may attach later.
        }
    }
}
