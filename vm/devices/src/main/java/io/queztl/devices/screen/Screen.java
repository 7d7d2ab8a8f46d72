package io.queztl.devices.screen;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What a guest shows: a picture and a cursor above it. The graphics device draws, and each viewer
 * has a {@link View} that collects what has changed. A viewer that stalls never holds up the
 * device: nothing waits or does I/O under the one lock, which is this object's monitor.
 */
public final class Screen {
    /** The most pixels of a row or a column. */
    public static final int MAX_SIDE = View.TILE * Long.SIZE;

    private static final long POLL_NANOS = 50_000_000;

    private final List<View> views = new ArrayList<>();
    private Picture picture;
    private boolean on;
    private @Nullable Runnable polled;
    private long nextPoll = System.nanoTime();
    private @Nullable Cursor cursor;
    private int cursorX;
    private int cursorY;

    /** Creates a screen that is switched off. */
    public Screen(int width, int height) {
        picture = new Picture(width, height);
    }

    // ---- for the device

    /** Switches it on, with a size of at most {@link #MAX_SIDE}. A new size starts black. */
    public synchronized void switchOn(int width, int height) {
        on = true;
        if (width != picture.width() || height != picture.height()) {
            picture = new Picture(width, height);
            views.forEach(View::resized);
            notifyAll();
        }
    }

    /** Makes it black; it keeps its size. */
    public synchronized void switchOff() {
        if (on) {
            on = false;
            Arrays.fill(picture.pixels(), 0);
            views.forEach(view -> view.damage(picture.area()));
            notifyAll();
        }
    }

    /**
     * Copies an area of a picture to a position. Both must lie within their pictures. Guests flush
     * far more than they change, so only the tiles that differ count as damaged.
     */
    public synchronized void draw(Picture source, Area area, int left, int top) {
        int[] from = source.pixels();
        int[] to = picture.pixels();
        int right = left + area.width();
        for (int row = 0; row < area.height(); row++) {
            int sourceRow = (area.y() + row) * source.width() + area.x() - left;
            int targetRow = (top + row) * picture.width();
            long changed = 0;
            int x = left;
            while (x < right) {
                int end = Math.min(right, (x / View.TILE + 1) * View.TILE);
                if (!Arrays.equals(
                        from, sourceRow + x, sourceRow + end, to, targetRow + x, targetRow + end)) {
                    System.arraycopy(from, sourceRow + x, to, targetRow + x, end - x);
                    changed |= 1L << x / View.TILE;
                }
                x = end;
            }
            for (int i = 0; changed != 0 && i < views.size(); i++) {
                views.get(i).damage((top + row) / View.TILE, changed);
            }
        }
        notifyAll();
    }

    /**
     * Sets the cursor, and where the top left corner of its shape is.
     *
     * @param shape null to hide it
     */
    public synchronized void cursor(@Nullable Cursor shape, int x, int y) {
        Area before = cursorArea();
        boolean reshaped = !Objects.equals(shape, cursor);
        cursor = shape;
        cursorX = Math.clamp(x, -MAX_SIDE, MAX_SIDE);
        cursorY = Math.clamp(y, -MAX_SIDE, MAX_SIDE);
        views.forEach(view -> view.cursorChanged(before, cursorArea(), reshaped));
        notifyAll();
    }

    /**
     * Sets a device that is not notified of the guest's changes. It draws under the screen's lock,
     * and only while the screen is looked at.
     *
     * @param device null for none; the former one is then not called again
     */
    public synchronized void poll(@Nullable Runnable device) {
        polled = device;
    }

    private void refresh() {
        if (polled != null) {
            polled.run();
            nextPoll = System.nanoTime() + POLL_NANOS;
        }
    }

    /**
     * Waits for a notification; it may return without one.
     *
     * @param polling whether the caller wants the changes of a polled device
     */
    @SuppressWarnings("WaitNotInLoop") // the caller has the loop
    synchronized void awaitChange(boolean polling) throws InterruptedException {
        long left = nextPoll - System.nanoTime();
        if (!polling || polled == null) {
            wait();
        } else if (left > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, left);
        } else {
            refresh();
        }
    }

    private Area cursorArea() {
        return cursor == null
                ? Area.EMPTY
                : new Area(cursorX, cursorY, cursor.shape().width(), cursor.shape().height());
    }

    // ---- for viewers

    /** Whether the guest shows anything. */
    public synchronized boolean isOn() {
        refresh();
        return on;
    }

    /** All of the screen. */
    public synchronized Area area() {
        return picture.area();
    }

    /** The cursor, or null if it is hidden. */
    public synchronized @Nullable Cursor cursor() {
        return cursor;
    }

    /** Returns a copy of an area; what lies outside the screen is black. */
    public synchronized Picture read(Area area, boolean withCursor) {
        Picture copy = picture.copy(area);
        if (withCursor && on && cursor != null) {
            copy.blend(cursor.shape(), cursorX - area.x(), cursorY - area.y());
        }
        return copy;
    }

    /** Returns a copy of the whole screen, with the cursor. */
    public synchronized Picture screenshot() {
        refresh();
        return read(picture.area(), true);
    }

    /** Returns a new view, for which everything is damaged. The caller closes it. */
    public synchronized View watch() {
        refresh();
        View view = new View(this, views::remove);
        views.add(view);
        return view;
    }
}
