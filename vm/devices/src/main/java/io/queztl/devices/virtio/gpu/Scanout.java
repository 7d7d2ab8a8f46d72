package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Cursor;
import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import org.jspecify.annotations.Nullable;

/** The one output of the GPU: the part of a resource that is on the screen, and the cursor. */
final class Scanout {
    private static final Area CURSOR = Area.of(GpuLayout.CURSOR_SIDE, GpuLayout.CURSOR_SIDE);

    private final Screen screen;
    private final Resources resources;

    /** 0 while the output is off. */
    private int resource;

    private Area shown = Area.EMPTY;
    private @Nullable Cursor cursor;
    private int cursorX;
    private int cursorY;

    Scanout(Screen screen, Resources resources) {
        this.screen = screen;
        this.resources = resources;
    }

    /** Shows an area of a resource; resource 0 switches the output off. */
    void show(int id, Area area) throws GpuException {
        if (id == 0) {
            switchOff();
            return;
        }
        resources.get(id).check(area);
        if (area.isEmpty() || Math.max(area.width(), area.height()) > Screen.MAX_SIDE) {
            throw GpuException.invalid(
                    "a screen of %d by %d pixels".formatted(area.width(), area.height()));
        }
        resource = id;
        shown = area;
        screen.switchOn(area.width(), area.height());
        flush(id, area);
    }

    private void switchOff() {
        resource = 0;
        shown = Area.EMPTY;
        screen.switchOff();
    }

    /** Puts an area of a resource on the screen, as far as it is shown. */
    void flush(int id, Area area) throws GpuException {
        Resource source = resources.get(id);
        source.check(area);
        Area visible = area.intersection(shown);
        if (id == resource && !visible.isEmpty()) {
            screen.draw(
                    source.picture(), visible, visible.x() - shown.x(), visible.y() - shown.y());
        }
    }

    /** A resource no longer exists. */
    void removed(int id) {
        if (id == resource) {
            switchOff();
        }
    }

    /** Takes the cursor's shape from a resource, or hides it for 0; {@link #moveCursor} follows. */
    void shapeCursor(int id, int hotX, int hotY) throws GpuException {
        cursor = id == 0 ? null : cursor(resources.get(id).picture().copy(CURSOR), hotX, hotY);
    }

    private static Cursor cursor(Picture shape, int hotX, int hotY) {
        int last = GpuLayout.CURSOR_SIDE - 1;
        return new Cursor(shape, Math.clamp(hotX, 0, last), Math.clamp(hotY, 0, last));
    }

    /** Puts the top left corner of the cursor's shape at a pixel. */
    void moveCursor(int x, int y) {
        cursorX = x;
        cursorY = y;
        screen.cursor(cursor, x, y);
    }

    void reset() {
        switchOff();
        cursor = null;
        moveCursor(0, 0);
    }

    VirtioGpuState.Output state() {
        Cursor now = cursor;
        return new VirtioGpuState.Output(
                resource,
                shown,
                now == null
                        ? null
                        : new VirtioGpuState.Shape(
                                PixelRuns.pack(now.shape().pixels()), now.hotX(), now.hotY()),
                cursorX,
                cursorY);
    }

    /** Replaces its state, after the resources'. */
    void restore(VirtioGpuState.Output saved) throws GpuException {
        show(saved.resource(), saved.area());
        cursor = null;
        if (saved.cursor() instanceof VirtioGpuState.Shape shape) {
            Picture picture = new Picture(CURSOR.width(), CURSOR.height());
            PixelRuns.unpack(shape.pixels(), picture.pixels());
            cursor = cursor(picture, shape.hotX(), shape.hotY());
        }
        moveCursor(saved.cursorX(), saved.cursorY());
    }
}
