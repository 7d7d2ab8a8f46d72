package io.queztl.images.tar;

import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.attribute.FileTime;
import java.util.concurrent.TimeUnit;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Writes an archive that a {@link TarExtractor} accepts. Names have one character per byte. */
public final class TarWriter {
    private final TarArchiveOutputStream tar;

    /** Writes the bytes of a regular file. */
    @FunctionalInterface
    public interface Data {
        /** Writes all of them. */
        void copy(OutputStream out) throws IOException;
    }

    /** Begins an archive. */
    public TarWriter(OutputStream out) {
        tar = new TarArchiveOutputStream(out, "ISO-8859-1");
        tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_STAR);
        tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_GNU);
    }

    /** Adds a file, folder or symbolic link; returns false for anything else, which is left out. */
    public boolean add(String name, FileNode file, Data data) throws IOException {
        TarArchiveEntry entry =
                switch (file.kind()) {
                    case FILE -> new TarArchiveEntry(name, TarConstants.LF_NORMAL);
                    case DIRECTORY -> new TarArchiveEntry(name + "/", TarConstants.LF_DIR);
                    case SYMBOLIC_LINK -> new TarArchiveEntry(name, TarConstants.LF_SYMLINK);
                    case CHARACTER_DEVICE, BLOCK_DEVICE, FIFO, SOCKET -> null;
                };
        if (entry == null) {
            return false;
        }
        entry.setMode(file.permissions());
        entry.setUserId(Integer.toUnsignedLong(file.user()));
        entry.setGroupId(Integer.toUnsignedLong(file.group()));
        entry.setModTime(FileTime.from(file.seconds(), TimeUnit.SECONDS));
        entry.setLinkName(file.target());
        entry.setSize(file.size());
        tar.putArchiveEntry(entry);
        data.copy(tar);
        tar.closeArchiveEntry();
        return true;
    }

    /** Ends the archive, and leaves its stream open. */
    public void finish() throws IOException {
        tar.finish();
        tar.flush();
    }
}
