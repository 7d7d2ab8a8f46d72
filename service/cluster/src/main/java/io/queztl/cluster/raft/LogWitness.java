package io.queztl.cluster.raft;

import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;

/**
 * How far this member's Raft log has durably got, in a file beside it. The other members remember
 * what the heartbeats said of it, and the file names its own inode. Either shows that the log has
 * been restored from a backup, and may lack entries and votes that others rely on.
 */
final class LogWitness {
    private final Path file;
    private final boolean copied;
    private volatile long position;

    LogWitness(Path folder) {
        file = folder.resolve("mark");
        boolean foreign = false;
        try {
            String[] words = Files.readString(file).strip().split(" ", 2);
            position = Long.parseLong(words[0]);
            foreign = words.length < 2 || !words[1].equals(identity(file));
        } catch (IOException | NumberFormatException e) {
            if (!(e instanceof NoSuchFileException)) {
                Log.warn(
                        LogWitness.class,
                        "cannot read the mark of this voter's log",
                        e,
                        "a log that has gone back in time is noticed later; check the"
                                + " data folder's disk");
            } else {
                Log.debug(LogWitness.class, "reading the mark, which a new voter lacks", e);
            }
        }
        copied = foreign;
    }

    private static String identity(Path file) throws IOException {
        return Files.getAttribute(file, "unix:ino")
                + " "
                + Files.readAttributes(file, BasicFileAttributes.class).creationTime().toMillis();
    }

    long position() {
        return position;
    }

    /** Returns whether the daemon found another file than the one that was written. */
    boolean wasCopied() {
        return copied;
    }

    /** Durably replaces the mark; it never goes back. */
    void write(long reached) throws IOException {
        long next = Math.max(position, reached);
        Path part = file.resolveSibling("mark" + DurableFiles.PART);
        Files.deleteIfExists(part);
        Files.createFile(part);
        // Where a file system has no time of creation, that of the last change stands in for it.
        FileTime created = Files.readAttributes(part, BasicFileAttributes.class).creationTime();
        Files.writeString(part, next + " " + identity(part) + "\n");
        Files.setLastModifiedTime(part, created);
        DurableFiles.publishOver(part, file);
        position = next;
    }
}
