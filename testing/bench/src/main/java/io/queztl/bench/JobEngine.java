package io.queztl.bench;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A server of Docker's API with stores of its own, and shell scripts that use it. */
final class JobEngine implements AutoCloseable {
    private static final Duration START_LIMIT = Duration.ofMinutes(2);
    private static final Duration SCRIPT_LIMIT = Duration.ofMinutes(15);
    private static final String REMOVE_CONTAINERS = "docker ps -aq | xargs -r docker rm -fv";

    private final String name;
    private final Path folder;
    private final Path socket;
    private final Process server;
    private final String cleanUp;

    private JobEngine(String name, Path folder, Path socket, ProcessBuilder start, String cleanUp)
            throws IOException {
        this.name = name;
        this.folder = folder;
        this.socket = socket;
        this.cleanUp = cleanUp;
        server = start.redirectErrorStream(true).redirectOutput(log().toFile()).start();
    }

    /** Starts the daemon of the checkout in the working directory. */
    static JobEngine queztl(Path parent) throws IOException {
        return checkout(
                "queztl",
                parent,
                new ProcessBuilder(Path.of("queztl").toAbsolutePath().toString(), "daemon"));
    }

    /** Starts the daemon of another checkout. It has its own cache, whose formats may differ. */
    static JobEngine other(Path parent, Path checkout) throws IOException, InterruptedException {
        String cache = "XDG_CACHE_HOME=" + checkout.resolve("target/bench-cache");
        String launcher = checkout.resolve("queztl").toString();
        Tool.run(List.of("env", cache, launcher, "run", "--exec", "true"));
        return checkout("other", parent, new ProcessBuilder("env", cache, launcher, "daemon"));
    }

    private static JobEngine checkout(String name, Path parent, ProcessBuilder daemon)
            throws IOException {
        Path folder = folder(parent, name);
        daemon.environment().put("XDG_DATA_HOME", folder.resolve("data").toString());
        daemon.environment().put("XDG_RUNTIME_DIR", folder.toString());
        // Its image store outlives the run.
        String cleanUp =
                "docker images -q 'localhost/queztl-job*' | sort -u | xargs -r docker rmi -f";
        return new JobEngine(name, folder, folder.resolve("queztl/docker-engine"), daemon, cleanUp);
    }

    /** Starts the daemon of a package, for a user who has no cache yet. */
    static JobEngine installed(Path parent, Path launcher) throws IOException {
        Path folder = folder(parent, "queztl");
        ProcessBuilder daemon = new ProcessBuilder(launcher.toString(), "daemon");
        daemon.environment().put("XDG_DATA_HOME", folder.resolve("data").toString());
        daemon.environment().put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        daemon.environment().put("XDG_RUNTIME_DIR", folder.toString());
        return new JobEngine("queztl", folder, folder.resolve("queztl/docker-engine"), daemon, "");
    }

    /** Starts the host's podman with its default runtime. */
    static JobEngine podman(Path parent) throws IOException {
        return podman("podman", folder(parent, "podman"), List.of());
    }

    /** Starts the host's podman with gVisor as its runtime. */
    static JobEngine gvisor(Path parent, Peers peers) throws IOException {
        List<String> runtime =
                List.of(
                        "--runtime=" + peers.runsc(),
                        "--runtime-flag=network=none",
                        "--runtime-flag=ignore-cgroups");
        return podman("gvisor", folder(parent, "gvisor"), runtime);
    }

    private static JobEngine podman(String name, Path folder, List<String> runtime)
            throws IOException {
        Path socket = folder.resolve("socket");
        List<String> line = new ArrayList<>();
        if (isRoot(folder)) {
            // Root's bridge, firewall rules and mounts would otherwise be the host's.
            line.addAll(List.of("unshare", "--net", "--mount"));
            line.addAll(List.of("sh", "-ec", "ip link set lo up; exec \"$@\"", "sh"));
        }
        line.addAll(List.of("podman", "--cgroup-manager=cgroupfs"));
        line.add("--network-config-dir=" + folder.resolve("networks"));
        line.add("--root=" + folder.resolve("root"));
        line.add("--runroot=" + folder.resolve("run"));
        line.add("--tmpdir=" + folder.resolve("tmp"));
        line.addAll(runtime);
        line.addAll(List.of("system", "service", "--time=0", "unix://" + socket));
        // Only podman can delete the files of images, which have other owners.
        String cleanUp = "docker images -q | xargs -r docker rmi -f";
        // Its default limits are above those that root may set in many VMs and containers.
        Path settings = folder.resolve("containers.conf");
        Files.writeString(
                settings,
                "[containers]\ndefault_ulimits = [\"nofile=4096:4096\", \"nproc=4096:4096\"]\n");
        ProcessBuilder server = new ProcessBuilder(line);
        server.environment().put("CONTAINERS_CONF", settings.toString());
        return new JobEngine(name, folder, socket, server, cleanUp);
    }

    private static Path folder(Path parent, String name) throws IOException {
        return Files.createDirectory(
                parent.resolve(name),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    private Path log() {
        return folder.resolve("server.log");
    }

    String name() {
        return name;
    }

    /** Waits until the server listens. */
    void awaitSocket() throws IOException, InterruptedException {
        long end = System.nanoTime() + START_LIMIT.toNanos();
        while (!listens()) {
            if (server.waitFor(10, TimeUnit.MILLISECONDS) || System.nanoTime() - end > 0) {
                throw new IOException("its server did not start: " + Files.readString(log()));
            }
        }
    }

    /** A socket's file exists before its server listens. */
    private boolean listens() {
        try (SocketChannel _ = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Runs a script of bash whose {@code docker} reaches this engine.
     *
     * @return its standard output
     * @throws IOException if it fails, with its standard error
     */
    String run(String script, Path directory, Map<String, String> variables)
            throws IOException, InterruptedException {
        Path out = folder.resolve("out");
        Path err = folder.resolve("err");
        ProcessBuilder shell =
                new ProcessBuilder("bash", "-eo", "pipefail", "-c", script)
                        .directory(directory.toFile())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(out.toFile())
                        .redirectError(err.toFile());
        shell.environment().keySet().removeIf(variable -> variable.startsWith("DOCKER_"));
        shell.environment().putAll(variables);
        shell.environment().put("NETWORK", name.equals("gvisor") ? "none" : "");
        shell.environment().put("IN_NETWORK", inNetwork());
        shell.environment().put("DOCKER_HOST", "unix://" + socket);
        shell.environment().put("DOCKER_CONFIG", folder.resolve("client").toString());
        Process process = shell.start();
        if (!process.waitFor(SCRIPT_LIMIT)) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
            throw new IOException("no end after %d minutes".formatted(SCRIPT_LIMIT.toMinutes()));
        }
        if (process.exitValue() != 0) {
            throw new IOException(
                    "status %d: %s".formatted(process.exitValue(), Files.readString(err).strip()));
        }
        return Files.readString(out);
    }

    /** Returns the words before a command that is to reach published ports. */
    private String inNetwork() throws IOException {
        // Queztl's clients get them too, so that all start the same programs.
        return isRoot(folder) ? "nsenter --net --target " + server.pid() : "";
    }

    private static boolean isRoot(Path ownFolder) throws IOException {
        return Files.getAttribute(ownFolder, "unix:uid").equals(0);
    }

    /** Removes all containers with their volumes. */
    void removeContainers() throws IOException, InterruptedException {
        run(REMOVE_CONTAINERS, folder, Map.of());
    }

    @Override
    public void close() {
        try {
            if (server.isAlive()) {
                removeContainers();
                run(cleanUp, folder, Map.of());
            }
        } catch (IOException e) {
            System.err.printf("bench: cannot clean up after %s: %s%n", name, e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            server.destroy();
            server.onExit().completeOnTimeout(server, 30, TimeUnit.SECONDS).join();
            server.destroyForcibly();
            ProcessHandle.allProcesses()
                    .filter(this::usesOwnCache)
                    .forEach(ProcessHandle::destroyForcibly);
        }
    }

    /**
     * The training of a new installation's caches outlives the daemon, and would slow the next job.
     */
    private boolean usesOwnCache(ProcessHandle process) {
        try {
            return Files.readString(
                            Path.of("/proc/" + process.pid(), "environ"),
                            StandardCharsets.ISO_8859_1)
                    .contains("XDG_CACHE_HOME=" + folder.resolve("cache") + "\0");
        } catch (IOException e) {
            return false; // it has ended, or is another user's
        }
    }
}
