package io.queztl.devices.screen.rfb;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.ScreenInput;
import io.queztl.devices.screen.View;
import io.queztl.linux.Log;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ProtocolException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * One viewer of a screen. The calling thread reads its messages, and another thread sends updates,
 * so input arrives even while the viewer is slow to read. Viewers are untrusted: nothing is
 * allocated by a length that has more than 16 bits.
 */
public final class RfbSession {
    private static final int BUFFER = 1 << 16;

    private final DataInputStream in;
    private final DataOutputStream out;

    /** Takes a connection's streams; closing {@code in} must end a read or write that waits. */
    public RfbSession(InputStream in, OutputStream out) {
        this.in = new DataInputStream(new BufferedInputStream(in));
        this.out = new DataOutputStream(new BufferedOutputStream(out, BUFFER));
    }

    /**
     * Agrees on the version, and checks the viewer's password.
     *
     * @param password at most 8 characters; null to ask for none
     * @throws IOException if the peer is no viewer, or its password is wrong
     */
    public void admit(@Nullable String password) throws IOException {
        Handshake.run(in, out, password);
    }

    /**
     * Serves a viewer that was admitted, until it leaves. The caller then closes the connection.
     *
     * @param title for the viewer's window
     * @throws IOException if the connection fails, or the viewer breaks the protocol
     */
    public void serve(Screen screen, ScreenInput guest, String title) throws IOException {
        try (View view = screen.watch();
                ViewerInput input = new ViewerInput(guest)) {
            UpdateSender sender = new UpdateSender(screen, view, out);
            out.writeShort(sender.shown().width());
            out.writeShort(sender.shown().height());
            PixelFormat.NATIVE.write(out);
            byte[] name = title.getBytes(StandardCharsets.UTF_8);
            out.writeInt(name.length);
            out.write(name);
            out.flush();
            Thread.ofPlatform().daemon().name("queztl-screen-updates").start(() -> send(sender));
            for (int type = in.read(); type >= 0; type = in.read()) {
                switch (type) {
                    case RfbLayout.SET_PIXEL_FORMAT -> {
                        in.skipNBytes(3);
                        sender.format(PixelFormat.read(in));
                    }
                    case RfbLayout.SET_ENCODINGS -> {
                        in.skipNBytes(1);
                        sender.encodings(UpdateSender.Encodings.read(in, u16()));
                    }
                    case RfbLayout.UPDATE_REQUEST -> {
                        boolean incremental = in.readBoolean();
                        view.request(new Area(u16(), u16(), u16(), u16()), !incremental);
                    }
                    case RfbLayout.KEY -> {
                        boolean down = in.readBoolean();
                        in.skipNBytes(2);
                        input.keysym(in.readInt(), down);
                    }
                    case RfbLayout.EXTENDED_KEY -> extendedKey(input);
                    case RfbLayout.POINTER ->
                            input.pointer(in.readUnsignedByte(), u16(), u16(), screen.area());
                    case RfbLayout.CUT_TEXT -> {
                        // The guest has no device that could take a clipboard.
                        in.skipNBytes(3);
                        in.skipNBytes(Integer.toUnsignedLong(in.readInt()));
                    }
                    case RfbLayout.SET_DESKTOP_SIZE -> {
                        in.skipNBytes(1);
                        guest.resize(u16(), u16());
                        in.skipNBytes(1 + (long) in.readUnsignedByte() * RfbLayout.SCREEN_BYTES);
                        sender.resizeRequested();
                    }
                    default -> throw new ProtocolException("unknown message " + type);
                }
            }
        }
    }

    private void extendedKey(ViewerInput input) throws IOException {
        if (in.readUnsignedByte() != 0) {
            throw new ProtocolException("unknown extended message");
        }
        boolean down = u16() != 0;
        int keysym = in.readInt();
        input.scanCode(in.readInt(), keysym, down);
    }

    private int u16() throws IOException {
        return in.readUnsignedShort();
    }

    private void send(UpdateSender sender) {
        try (in) {
            sender.run();
        } catch (IOException | InterruptedException e) {
            Log.debug(RfbSession.class, "the updates of a viewer", e);
        }
    }
}
