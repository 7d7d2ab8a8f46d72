package io.queztl.devices.virtio.input;

import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.util.ArrayDeque;
import java.util.BitSet;
import java.util.List;

/**
 * A keyboard or a tablet (VirtIO 1.2, 5.8). Events wait here while the guest has no buffers for
 * them. When too many wait, new ones are dropped, but never the release of a key that is down.
 * Input is dropped, too, while the guest has no driver.
 *
 * <p>Lock order: a queue's lock, then {@link #pending}.
 */
public final class VirtioInput extends VirtioDevice implements Snapshottable<VirtioInputState> {
    private static final int DEVICE_ID = 18;
    private static final int EVENTS = 0;
    private static final int QUEUE_SIZE = 64;
    private static final int MAX_PENDING = 1 << 14;

    // The configuration space: select [1], subsel [1], size [1], padding [5], data [128]
    private static final int SELECTION_BYTES = 2;
    private static final int SIZE = 2;
    private static final int DATA = 8;
    private static final int DATA_BYTES = 128;

    // The values of a key's event
    private static final int RELEASED = 0;
    private static final int PRESSED = 1;
    private static final int REPEATED = 2;

    private static final long END_OF_REPORT = event(InputKind.SYNCHRONIZE, 0, 0);
    private static final int MOVE_EVENTS = 3;

    private final InputKind kind;
    private final DescriptorChain chain;
    private final ArrayDeque<Long> pending = new ArrayDeque<>();

    // guarded by pending
    private final BitSet held = new BitSet();
    private boolean endsWithMove;

    /**
     * Creates one.
     *
     * @param name for threads and messages
     */
    public VirtioInput(String name, GuestMemory memory, InputKind kind) {
        super(name, DEVICE_ID, memory, DATA + DATA_BYTES, 1, QUEUE_SIZE, QUEUE_SIZE);
        this.kind = kind;
        chain = new DescriptorChain(memory);
    }

    @Override
    protected long deviceFeatures() {
        return 0;
    }

    // ---- the host's side; any thread

    /** Presses or releases a key or button, if the device has it. A key that is down repeats. */
    public void key(int code, boolean down) {
        synchronized (pending) {
            if (kind.hasKey(code) && (down ? hasRoom() : held.get(code))) {
                int value = !down ? RELEASED : held.get(code) ? REPEATED : PRESSED;
                held.set(code, down);
                report(event(InputKind.KEY, code, value));
            }
        }
        kick(EVENTS);
    }

    /** Releases all keys: those of a restored guest were pressed by viewers that have left. */
    public void releaseAll() {
        heldKeys().forEach(code -> key(code, false));
    }

    /** Moves a tablet's pointer. The move replaces one that the guest has not begun to take. */
    public void move(int x, int y) {
        synchronized (pending) {
            if (endsWithMove && pending.size() >= MOVE_EVENTS) {
                for (int i = 0; i < MOVE_EVENTS; i++) {
                    pending.removeLast();
                }
                endsWithMove = false;
            }
            if (hasRoom()) {
                report(
                        event(InputKind.ABSOLUTE, InputKind.X, x),
                        event(InputKind.ABSOLUTE, InputKind.Y, y));
                endsWithMove = true;
            }
        }
        kick(EVENTS);
    }

    /** Turns a tablet's wheels. */
    public void scroll(int right, int up) {
        synchronized (pending) {
            if (hasRoom()) {
                report(
                        event(InputKind.RELATIVE, InputKind.HORIZONTAL_WHEEL, right),
                        event(InputKind.RELATIVE, InputKind.WHEEL, up));
            }
        }
        kick(EVENTS);
    }

    private boolean hasRoom() {
        return live() && pending.size() < MAX_PENDING;
    }

    private void report(long... events) {
        for (long event : events) {
            pending.add(event);
        }
        pending.add(END_OF_REPORT);
        endsWithMove = false;
    }

    /** Type [2], code [2], value [4]. */
    private static long event(int type, int code, int value) {
        return (long) value << 32 | (long) code << 16 | type;
    }

    private List<Integer> heldKeys() {
        synchronized (pending) {
            return held.stream().boxed().toList();
        }
    }

    // ---- the guest's side

    @Override
    protected void process(int queue, Virtqueue ring) {
        if (queue == EVENTS) {
            deliver(ring);
            return;
        }
        // The status queue sets lights, which neither device has.
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                ring.push(chain, 0);
                complete(queue, ring);
            }
        } while (ring.enableNotifications());
    }

    private void deliver(Virtqueue ring) {
        synchronized (pending) {
            do {
                ring.disableNotifications();
                while (!pending.isEmpty() && ring.pop(chain)) {
                    if (chain.writable() >= Long.BYTES) {
                        chain.write64(pending.removeFirst());
                    } else {
                        guestError("a buffer that is too small for an event");
                    }
                    ring.push(chain, chain.written());
                }
            } while (!pending.isEmpty() && ring.enableNotifications());
        }
        complete(EVENTS, ring);
    }

    @Override
    protected void configWritten(int offset, int size, long value) {
        if (offset >= 0 && offset + size <= SELECTION_BYTES) {
            setConfig(offset, size, value);
            select((int) getConfig(0, SELECTION_BYTES));
        }
    }

    private void select(int selection) {
        byte[] data = kind.describe(selection & 255, selection >> 8 & 255);
        setConfig(0, SELECTION_BYTES, selection);
        setConfig(SIZE, 1, data.length);
        for (int i = 0; i < DATA_BYTES; i++) {
            setConfig(DATA + i, 1, i < data.length ? data[i] : 0);
        }
    }

    @Override
    protected void deviceReset() {
        replace(0, List.of(), List.of());
    }

    private void replace(int selection, List<Long> events, List<Integer> keys) {
        select(selection);
        synchronized (pending) {
            pending.clear();
            pending.addAll(events);
            held.clear();
            keys.forEach(held::set);
            endsWithMove = false;
        }
    }

    @Override
    public VirtioInputState state() {
        return atRest(() -> {
            VirtioDeviceState common = commonState();
            synchronized (pending) {
                return new VirtioInputState(
                        common,
                        (int) getConfig(0, SELECTION_BYTES),
                        List.copyOf(pending),
                        heldKeys());
            }
        });
    }

    @Override
    public void restore(VirtioInputState state) {
        if (state.pending().size() > 2 * MAX_PENDING
                || !state.held().stream().allMatch(kind::hasKey)) {
            throw new IllegalArgumentException("too many events, or an unknown key");
        }
        atRest(() -> {
            restoreCommon(state.common());
            replace(state.selection(), state.pending(), state.held());
            return true;
        });
    }
}
