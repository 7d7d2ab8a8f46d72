package io.queztl.e2e.operation;

import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A machine of a {@link Site}: its own processes, address, disk and clock, with a daemon. */
final class Host {
    private static final String INSTALL =
            """
            mkdir %1$s; touch %1$s/net; head -c 8 /dev/zero >%1$s/clock
            unshare --net=%1$s/net ip link set lo up
            ip link add %1$s up master hub type veth peer eth0 netns "$PWD/%1$s/net"
            nsenter --net=%1$s/net sh -c 'ip address add %2$s/24 dev eth0; ip link set eth0 up'
            """;

    /** Process 1. Arguments: the host's folder and name. */
    private static final String INIT =
            """
            cd "$0" && rm -rf run && mkdir -m 700 run && echo "$1" >/proc/sys/kernel/hostname &&
            cat /proc/sys/kernel/random/uuid >boot &&
            mount --bind boot /proc/sys/kernel/random/boot_id &&
            echo && while :; do sleep 9999 & wait $!; done
            """;

    final String name;
    final Disk disk;
    final Launcher launcher;
    private final Site site;
    private final String address;
    private final Path folder;

    /** What was started on it since its boot; the first is the parent of process 1. */
    private final List<Process> started = new CopyOnWriteArrayList<>();

    private volatile long init;
    private volatile boolean on;
    private boolean plugged = true;
    private Duration clockError = Duration.ZERO;

    Host(Site site, int number, Launcher launcher) {
        this.site = site;
        this.launcher = launcher;
        name = "n" + number;
        address = "192.0.2." + number;
        folder = site.folder.resolve(name);
        disk = new Disk(site, folder.resolve("data"));
    }

    void install() throws IOException, InterruptedException {
        site.shell(INSTALL, name, address);
        disk.create();
        setClock(Duration.ZERO);
    }

    /** Switches it on, and starts its daemon. */
    void boot() throws IOException {
        List<String> line = new ArrayList<>(site.enter());
        line.addAll(List.of("nsenter", "--net=" + folder.resolve("net")));
        line.addAll(List.of("unshare", "-puf", "--mount-proc", "--propagation=slave"));
        Process parent = Site.hold(line, INIT, folder.toString(), name);
        started.add(parent);
        init = parent.children().flatMap(ProcessHandle::children).findFirst().orElseThrow().pid();
        on = true;
        startDaemon();
    }

    /** Ends all its processes at once, and loses what its disk has not synced. */
    void cutPower() throws IOException, InterruptedException {
        on = false;
        ProcessHandle.of(init).ifPresent(ProcessHandle::destroyForcibly);
        started.removeFirst().waitFor();
        started.clear();
        disk.cutPower();
    }

    boolean isOn() {
        return on;
    }

    /** In a cluster, a wrong clock can make the others refuse its certificate. */
    boolean isReachable() {
        return on && plugged && (clockError.isZero() || !site.isCluster());
    }

    /** Returns whether it has no fault. */
    boolean isWell() {
        return isReachable() && !disk.isFull();
    }

    void plug(boolean in) throws IOException, InterruptedException {
        if (plugged != in) {
            site.shell("ip link set %s %s", name, in ? "master hub" : "nomaster");
            plugged = in;
        }
    }

    Duration clockError() {
        return clockError;
    }

    /** Returns the date that its processes see. */
    Instant now() {
        return Instant.now().plus(offset());
    }

    private Duration offset() {
        return site.clocks.skipped.plus(clockError);
    }

    void setClock(Duration error) throws IOException {
        clockError = error;
        site.clocks.set(site.hosts.stream().map(Host::offset).toList());
        Files.write(
                reach("clock"),
                ByteBuffer.allocate(Long.BYTES)
                        .order(ByteOrder.nativeOrder())
                        .putLong(offset().toSeconds())
                        .array(),
                StandardOpenOption.WRITE);
    }

    /** Returns the path by which this JVM reaches one of its files. */
    Path reach(String path) {
        return site.reach(folder.resolve(path));
    }

    /** Returns a command that runs on it. */
    ProcessBuilder command(List<String> words) {
        ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(Site.enter(init)));
        builder.command().addAll(words);
        Map<String, String> variables = builder.environment();
        variables.put("XDG_DATA_HOME", folder + "/data");
        variables.put("XDG_RUNTIME_DIR", folder + "/run");
        variables.put("XDG_CONFIG_HOME", folder + "/run/config");
        variables.put("RESTIC_CACHE_DIR", folder + "/run/restic");
        variables.put("RESTIC_PASSWORD", Storage.PASSWORD);
        variables.put("SHIFTED_CLOCK", folder + "/clock");
        variables.putIfAbsent("QUEZTL_CLUSTER_TIME_SCALE", "2");
        return builder;
    }

    ProcessBuilder queztl(String... arguments) {
        // In a session of its own, like a daemon that a command or a service manager has started.
        List<String> words = new ArrayList<>(List.of("setsid", "env"));
        words.add("LD_PRELOAD=" + site.folder.resolve("clock.so"));
        words.addAll(launcher.command(List.of(), arguments));
        return command(words);
    }

    /** Becomes a member of the first host's cluster. */
    void join(Host first) throws IOException, InterruptedException {
        if (first.equals(this)) {
            Tool.run(queztl("cluster", "init", "--name", name, "--address", address));
        } else {
            String token =
                    first.ask("POST", "/v1/cluster/tokens", Map.of()).require().text("token");
            Tool.run(queztl("cluster", "join", token, "--name", name, "--address", address));
        }
    }

    void startDaemon() throws IOException {
        started.add(
                queztl("daemon")
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.appendTo(reach("log").toFile()))
                        .start());
    }

    /** Returns whether its daemon answers in time. */
    boolean awaitDaemon() throws IOException, InterruptedException {
        return Wait.until(Rest.LIMIT, () -> get("/health").ok());
    }

    /** Returns its processes that have an argument. */
    List<ProcessHandle> processes(String argument) {
        return started.stream()
                .flatMap(Process::descendants)
                .filter(each ->
                        ProcessText.commandLine(each).stream()
                                .anyMatch(word -> word.replaceFirst(".*/", "").equals(argument)))
                .toList();
    }

    /** Sends a request as an admin. */
    Reply ask(String method, String path, @Nullable Object body) {
        return Rest.overSocket(reach("run/queztl/queztld"), method, path, body);
    }

    Reply get(String path) {
        return ask("GET", path, null);
    }

    /** Returns the end of its daemon's output. */
    String log() throws IOException {
        List<String> lines = Files.readAllLines(reach("log"), StandardCharsets.ISO_8859_1);
        return lines.stream()
                .skip(Math.max(0, lines.size() - 30))
                .map(line -> name + ": " + line + "\n")
                .collect(Collectors.joining());
    }
}
