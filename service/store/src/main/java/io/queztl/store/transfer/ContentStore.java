package io.queztl.store.transfer;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The unchanging files that this node has sent or received, by the SHA-256 of their content ({@code
 * docs/formats/transfer.md}). An entry is a hard link, so it takes no space while a VM or an image
 * has the file. Digests are cached by inode, size and modification time, so each file is hashed
 * once, and an entry that was modified through another link is noticed.
 */
public final class ContentStore {
    private static final String NEW = ".new-";
    private static final String DIGESTS = "digests";
    private static final Duration DIGEST_LIFE = Duration.ofDays(30);

    /** The unit of {@link FileStatus#blocks}. */
    static final int STAT_BLOCK = 512;

    private final Path root;

    private ContentStore(Path root) {
        this.root = root;
    }

    /** Returns the store of a Home. */
    public static ContentStore of(Home home) {
        return new ContentStore(DataFolder.of(home).resolve("content"));
    }

    /** Returns about how much disk space a regular file takes. */
    public static long allocatedBytes(Path file) throws IOException {
        return status(file).blocks() * STAT_BLOCK;
    }

    private static FileStatus status(Path file) throws IOException {
        try (HostFolder folder = HostFolder.ofFile(FileSender.bytes(file));
                HostFolder.Entry entry = folder.findOpenable()) {
            return entry.status();
        } catch (LinuxException e) {
            throw e.errno() == HostFolder.ENOENT
                    ? new NoSuchFileException(file.toString(), null, "no such file")
                    : new FileSystemException(file.toString(), null, e.getMessage());
        }
    }

    private static long modified(FileStatus status) {
        return TimeUnit.SECONDS.toNanos(status.modified()) + status.modifiedNanos();
    }

    /**
     * A runner writes the maps in its snapshots. So that a false one cannot spoil the digest of the
     * file's other names, each map has its own entry.
     */
    private Path digestFile(Path file, FileStatus s) throws IOException {
        int map = DataMap.fingerprint(file);
        String name = "%x-%x-%x-%x".formatted(s.device(), s.inode(), s.size(), modified(s));
        return root.resolve(DIGESTS).resolve(map == 0 ? name : "%s-%x".formatted(name, map));
    }

    /** Returns the digest in a {@link #digestFile}, and records its use. */
    private static @Nullable String cached(Path file) throws IOException {
        try {
            String digest = Files.readString(file);
            Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
            return Content.isDigest(digest) ? digest : null;
        } catch (NoSuchFileException e) {
            return null;
        }
    }

    /** Identifies a file, and reads it only if its digest is not cached. */
    public Content identify(Path file) throws IOException {
        FileStatus status = status(file);
        Path record = digestFile(file, status);
        String digest = cached(record);
        if (digest == null) {
            digest = hash(file, status.size());
            DataFolder.createPrivate(root.resolve(DIGESTS));
            DurableFiles.writeUnsynced(record, digest);
        }
        return new Content(digest, status.blocks() * STAT_BLOCK, modified(status));
    }

    private static String hash(Path path, long size) throws IOException {
        MessageDigest digest = Sha256.create();
        ByteBuffer number = ByteBuffer.allocate(Long.BYTES);
        digest.update(number.putLong(0, size).array());
        try (HostFile file = HostFile.open(path.toString(), true)) {
            FileBlocks.read(
                    file,
                    size,
                    (index, data) -> {
                        digest.update(number.putLong(0, index).array());
                        digest.update(data);
                    });
        } catch (LinuxException e) {
            throw new FileSystemException(path.toString(), null, e.getMessage());
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    /** Adds a file of this node, so that it need not be received later, if it can be linked. */
    public void offer(Path file, Content content) throws IOException {
        if (!has(content)) {
            try {
                Files.createLink(root.resolve(content.digest()), file);
                DataMap.copy(file, root.resolve(content.digest()));
            } catch (UnsupportedOperationException | FileSystemException e) {
                // Another file system, or another thread was faster.
            }
        }
    }

    /** Returns whether the store has the content, and postpones its collection. */
    public boolean has(Content content) throws IOException {
        Path file = root.resolve(content.digest());
        try {
            if (identify(file).digest().equals(content.digest())) {
                return true;
            }
            Files.delete(file);
            Files.deleteIfExists(DataMap.beside(file));
            return false;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /**
     * Keeps content from being collected, by a durable link elsewhere in the data folder. An entry
     * that is missing is restored from that link.
     *
     * @throws IOException if neither has the content
     */
    public void keep(Content content, Path link) throws IOException {
        Path entry = DataFolder.createPrivate(root).resolve(content.digest());
        offer(link, content);
        if (!has(content)) {
            throw new IOException(
                    "the file with the SHA-256 %.12s is missing or damaged"
                            .formatted(content.digest()));
        }
        if (!Files.exists(link) || !Files.isSameFile(link, entry)) {
            Path folder = DurableFiles.createFolders(Objects.requireNonNull(link.getParent()));
            Files.deleteIfExists(link);
            Files.createLink(link, entry);
            DataMap.copy(entry, link);
            DurableFiles.syncFolder(folder);
        }
    }

    /**
     * Creates a folder for {@link #add}; the caller deletes it with {@link
     * FileTrees#deleteQuietly}.
     */
    public Path workFolder() throws IOException {
        return WorkFolder.make(DataFolder.createPrivate(root), NEW);
    }

    /**
     * Verifies a received file in a {@link #workFolder}, and moves it into the store.
     *
     * @throws IOException if it has another digest
     */
    public void add(Path file, Content content) throws IOException {
        if (!identify(file).digest().equals(content.digest())) {
            throw new IOException("a file has changed on its way: its SHA-256 is wrong");
        }
        try {
            DurableFiles.publish(file, root.resolve(content.digest()));
            DataMap.copy(file, root.resolve(content.digest()));
        } catch (FileAlreadyExistsException e) {
            // Another migration has brought it.
        }
    }

    /** Creates a file with stored content and its modification time: a hard link if possible. */
    public void place(Content content, Path target) throws IOException {
        Path file = root.resolve(content.digest());
        Path folder = Files.createDirectories(Objects.requireNonNull(target.getParent()));
        if (modified(status(file)) == content.modifiedNanos()) {
            try {
                Files.createLink(target, file);
                DataMap.copy(file, target);
                return;
            } catch (UnsupportedOperationException | FileSystemException e) {
                // Another file system.
            }
        }
        DataMap written;
        try (TreeReceiver copy = TreeReceiver.ofContent(folder, _ -> true)) {
            FileSender.send(file, String.valueOf(target.getFileName()), copy::receive);
            written = copy.lastMap();
        }
        Files.setLastModifiedTime(
                target, FileTime.from(content.modifiedNanos(), TimeUnit.NANOSECONDS));
        written.store(target);
        DurableFiles.writeUnsynced(digestFile(target, status(target)), content.digest());
    }

    /** Deletes the entries that have no other link, and were last used before a time. */
    public void collect(Instant unusedSince) throws IOException {
        WorkFolder.clean(root, NEW);
        for (Path file : list(root)) {
            if (Content.isDigest(String.valueOf(file.getFileName()))) {
                FileStatus status = status(file);
                Path record = digestFile(file, status);
                if (status.links() == 1 && isOlder(record, unusedSince)) {
                    Files.deleteIfExists(record);
                    Files.deleteIfExists(DataMap.beside(file));
                    Files.deleteIfExists(file);
                } else if (status.links() > 1) {
                    cached(record); // the time without a user starts when the last link goes
                }
            }
        }
        for (Path file : list(root.resolve(DIGESTS))) {
            if (isOlder(file, Instant.now().minus(DIGEST_LIFE))) {
                Files.deleteIfExists(file);
            }
        }
    }

    private static boolean isOlder(Path file, Instant time) {
        return file.toFile().lastModified() < time.toEpochMilli();
    }

    private static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }
}
