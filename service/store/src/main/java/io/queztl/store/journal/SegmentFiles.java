package io.queztl.store.journal;

import io.queztl.linux.DurableFiles;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The real {@link Segments}. It uses no channels, which an interrupt would close. */
public final class SegmentFiles implements Segments {
    private static final String PREFIX = "journal-";
    private static final int BYTES_PER_SPACE_CHECK = 1 << 20;
    private static final int SMALL_SYNC_BYTES = 128 << 10;
    private static final byte[] ZEROS = new byte[1 << 20];

    private final Path folder;
    private final long reserve;

    /**
     * @param reserve how many bytes of the file system must stay free
     */
    public SegmentFiles(Path folder, long reserve) {
        this.folder = folder;
        this.reserve = reserve;
    }

    private Path file(long number) {
        return folder.resolve(PREFIX + number);
    }

    @Override
    public List<Long> recover() throws IOException {
        List<Long> numbers;
        try (Stream<Path> files = Files.list(folder)) {
            numbers =
                    files.map(file -> String.valueOf(file.getFileName()))
                            .filter(name -> name.matches(PREFIX + "[0-9]{1,18}"))
                            .map(name -> Long.valueOf(name.substring(PREFIX.length())))
                            .toList();
        }
        for (long number : numbers) {
            DurableFiles.sync(file(number));
        }
        DurableFiles.syncFolder(folder);
        return numbers;
    }

    /** The checkpoint that replaces the journal needs about as much room again. */
    private void requireRoom() throws IOException {
        long needed = reserve;
        for (File each :
                Objects.requireNonNullElse(
                        folder.toFile().listFiles((_, name) -> name.startsWith(PREFIX)),
                        new File[0])) {
            needed += each.length();
        }
        if (folder.toFile().getUsableSpace() < needed) {
            throw new IOException(
                    "less than %d MiB are free in %s; free some disk space"
                            .formatted(needed >> 20, folder));
        }
    }

    @Override
    public Output create(long number) throws IOException {
        requireRoom();
        DurableFiles.create(file(number), new byte[0]);
        try {
            return new FileOutput(HostFile.open(file(number).toString(), false));
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public InputStream read(long number) throws IOException {
        return new FileInputStream(file(number).toFile());
    }

    @Override
    public void delete(long number) throws IOException {
        Files.deleteIfExists(file(number));
    }

    /** Runs calls of a {@link HostFile}. */
    private static void checked(Runnable calls) throws IOException {
        try {
            calls.run();
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private final class FileOutput implements Output {
        private final HostFile file;
        private long length;
        private long synced;
        private long checked;

        /** The end of the zeros that follow the changes. */
        private long prepared;

        FileOutput(HostFile file) {
            this.file = file;
        }

        @Override
        public void write(byte[] bytes) throws IOException {
            if (length - checked >= BYTES_PER_SPACE_CHECK) {
                requireRoom();
                checked = length;
            }
            checked(() -> writeAt(length, bytes));
            length += bytes.length;
        }

        private void writeAt(long position, byte[] bytes) {
            MemorySegment source = MemorySegment.ofArray(bytes);
            for (long done = 0; done < bytes.length; ) {
                done += file.writeCopy(position + done, source.asSlice(done));
            }
        }

        /**
         * Small syncs get zeros to overwrite. The file system then has no new size to commit, which
         * halves their time.
         */
        @Override
        public void sync() throws IOException {
            checked(() -> {
                if (length - synced < SMALL_SYNC_BYTES && prepared < length) {
                    writeAt(length, ZEROS);
                    prepared = length + ZEROS.length;
                }
                file.sync();
            });
            synced = length;
        }

        /** After a failed sync, the cache has bytes that a second one would not write. */
        @Override
        public void close() throws IOException {
            try (file) {
                checked(() -> file.setLength(synced));
            }
        }
    }
}
