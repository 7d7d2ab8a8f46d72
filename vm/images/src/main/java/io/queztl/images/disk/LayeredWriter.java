package io.queztl.images.disk;

import static io.queztl.images.disk.LayeredMap.BLOCK;

import io.queztl.images.disk.LayeredMap.Part;
import io.queztl.images.disk.LayeredMap.Run;
import io.queztl.linux.SparseCopy;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Writes a {@link LayeredImage}. Each block is given once, in any order. A block that a similar
 * disk has at the same place is not stored again: the file that holds it becomes a part.
 */
public final class LayeredWriter implements Closeable {
    /** A file of the similar disk becomes a part only for so many blocks. */
    private static final int MIN_SHARED_BLOCKS = 32;

    /** And only for one in so many of its blocks, since it may outlive its own disk. */
    private static final int MIN_SHARE = 4;

    private static final byte[] ZEROES = new byte[BLOCK];

    private final Path file;
    private final long size;
    private final @Nullable LayeredImage similar;
    private final MessageDigest sum = sha256();
    private final OutputStream out;
    private final List<Part> parts = new ArrayList<>();
    private final Map<String, Integer> numbers = new HashMap<>();
    private final List<Run> runs = new ArrayList<>();

    /** The blocks that are equal in the similar disk, by its number of their file. */
    private final Map<Integer, List<Run>> equal = new TreeMap<>();

    private int ownBlocks = 1;

    /**
     * Creates the file.
     *
     * @param size of the disk, a multiple of 4096 bytes
     * @param similar any layered disk; it is ignored if it is null, damaged or gone
     */
    public LayeredWriter(Path file, long size, @Nullable Path similar) throws IOException {
        this.file = file;
        this.size = size;
        out =
                new BufferedOutputStream(
                        new DigestOutputStream(
                                Files.newOutputStream(file, StandardOpenOption.CREATE_NEW), sum),
                        1 << 18);
        out.write(ZEROES);
        this.similar = openIfWhole(similar);
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every Java has it", e);
        }
    }

    private static @Nullable LayeredImage openIfWhole(@Nullable Path disk) {
        try {
            return disk == null ? null : LayeredImage.open(disk, ImageOptions.READ_ONLY);
        } catch (IOException e) {
            return null;
        }
    }

    /** Writes blocks from a block's start on; the last one is filled up with zeroes. */
    public void write(long offset, ByteBuffer bytes) throws IOException {
        byte[] now = new byte[Math.ceilDiv(bytes.remaining(), BLOCK) * BLOCK];
        bytes.get(now, 0, bytes.remaining());
        byte[] other = new byte[now.length];
        if (similar != null && offset + now.length <= similar.size()) {
            similar.read(offset, MemorySegment.ofArray(other));
        }
        for (int at = 0; at < now.length; at += BLOCK) {
            int block = Math.toIntExact((offset + at) / BLOCK);
            if (Arrays.equals(now, at, at + BLOCK, ZEROES, 0, BLOCK)) {
                continue;
            }
            if (similar != null && Arrays.equals(now, at, at + BLOCK, other, at, at + BLOCK)) {
                Run run = similar.runOf(block);
                append(
                        equal.computeIfAbsent(run.part(), _ -> new ArrayList<>()),
                        new Run(block, 1, run.part(), run.from() + block - run.start()));
            } else {
                store(block, now, at);
            }
        }
    }

    private void store(int block, byte[] bytes, int at) throws IOException {
        out.write(bytes, at, BLOCK);
        append(runs, new Run(block, 1, 0, ownBlocks++));
    }

    /**
     * Makes blocks those of a part, which is {@linkplain LayeredImage#part beside the file}.
     *
     * @param offset on the disk, a multiple of 4096
     * @param from where they are in the part, likewise
     */
    public void refer(long offset, long bytes, String id, long from) throws IOException {
        append(
                runs,
                new Run(
                        Math.toIntExact(offset / BLOCK),
                        Math.toIntExact(Math.ceilDiv(bytes, BLOCK)),
                        number(id),
                        Math.toIntExact(from / BLOCK)));
    }

    private int number(String id) throws IOException {
        Integer number = numbers.get(id);
        if (number == null) {
            parts.add(new Part(id, Files.size(LayeredImage.part(file, id))));
            number = parts.size();
            numbers.put(id, number);
        }
        return number;
    }

    private static void append(List<Run> runs, Run run) {
        Run last = runs.isEmpty() ? null : runs.getLast();
        if (last != null
                && last.end() == run.start()
                && last.part() == run.part()
                && last.from() + last.count() == run.from()) {
            runs.set(
                    runs.size() - 1,
                    new Run(last.start(), last.count() + run.count(), last.part(), last.from()));
        } else {
            runs.add(run);
        }
    }

    /** Links the files that it shares, and writes the tables. Nothing is synced. */
    public void finish() throws IOException {
        if (similar != null) {
            for (Map.Entry<Integer, List<Run>> each : equal.entrySet()) {
                takeOver(similar, each.getKey(), each.getValue());
            }
        }
        runs.sort(Comparator.comparingInt(Run::start));
        List<Run> merged = new ArrayList<>();
        runs.forEach(run -> append(merged, run));
        ByteBuffer tables = LayeredMap.tables(parts, merged);
        out.write(tables.array());
        out.close();
        sum.update(ByteBuffer.allocate(Long.BYTES).putLong(0, size));
        long tablesAt = (long) ownBlocks * BLOCK;
        try (RandomAccessFile start = new RandomAccessFile(file.toFile(), "rw")) {
            start.write(
                    LayeredMap.header(size, sum.digest(), tablesAt, tables, parts.size()).array());
        }
    }

    private void takeOver(LayeredImage other, int index, List<Run> shared) throws IOException {
        Part part = other.describe(index);
        long blocks = shared.stream().mapToLong(Run::count).sum();
        if (blocks >= Math.max(MIN_SHARED_BLOCKS, part.length() / BLOCK / MIN_SHARE)
                && link(other.file(index), part.id())) {
            for (Run run : shared) {
                runs.add(new Run(run.start(), run.count(), number(part.id()), run.from()));
            }
            return;
        }
        byte[] bytes = new byte[BLOCK];
        for (Run run : shared) {
            for (int block = run.start(); block < run.end(); block++) {
                other.read((long) block * BLOCK, MemorySegment.ofArray(bytes));
                store(block, bytes, 0);
            }
        }
    }

    /** False if the file has been deleted or replaced since it was compared, or the id is taken. */
    private boolean link(ImageFile shared, String id) throws IOException {
        Path name = LayeredImage.part(file, id);
        if (Files.exists(name)) {
            return false;
        }
        try {
            SparseCopy.linkOrCopy(shared.path(), name);
        } catch (NoSuchFileException e) {
            return false;
        }
        if (shared.inPlace()) {
            return true;
        }
        Files.delete(name);
        return false;
    }

    @Override
    public void close() throws IOException {
        try (similar) {
            out.close();
        }
    }
}
