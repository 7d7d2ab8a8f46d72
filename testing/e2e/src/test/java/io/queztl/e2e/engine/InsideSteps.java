package io.queztl.e2e.engine;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import tools.jackson.databind.JsonNode;

/** The steps that compare what a program in one container sees. */
record InsideSteps(Random random, String name) {
    private static final Duration PAUSE = Duration.ofMillis(500);

    /** The agent sets the date to within a few milliseconds. In seconds. */
    private static final double CLOCK_TOLERANCE = 0.1;

    private Step script(String kind, boolean alone, String script) {
        return new Step(
                kind, name, "", alone, (engine, seen) -> seen.lines(engine.shell(name, script)));
    }

    /** Returns the host's port for that of a server; 0 if it has none. */
    static int publishedPort(JsonNode container) {
        return container
                .at("/NetworkSettings/Ports/%d~1tcp/0/HostPort".formatted(ContainerOptions.PORT))
                .asInt(0);
    }

    Step exec() {
        Map<String, Object> options = new TreeMap<>();
        options.put(
                "Cmd",
                List.of(
                        "/bin/sh",
                        "-c",
                        "echo $A $C $(id -u) $(id -g) $HOME $PWD; echo e >&2; exit "
                                + random.nextInt(3)));
        options.putAll(
                Names.any(
                        random,
                        List.<Map<String, Object>>of(
                                Map.of(),
                                Map.of("User", "app"),
                                Map.of("User", "0:50"),
                                Map.of("WorkingDir", "/www"),
                                Map.of("Env", List.of("A=2", "C=3")))));
        return new Step(
                "exec",
                name,
                options.toString(),
                false,
                (engine, seen) -> {
                    Engine.Output output = engine.exec(name, options);
                    if (output.refusal() instanceof Reply refusal) {
                        seen.status(refusal);
                    } else {
                        seen.put("exit status", output.status());
                        seen.put("output", output.out());
                        seen.put("errors", output.errors());
                    }
                });
    }

    Step process() {
        return script(
                "process",
                false,
                """
                field() { sed -n "s/^$1:\\s*//p" /proc/1/status; }
                echo "ids=$(field Uid) $(field Gid)"
                echo "groups=$(field Groups | xargs -n1 | sort -nu | xargs)"
                echo "groups of exec=$(id -G | xargs -n1 | sort -nu | xargs)"
                echo "umask=$(field Umask)"
                echo "no new privileges=$(field NoNewPrivs)"
                echo "may chown=$((0x$(field CapEff) & 1))"
                echo "capabilities=$(field CapBnd)"
                echo "ignored signals=$(field SigIgn)"
                echo "folder=$(readlink /proc/1/cwd)"
                echo "input=$(readlink /proc/1/fd/0)"
                tr '\\0' '\\n' </proc/1/environ | grep -E '^(A|B|IMAGE|HOME|PATH)=' | sed 's/^/variable /'
                [ "$HOSTNAME" = "$(hostname)" ] && echo "HOSTNAME=its name"
                for each in null zero full random urandom tty ptmx pts shm mqueue fd stdin stdout stderr; do
                    [ -e /dev/$each ] && echo "/dev/$each=$(stat -Lc %F /dev/$each | sed 's/fifo/pipe/')"
                done
                """);
    }

    /** The host may have either version of cgroups. */
    Step limits() {
        return script(
                "limits",
                false,
                """
                cd /sys/fs/cgroup
                total=$(awk '/MemTotal/ { print $2 }' /proc/meminfo)
                limit=$(cat memory.max memory/memory.limit_in_bytes 2>/dev/null)
                if [ "$limit" = max ] || [ "${#limit}" -gt 15 ]; then limit=none; else limit=$((limit / 1024)); fi
                echo "memory limit=$limit"
                echo "memory in meminfo ($limit)=~$total"
                echo "memory in sysinfo ($limit)=~$(free | awk '/Mem:/ { print $2 }')"
                quota=$(cat cpu.max cpu/cpu.cfs_quota_us 2>/dev/null | sed 's/ .*//; s/-1/max/')
                echo "CPU quota=$quota"
                echo "CPUs ($quota)=$(nproc)"
                echo "tasks=$(cat pids.max pids/pids.max 2>/dev/null)"
                echo "open files=$(awk '/open files/ { print $4, $5 }' /proc/1/limits)"
                echo "stack=$(ulimit -Ss)"
                echo "shm=$(df -k /dev/shm | awk 'END { print $2 }')"
                echo "keepalive=$(cat /proc/sys/net/ipv4/tcp_keepalive_time)"
                """);
    }

    Step mounts() {
        return script(
                "mounts",
                true,
                """
                for each in / /data /vol /bind /scratch /tmp /dev/shm; do
                    [ -d $each ] || continue
                    echo "owner of $each=$(stat -c '%a %u:%g' $each)"
                    echo "writing in $each=$( (: >$each/probe && rm $each/probe && echo works) 2>&1 | sed 's/.*: //')"
                done
                ! grep -q ' /scratch ' /proc/mounts || echo "tmpfs=$(df -k /scratch | awk 'END { print $2 }')" \\
                    $(grep ' /scratch ' /proc/mounts | grep -oE 'nosuid|nodev|noexec')
                """);
    }

    Step ownNames() {
        return script(
                "names",
                false,
                """
                address() { awk -v name="$1" '{ for (i = 2; i <= NF; i++) if ($i == name) { print $1; exit } }' /etc/hosts; }
                echo "localhost=$(address localhost)"
                echo "extra=$(address extra)"
                [ "$(cat /etc/hostname)" = "$(hostname)" ] && echo "/etc/hostname=its name"
                hostname | grep -qE '^[0-9a-f]{12}$' || echo "host name=$(hostname)"
                own=$(address "$(hostname)")
                [ -n "$own" ] && ip addr | grep -q "inet $own/" && echo "its name=its address"
                echo "search=$(grep -o example.test /etc/resolv.conf)"
                echo "default route=$(ip route | grep -c -m1 ^default)"
                """);
    }

    /** Asks each container for its page, in each way that their common networks offer. */
    Step peer() {
        List<String> all = new ArrayList<>(Names.CONTAINERS);
        Collections.rotate(all, random.nextInt(all.size()));
        return new Step(
                "peer",
                name,
                all.toString(),
                true,
                (engine, seen) -> {
                    for (String other : all) {
                        reach(engine, seen, other);
                    }
                });
    }

    private void reach(Engine engine, Observation seen, String other) throws IOException {
        JsonNode peer = engine.inspect(other);
        if (!engine.state(other).equals("running") || !engine.state(name).equals("running")) {
            return;
        }
        JsonNode own = engine.inspect(name).at("/NetworkSettings/Networks");
        for (String network : Names.NETWORKS) {
            JsonNode endpoint = peer.at("/NetworkSettings/Networks/" + network);
            if (!own.has(network) || endpoint.isMissingNode()) {
                continue;
            }
            int port = ContainerOptions.PORT;
            lookUp(engine, seen, other, peer);
            fetch(
                    engine,
                    seen,
                    other + " by address in " + network,
                    endpoint.path("IPAddress").asString("") + ":" + port);
            if (endpoint.path("Aliases").toString().contains("alias-" + other)) {
                lookUp(engine, seen, "alias-" + other, peer);
            }
            // Podman does not lead a container to its own port.
            if (!other.equals(name)
                    && publishedPort(peer) > 0
                    && own.size() == 1
                    && peer.at("/NetworkSettings/Networks").size() == 1) {
                fetch(
                        engine,
                        seen,
                        other + " by the gateway",
                        endpoint.path("Gateway").asString("") + ":" + publishedPort(peer));
            }
        }
    }

    /** Docker's documentation is the oracle here, since all podmans share one DNS server. */
    private void lookUp(Engine engine, Observation seen, String word, JsonNode peer)
            throws IOException {
        boolean found = true;
        if (!engine.isOracle()) {
            String answer = engine.shell(name, "nslookup -type=a %s.".formatted(word)).out();
            found =
                    peer.at("/NetworkSettings/Networks").findValuesAsString("IPAddress").stream()
                            .anyMatch(address -> answer.contains("Address: " + address + "\n"));
        }
        seen.put("address of " + word, found);
    }

    private void fetch(Engine engine, Observation seen, String way, String address)
            throws IOException {
        seen.put(
                way,
                engine.shell(
                                name,
                                "timeout 20 wget -q -O - http://%s/ || echo failed"
                                        .formatted(address))
                        .out());
    }

    private static double now() {
        return Instant.now().toEpochMilli() / 1e3;
    }

    /** Only bounds that hold at any speed are compared. */
    Step clocks() {
        return new Step(
                "clocks",
                name,
                "",
                false,
                (engine, seen) -> {
                    // In these orders, a delay between two readings adds to the uptime's lead.
                    String[] first =
                            engine.shell(name, "read up _ </proc/uptime; echo $up $EPOCHREALTIME")
                                    .out()
                                    .strip()
                                    .split(" ", -1);
                    if (first.length < 2
                            || !seen.status(engine.ask("POST /containers/{id}/pause", name))) {
                        return;
                    }
                    Thread.sleep(PAUSE);
                    seen.status(engine.ask("POST /containers/{id}/unpause", name));
                    double before = now();
                    String[] second =
                            engine.shell(
                                            name,
                                            "date=$EPOCHREALTIME; read up _ </proc/uptime; echo $up $date")
                                    .out()
                                    .strip()
                                    .split(" ", -1);
                    double date = Double.parseDouble(second[1]);
                    seen.put(
                            "date",
                            date < before - CLOCK_TOLERANCE
                                    ? "behind"
                                    : date > now() + CLOCK_TOLERANCE ? "ahead" : "right");
                    double counted = Double.parseDouble(second[0]) - Double.parseDouble(first[0]);
                    double passed =
                            Math.max(PAUSE.toMillis() / 1e3, date - Double.parseDouble(first[1]));
                    seen.put("the pause has counted", counted >= passed - CLOCK_TOLERANCE);
                });
    }

    /**
     * A program has a bound file open while the host appends to it. Busybox's cat uses sendfile.
     */
    Step hostEdit() {
        return new Step(
                "host edit",
                name,
                "",
                true,
                (engine, seen) -> {
                    if (engine.shell(name, "[ -w /bind ] && touch /bind/page").status() != 0) {
                        return;
                    }
                    Path page = Files.writeString(engine.bound().resolve("page"), "first");
                    Path opened = engine.bound().resolve("opened");
                    Path edited = engine.bound().resolve("edited");
                    try (ExecutorService client = Executors.newVirtualThreadPerTaskExecutor()) {
                        Future<Engine.Output> program =
                                client.submit(() ->
                                        engine.shell(
                                                name,
                                                """
                                                exec 3</bind/page; echo "before=$(cat <&3)"; : >/bind/opened
                                                until [ -e /bind/edited ]; do usleep 20000; done; echo "after=$(cat <&3)"
                                                """));
                        await("the opened file")
                                .until(() -> Files.exists(opened) || program.isDone());
                        Files.writeString(page, "second", StandardOpenOption.APPEND);
                        Files.createFile(edited);
                        seen.lines(program.get());
                    }
                    for (Path each : List.of(page, opened, edited)) {
                        Files.deleteIfExists(each);
                    }
                });
    }
}
