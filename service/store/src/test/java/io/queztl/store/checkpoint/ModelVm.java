package io.queztl.store.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Restart;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.store.transfer.TreeSink;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

/** The disks of an imaginary VM. A unit's content is a function of a small number; 0 is zeros. */
final class ModelVm {
    /** Units at the edges of three indexes. */
    private static final int[] UNITS = {0, 1, 2047, 2048, 2049, 9000};

    private final Map<String, Disk> disks = new TreeMap<>();
    private long sequence;
    private long stamps;

    /** How many units the last {@link #send} has sent with data. */
    int sentUnits;

    /** One disk; the units that are missing read as its backing file. */
    private final class Disk implements DiskUnits {
        final Checkpoint.Target target;
        final Map<Integer, Integer> values = new TreeMap<>();

        /** The stamp with which each unit was written by the present process. */
        final Map<Integer, Long> written = new HashMap<>();

        long size = 2049L * UNIT + 512;
        long opened = ++stamps;
        long stamp = opened;
        BitSet selected = new BitSet();

        Disk(String name) {
            UnlockedImage.Backing base = new UnlockedImage.Backing("base", ImageFormat.RAW);
            target =
                    new Checkpoint.Target(
                            Checkpoint.Kind.DISK,
                            name,
                            ImageFormat.QCOW2,
                            name.equals("root") ? base : null,
                            Map.of());
        }

        @Override
        public long size() {
            return size;
        }

        @Override
        public BitSet units() {
            return selected;
        }

        @Override
        public boolean read(int unit, byte[] into) {
            int value = values.getOrDefault(unit, 0);
            Arrays.fill(into, (byte) value);
            return value != 0;
        }

        @Override
        public void close() {}
    }

    void write(String name, int unit, int value) {
        Disk disk = disks.computeIfAbsent(name, Disk::new);
        disk.size = Math.max(disk.size, (unit + 1L) * DiskUnits.UNIT);
        disk.values.put(unit, value);
        disk.stamp = ++stamps;
        disk.written.put(unit, disk.stamp);
    }

    /** Starts a new process, which does not know what was written before. */
    void restart() {
        for (Disk disk : disks.values()) {
            disk.opened = ++stamps;
            disk.stamp = disk.opened;
        }
    }

    /** Writes, restarts, rolls back, or drops a disk. */
    void change(Random random) {
        String name = List.of("root", "data").get(random.nextInt(2));
        switch (random.nextInt(12)) {
            case 0 -> restart();
            case 1 -> disks.remove(name);
            case 2 -> disks.put(name, new Disk(name));
            default -> write(name, UNITS[random.nextInt(UNITS.length)], random.nextInt(4));
        }
    }

    Checkpoint describe(long epoch) {
        List<Checkpoint.Part> parts =
                disks.values().stream()
                        .map(disk -> new Checkpoint.Part(disk.target, disk.size, "" + disk.stamp))
                        .toList();
        VmMetadata metadata =
                new VmMetadata(Instant.EPOCH, Path.of("/"), Restart.NO, true, Map.of());
        return new Checkpoint(
                "vm",
                epoch,
                ++sequence,
                Instant.EPOCH,
                metadata,
                "{}",
                false,
                Map.of(),
                parts,
                null,
                null);
    }

    /** Sends a checkpoint as a daemon does. */
    void send(CheckpointCopy copy, long epoch) throws IOException {
        Checkpoint parent = copy.checkpoint();
        Checkpoint next = describe(epoch);
        List<DeltaSender.Source> sources = new ArrayList<>();
        for (Disk disk : disks.values()) {
            Checkpoint.Part old = parent == null ? null : parent.part(disk.target);
            long since = old == null ? 0 : Long.parseLong(old.stamp());
            disk.selected = new BitSet();
            disk.written.forEach(
                    (unit, stamp) -> disk.selected.set(unit, since < disk.opened || stamp > since));
            sources.add(
                    new DeltaSender.Source(
                            next.parts().get(sources.size()), disk, since >= disk.opened));
        }
        sentUnits = send(next, sources, copy, epoch);
    }

    static int send(
            Checkpoint next, List<DeltaSender.Source> sources, CheckpointCopy copy, long epoch)
            throws IOException {
        Checkpoint parent = copy.checkpoint();
        long last = parent == null ? 0 : parent.sequence();
        AtomicInteger units = new AtomicInteger();
        try (CopyUpdate update =
                copy.begin(next, parent == null ? null : Long.valueOf(last), epoch)) {
            TreeSink sink =
                    message -> {
                        units.addAndGet(message.length / DiskUnits.UNIT);
                        update.receive(message);
                    };
            new DeltaSender((key, from) -> copy.hashes(last, key, from), sink)
                    .send(sources, parent);
            update.commit(() -> {}, () -> {});
        }
        return units.get();
    }

    /** Returns what {@link #stored} must return once the present state has been sent. */
    Map<String, String> expected() {
        Map<String, String> all = new TreeMap<>();
        disks.forEach((name, disk) -> {
            Map<Integer, Integer> values = new TreeMap<>(disk.values);
            values.values().removeIf(value -> value == 0 && disk.target.backing() == null);
            all.put(name, disk.size + " " + values);
        });
        return all;
    }

    /** Reads a whole copy. */
    static Map<String, String> stored(CheckpointCopy copy) throws IOException {
        Map<String, String> all = new TreeMap<>();
        Checkpoint checkpoint = copy.checkpoint();
        assertThat(copy.damage()).isNull();
        if (checkpoint == null) {
            return all;
        }
        byte[] buffer = new byte[DiskUnits.UNIT];
        for (Checkpoint.Part part : checkpoint.parts()) {
            DiskUnits units = copy.read(checkpoint.sequence(), part);
            Map<Integer, Integer> values = new TreeMap<>();
            for (int unit : units.units().stream().toArray()) {
                values.put(unit, units.read(unit, buffer) ? (int) buffer[buffer.length - 1] : 0);
            }
            all.put(part.target().name(), part.size() + " " + values);
        }
        return all;
    }
}
