package io.queztl.devices.screen;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What one viewer has not yet seen of a {@link Screen}, and what it has asked for. Damage is a bit
 * for each tile, so a view has the same size however far its viewer lags. All state is guarded by
 * the screen's monitor.
 */
public final class View implements AutoCloseable {
    /** The side of a tile, in pixels. */
    public static final int TILE = 64;

    private static final Area ALL = Area.of(Screen.MAX_SIDE, Screen.MAX_SIDE);

    /**
     * What a viewer is to be sent.
     *
     * @param resized the screen's size is to be sent; the pixels then follow with the next request
     * @param reshaped the cursor's shape is to be sent
     * @param damaged runs of tiles, which may reach beyond the screen
     */
    public record Changes(boolean resized, boolean reshaped, List<Area> damaged) {}

    private final Screen screen;
    private final Consumer<View> detach;

    /** For each row of tiles, a bit for each column. */
    private final long[] damaged = new long[Screen.MAX_SIDE / TILE];

    private final long[] requested = new long[damaged.length];
    private boolean waiting;
    private boolean resized;
    private boolean reshaped;
    private boolean ownCursor;
    private boolean closed;

    View(Screen screen, Consumer<View> detach) {
        this.screen = screen;
        this.detach = detach;
        mark(damaged, ALL);
    }

    // ---- for the screen, which holds its monitor

    void damage(Area area) {
        mark(damaged, area);
    }

    void damage(int row, long columns) {
        damaged[row] |= columns;
    }

    void resized() {
        resized = true;
        mark(damaged, ALL);
    }

    void cursorChanged(Area before, Area after, boolean newShape) {
        if (ownCursor) {
            reshaped |= newShape;
        } else {
            mark(damaged, before);
            mark(damaged, after);
        }
    }

    private static void mark(long[] tiles, Area area) {
        Area inside = area.intersection(ALL);
        if (!inside.isEmpty()) {
            int last = (inside.x() + inside.width() - 1) / TILE;
            long columns = -1L << inside.x() / TILE & -1L >>> Long.SIZE - 1 - last;
            for (int row = inside.y() / TILE; row * TILE < inside.y() + inside.height(); row++) {
                tiles[row] |= columns;
            }
        }
    }

    // ---- for the viewer

    /**
     * Sets whether the viewer draws the cursor itself; if not, the cursor is part of the pixels.
     */
    public void ownCursor(boolean own) {
        synchronized (screen) {
            if (own != ownCursor) {
                ownCursor = own;
                reshaped = own;
                mark(damaged, ALL);
                screen.notifyAll();
            }
        }
    }

    /** Makes the next changes include the screen's size. */
    public void repeatSize() {
        synchronized (screen) {
            resized = true;
            screen.notifyAll();
        }
    }

    /**
     * Asks for the next changes of an area.
     *
     * @param whole ask for all of it, changed or not
     */
    public void request(Area area, boolean whole) {
        synchronized (screen) {
            waiting = true;
            mark(requested, area);
            if (whole) {
                mark(damaged, area);
            }
            screen.notifyAll();
        }
    }

    /**
     * Waits until there is a request, and changes that answer it.
     *
     * @return null once the view is closed
     */
    public @Nullable Changes await() throws InterruptedException {
        synchronized (screen) {
            while (!closed && !(waiting && (resized || reshaped || hasRequestedDamage()))) {
                screen.awaitChange(waiting);
            }
            if (closed) {
                return null;
            }
            Changes changes = new Changes(resized, reshaped, resized ? List.of() : takeDamage());
            Arrays.fill(requested, 0);
            waiting = false;
            resized = false;
            reshaped = false;
            return changes;
        }
    }

    /** Returns the pixels of an area as this viewer is to see them. */
    public Picture read(Area area) {
        synchronized (screen) {
            return screen.read(area, !ownCursor);
        }
    }

    private boolean hasRequestedDamage() {
        for (int row = 0; row < damaged.length; row++) {
            if ((damaged[row] & requested[row]) != 0) {
                return true;
            }
        }
        return false;
    }

    private List<Area> takeDamage() {
        List<Area> runs = new ArrayList<>();
        for (int row = 0; row < damaged.length; row++) {
            long left = damaged[row] & requested[row];
            damaged[row] &= ~left;
            while (left != 0) {
                int first = Long.numberOfTrailingZeros(left);
                int count = Long.numberOfTrailingZeros(~(left >>> first));
                runs.add(new Area(first * TILE, row * TILE, count * TILE, TILE));
                left &= left + Long.lowestOneBit(left);
            }
        }
        return runs;
    }

    @Override
    public void close() {
        synchronized (screen) {
            closed = true;
            detach.accept(this);
            screen.notifyAll();
        }
    }
}
