package io.queztl.docker.container;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.json.Json;
import io.queztl.base.process.InputSource;
import io.queztl.base.process.ShellText;
import io.queztl.docker.build.StageConfig;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.request.GuestOutput;
import io.queztl.guests.oci.DiskChanges;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.tree.FileNode;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.boot.AnyCompression;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** Files in and out of containers, as tar archives. */
public final class ArchiveRoutes {
    private static final String PATH_STAT = "X-Docker-Container-Path-Stat: ";

    /** Files that Docker has beside a container's disk. */
    private static final Set<String> OF_ENGINE =
            Set.of("/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/etc/mtab", "/.dockerenv");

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

    private int run(Container container, String script, @Nullable InputSource in, OutputStream out)
            throws IOException {
        try (ControlClient client = containers.vms().connect(container.id())) {
            Operations.ask(client, Operation.Exec.script(script));
            return new ExecClient(client.connection())
                    .run(in, out, OutputStream.nullOutputStream());
        }
    }

    private static String path(HttpExchange call) throws DockerException {
        String path = call.query("path");
        if (path.isEmpty() || path.indexOf('\0') >= 0) {
            throw new DockerException(DockerException.BAD, "'path' must name a file or folder.");
        }
        return path.startsWith("/") ? path : "/" + path;
    }

    /** What Docker's clients ask before they copy. */
    private String stat(Container container, String path) throws DockerException, IOException {
        if (!container.vm().running()) {
            MountedFiles mounted = new MountedFiles(container);
            if (mounted.covers(path)) {
                MountedFiles.Status file = mounted.status(path);
                if (file == null) {
                    throw missing(container, path);
                }
                return stat(path, file.mode(), file.size(), file.seconds(), file.target());
            }
            try (ContainerDisk at = ContainerDisk.of(containers, container);
                    DiskFolder disk = at.open()) {
                FileNode file = disk.find(path);
                if (file == null) {
                    throw missing(container, path);
                }
                return stat(
                        path,
                        type(file.kind()) | file.permissions(),
                        file.size(),
                        file.seconds(),
                        file.target());
            }
        }
        String quoted = ShellText.quoted(path);
        GuestOutput printed = new GuestOutput();
        int status =
                run(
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

    private static DockerException missing(Container container, String path) {
        return new DockerException(
                DockerException.MISSING,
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

    /** A mode of Linux as Go has it ({@code io/fs}, FileMode). */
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

    private void look(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        call.nothing(200, PATH_STAT + stat(container, path(call)));
    }

    private void get(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        String path = path(call);
        String stat = stat(container, path);
        String bare = path.replaceFirst("(.)/+$", "$1");
        int slash = bare.lastIndexOf('/');
        String name = bare.substring(slash + 1);
        if (!container.vm().running()) {
            try (ContainerDisk at = ContainerDisk.of(containers, container);
                    DiskFolder disk = at.open();
                    OutputStream out = call.stream("application/x-tar", PATH_STAT + stat);
                    TarArchiveOutputStream tar = DiskFolder.archive(out)) {
                MountedFiles mounted = new MountedFiles(container);
                if (!mounted.covers(bare)) {
                    disk.copy(bare, name.isEmpty() ? "." : name, tar, entry -> {});
                }
                mounted.copy(bare, name.isEmpty() ? "." : name, tar);
            }
            return;
        }
        try (OutputStream out = call.stream("application/x-tar", PATH_STAT + stat)) {
            int status =
                    run(
                            container,
                            "exec tar -c -f - -C %s -- %s"
                                    .formatted(
                                            ShellText.quoted(
                                                    slash <= 0 ? "/" : bare.substring(0, slash)),
                                            ShellText.quoted(name.isEmpty() ? "." : name)),
                            null,
                            out);
            if (status != 0) {
                throw new IOException("the guest's tar failed");
            }
        }
    }

    /** All files. */
    private void export(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        try (ContainerDisk at = ContainerDisk.of(containers, container);
                DiskFolder disk = at.open();
                OutputStream out = call.stream("application/octet-stream");
                TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            boolean _ = disk.copy("/", "", tar, entry -> {});
        }
    }

    /** In what its files differ from those of its image. */
    private void changes(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        List<DiskChanges.Change> changes;
        try (ContainerDisk at = ContainerDisk.of(containers, container);
                DiskFolder now = at.open();
                DiskFolder first = DiskFolder.open(RootDisk.first(container.vm().folder()))) {
            changes = DiskChanges.between(first, now);
        }
        List<Object> answer = new ArrayList<>();
        List<String> inEtc =
                changes.stream()
                        .map(DiskChanges.Change::path)
                        .filter(path -> path.startsWith("/etc/"))
                        .toList();
        boolean engineAlone = !inEtc.isEmpty() && OF_ENGINE.containsAll(inEtc);
        for (DiskChanges.Change each : changes) {
            if (!OF_ENGINE.contains(each.path()) && !(engineAlone && each.path().equals("/etc"))) {
                answer.add(Map.of("Path", each.path(), "Kind", each.kind().ordinal()));
            }
        }
        call.json(200, answer.isEmpty() ? null : answer); // as Docker does
    }

    /** A container's configuration with what a request to commit it adds or replaces. */
    private static Fields committed(Fields config, Fields wanted) throws DockerException {
        Fields all = Fields.of(config.members());
        for (String name : wanted.members().keySet()) {
            if (!wanted.says(name)) {
                continue;
            }
            switch (name) {
                case "Env" -> {
                    Map<String, String> variables = new LinkedHashMap<>();
                    for (Fields each : List.of(config, wanted)) {
                        each.texts(name)
                                .forEach(text -> variables.put(text.split("=", 2)[0], text));
                    }
                    all.members().put(name, List.copyOf(variables.values()));
                }
                case "Labels", "ExposedPorts", "Volumes" -> {
                    Fields both = config.object(name);
                    both.members().putAll(wanted.object(name).members());
                    all.members().put(name, both.members());
                }
                default -> all.members().put(name, wanted.members().get(name));
            }
        }
        return all;
    }

    /** An image of one. */
    private void commit(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call.query("container"));
        StageConfig config =
                new StageConfig(committed(container.config(), new Fields(call.json())));
        config.change(call.query("changes"));
        byte[] document =
                config.document(
                        call.query("author"), call.query("comment"), "sha256:" + container.id());
        String repository = call.query("repo");
        ImageStore.Image made;
        try (ContainerDisk disk = ContainerDisk.of(containers, container)) {
            made =
                    StoredImages.store()
                            .make(
                                    disk.config(),
                                    document,
                                    repository.isEmpty()
                                            ? null
                                            : StoredImages.reference(
                                                    repository, call.query("tag")));
        }
        call.json(201, Map.of("Id", containers.images().get(made.reference()).id()));
    }

    /** Into one that does not run: it is there before its program starts. */
    private void put(HttpExchange call) throws DockerException, IOException {
        Container container = containers.get(call);
        String path = path(call);
        try (InputStream tar = AnyCompression.open(call.body())) {
            if (!container.vm().running()) {
                PendingFiles.add(container.vm(), path, tar);
            } else {
                String quoted = ShellText.quoted(path);
                int status =
                        run(
                                container,
                                "[ -d %s ] || exit 44; exec tar -x --numeric-owner -f - -C %s"
                                        .formatted(quoted, quoted),
                                InputSource.of(tar),
                                OutputStream.nullOutputStream());
                if (status == 44) {
                    throw new DockerException(
                            DockerException.MISSING,
                            "Could not find the file %s in container %s"
                                    .formatted(path, container.id()));
                }
                if (status != 0) {
                    throw new DockerException(
                            DockerException.FAILED,
                            "the guest cannot unpack the files (status %d).".formatted(status));
                }
            }
        }
        call.nothing(200);
    }
}
