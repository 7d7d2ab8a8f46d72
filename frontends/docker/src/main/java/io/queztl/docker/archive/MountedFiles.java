package io.queztl.docker.archive;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.devices.share.LinkOwners;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.MountPoint;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.RootDisk;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.jspecify.annotations.Nullable;

/**
 * The files in the binds and volumes of a container that is not running, for {@code docker cp}.
 * Guests write there, so each folder is opened relative to its parent and no link is followed.
 */
final class MountedFiles {
    private static final int DEEPEST = 256;

    private final Container container;
    private final List<Mount> mounts = new ArrayList<>();

    /** The targets of disk volumes. */
    private final List<String> disks = new ArrayList<>();

    private record Mount(String target, Path source, String subpath, boolean volume) {}

    /**
     * The status of a file.
     *
     * @param mode type and permissions, as Linux has them
     * @param target of a symbolic link; else empty
     */
    record Status(int mode, long size, long seconds, String target) {}

    @FunctionalInterface
    private interface Visit<T> {
        T of(SecureDirectoryStream<Path> folder, Path file) throws IOException;
    }

    MountedFiles(Container container, VolumeService volumes) throws DockerException, IOException {
        this.container = container;
        for (MountPoint point : container.mounts()) {
            VolumeInfo volume = volumes.find(point.source());
            if (volume != null && volume.disk() != null) {
                disks.add(point.target());
                continue;
            }
            Path source = volume == null ? Path.of(point.source()) : volume.folder();
            // A volume is filled at the first start; until then its files are those on the disk.
            if (source.isAbsolute()
                    && Files.exists(source)
                    && !(point.filled() && container.vm().run() == null && isEmpty(source))) {
                mounts.add(
                        new Mount(
                                point.target(),
                                source.toRealPath(),
                                point.subpath(),
                                volume != null && !Files.isSymbolicLink(source)));
            }
        }
    }

    private static boolean isEmpty(Path folder) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            return !files.iterator().hasNext();
        }
    }

    /** The innermost mount that a path lies in. */
    private @Nullable Mount around(String path) {
        Mount found = null;
        for (Mount mount : mounts) {
            if ((MountPoint.clean(path) + "/").startsWith(mount.target + "/")
                    && (found == null || mount.target.length() > found.target.length())) {
                found = mount;
            }
        }
        return found;
    }

    /** Whether a path of the container lies in a mount, and so not on its disk. */
    boolean covers(String path) throws DockerException {
        if (disks.stream().anyMatch(disk -> MountPoint.clean(path).startsWith(disk + "/"))) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "cannot read %s, which is in a disk volume; start the container first."
                            .formatted(path));
        }
        return around(path) != null;
    }

    /** The status of a file in a mount; null if there is none. */
    @Nullable Status status(String path) throws IOException {
        return visit(path, MountedFiles::status);
    }

    /** Adds what the mounts have at and below a path to an archive, under a name. */
    void copy(String path, String name, TarArchiveOutputStream tar)
            throws DockerException, IOException {
        copyOne(path, name, tar);
        String below = MountPoint.clean(path).replaceFirst("/?$", "/");
        for (Mount mount : mounts) {
            if (mount.target.startsWith(below)) {
                copyOne(mount.target, name + "/" + mount.target.substring(below.length()), tar);
            }
        }
    }

    private void copyOne(String path, String name, TarArchiveOutputStream tar)
            throws DockerException, IOException {
        if (around(path) instanceof Mount mount) {
            try (GuestView view = new GuestView(mount.source, mount.volume, account())) {
                visit(
                        path,
                        (folder, file) -> copy(view, folder, file, DiskFolder.bytes(name), tar, 0));
            }
        }
    }

    /** The container's user, who owns the files that have no other owner. */
    private Account account() throws DockerException, IOException {
        String user = container.config().text("User");
        try {
            return Account.find(
                    user.isEmpty() ? "0:0" : user, RootDisk.existing(container.vm().folder()));
        } catch (CommandException e) {
            return new Account(0, 0, List.of(), "/"); // such a container cannot have run
        }
    }

    private <T> @Nullable T visit(String path, Visit<T> visit) throws IOException {
        Mount mount = around(path);
        if (mount == null) {
            return null;
        }
        String rest = MountPoint.clean(path).substring(mount.target.length());
        Path file = mount.source.resolve(MountPoint.clean(mount.subpath + rest).substring(1));
        Path start = mount.source.resolveSibling(".").normalize();
        try (DirectoryStream<Path> folder = Files.newDirectoryStream(start)) {
            return descend((SecureDirectoryStream<Path>) folder, start, file, visit);
        } catch (NoSuchFileException | NotDirectoryException e) {
            return null;
        }
    }

    private static <T> T descend(
            SecureDirectoryStream<Path> folder, Path at, Path file, Visit<T> visit)
            throws IOException {
        Path rest = at.relativize(file);
        if (rest.getNameCount() == 1) {
            return visit.of(folder, file);
        }
        if (rest.getNameCount() > DEEPEST || !attributes(folder, rest.getName(0)).isDirectory()) {
            throw new NotDirectoryException(at.resolve(rest.getName(0)).toString());
        }
        try (SecureDirectoryStream<Path> next =
                folder.newDirectoryStream(rest.getName(0), LinkOption.NOFOLLOW_LINKS)) {
            return descend(next, at.resolve(rest.getName(0)), file, visit);
        }
    }

    private static PosixFileAttributes attributes(SecureDirectoryStream<Path> folder, Path name)
            throws IOException {
        return folder.getFileAttributeView(
                        name, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                .readAttributes();
    }

    private static Status status(SecureDirectoryStream<Path> folder, Path file) throws IOException {
        PosixFileAttributes found = attributes(folder, file.getFileName());
        int mode =
                found.isDirectory()
                        ? 0040000
                        : found.isSymbolicLink()
                                ? 0120000
                                : found.isRegularFile() ? 0100000 : 0010000;
        for (PosixFilePermission permission : found.permissions()) {
            mode |= 0400 >> List.of(PosixFilePermission.values()).indexOf(permission);
        }
        return new Status(
                mode,
                found.size(),
                found.lastModifiedTime().toInstant().getEpochSecond(),
                found.isSymbolicLink() ? Files.readSymbolicLink(file).toString() : "");
    }

    /** Sockets and pipes are left out. */
    private static Status copy(
            GuestView view,
            SecureDirectoryStream<Path> folder,
            Path file,
            String name,
            TarArchiveOutputStream tar,
            int depth)
            throws IOException {
        if (depth > DEEPEST) {
            throw new IOException("%s lies more than %d folders deep".formatted(file, DEEPEST));
        }
        Status status = status(folder, file);
        switch (status.mode & 0170000) {
            case 0040000 -> {
                view.put(entry(name + "/", TarConstants.LF_DIR, status), file, tar);
                tar.closeArchiveEntry();
                try (SecureDirectoryStream<Path> inner =
                        folder.newDirectoryStream(file.getFileName(), LinkOption.NOFOLLOW_LINKS)) {
                    for (Path each : inner) {
                        if (each.endsWith(LinkOwners.FOLDER)) {
                            continue;
                        }
                        copy(
                                view,
                                inner,
                                each,
                                name + "/" + DiskFolder.bytes(each.getFileName().toString()),
                                tar,
                                depth + 1);
                    }
                }
            }
            case 0120000 -> {
                view.put(entry(name, TarConstants.LF_SYMLINK, status), file, tar);
                tar.closeArchiveEntry();
            }
            case 0100000 -> {
                try (InputStream in =
                        Channels.newInputStream(
                                folder.newByteChannel(
                                        file.getFileName(),
                                        Set.of(
                                                StandardOpenOption.READ,
                                                LinkOption.NOFOLLOW_LINKS)))) {
                    view.put(entry(name, TarConstants.LF_NORMAL, status), file, tar);
                    in.transferTo(tar);
                    tar.closeArchiveEntry();
                }
            }
            default -> {}
        }
        return status;
    }

    private static TarArchiveEntry entry(String name, byte type, Status status) {
        TarArchiveEntry entry = new TarArchiveEntry(name, type);
        entry.setMode(status.mode);
        entry.setModTime(status.seconds * 1000);
        entry.setLinkName(DiskFolder.bytes(status.target));
        entry.setSize(type == TarConstants.LF_NORMAL ? status.size : 0);
        return entry;
    }
}
