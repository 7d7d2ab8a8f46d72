package io.queztl.docker.image;

import io.queztl.api.request.Limit;
import io.queztl.api.request.RequestException;
import io.queztl.docker.http.DockerException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;

/** An archive of {@code docker save}, unpacked into numbered files: its names are never paths. */
final class SavedArchive {
    private static final int BLOCK = 512;
    private static final int MAX_LINKS = 8;

    /** Of one member, with its long name and pax records, which the tar reader holds in memory. */
    private static final int MAX_HEADER_BYTES = 4096;

    private final Map<String, Path> files = new HashMap<>();
    private final Map<String, String> links = new HashMap<>();

    private SavedArchive() {}

    /**
     * Unpacks the whole archive.
     *
     * @throws RequestException if it is not a tar archive, or exceeds a limit
     */
    static SavedArchive unpack(InputStream in, ArchiveFolder folder) throws IOException {
        SavedArchive archive = new SavedArchive();
        Metered metered = new Metered(in);
        try (TarArchiveInputStream tar = new TarArchiveInputStream(metered, BLOCK, "UTF-8")) {
            for (int count = 0; count <= Limit.ARCHIVE_MEMBERS.value(); count++) {
                metered.left = MAX_HEADER_BYTES;
                TarArchiveEntry entry = tar.getNextEntry();
                metered.left = Long.MAX_VALUE;
                if (entry == null) {
                    return archive;
                }
                archive.add(entry, tar, folder);
            }
        } catch (RequestException | FileSystemException e) {
            throw e;
        } catch (IOException | IllegalArgumentException e) {
            throw new RequestException(
                    400, "the archive cannot be unpacked: %s.".formatted(e.getMessage()));
        }
        throw new RequestException(
                413,
                "the archive has more than %d members.".formatted(Limit.ARCHIVE_MEMBERS.value()));
    }

    private void add(TarArchiveEntry entry, InputStream data, ArchiveFolder folder)
            throws IOException {
        String name = plain(entry.getName());
        files.remove(name);
        links.remove(name);
        if (entry.isLink()) {
            links.put(name, plain(entry.getLinkName()));
        } else if (entry.isSymbolicLink()) {
            Path target = Path.of("/", name).resolveSibling(entry.getLinkName()).normalize();
            links.put(name, target.toString().substring(1));
        } else if (!entry.isDirectory()) {
            files.put(name, folder.store(data));
        }
    }

    private static String plain(String name) {
        return name.startsWith("./") ? name.substring(2) : name;
    }

    boolean has(String name) {
        return files.containsKey(name) || links.containsKey(name);
    }

    /** The file of a member; layers that several images have may be links. */
    Path file(String name) throws DockerException {
        String requested = name;
        for (int i = 0; i < MAX_LINKS; i++) {
            requested = links.getOrDefault(requested, requested);
        }
        Path file = files.get(requested);
        if (file == null) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "the archive has no '%s'; expected an archive of 'docker save'"
                            .formatted(name));
        }
        return file;
    }

    /** The bytes of a manifest or a configuration. */
    byte[] document(String name) throws DockerException, IOException {
        Path file = file(name);
        if (Files.size(file) > Limit.ARCHIVE_DOCUMENT_BYTES.value()) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "'%s' in the archive has more than %d MiB"
                            .formatted(name, Limit.ARCHIVE_DOCUMENT_BYTES.value() >> 20));
        }
        return Files.readAllBytes(file);
    }

    /** Fails when more is read than is left. */
    private static final class Metered extends InputStream {
        private final InputStream in;
        private long left;

        Metered(InputStream in) {
            this.in = in;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] target, int start, int most) throws IOException {
            int n = in.read(target, start, most);
            left -= Math.max(n, 0);
            if (left < 0) {
                throw new IOException(
                        "a member's header has more than " + MAX_HEADER_BYTES + " bytes");
            }
            return n;
        }
    }
}
