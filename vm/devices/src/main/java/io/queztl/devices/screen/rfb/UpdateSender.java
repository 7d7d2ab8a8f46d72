package io.queztl.devices.screen.rfb;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Cursor;
import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.View;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Sends a viewer what changes on the screen (RFC 6143, 7.6.1). One thread runs it; the thread that
 * reads the viewer's messages sets the options.
 */
final class UpdateSender {
    /** The shortest time between two updates. */
    private static final long FRAME_MILLIS = 15;

    private static final int OPAQUE = 128;

    /** What a viewer's list of encodings allows. */
    record Encodings(
            boolean zrle, boolean cursor, boolean size, boolean extendedSize, boolean scanCodes) {
        static final Encodings NONE = new Encodings(false, false, false, false, false);

        /** Reads a list of so many. */
        static Encodings read(DataInputStream in, int count) throws IOException {
            List<Integer> all = new ArrayList<>();
            for (int i = 0; i < count; i++) {
                all.add(in.readInt());
            }
            int zrle = all.indexOf(RfbLayout.ZRLE);
            int raw = all.indexOf(RfbLayout.RAW);
            return new Encodings(
                    zrle >= 0 && (raw < 0 || zrle < raw),
                    all.contains(RfbLayout.CURSOR),
                    all.contains(RfbLayout.DESKTOP_SIZE),
                    all.contains(RfbLayout.EXTENDED_DESKTOP_SIZE),
                    all.contains(RfbLayout.SCAN_CODES));
        }
    }

    private final Screen screen;
    private final View view;
    private final DataOutputStream out;
    private final AtomicBoolean resizeRequested = new AtomicBoolean();
    private volatile PixelFormat format = PixelFormat.NATIVE;
    private volatile Encodings encodings = Encodings.NONE;

    /** The size that the viewer knows. One that cannot resize sees the screen cut or padded. */
    private volatile Area shown;

    private PixelFormat formatSent = PixelFormat.NATIVE;
    private boolean scanCodesAllowed;

    UpdateSender(Screen screen, View view, DataOutputStream out) {
        this.screen = screen;
        this.view = view;
        this.out = out;
        shown = screen.area();
    }

    Area shown() {
        return shown;
    }

    void format(PixelFormat wanted) {
        format = wanted;
    }

    void encodings(Encodings allowed) {
        Encodings before = encodings;
        encodings = allowed;
        view.ownCursor(allowed.cursor());
        if (allowed.extendedSize() && !before.extendedSize() || !shown.equals(screen.area())) {
            view.repeatSize();
        }
    }

    /** Has the viewer's request for another size answered. */
    void resizeRequested() {
        resizeRequested.set(true);
        view.repeatSize();
    }

    /** Sends updates until the view is closed. */
    void run() throws IOException, InterruptedException {
        try (Zrle zrle = new Zrle()) {
            for (View.Changes changes = view.await(); changes != null; changes = view.await()) {
                send(changes, zrle);
                out.flush();
                Thread.sleep(FRAME_MILLIS);
            }
        }
    }

    private interface Rectangle {
        void write() throws IOException;
    }

    private void send(View.Changes changes, Zrle zrle) throws IOException {
        PixelFormat pixels = format;
        Encodings allowed = encodings;
        if (pixels.mapped() && !formatSent.mapped()) {
            pixels.writeColourMap(out);
        }
        formatSent = pixels;
        List<Rectangle> all = new ArrayList<>();
        if (allowed.scanCodes() && !scanCodesAllowed) {
            scanCodesAllowed = true;
            all.add(() -> header(Area.EMPTY, RfbLayout.SCAN_CODES));
        }
        if (changes.reshaped() && allowed.cursor()) {
            all.add(() -> cursor(pixels));
        }
        for (Area damaged : changes.damaged()) {
            Area area = damaged.intersection(shown);
            if (!area.isEmpty()) {
                all.add(() -> pixels(area, pixels, allowed.zrle() ? zrle : null));
            }
        }
        if (changes.resized()) {
            addSize(allowed, all);
        }
        out.writeByte(RfbLayout.UPDATE);
        out.writeByte(0);
        out.writeShort(all.size());
        for (Rectangle rectangle : all) {
            rectangle.write();
        }
    }

    private void addSize(Encodings allowed, List<Rectangle> all) {
        Area before = shown;
        Area now = screen.area();
        if (allowed.extendedSize()) {
            boolean answer = resizeRequested.getAndSet(false);
            if (answer) {
                all.add(() -> layout(RfbLayout.CAUSED_BY_CLIENT, RfbLayout.FORWARDED, before));
            }
            if (!answer || !now.equals(before)) {
                all.add(() -> layout(RfbLayout.CAUSED_BY_SERVER, 0, now));
            }
            shown = now;
        } else if (allowed.size()) {
            all.add(() -> header(now, RfbLayout.DESKTOP_SIZE));
            shown = now;
        }
    }

    private void header(Area area, int encoding) throws IOException {
        area(area);
        out.writeInt(encoding);
    }

    private void area(Area area) throws IOException {
        out.writeShort(area.x());
        out.writeShort(area.y());
        out.writeShort(area.width());
        out.writeShort(area.height());
    }

    private void layout(int cause, int result, Area size) throws IOException {
        header(
                new Area(cause, result, size.width(), size.height()),
                RfbLayout.EXTENDED_DESKTOP_SIZE);
        out.writeInt(1 << 24); // one screen, and padding
        out.writeInt(1); // its id; LibVNCClient ignores a screen with 0
        area(size);
        out.writeInt(0);
    }

    private void pixels(Area area, PixelFormat pixels, @Nullable Zrle zrle) throws IOException {
        Picture picture = view.read(area);
        if (zrle == null) {
            header(area, RfbLayout.RAW);
            raw(picture, pixels);
        } else {
            header(area, RfbLayout.ZRLE);
            zrle.write(picture, pixels, out);
        }
    }

    private void raw(Picture picture, PixelFormat pixels) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(picture.pixels().length * pixels.bytes());
        for (int pixel : picture.pixels()) {
            pixels.put(bytes, pixel);
        }
        out.write(bytes.array());
    }

    /** The shape, and a mask with a bit for each pixel in place of its alpha (7.8.1). */
    private void cursor(PixelFormat pixels) throws IOException {
        Cursor cursor = screen.cursor();
        if (cursor == null) {
            header(Area.EMPTY, RfbLayout.CURSOR);
            return;
        }
        Picture shape = cursor.shape();
        header(
                new Area(cursor.hotX(), cursor.hotY(), shape.width(), shape.height()),
                RfbLayout.CURSOR);
        raw(shape, pixels);
        for (int y = 0; y < shape.height(); y++) {
            byte[] mask = new byte[Math.ceilDiv(shape.width(), 8)];
            for (int x = 0; x < shape.width(); x++) {
                if (shape.pixels()[y * shape.width() + x] >>> 24 >= OPAQUE) {
                    mask[x / 8] |= (byte) (0x80 >> x % 8);
                }
            }
            out.write(mask);
        }
    }
}
