package io.queztl.docker.archive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.GuestAttributes;
import io.queztl.devices.share.Notes;
import io.queztl.devices.share.Share;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.TarAttributes;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** What a container sees of the files of a mount, and the host does not: owners and privileges. */
final class GuestView implements AutoCloseable {
    private static final String CAPABILITY = "security.capability";

    private final Path root;
    private final HostFolder folder;
    private final Share share;

    /**
     * @param source the real path of a folder or a file
     * @param volume whether it is a volume, which records the owner of its files
     * @param account the container's
     */
    GuestView(Path source, boolean volume, Account account) {
        root = Files.isDirectory(source) ? source : source.resolveSibling(".").normalize();
        folder = HostFolder.open(root.toString().getBytes(UTF_8));
        DefaultOwner owner =
                volume
                        ? DefaultOwner.ofVolume(folder, account.user(), account.group(), false)
                        : new DefaultOwner(account.user(), account.group(), false);
        share = new Share(folder, true, owner, false, _ -> {});
    }

    /** Completes the header of a file, and writes it. */
    void put(TarArchiveEntry entry, Path file, TarArchiveOutputStream tar) throws IOException {
        try (HostFolder.Entry found =
                folder.find(DiskFolder.bytes(root.relativize(file).toString()))) {
            FileStatus status = found.status();
            Notes.Note note = share.notes().of(found, status);
            entry.setUserId(Integer.toUnsignedLong(note.user()));
            entry.setGroupId(Integer.toUnsignedLong(note.group()));
            entry.setMode(entry.getMode() | note.modeOf(status) & 07000);
            if (GuestAttributes.get(share, found, CAPABILITY) instanceof String value) {
                TarAttributes.write(Map.of(CAPABILITY, value.getBytes(ISO_8859_1)), tar);
            }
        } catch (LinuxException e) {
            throw new IOException(
                    "cannot read the owner of %s: %s".formatted(file, e.getMessage()), e);
        }
        tar.putArchiveEntry(entry);
    }

    @Override
    public void close() {
        share.close();
        folder.close();
    }
}
