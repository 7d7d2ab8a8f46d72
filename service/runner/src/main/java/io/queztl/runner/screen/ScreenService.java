package io.queztl.runner.screen;

import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Png;
import io.queztl.devices.screen.rfb.RfbSession;
import io.queztl.vmm.builder.Display;
import io.queztl.vmm.config.DisplayConfig;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Serves a VM's screen on its control socket, and to VNC viewers if the user has asked for that.
 */
public final class ScreenService implements AutoCloseable {
    private static final int MAX_VIEWERS = 16;

    private final Home home;
    private final DisplayConfig config;
    private final Display display;
    private final Semaphore places = new Semaphore(MAX_VIEWERS);
    private volatile String name = "";
    private volatile @Nullable VncListener listener;

    /** Creates the service; nothing listens until {@link #start}. */
    public ScreenService(Home home, DisplayConfig config, Display display) {
        this.home = home;
        this.config = config;
        this.display = display;
    }

    /**
     * Starts to listen, once the machine has its state and its name.
     *
     * @param migrated the guest is running already, and its former process may still have the port
     * @throws CommandException if it cannot listen, unless the guest has migrated
     */
    public void start(String vm, boolean migrated) {
        name = vm;
        display.releaseAll();
        if (config.viewer() == DisplayConfig.Viewer.VNC) {
            VncListener vnc =
                    new VncListener(RuntimeFolder.of(home).path(), vm, config.port(), this::show);
            listener = vnc;
            vnc.start(migrated);
        }
    }

    /** Follows the VM's new name. */
    public void renamed(String vm) {
        name = vm;
        if (listener instanceof VncListener vnc) {
            vnc.rename(vm);
        }
    }

    /** Returns the size of the screen, and how VNC viewers reach it. */
    public Operation.DisplayState state() {
        boolean on = display.screen().isOn(); // first, since it may set the size
        Area size = display.screen().area();
        VncListener vnc = listener;
        return new Operation.DisplayState(
                size.width(),
                size.height(),
                on,
                vnc == null ? null : vnc.address(),
                vnc == null ? null : vnc.password());
    }

    /** Answers {@link Operation.Screenshot}. */
    public void screenshot(ControlConnection connection) throws IOException {
        connection.answer(Map.of());
        OutputStream frames = ExecFrames.stream(connection, ExecFrames.OUTPUT);
        Png.write(display.screen().screenshot(), new BufferedOutputStream(frames));
        ExecFrames.send(connection, ExecFrames.STATUS, ByteBuffer.allocate(Integer.BYTES));
    }

    /** Answers {@link Operation.Screen}, and serves the viewer until it leaves. */
    public void serve(ControlConnection connection) throws IOException {
        connection.answer(Map.of());
        try (connection) {
            RfbSession session =
                    new RfbSession(
                            new FrameInput(connection),
                            ExecFrames.stream(connection, ExecFrames.OUTPUT));
            session.admit(null);
            show(session);
        }
    }

    private void show(RfbSession session) throws IOException {
        if (!places.tryAcquire()) {
            throw new IOException("the screen has %d viewers already".formatted(MAX_VIEWERS));
        }
        try {
            session.serve(display.screen(), display, name);
        } finally {
            places.release();
        }
    }

    /** Stops listening, and disconnects the VNC viewers. Any thread may call, repeatedly. */
    @Override
    public void close() {
        if (listener instanceof VncListener vnc) {
            vnc.close();
        }
    }

    /** The data of a connection's input frames. */
    private static final class FrameInput extends InputStream {
        private final ControlConnection connection;
        private ByteBuffer frame = ByteBuffer.allocate(0);

        FrameInput(ControlConnection connection) {
            this.connection = connection;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 255;
        }

        @Override
        public int read(byte[] target, int start, int length) throws IOException {
            while (!frame.hasRemaining()) {
                try {
                    ExecFrames.Frame next = ExecFrames.read(connection);
                    if (next.kind() == ExecFrames.INPUT) {
                        frame = ByteBuffer.wrap(next.data());
                    }
                } catch (EOFException e) {
                    return -1;
                }
            }
            int count = Math.min(length, frame.remaining());
            frame.get(target, start, count);
            return count;
        }

        @Override
        public void close() throws IOException {
            connection.close();
        }
    }
}
