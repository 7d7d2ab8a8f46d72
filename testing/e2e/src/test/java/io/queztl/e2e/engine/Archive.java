package io.queztl.e2e.engine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Writes and lists small tar archives. */
final class Archive {
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes);

    /** Adds a file; a name that ends with a slash is that of a folder. */
    Archive add(String name, int mode, int owner, byte[] content) {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setMode(mode);
        entry.setIds(owner, owner);
        entry.setSize(content.length);
        return add(entry, content);
    }

    Archive add(String name, int mode, int owner, String content) {
        return add(name, mode, owner, content.getBytes(UTF_8));
    }

    Archive link(String name, String target) {
        TarArchiveEntry entry = new TarArchiveEntry(name, TarConstants.LF_SYMLINK);
        entry.setLinkName(target);
        entry.setMode(0777);
        return add(entry, new byte[0]);
    }

    private Archive add(TarArchiveEntry entry, byte[] content) {
        // The same image has the same cached guests in each run.
        entry.setModTime(TimeUnit.DAYS.toMillis(20_000));
        entry.setUserName("");
        try {
            tar.putArchiveEntry(entry);
            tar.write(content);
            tar.closeArchiveEntry();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return this;
    }

    byte[] finish() {
        try {
            tar.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Records the entries of an archive whose names match, with their metadata and content. */
    static void list(InputStream archive, String names, boolean owners, Observation seen)
            throws IOException {
        Map<String, String> entries = new TreeMap<>();
        TarArchiveInputStream in = new TarArchiveInputStream(archive);
        for (TarArchiveEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
            // Podman leaves out the name of a mount point; only the volume's is copied.
            String name = entry.getName().replaceFirst("^\\./", "").replaceFirst("^/", "vol/");
            if (name.matches(names)) {
                // As in an unpacked archive, a later entry replaces an earlier one.
                entries.put(
                        name,
                        "%o %s %s%s"
                                .formatted(
                                        entry.getMode() & 07777,
                                        owners
                                                ? entry.getLongUserId()
                                                        + ":"
                                                        + entry.getLongGroupId()
                                                : "-",
                                        entry.getLinkName(),
                                        new String(in.readNBytes(100), UTF_8).strip()));
            }
        }
        entries.forEach((name, description) -> seen.put("entry " + name, description));
    }
}
