package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Evidence;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The hosts and the storage of one run. Their processes, mounts and network are in namespaces that
 * end with one process, and that ends with this JVM. So no fault outlives a test.
 */
final class Site implements AutoCloseable {
    /** Arguments: the folder, and Queztl's cache, which must not see wrong dates or power cuts. */
    private static final String SET_UP =
            """
            mount -t tmpfs site "$0" && mount --make-shared "$0" && mkdir "$0/upper" "$0/work" &&
            mount -t overlay -o "lowerdir=$1,upperdir=$0/upper,workdir=$0/work" cache "$1" &&
            ip link add hub up type bridge && echo && exec cat
            """;

    final Clocks clocks = new Clocks();
    final List<Host> hosts = new ArrayList<>();
    final Map<Place, Storage> storages = new EnumMap<>(Place.class);

    /** As the hosts see it; see {@link #reach}. */
    final Path folder;

    private final Process holder;
    private final long init;

    /** Whether an admin may have drained a node. */
    boolean drained;

    private Site(Path folder, Process holder) {
        this.folder = folder;
        this.holder = holder;
        init = holder.children().findFirst().orElseThrow().pid();
    }

    /** Skips the test unless this host can have one. */
    static void require() {
        assumeTrue(
                Stream.of("/dev/loop-control", "/dev/fuse")
                        .map(Path::of)
                        .allMatch(Files::isWritable),
                "needs root, loop devices and FUSE");
        for (String tool : List.of("curl", "debugfs", "gcc", "ip", "mkfs.ext4", "perl", "restic")) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
    }

    /** Boots a host for each launcher; several form a cluster. */
    static Site start(List<Launcher> launchers, Set<Place> places) throws Exception {
        Path folder = Files.createTempDirectory(Path.of("/tmp"), "qo");
        String cache = CacheFolder.of(new Home(System.getenv())).root().toString();
        List<String> unshare = List.of("unshare", "-mnpf", "--kill-child", "--mount-proc");
        Site site = new Site(folder, hold(unshare, SET_UP, folder.toString(), cache));
        try {
            site.install(launchers, places);
            return site;
        } catch (Exception | Error e) {
            site.keepEvidence();
            site.close();
            throw e;
        }
    }

    private void install(List<Launcher> launchers, Set<Place> places) throws Exception {
        shell("gcc -shared -fPIC -o clock.so '%s/shifted-clock.c'", SuiteGuest.SUITES);
        Files.move(TinyKernel.HALT.write(reach(folder)), reach(kernel()));
        for (Launcher launcher : launchers) {
            Host host = new Host(this, hosts.size() + 1, launcher);
            hosts.add(host);
            host.install();
            host.boot();
        }
        for (Place place : places) {
            storages.put(place, new Storage(this, place));
        }
        for (Host host : hosts) {
            assertThat(host.awaitDaemon()).as(host.log()).isTrue();
        }
        for (Host host : isCluster() ? hosts : List.<Host>of()) {
            host.join(hosts.getFirst());
        }
    }

    /** Starts a script, and waits for its first line. */
    static Process hold(List<String> prefix, String script, String... arguments)
            throws IOException {
        List<String> line = new ArrayList<>(prefix);
        line.addAll(List.of("bash", "-c", script));
        line.addAll(List.of(arguments));
        Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
        assertThat(process.inputReader().readLine()).as(script).isEmpty();
        return process;
    }

    /** Returns the start of a command line that runs in the namespaces of a process. */
    static List<String> enter(long pid) {
        return List.of("nsenter", "-t", Long.toString(pid), "-m", "-n", "-p", "-u");
    }

    List<String> enter() {
        return enter(init);
    }

    /** Runs a script in the folder, which must succeed. */
    void shell(String format, Object... values) throws IOException, InterruptedException {
        List<String> line = new ArrayList<>(enter());
        line.addAll(List.of("sh", "-ec", "cd " + folder + "\n" + format.formatted(values)));
        Tool.run(new ProcessBuilder(line));
    }

    /** Returns the path by which this JVM reaches a file of the site. */
    Path reach(Path path) {
        return Path.of("/proc/" + init + "/root" + path);
    }

    Path kernel() {
        return folder.resolve("kernel");
    }

    /** Returns a host by its name or number, which is counted from 1. */
    Host host(String name) {
        return name.isEmpty() ? host(1) : host(Integer.parseInt(name.substring(1)));
    }

    Host host(int number) {
        return hosts.get(number - 1);
    }

    Storage storage(Place place) {
        return Objects.requireNonNull(storages.get(place));
    }

    boolean isCluster() {
        return hosts.size() > 1;
    }

    /** Returns whether every host runs, and reaches all others. */
    boolean isWhole() {
        return hosts.stream().allMatch(Host::isReachable);
    }

    /** Returns whether no fault is left on a host. */
    boolean isCalm() {
        return hosts.stream().allMatch(Host::isWell);
    }

    /**
     * Deletes the locks of restic's dead processes. Restic does that for those of another host only
     * after half an hour.
     */
    void expireLocks() throws IOException, InterruptedException {
        if (!(storages.get(Place.VAULT) instanceof Storage vault)) {
            return;
        }
        List<Path> locks = vault.files("locks/.*");
        List<ProcessHandle> holders =
                hosts.stream().flatMap(host -> host.processes("restic").stream()).toList();
        if (!locks.isEmpty()
                && Wait.until(
                        Duration.ofSeconds(1),
                        () -> holders.stream().noneMatch(ProcessHandle::isAlive))) {
            for (Path lock : locks) {
                Files.deleteIfExists(lock);
            }
        }
    }

    /** Copies the hosts' logs and other small files out of the namespaces, which end with them. */
    void keepEvidence() throws IOException, InterruptedException {
        shell(
                "find n?/log n?/data/queztl -type f -size -4M -exec cp --parents -t %s {} + || true",
                Evidence.newFolder());
    }

    @Override
    public void close() throws IOException {
        ProcessHandle.of(init).ifPresent(ProcessHandle::destroyForcibly);
        holder.onExit().join();
        Files.delete(folder);
    }
}
