package io.queztl.cluster.checkpoint;

import static java.util.Objects.requireNonNull;

import io.queztl.store.journal.Segments;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** Files that may be full, and that lose or garble what was not synced in a power cut. */
final class MemorySegments implements Segments {
    private final Map<Long, Content> files = new TreeMap<>();
    private final Map<Long, Content> deleted = new TreeMap<>();
    private final Random random;
    boolean full;

    private final class Content implements Output {
        byte[] bytes = {};
        int synced;

        @Override
        public void write(byte[] more) throws IOException {
            int length = full ? random.nextInt(more.length) : more.length;
            bytes = Arrays.copyOf(bytes, bytes.length + length);
            System.arraycopy(more, 0, bytes, bytes.length - length, length);
            requireRoom();
        }

        @Override
        public void sync() throws IOException {
            requireRoom();
            synced = bytes.length;
        }

        @Override
        public void close() {
            bytes = Arrays.copyOf(bytes, synced);
        }
    }

    MemorySegments(Random random) {
        this.random = random;
    }

    private void requireRoom() throws IOException {
        if (full) {
            throw new IOException("no space left on device");
        }
    }

    void cutPower() {
        deleted.values().removeIf(_ -> random.nextBoolean());
        files.putAll(deleted);
        deleted.clear();
        for (Content file : files.values()) {
            file.bytes =
                    Arrays.copyOf(file.bytes, random.nextInt(file.synced, file.bytes.length + 1));
            if (file.bytes.length > file.synced && random.nextBoolean()) {
                file.bytes[random.nextInt(file.synced, file.bytes.length)] ^= 0x40;
            }
        }
    }

    @Override
    public List<Long> recover() {
        files.values().forEach(file -> file.synced = file.bytes.length);
        return List.copyOf(files.keySet());
    }

    @Override
    public Output create(long number) throws IOException {
        requireRoom();
        deleted.clear();
        Content file = new Content();
        files.put(number, file);
        return file;
    }

    @Override
    public InputStream read(long number) {
        return new ByteArrayInputStream(requireNonNull(files.get(number)).bytes);
    }

    @Override
    public void delete(long number) {
        deleted.put(number, requireNonNull(files.remove(number)));
    }
}
