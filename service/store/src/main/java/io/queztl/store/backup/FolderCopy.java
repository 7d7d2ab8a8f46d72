package io.queztl.store.backup;

import io.queztl.store.transfer.TreeSender;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/**
 * Stores a folder volume as the messages of a {@link TreeSender}, in rounds. Their content decides
 * where a chunk ends, so a new file changes only the chunks around it.
 */
public final class FolderCopy implements Closeable {
    private static final int CHUNK_BYTES = 32 << 10;

    /** One in so many small messages ends a chunk. */
    private static final int MESSAGES = 32;

    private final TreeSender sender;
    private final StreamWriter stream;
    private final PackWriter packs;
    private final Pulse pulse;
    private final Map<String, Chunk> known = new HashMap<>();
    private final ByteBuffer pending = ByteBuffer.allocate(4 * CHUNK_BYTES);
    private int number;

    FolderCopy(
            Path folder,
            Repository repository,
            ChunkStream earlier,
            StreamWriter stream,
            PackWriter packs)
            throws IOException {
        this.stream = stream;
        this.packs = packs;
        pulse = repository.pulse;
        for (Chunk index : earlier.indexes()) {
            repository.entries(index).values().forEach(chunk -> known.put(chunk.hash(), chunk));
        }
        sender = new TreeSender(folder);
    }

    /**
     * Stores what has changed since the last round.
     *
     * @param paused the guest is waiting, so nothing is synced or uploaded yet
     */
    public void round(boolean paused) throws IOException {
        sender.round(message -> {
            pulse.beat();
            pending.putInt(message.length).put(message);
            if (pending.position() >= CHUNK_BYTES || Arrays.hashCode(message) % MESSAGES == 0) {
                endChunk();
            }
            if (!paused) {
                packs.publish();
            }
        });
        endChunk();
    }

    private void endChunk() throws IOException {
        if (pending.position() > 0) {
            String hash = Chunk.hash(pending.array(), pending.position());
            stream.add(number++, pending.array(), pending.position(), hash, known.get(hash));
            pending.clear();
        }
    }

    /** Returns all rounds. */
    public ChunkStream finish() throws IOException {
        return stream.finish();
    }

    @Override
    public void close() {
        sender.close();
    }
}
