package io.queztl.store.backup;

import io.queztl.store.transfer.TreeMessage;
import io.queztl.store.transfer.TreeSender;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Stores a folder volume. Rounds of a {@link TreeSender} store the data of the files that have
 * changed since the last backup, and build a {@link FolderTree}; that is written in the end, as the
 * messages of a single round.
 */
public final class FolderCopy implements Closeable {
    /** The remainders of a chunk's number by 2: it has one block of a file, or other messages. */
    static final int DATA = 1, METADATA = 0;

    private static final int CHUNK_BYTES = 32 << 10;

    /**
     * On average so many messages end a chunk, and so many entries an index. Their content decides,
     * so a new file changes only the chunks and the index around it.
     */
    private static final int MESSAGES = 32, ENTRIES = 1024;

    private static final int FEWEST_ENTRIES = 64;

    private final TreeSender sender;
    private final PackWriter dataPacks;
    private final PackWriter indexPacks;
    private final Pulse pulse;
    private final Set<String> retired;
    private final FolderTree before;
    private final FolderTree tree;
    private final Map<String, Chunk> known = new HashMap<>();
    private final ByteBuffer pending = ByteBuffer.allocate(4 * CHUNK_BYTES);
    private final ByteBuffer entries = ByteBuffer.allocate(Chunk.PER_INDEX * Chunk.BYTES);
    private final List<Chunk> indexes = new ArrayList<>();
    private final Map<String, Long> packs = new TreeMap<>();

    /**
     * @param earlier the volume in the last backup
     * @param retired the packs that the new one must not use
     */
    FolderCopy(
            Path folder,
            Repository repository,
            Manifest.@Nullable Folder earlier,
            Set<String> retired,
            PackWriter dataPacks,
            PackWriter indexPacks)
            throws IOException {
        this.retired = retired;
        this.dataPacks = dataPacks;
        this.indexPacks = indexPacks;
        pulse = repository.pulse;
        for (Chunk index : earlier == null ? List.<Chunk>of() : earlier.data().indexes()) {
            known.put(index.hash(), index);
            repository.entries(index).values().forEach(chunk -> known.put(chunk.hash(), chunk));
        }
        known.values().removeIf(chunk -> retired.contains(chunk.pack()));
        tree = new FolderTree(repository);
        before =
                earlier != null && earlier.indexed()
                        ? FolderTree.read(repository, earlier.data())
                        : new FolderTree(repository);
        sender = new TreeSender(folder, this::reuse);
    }

    private boolean reuse(String path, long stamp) {
        if (!(before.find(path) instanceof FolderTree.Entry file)
                || file.creation.second() != stamp
                || file.data.stream().anyMatch(chunk -> retired.contains(chunk.pack()))) {
            return false;
        }
        file.data.forEach(tree::addData);
        return true;
    }

    /**
     * Stores what has changed since the last round.
     *
     * @param paused the guest is waiting, so nothing is synced or uploaded yet
     */
    public void round(boolean paused) throws IOException {
        sender.round(bytes -> {
            pulse.beat();
            TreeMessage message = TreeMessage.decode(bytes);
            if (message.kind() == TreeMessage.Kind.DATA) {
                tree.addData(store(pending.putInt(bytes.length).put(bytes), dataPacks));
            } else {
                tree.apply(message);
            }
            if (!paused) {
                dataPacks.publish();
            }
        });
    }

    /** Empties a buffer into a chunk. */
    private Chunk store(ByteBuffer buffer, PackWriter target) throws IOException {
        String hash = Chunk.hash(buffer.array(), buffer.position());
        Chunk chunk = known.get(hash);
        if (chunk == null) {
            chunk = target.append(0, buffer.array(), buffer.position(), hash);
            known.put(hash, chunk);
        }
        buffer.clear();
        return chunk;
    }

    /** Returns the folder as of the last round. */
    public ChunkStream finish() throws IOException {
        writeContent(tree.root);
        endMetadata();
        endIndex();
        return new ChunkStream(indexes, packs);
    }

    private void writeContent(FolderTree.Entry entry) throws IOException {
        pulse.beat();
        for (Chunk chunk : entry.data) {
            endMetadata();
            add(chunk, DATA);
        }
        for (FolderTree.Entry child : entry.children.values()) {
            child.creation.send(this::addMetadata);
            writeContent(child);
        }
        for (TreeMessage message : entry.status) {
            message.send(this::addMetadata);
        }
    }

    private void addMetadata(byte[] message) throws IOException {
        pending.putInt(message.length).put(message);
        if (pending.position() >= CHUNK_BYTES || Arrays.hashCode(message) % MESSAGES == 0) {
            endMetadata();
        }
    }

    private void endMetadata() throws IOException {
        if (pending.position() > 0) {
            add(store(pending, indexPacks), METADATA);
        }
    }

    private void add(Chunk chunk, int kind) throws IOException {
        int count = entries.position() / Chunk.BYTES;
        chunk.at(2 * count + kind).encode(entries);
        packs.merge(chunk.pack(), (long) chunk.length(), Long::sum);
        if (!entries.hasRemaining()
                || (count >= FEWEST_ENTRIES
                        && Integer.parseInt(chunk.hash(), 0, 4, 16) % ENTRIES == 0)) {
            endIndex();
        }
    }

    private void endIndex() throws IOException {
        if (entries.position() > 0) {
            Chunk index = store(entries, indexPacks).at(indexes.size());
            indexes.add(index);
            packs.merge(index.pack(), (long) index.length(), Long::sum);
        }
    }

    @Override
    public void close() {
        sender.close();
    }
}
