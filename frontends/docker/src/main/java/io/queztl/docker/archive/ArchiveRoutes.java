package io.queztl.docker.archive;

import io.queztl.api.request.GuestOutput;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ShellText;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.MountPoint;
import io.queztl.docker.container.ReadyLabel;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StageConfig;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.DiskChanges;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.tree.FileNode;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.boot.AnyCompression;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Copies files into and out of containers as tar archives: {@code cp}, {@code export}, {@code diff}
 * and {@code commit}.
 */
public final class ArchiveRoutes {
    private static final String PATH_STAT = "X-Docker-Container-Path-Stat: ";

    /**
     * The agent adds the files' capabilities, unless it is of a version that does not name them.
     * The image's shell may lack {@code pipefail}.
     */
    private static final String PACK =
            """
            cd %s || exit
            set -- tar -c -f - -- %s
            grep -qs security.capability /dev/.queztl/agent || exec "$@"
            { "$@" || kill $$; } | /dev/.queztl/agent -x
            """;

    /** The agent cannot read the headers from a pipe. */
    private static final String SET_ATTRIBUTES =
            "f=/dev/.queztl/attributes.$$; cat >$f && /dev/.queztl/agent -a %s 0 <$f; s=$?; rm -f $f; exit $s";

    private final Containers containers;

    private ArchiveRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        ArchiveRoutes all = new ArchiveRoutes(containers);
        routes.add("HEAD", "/containers/{id}/archive", all::look);
        routes.add("GET", "/containers/{id}/archive", all::get);
        routes.add("PUT", "/containers/{id}/archive", all::put);
        routes.add("GET", "/containers/{id}/export", all::export);
        routes.add("GET", "/containers/{id}/changes", all::changes);
        routes.add("POST", "/commit", all::commit);
    }

    private static String path(HttpExchange exchange) throws DockerException {
        String path = exchange.query("path");
        if (path.isEmpty() || path.indexOf('\0') >= 0) {
            throw new DockerException(
                    DockerException.BAD_REQUEST, "'path' must name a file or folder.");
        }
        return path.startsWith("/") ? path : "/" + path;
    }

    /** The encoded status of a file, which Docker's clients request before they copy. */
    private String stat(Container container, String path) throws DockerException, IOException {
        if (!container.vm().running()) {
            FileNode copied = new PendingArchives(container.vm()).find(path);
            String stored =
                    copied == null || copied.kind() == FileNode.Kind.DIRECTORY
                            ? storedStat(container, path)
                            : null;
            if (stored != null) {
                return stored;
            }
            if (copied != null) {
                return stat(path, copied);
            }
            // The first start creates the mount points that the image lacks.
            String folder = MountPoint.clean(path) + "/";
            if (container.mounts().stream()
                    .anyMatch(each -> (each.target() + "/").startsWith(folder))) {
                return stat(path, new FileNode(FileNode.Kind.DIRECTORY, 0755));
            }
            throw missing(container, path);
        }
        String quoted = ShellText.quoted(path);
        GuestOutput printed = new GuestOutput();
        int status =
                containers.runScript(
                        container,
                        "stat -c '%%f %%s %%Y' %s && readlink -f %s".formatted(quoted, quoted),
                        null,
                        printed);
        String[] lines = printed.toString(StandardCharsets.UTF_8).split("\n", 2);
        String[] words = lines[0].split(" ");
        if (status != 0 || words.length != 3) {
            throw missing(container, path);
        }
        int mode = Integer.parseInt(words[0], 16);
        return stat(
                path,
                mode,
                Long.parseLong(words[1]),
                Long.parseLong(words[2]),
                (mode & 0170000) == 0120000 ? lines[1].strip() : "");
    }

    /**
     * The status of a file on a stopped container's disk or in its mounts; null if there is none.
     */
    private @Nullable String storedStat(Container container, String path)
            throws DockerException, IOException {
        MountedFiles mounted = new MountedFiles(container, containers.volumes().service());
        if (mounted.covers(path)) {
            MountedFiles.Status file = mounted.status(path);
            return file == null
                    ? null
                    : stat(path, file.mode(), file.size(), file.seconds(), file.target());
        }
        try (DiskFolder disk = DiskFolder.open(RootDisk.existing(container.vm().folder()))) {
            FileNode file = disk.find(path);
            return file == null ? null : stat(path, file);
        }
    }

    private static String stat(String path, FileNode file) {
        return stat(
                path,
                type(file.kind()) | file.permissions(),
                file.size(),
                file.seconds(),
                file.target());
    }

    private static DockerException missing(Container container, String path) {
        return new DockerException(
                DockerException.NOT_FOUND,
                "Could not find the file %s in container %s".formatted(path, container.id()));
    }

    private static int type(FileNode.Kind kind) {
        return switch (kind) {
            case DIRECTORY -> 0040000;
            case SYMBOLIC_LINK -> 0120000;
            case FIFO -> 0010000;
            case SOCKET -> 0140000;
            case CHARACTER_DEVICE -> 0020000;
            case BLOCK_DEVICE -> 0060000;
            case FILE -> 0100000;
        };
    }

    private static String stat(String path, int mode, long size, long seconds, String target) {
        Map<String, Object> members = new LinkedHashMap<>();
        String bare = path.replaceFirst("(.)/+$", "$1");
        members.put("name", bare.equals("/") ? "/" : bare.substring(bare.lastIndexOf('/') + 1));
        members.put("size", size);
        members.put("mode", mode(mode));
        members.put("mtime", Instant.ofEpochSecond(seconds).toString());
        members.put("linkTarget", target);
        return Base64.getEncoder()
                .encodeToString(Json.write(members).getBytes(StandardCharsets.UTF_8));
    }

    /** Converts a Linux file mode to Go's ({@code io/fs}, FileMode). */
    private static long mode(int mode) {
        long kind =
                switch (mode & 0170000) {
                    case 0040000 -> 1L << 31;
                    case 0120000 -> 1L << 27;
                    case 0010000 -> 1L << 25;
                    case 0140000 -> 1L << 24;
                    case 0020000 -> 1L << 26 | 1L << 21;
                    case 0060000 -> 1L << 26;
                    default -> 0;
                };
        return kind
                | mode & 0777
                | ((mode & 04000) != 0 ? 1L << 23 : 0)
                | ((mode & 02000) != 0 ? 1L << 22 : 0)
                | ((mode & 01000) != 0 ? 1L << 20 : 0);
    }

    private void look(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        exchange.empty(200, PATH_STAT + stat(container, path(exchange)));
    }

    private void get(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        String path = path(exchange);
        String stat = stat(container, path);
        containers.audit().done("vm.cp", container.vm().title() + " from " + path);
        String bare = path.replaceFirst("(.)/+$", "$1");
        int slash = bare.lastIndexOf('/');
        String name = bare.substring(slash + 1);
        if (!container.vm().running()) {
            PendingArchives pending = new PendingArchives(container.vm());
            boolean replaced =
                    pending.find(bare) instanceof FileNode file
                            && file.kind() != FileNode.Kind.DIRECTORY;
            try (DiskFolder disk = DiskFolder.open(RootDisk.existing(container.vm().folder()))) {
                TarArchiveOutputStream tar =
                        DiskFolder.archive(exchange.stream("application/x-tar", PATH_STAT + stat));
                MountedFiles mounted = new MountedFiles(container, containers.volumes().service());
                if (!replaced && !mounted.covers(bare)) {
                    disk.copy(bare, name.isEmpty() ? "." : name, tar, entry -> {});
                }
                if (!replaced) {
                    mounted.copy(bare, name.isEmpty() ? "." : name, tar);
                }
                pending.copy(bare, name.isEmpty() ? "." : name, tar);
                tar.close(); // only after a success: a client stops reading at the archive's end
            }
            return;
        }
        OutputStream out = exchange.stream("application/x-tar", PATH_STAT + stat);
        int status =
                containers.runScript(
                        container,
                        PACK.formatted(
                                ShellText.quoted(slash <= 0 ? "/" : bare.substring(0, slash)),
                                ShellText.quoted(name.isEmpty() ? "." : name)),
                        null,
                        out);
        if (status != 0) {
            throw new IOException("the guest's tar failed");
        }
    }

    /** Sends all files of a container. */
    private void export(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        try (ContainerDisk at = ContainerDisk.of(containers, container);
                DiskFolder disk = at.open()) {
            TarArchiveOutputStream tar =
                    DiskFolder.archive(exchange.stream("application/octet-stream"));
            disk.copy("/", "", tar, entry -> {});
            tar.close(); // only after a success, as above
        }
    }

    /** A fork or a restored VM has no link to its image's disk, so it needs the image store. */
    private DiskConfig imageDisk(Container container) throws DockerException, IOException {
        Path folder = container.vm().folder();
        DiskConfig own = RootDisk.first(folder);
        if (Files.exists(Path.of(own.location()))) {
            return own;
        }
        String id = StoredImages.idOf(folder);
        StoredImages.Stored image = id.isEmpty() ? null : containers.images().find(id);
        if (image == null) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "cannot compare '%s' with its image: %s is not in the image store; pull it first."
                            .formatted(container.vm().title(), container.image()));
        }
        return image.image().diskConfig();
    }

    /** Lists the files that differ from the image's. */
    private void changes(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        List<DiskChanges.Change> changes;
        try (ContainerDisk at = ContainerDisk.of(containers, container);
                DiskFolder now = at.open();
                DiskFolder first = DiskFolder.open(imageDisk(container))) {
            changes = DiskChanges.between(first, now);
        }
        List<Object> answer = new ArrayList<>();
        List<String> inEtc =
                changes.stream()
                        .map(DiskChanges.Change::path)
                        .filter(path -> path.startsWith("/etc/"))
                        .toList();
        boolean engineAlone = !inEtc.isEmpty() && DiskChanges.OF_ENGINE.containsAll(inEtc);
        for (DiskChanges.Change each : changes) {
            if (!DiskChanges.OF_ENGINE.contains(each.path())
                    && !(engineAlone && each.path().equals("/etc"))) {
                answer.add(Map.of("Path", each.path(), "Kind", each.kind().ordinal()));
            }
        }
        exchange.json(200, answer.isEmpty() ? null : answer); // as Docker does
    }

    /** A container's configuration with what a request to commit it adds or replaces. */
    private static JsonObject committed(JsonObject config, JsonObject requested) {
        JsonObject all = JsonObject.of(config.members());
        for (String name : requested.members().keySet()) {
            if (!requested.isSet(name)) {
                continue;
            }
            switch (name) {
                case "Env" -> {
                    Map<String, String> variables = new LinkedHashMap<>();
                    for (JsonObject each : List.of(config, requested)) {
                        each.textOrTexts(name)
                                .forEach(text -> variables.put(text.split("=", 2)[0], text));
                    }
                    all.members().put(name, List.copyOf(variables.values()));
                }
                case "Labels", "ExposedPorts", "Volumes" -> {
                    JsonObject both = config.object(name);
                    both.members().putAll(requested.object(name).members());
                    all.members().put(name, both.members());
                }
                default -> all.members().put(name, requested.members().get(name));
            }
        }
        return all;
    }

    /** Creates an image from a container. */
    private void commit(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange.query("container"));
        StageConfig config =
                new StageConfig(committed(container.config(), new JsonObject(exchange.json())));
        config.change(exchange.query("changes"));
        Path folder = container.vm().folder();
        Map<String, @Nullable Object> document =
                config.document(
                        exchange.query("author"),
                        exchange.query("comment"),
                        StoredImages.documentOf(folder).objects("history"),
                        String.join(" ", container.config().textOrTexts("Cmd")));
        document.put("parent", StoredImages.idOf(folder));
        ImageStore.Image base = containers.images().baseOf(folder);
        String repository = exchange.query("repo");
        ImageStore.Image created;
        try (ContainerDisk disk = ContainerDisk.of(containers, container)) {
            created =
                    containers
                            .images()
                            .store()
                            .commit(
                                    disk.config(),
                                    base,
                                    Json.write(document).getBytes(StandardCharsets.UTF_8),
                                    repository.isEmpty()
                                            ? null
                                            : StoredImages.reference(
                                                    repository, exchange.query("tag")));
        }
        containers.report(container, "commit", Map.of());
        exchange.json(201, Map.of("Id", containers.images().get(created.reference()).id()));
    }

    /** Unpacks an archive into a container. */
    private void put(HttpExchange exchange) throws DockerException, IOException {
        Container container = containers.get(exchange);
        String path = path(exchange);
        try (InputStream tar = AnyCompression.open(exchange.body())) {
            if (!container.vm().running()) {
                putIntoStopped(container, path, tar);
            } else {
                String quoted = ShellText.quoted(path);
                AttributeHeaders scanned = new AttributeHeaders(tar);
                int status =
                        containers.runScript(
                                container,
                                "[ -d %s ] || exit 44; exec tar -x --numeric-owner -f - -C %s"
                                        .formatted(quoted, quoted),
                                InputSource.of(scanned),
                                OutputStream.nullOutputStream());
                if (status == 44) {
                    throw noFolder(container, path);
                }
                if (status != 0) {
                    if (mountAround(container, path) instanceof MountPoint mount
                            ? !mount.writable()
                            : container.host().flag("ReadonlyRootfs")) {
                        throw readOnly(path);
                    }
                    throw new DockerException(
                            DockerException.FAILED,
                            "cannot unpack the archive in the container: tar exited with status %d."
                                    .formatted(status));
                }
                setAttributes(container, path, scanned.collected());
            }
        }
        containers.audit().done("vm.cp", container.vm().title() + " to " + path);
        exchange.empty(200);
    }

    private void setAttributes(Container container, String path, byte[] headers)
            throws DockerException, IOException {
        if (headers.length > 0
                && containers.runScript(
                                container,
                                SET_ATTRIBUTES.formatted(ShellText.quoted(path)),
                                InputSource.of(new ByteArrayInputStream(headers)),
                                OutputStream.nullOutputStream())
                        != 0) {
            throw new DockerException(
                    DockerException.FAILED,
                    "cannot set the extended attributes of the files that were copied to %s."
                            .formatted(path));
        }
    }

    /**
     * Files for its own disk wait for its next start, which costs less than a VM for each archive.
     */
    private void putIntoStopped(Container container, String path, InputStream tar)
            throws DockerException, IOException {
        if (!mayBeFolder(container, path)) {
            throw noFolder(container, path);
        }
        MountPoint mount = mountAround(container, path);
        if (mount != null && !mount.writable()) {
            throw readOnly(path);
        }
        if (mount != null
                && isFolder(mount)
                && RootDisk.hasDisk(container.vm().folder())
                // A ready snapshot needs empty volumes, and includes the pending files.
                && !(mount.anonymous()
                        && container.runs() == 0
                        && container.labels().containsKey(ReadyLabel.NAME))
                // An earlier archive would overwrite this one.
                && new PendingArchives(container.vm()).find(path) == null) {
            UnpackingVm.intoMount(container, path, tar);
        } else {
            PendingFiles.add(container.vm(), path, tar);
        }
    }

    private boolean isFolder(MountPoint mount) {
        return containers.volumes().service().find(mount.source()) instanceof VolumeInfo volume
                ? volume.disk() == null
                : Files.isDirectory(Path.of(mount.source()));
    }

    /** Returns the innermost bind or volume that a path lies in. */
    private static @Nullable MountPoint mountAround(Container container, String path)
            throws DockerException, IOException {
        return container.mounts().stream()
                .filter(each -> (MountPoint.clean(path) + "/").startsWith(each.target() + "/"))
                .max(Comparator.comparingInt(each -> each.target().length()))
                .orElse(null);
    }

    private static DockerException readOnly(String path) {
        return new DockerException(
                DockerException.FORBIDDEN,
                "cannot copy to %s: its volume or the container's root is marked read-only."
                        .formatted(path));
    }

    /** Whether a stopped container has a folder, or gets it at its start. */
    private static boolean mayBeFolder(Container container, String path)
            throws DockerException, IOException {
        String folder = MountPoint.clean(path).replaceFirst("/?$", "/");
        List<String> made = new ArrayList<>(container.host().object("Tmpfs").names());
        container.mounts().forEach(point -> made.add(point.target()));
        if (folder.equals("/")
                || !RootDisk.hasDisk(container.vm().folder())
                || (MountPoint.clean(container.config().text("WorkingDir")) + "/")
                        .startsWith(folder)
                || made.stream()
                        .map(each -> each + "/")
                        .anyMatch(each -> each.startsWith(folder) || folder.startsWith(each))) {
            return true;
        }
        if (new PendingArchives(container.vm()).find(path) instanceof FileNode copied) {
            return copied.kind() != FileNode.Kind.FILE;
        }
        try (DiskFolder disk = DiskFolder.open(RootDisk.existing(container.vm().folder()))) {
            return disk.isFolder(path);
        }
    }

    /** Fails with status 404 if there is nothing at the path. */
    private DockerException noFolder(Container container, String path)
            throws DockerException, IOException {
        String _ = stat(container, path);
        return DockerException.invalid("extraction point is not a directory: " + path);
    }
}
