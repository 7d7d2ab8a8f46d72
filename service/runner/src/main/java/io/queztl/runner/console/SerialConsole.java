package io.queztl.runner.console;

import io.queztl.base.process.EscapeFilter;
import io.queztl.base.process.HostIo;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Forwards standard input to the guest's console; the console's own buffer handles the output. A
 * terminal is raw between {@link #start} and {@link #close}, and Ctrl-A is special only there;
 * other input reaches the guest unchanged. End of input is ignored, or optionally sent as Ctrl-D,
 * which ends a line or a file. A daemon thread reads the input, and may outlive the VM by one read.
 */
final class SerialConsole implements AutoCloseable {
    private static final int READ_BYTES = 1024;
    private static final long ROOM_MILLIS = 1000;
    private static final byte CTRL_D = 4;

    private final HostIo io;
    private final ConsoleInput input;
    private final Runnable quit;
    private final boolean sendEof;
    private Terminal.@Nullable RawMode rawMode;
    private volatile boolean closed;

    /**
     * @param input the guest's console
     * @param quit run when the user types Ctrl-A x
     * @param sendEof whether the end of input is sent as Ctrl-D, if the input is not a terminal
     */
    SerialConsole(HostIo io, ConsoleInput input, Runnable quit, boolean sendEof) {
        this.io = io;
        this.input = input;
        this.quit = quit;
        this.sendEof = sendEof && io.terminal() == null;
    }

    /** Puts the terminal, if any, into raw mode. */
    synchronized void start() {
        Terminal terminal = io.terminal();
        if (terminal != null && !closed) {
            rawMode = terminal.raw(false);
        }
    }

    /** Starts to read. Input that arrives before the guest has opened its console is lost. */
    void startReading() {
        Thread.ofPlatform().daemon().name("queztl-stdin").start(this::read);
    }

    private void read() {
        EscapeFilter filter = new EscapeFilter();
        byte[] buffer = new byte[READ_BYTES];
        boolean withinLine = false;
        try {
            int length;
            while (!closed && (length = io.in().read(buffer)) >= 0) {
                int filtered = io.terminal() == null ? length : filter.filter(buffer, length);
                send(buffer, filtered);
                withinLine = filtered > 0 ? buffer[filtered - 1] != '\n' : withinLine;
                if (filter.quit()) {
                    // The guest's last line is usually incomplete.
                    io.err().print("\r\nqueztl: ended by Ctrl-A x.\r\n");
                    io.err().flush();
                    quit.run();
                    return;
                }
            }
            if (sendEof) {
                // Within a line, the first Ctrl-D only flushes that line.
                send(new byte[] {CTRL_D, CTRL_D}, withinLine ? 2 : 1);
            }
        } catch (IOException e) {
            // Treated as the end of input.
            Log.debug(SerialConsole.class, "the console's input", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void send(byte[] bytes, int length) throws InterruptedException {
        int sent = 0;
        while (sent < length && !closed) {
            sent += input.send(bytes, sent, length - sent);
            if (sent < length) {
                input.awaitRoom(ROOM_MILLIS);
            }
        }
    }

    /** Restores the terminal. Any thread may call this, more than once. */
    @Override
    public synchronized void close() {
        closed = true;
        if (rawMode != null) {
            rawMode.close();
        }
    }
}
