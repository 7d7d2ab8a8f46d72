package io.queztl.guests.foreign;

import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarFile;
import org.jspecify.annotations.Nullable;

/** Where the files of a description are: in one folder, or in an OVA. No name leads elsewhere. */
final class SourceFiles implements AutoCloseable {
    private static final int MAX_TEXT = 1 << 20;
    private static final Pattern SUM =
            Pattern.compile("SHA(1|256|512) ?\\((.+)\\) ?= ?(\\p{XDigit}+)");

    private final Path folder;
    private final boolean followsLinks;
    private final @Nullable TarFile archive;

    /** The lines of the manifest, by the names of their files. */
    private final Map<String, Matcher> sums = new HashMap<>();

    private SourceFiles(Path folder, boolean followsLinks, @Nullable TarFile archive) {
        this.folder = folder;
        this.followsLinks = followsLinks;
        this.archive = archive;
    }

    /**
     * @param chosen whether the user has named the folder, which may then have links and devices
     */
    static SourceFiles ofFolder(Path folder, boolean chosen) {
        return new SourceFiles(folder, chosen, null);
    }

    static SourceFiles ofArchive(Path ova) throws IOException {
        try {
            return new SourceFiles(ova, false, new TarFile(ova));
        } catch (IOException e) {
            throw new IOException(
                    "it is not a complete tar archive (%s)"
                            .formatted(ForeignVm.shown(Reasons.of(e))),
                    e);
        }
    }

    /** Returns the name of an archive's descriptor. */
    String descriptor() throws IOException {
        return members()
                .map(TarArchiveEntry::getName)
                .filter(name -> name.endsWith(".ovf"))
                .findFirst()
                .orElseThrow(() -> new IOException("it has no OVF descriptor"));
    }

    /** Reads a descriptor, and from now on checks files against the manifest beside it. */
    byte[] readChecked(String descriptor) throws IOException {
        String manifest = descriptor.replaceFirst("\\.ovf$", ".mf");
        if (has(manifest)) {
            for (String line :
                    new String(text(open(manifest)), StandardCharsets.UTF_8).lines().toList()) {
                Matcher sum = SUM.matcher(line.strip());
                if (sum.matches()) {
                    sums.put(sum.group(2), sum);
                }
            }
        }
        check(descriptor);
        return text(open(descriptor));
    }

    /** Reads a description, and closes it. */
    static byte[] text(InputStream stream) throws IOException {
        try (stream) {
            byte[] bytes = stream.readNBytes(MAX_TEXT + 1);
            if (bytes.length > MAX_TEXT) {
                throw new IOException(
                        "it has more than 1 MiB, which is too much for a description");
            }
            return bytes;
        }
    }

    /** A sparse member could claim any size. */
    private Stream<TarArchiveEntry> members() {
        return archive == null
                ? Stream.empty()
                : archive.getEntries().stream()
                        .filter(each ->
                                each.isFile()
                                        && !each.isLink()
                                        && !each.isSymbolicLink()
                                        && !each.isSparse());
    }

    private @Nullable TarArchiveEntry member(String name) {
        return members()
                .filter(each -> each.getName().equals(name) || each.getName().equals("./" + name))
                .findFirst()
                .orElse(null);
    }

    boolean has(String name) {
        return archive != null
                ? member(name) != null
                : followsLinks
                        ? Files.exists(folder.resolve(name))
                        : Files.isRegularFile(folder.resolve(name), LinkOption.NOFOLLOW_LINKS);
    }

    /** Refuses a file that is missing. */
    void require(String name) throws IOException {
        if (!has(name)) {
            throw new IOException(
                    archive != null
                            ? "it lacks its file '%s'".formatted(ForeignVm.shown(name))
                            : "its file '%s' is not in %s; name its folder with --disks"
                                    .formatted(ForeignVm.shown(name), folder));
        }
    }

    private InputStream open(String name) throws IOException {
        require(name);
        return archive != null
                ? archive.getInputStream(member(name))
                : Files.newInputStream(folder.resolve(name));
    }

    private void check(String name) throws IOException {
        if (sums.get(name.replaceFirst("^\\./", "")) instanceof Matcher sum) {
            try (DigestInputStream in =
                    new DigestInputStream(
                            open(name), MessageDigest.getInstance("SHA-" + sum.group(1)))) {
                in.transferTo(OutputStream.nullOutputStream());
                if (!HexFormat.of()
                        .formatHex(in.getMessageDigest().digest())
                        .equalsIgnoreCase(sum.group(3))) {
                    throw new IOException(
                            "'%s' does not match the checksum in the manifest; copy it again"
                                    .formatted(ForeignVm.shown(name)));
                }
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    /** Returns a checked file: the original, or else a copy at {@code scratch}. */
    Path file(String name, Path scratch) throws IOException {
        check(name);
        boolean compressed = name.endsWith(".gz");
        if (archive == null && !compressed) {
            require(name);
            return folder.resolve(name);
        }
        try (InputStream in = open(name);
                InputStream plain = compressed ? new GZIPInputStream(in, 1 << 16) : in) {
            Files.copy(plain, scratch);
        }
        return scratch;
    }

    @Override
    public void close() throws IOException {
        if (archive != null) {
            archive.close();
        }
    }
}
