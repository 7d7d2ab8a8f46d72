package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The newest QEMU and gVisor that Debian 12 has, unpacked from its backports.
 *
 * @param root the folder with their files and libraries
 */
record Peers(Path root) {
    private static final DebianTree PACKAGES =
            new DebianTree(
                    "debian-peers-1",
                    List.of("qemu-system-x86", "runsc"),
                    DebianTree.Origin.BACKPORTS);

    /** Finds them in the cache, or fetches them. */
    static Peers obtain(CacheFolder cache, Consumer<String> progress)
            throws IOException, InterruptedException {
        return new Peers(PACKAGES.obtain(cache, progress));
    }

    /** Returns the words that start QEMU with its own libraries, modules and firmware. */
    List<String> qemu() {
        return List.of(
                "env",
                "QEMU_MODULE_DIR=" + path("usr/lib/x86_64-linux-gnu/qemu"),
                path("lib/x86_64-linux-gnu/ld-linux-x86-64.so.2"),
                "--library-path",
                path("lib/x86_64-linux-gnu") + ":" + path("usr/lib/x86_64-linux-gnu"),
                path("usr/bin/" + Contestant.QEMU),
                "-L",
                path("usr/share/qemu"),
                "-L",
                path("usr/share/seabios"));
    }

    /** Returns gVisor's program. */
    String runsc() {
        return path("usr/bin/runsc");
    }

    /**
     * Writes an OCI bundle that runs {@code /bench/command}, and returns the command line that runs
     * it under gVisor.
     *
     * <p>Like a monitor, gVisor gets all of the host's CPUs: pinned to one, it takes up to three
     * times as long. The programs see {@code cpus} of them, so that they start as many threads as
     * elsewhere.
     *
     * @param bundle an empty folder
     */
    List<String> gvisor(Path bundle, LargeTree tree, Path scripts, int cpus) throws IOException {
        Map<String, Object> process =
                Map.of(
                        "user", Map.of("uid", LargeTree.USER, "gid", LargeTree.USER),
                        "cwd", "/",
                        "args",
                                List.of(
                                        "/usr/bin/taskset",
                                        "-c",
                                        "0-" + (cpus - 1),
                                        "/bin/bash",
                                        "/bench/command"));
        Map<String, Object> config =
                Map.of(
                        "ociVersion",
                        "1.0.0",
                        "process",
                        process,
                        "root",
                        Map.of("path", tree.root().toString(), "readonly", true),
                        "mounts",
                        List.of(
                                mount("bind", scripts.toString(), "/bench"),
                                mount("tmpfs", "tmp", "/tmp"),
                                mount("tmpfs", "shm", "/dev/shm")));
        Files.writeString(bundle.resolve("config.json"), Json.write(config));
        List<String> line = new ArrayList<>(List.of(runsc(), "--root=" + bundle.resolve("state")));
        line.addAll(List.of("--rootless", "--network=none", "--ignore-cgroups"));
        line.addAll(List.of("run", "--bundle=" + bundle, bundle.getFileName().toString()));
        return line;
    }

    private static Map<String, String> mount(String type, String source, String destination) {
        return Map.of("type", type, "source", source, "destination", destination);
    }

    private String path(String name) {
        return root.resolve(name).toString();
    }
}
