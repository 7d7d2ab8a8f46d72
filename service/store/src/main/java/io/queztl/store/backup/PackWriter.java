package io.queztl.store.backup;

import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Appends chunks to new packs. */
final class PackWriter implements Closeable {
    /** restic fetches whole packs, also for one file, and takes a second for each. */
    private static final int PACK_BYTES = 64 << 20;

    private static final SecureRandom RANDOM = new SecureRandom();

    /** The size of each pack that was begun. */
    final Map<String, Long> sizes = new HashMap<>();

    private final Storage storage;
    private final InstantSource clock;
    private final Deque<String> full = new ArrayDeque<>();
    private @Nullable OutputStream out;
    private String pack = "";
    private int offset;

    PackWriter(Repository repository) {
        storage = repository.storage;
        clock = repository.clock;
    }

    /** Returns when a pack was begun, which is the start of its id. */
    static Instant begun(String pack) {
        return Instant.ofEpochSecond(Long.parseLong(pack, 0, 8, 16));
    }

    Chunk append(int number, byte[] data, int length, String hash) throws IOException {
        if (out == null) {
            pack = "%08x%016x".formatted(clock.instant().getEpochSecond(), RANDOM.nextLong());
            offset = 0;
            out = Files.newOutputStream(storage.draft(pack + Repository.PACK));
        }
        out.write(data, 0, length);
        Chunk chunk = new Chunk(number, pack, offset, length, hash);
        offset += length;
        sizes.put(pack, (long) offset);
        if (offset >= PACK_BYTES) {
            close();
        }
        return chunk;
    }

    /** Publishes the packs that are full or closed, which may take long. */
    void publish() throws IOException {
        while (!full.isEmpty()) {
            storage.publish(full.remove() + Repository.PACK);
        }
    }

    /** Ends the current pack. */
    @Override
    public void close() throws IOException {
        if (out != null) {
            try (OutputStream _ = out) {
                out = null;
            }
            full.add(pack);
        }
    }
}
