package io.queztl.testkit;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * A real Ceph of one monitor and one OSD on loopback, with Cephx, from the host's packages. It has
 * the pool {@link #POOL}, and the user {@link #USER} with the capabilities that Ceph recommends for
 * RBD. The OSD stores its data in memory, 2 GiB at most. A manager starts only for a quota.
 */
public final class TestCeph implements AutoCloseable {
    /** The pool. */
    public static final String POOL = "vms";

    /** The user that {@link #environment} names. */
    public static final String USER = "queztl";

    private static final int LIMIT_SECONDS = 180;

    private static final String CONFIGURATION =
            """
            [global]
            fsid = %1$s
            mon host = %2$s
            public addr = 127.0.0.1
            cluster addr = 127.0.0.1
            ms bind msgr1 = false
            run dir = %3$s
            crash dir = %3$s
            admin socket =
            keyring = %3$s/$name.keyring
            auth allow insecure global id reclaim = false
            mon data = %3$s/mon
            mon data avail crit = 0
            mon cluster log to file = false
            mon osd report timeout = 86400
            paxos propose interval = 0.05
            paxos min wait = 0.01
            mgr data = %3$s
            mgr initial modules =
            mgr module path = %3$s/modules
            mgr stats period = 1
            mgr tick period = 1
            mon tick interval = 1
            osd data = %3$s/osd$id
            osd objectstore = %4$s
            bluestore block size = 4294967296
            memstore device bytes = 2147483648
            osd class update on start = false
            osd crush update on start = false
            osd pool default size = %5$d
            osd pool default pg autoscale mode = off
            osd op num shards = 2
            osd heartbeat interval = 1
            [mon]
            public addr =
            log file = %3$s/mon.log
            [osd]
            log file = %3$s/osd$id.log
            [mgr]
            log file = %3$s/mgr.log
            """;

    private final Path folder;
    private final Map<String, Process> daemons = new LinkedHashMap<>();
    private final Thread hook = new Thread(this::kill);

    /**
     * Bound to the monitor's port but not listening, so Linux gives that port to no other socket.
     */
    private final Socket reservation = new Socket();

    private TestCeph(Path folder) {
        this.folder = folder;
    }

    /** Starts Ceph with its files in a folder, which is created; returns when the pool works. */
    public static TestCeph start(Path folder) throws IOException, InterruptedException {
        return start(folder, "memstore", 1);
    }

    /** Like {@link #start}, with Ceph's defaults instead: three copies, each in BlueStore. */
    public static TestCeph startDurable(Path folder) throws IOException, InterruptedException {
        return start(folder, "bluestore", 3);
    }

    private static TestCeph start(Path folder, String store, int osds)
            throws IOException, InterruptedException {
        for (String program : List.of("ceph-mon", "ceph-osd", "ceph-mgr", "ceph", "rbd")) {
            Prerequisites.require(
                    Files.isExecutable(Path.of("/usr/bin", program)),
                    program + " is not installed");
        }
        TestCeph ceph = new TestCeph(Files.createDirectories(folder).toAbsolutePath());
        Runtime.getRuntime().addShutdownHook(ceph.hook);
        try {
            ceph.boot(store, osds);
        } catch (IOException | InterruptedException | RuntimeException e) {
            ceph.close();
            throw e;
        }
        return ceph;
    }

    private void boot(String store, int osds) throws IOException, InterruptedException {
        String fsid = UUID.randomUUID().toString();
        reservation.setReuseAddress(true);
        reservation.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        String monitor = "[v2:127.0.0.1:%d]".formatted(reservation.getLocalPort());
        Files.writeString(conf(), CONFIGURATION.formatted(fsid, monitor, folder, store, osds));
        Path all = folder.resolve("all.keyring");
        StringBuilder keys = new StringBuilder(user("mon.", "mon", "allow *"));
        keys.append(user("client.admin", "mon", "allow *", "osd", "allow *", "mgr", "allow *"));
        keys.append(user("client." + USER, "mon", "profile rbd", "osd", "profile rbd"));
        keys.append(user("mgr.a", "mon", "allow profile mgr", "osd", "allow *"));
        for (int id = 0; id < osds; id++) {
            String profile = "allow profile osd";
            keys.append(user("osd." + id, "mon", profile, "mgr", profile, "osd", "allow *"));
        }
        Files.writeString(all, keys);
        String map = folder.resolve("monmap").toString();
        run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", monitor, map);
        run("ceph-mon", "--mkfs", "-i", "a", "--monmap", map, "--keyring", all.toString());
        daemon("mon", "a");
        // One process for all commands, since each start of Python takes a second.
        StringBuilder commands = new StringBuilder();
        for (int id = 0; id < osds; id++) {
            String osd = UUID.randomUUID().toString();
            Files.createDirectories(folder.resolve("osd" + id));
            run("ceph-osd", "-i", "" + id, "--mkfs", "--osd-uuid", osd, "--no-mon-config");
            commands.append("osd create %s\n".formatted(osd));
            commands.append("osd crush add osd.%1$d 1 root=default host=h%1$d\n".formatted(id));
        }
        commands.append("osd pool create %s 4\n".formatted(POOL));
        Path file = Files.writeString(folder.resolve("commands"), commands);
        finish(process("ceph").redirectInput(file.toFile()));
        for (int id = 0; id < osds; id++) {
            daemon("osd", "" + id);
        }
        run("rbd", "pool", "init", POOL);
    }

    /** Writes a user's keyring, and returns its text. */
    private String user(String name, String... capabilities) throws IOException {
        StringBuilder text = new StringBuilder("[%s]\nkey = %s\n".formatted(name, newKey()));
        for (int i = 0; i < capabilities.length; i += 2) {
            text.append("caps %s = \"%s\"\n".formatted(capabilities[i], capabilities[i + 1]));
        }
        Files.writeString(folder.resolve(name + ".keyring"), text);
        return text.toString();
    }

    /**
     * Returns a random Cephx key: its type (AES), a time of creation, its length and the secret.
     */
    public static String newKey() {
        byte[] secret = new byte[16];
        new SecureRandom().nextBytes(secret);
        ByteBuffer key = ByteBuffer.allocate(28).order(ByteOrder.LITTLE_ENDIAN);
        key.putShort((short) 1).putLong(1).putShort((short) secret.length).put(secret);
        return Base64.getEncoder().encodeToString(key.array());
    }

    /** Returns its {@code ceph.conf}. */
    public Path conf() {
        return folder.resolve("ceph.conf");
    }

    /** Returns the variables that lead Queztl and Ceph's tools to it, as {@link #USER}. */
    public Map<String, String> environment() {
        return Map.of("CEPH_CONF", conf().toString(), "CEPH_ARGS", "--id " + USER);
    }

    /** Returns the location of an image in the pool that needs no {@link #environment}. */
    public String location(String image) {
        return "rbd:%s/%s:id=%s:conf=%s".formatted(POOL, image, USER, conf());
    }

    /** Runs a tool such as {@code rbd} or {@code ceph} as the administrator; returns its output. */
    public String run(String... command) throws IOException, InterruptedException {
        return finish(process(command));
    }

    /** Freezes the OSD: requests get no answer until {@link #continueOsd}. */
    public void stopOsd() throws IOException, InterruptedException {
        signal("STOP", "osd");
    }

    /** Lets the OSD continue. */
    public void continueOsd() throws IOException, InterruptedException {
        signal("CONT", "osd");
    }

    /** Freezes the monitor: no client can connect until {@link #continueMonitor}. */
    public void stopMonitor() throws IOException, InterruptedException {
        signal("STOP", "mon");
    }

    /** Lets the monitor continue. */
    public void continueMonitor() throws IOException, InterruptedException {
        signal("CONT", "mon");
    }

    private void signal(String signal, String daemon) throws IOException, InterruptedException {
        run(
                "sh",
                "-c",
                "kill -%s %d".formatted(signal, Objects.requireNonNull(daemons.get(daemon)).pid()));
    }

    /**
     * Sets the pool's quota below what it holds, or removes it; returns once Ceph enforces that.
     */
    public void setFull(boolean full) throws IOException, InterruptedException {
        if (!daemons.containsKey("mgr")) {
            Files.createDirectories(folder.resolve("modules"));
            daemon("mgr", "a");
        }
        run("ceph", "osd", "pool", "set-quota", POOL, "max_bytes", full ? "1" : "0");
        await("Ceph applies the quota")
                .atMost(Duration.ofSeconds(LIMIT_SECONDS))
                .until(() ->
                        run("ceph", "osd", "pool", "ls", "detail").contains("full_quota") == full);
    }

    private ProcessBuilder process(String... command) {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().keySet().removeIf(name -> name.startsWith("CEPH_"));
        builder.environment().put("CEPH_CONF", conf().toString());
        return builder;
    }

    private void daemon(String type, String id) throws IOException {
        ProcessBuilder builder = process("ceph-" + type, "-f", "-i", id).redirectErrorStream(true);
        String name = daemons.containsKey(type) ? type + id : type;
        daemons.put(name, builder.redirectOutput(folder.resolve(name + ".out").toFile()).start());
    }

    private String finish(ProcessBuilder builder) throws IOException, InterruptedException {
        Path out = Files.createTempFile(folder, "out", "");
        Path err = Files.createTempFile(folder, "err", "");
        Process process = builder.redirectOutput(out.toFile()).redirectError(err.toFile()).start();
        try {
            if (!process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS) || process.exitValue() != 0) {
                throw new IOException(
                        builder.command() + " failed: " + Files.readString(err) + logs());
            }
            return Files.readString(out);
        } finally {
            process.destroyForcibly();
            Files.delete(out);
            Files.delete(err);
        }
    }

    private String logs() throws IOException {
        List<String> lines = new ArrayList<>(List.of(""));
        for (String type : daemons.keySet()) {
            try (Stream<String> output = Files.lines(folder.resolve(type + ".out"))) {
                output.limit(20).forEach(line -> lines.add(type + ": " + line));
            }
        }
        return String.join("\n", lines);
    }

    private void kill() {
        daemons.values().forEach(daemon -> daemon.destroyForcibly().onExit().join());
    }

    /** Kills the daemons; the folder is the caller's to delete. */
    @Override
    public void close() {
        kill();
        Runtime.getRuntime().removeShutdownHook(hook);
        try {
            reservation.close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
