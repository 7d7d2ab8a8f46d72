package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskUnits;
import io.queztl.store.journal.Segments;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Storage that fails at a chosen step, and loses what was not synced in a power cut. */
final class MemoryStorage implements CopyStorage {
    private static final byte[] HOLE = new byte[DiskUnits.UNIT];

    /** What readers see. */
    final Map<Integer, byte[]> slots = new HashMap<>();

    private final Map<Integer, byte[]> durable = new HashMap<>();
    private final Random random;
    private byte @Nullable [] root;
    private byte @Nullable [] durableRoot;
    private long epoch;
    private int stepsLeft = -1;
    private boolean fatal;
    private boolean failed;

    MemoryStorage(Random random) {
        this.random = random;
    }

    /**
     * Fails after some more changes.
     *
     * @param dies whether all later calls fail, too; otherwise the disk was only full
     */
    void failAfter(int steps, boolean dies) {
        stepsLeft = steps;
        fatal = dies;
        failed = false;
    }

    /** Ends the failures, and returns whether there was one. */
    boolean repair() {
        boolean was = failed;
        failAfter(-1, false);
        return was;
    }

    /** Keeps each change that was not synced, or loses it, or tears it. */
    void cutPower() {
        Set<Integer> all = new TreeSet<>(slots.keySet());
        all.addAll(durable.keySet());
        for (int slot : all) {
            if (!Arrays.equals(slots.get(slot), durable.get(slot))) {
                byte[] torn = durable.getOrDefault(slot, HOLE).clone();
                System.arraycopy(
                        slots.getOrDefault(slot, HOLE),
                        0,
                        torn,
                        0,
                        random.nextInt(3) * torn.length / 2);
                durable.put(slot, torn);
            }
        }
        slots.clear();
        slots.putAll(durable);
        root = random.nextBoolean() ? root : durableRoot;
        durableRoot = root;
    }

    private void step() throws IOException {
        if (stepsLeft-- == 0 || failed && fatal) {
            failed = true;
            throw new IOException("injected failure");
        }
    }

    @Override
    public byte @Nullable [] root() {
        durableRoot = root;
        return root;
    }

    @Override
    public void root(byte[] bytes) throws IOException {
        step();
        root = bytes;
        step();
        durableRoot = bytes;
    }

    @Override
    public long epoch() {
        return epoch;
    }

    @Override
    public void epoch(long other) throws IOException {
        step();
        epoch = other;
    }

    @Override
    public void read(int slot, byte[] target) {
        System.arraycopy(slots.getOrDefault(slot, HOLE), 0, target, 0, target.length);
    }

    @Override
    public void write(int slot, byte[] source) throws IOException {
        step();
        slots.put(slot, source.clone());
    }

    @Override
    public void sync() throws IOException {
        step();
        durable.clear();
        durable.putAll(slots);
    }

    @Override
    public void release(int from, int to) throws IOException {
        step();
        slots.keySet().removeIf(slot -> slot >= from && slot < to);
    }

    /** The journal has tests of its own, and stays empty here. */
    @Override
    public Segments segments() {
        return new Segments() {
            @Override
            public List<Long> recover() {
                return List.of();
            }

            @Override
            public Output create(long number) {
                throw new UnsupportedOperationException();
            }

            @Override
            public InputStream read(long number) {
                throw new UnsupportedOperationException();
            }

            @Override
            public void delete(long number) {}
        };
    }

    @Override
    public void close() {}
}
