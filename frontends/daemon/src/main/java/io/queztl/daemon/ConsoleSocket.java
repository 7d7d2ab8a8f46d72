package io.queztl.daemon;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.api.request.Limit;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.linux.Log;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.eclipse.jetty.websocket.api.Callback;
import org.eclipse.jetty.websocket.api.Session;
import org.jspecify.annotations.Nullable;

/**
 * A VM's console, or a program's terminal, by WebSocket. Binary messages carry output and input; a
 * text message sets the terminal's size as {@code {"rows":24,"columns":80}}. For a screen, the
 * binary messages carry RFB.
 */
public final class ConsoleSocket implements Session.Listener.AutoDemanding {
    /** The most rows or columns of a terminal: 16 bits. */
    static final int MAX_CELLS = 0xffff;

    private static final int NORMAL = 1000;
    private static final int REFUSED = 1008;

    /** A reason may have 123 bytes (RFC 6455, 5.5). */
    private static final int MAX_REASON = 120;

    private final Opener opener;
    private volatile @Nullable VmStream console;

    /** Opens the stream, or throws a {@link CommandException} for the client. */
    @FunctionalInterface
    interface Opener {
        VmStream open() throws IOException;
    }

    /** Takes over an open stream. */
    ConsoleSocket(VmStream console) {
        this(() -> console);
        this.console = console;
    }

    /** Opens the stream after the upgrade, since a browser cannot read an error response. */
    ConsoleSocket(Opener opener) {
        this.opener = opener;
    }

    /** Jetty delivers no message before this returns, so early input is not lost. */
    @Override
    public void onWebSocketOpen(Session session) {
        try {
            VmStream stream = opener.open();
            console = stream;
            Thread.ofVirtual().name("queztl-console").start(() -> show(stream, session));
        } catch (IOException | CommandException e) {
            refuse(session, String.valueOf(e.getMessage()));
        }
    }

    private void show(VmStream stream, Session session) {
        try {
            while (session.isOpen()) {
                ExecFrames.Frame frame = stream.read();
                if (frame == null) {
                    close(session, NORMAL, "the VM has ended");
                    return;
                } else if (frame.kind() == ExecFrames.STATUS) {
                    int status = ByteBuffer.wrap(frame.data()).getInt();
                    close(session, NORMAL, "exited with status " + status);
                    return;
                } else if (frame.kind() == ExecFrames.FAILURE) {
                    refuse(session, new String(frame.data(), StandardCharsets.UTF_8));
                    return;
                } else if (frame.data().length > 0) {
                    send(session, frame.data());
                }
            }
        } catch (CommandException e) {
            refuse(session, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            Log.debug(ConsoleSocket.class, "a console", e);
            session.disconnect();
        } finally {
            closeConsole();
        }
    }

    /** Returns when the message is sent. */
    private static void send(Session session, byte[] bytes) throws IOException {
        Callback.Completable sent = new Callback.Completable();
        session.sendBinary(ByteBuffer.wrap(bytes), sent);
        try {
            sent.get();
        } catch (ExecutionException e) {
            throw new IOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while sending console output");
        }
    }

    /** A reason that is too long for the close frame precedes it as a text message. */
    private static void refuse(Session session, String reason) {
        Runnable close = () -> close(session, REFUSED, reason);
        if (reason.length() > MAX_REASON) {
            session.sendText(reason, Callback.from(close, _ -> session.disconnect()));
        } else {
            close.run();
        }
    }

    private static void close(Session session, int status, String reason) {
        session.close(
                status, reason.substring(0, Math.min(MAX_REASON, reason.length())), Callback.NOOP);
    }

    @Override
    public void onWebSocketBinary(ByteBuffer payload, Callback callback) {
        byte[] input = new byte[payload.remaining()];
        payload.get(input);
        try {
            if (console != null) {
                console.write(ExecFrames.INPUT, input, input.length);
            }
        } catch (IOException | CommandException e) {
            Log.debug(ConsoleSocket.class, "console input", e);
        }
        callback.succeed();
    }

    @Override
    public void onWebSocketText(String message) {
        try {
            if (console != null
                    && Json.parse(message, Limit.JSON_VALUES.value()) instanceof Map<?, ?> size
                    && size.get("rows") instanceof Long rows
                    && size.get("columns") instanceof Long columns
                    && Math.min(rows, columns) >= 0
                    && Math.max(rows, columns) <= MAX_CELLS) {
                console.resize(rows.intValue(), columns.intValue());
            }
        } catch (Json.SyntaxException | IOException | CommandException e) {
            Log.debug(ConsoleSocket.class, "a terminal resize", e);
        }
    }

    @Override
    public void onWebSocketClose(int status, String reason, Callback callback) {
        closeConsole();
        callback.succeed();
    }

    void closeConsole() {
        try {
            if (console != null) {
                console.close();
            }
        } catch (IOException e) {
            Log.debug(ConsoleSocket.class, "closing a console", e);
        }
    }
}
