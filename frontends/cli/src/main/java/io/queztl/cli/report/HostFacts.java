package io.queztl.cli.report;

import io.queztl.base.QueztlVersion;
import io.queztl.base.Secret;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What a report says about Queztl's version, the host and the environment. */
final class HostFacts {
    /** The variables that affect Queztl. The report has their names. */
    private static final Pattern RELEVANT =
            Pattern.compile(
                    "(QUEZTL|XDG|LC|CEPH|RESTIC|SSL_CERT|DOCKER|JAVA|JDK_JAVA)_\\w+|LANG"
                            + "|REGISTRY_AUTH_FILE|(?i:\\w+_proxy)");

    /** Those whose values it has too. */
    private static final Pattern SHOWN =
            Pattern.compile(
                    """
                    QUEZTL_(ACCEL|AOT|APPLIANCE|APT_SOURCES|CEPH_TIMEOUT|CLUSTER_TIME_SCALE|CONFINE
                        |CONFINE_ALLOW|CONFINE_LOG|CONTAINER_SIZE|DEBUG|DEMO_NODE|DISTRO_KEYRING|JDK
                        |LLVM|MEMORY_ADMISSION|READY|SECCOMP|SHARED_BRIDGES|STANDBY|STOCK_DIR)
                    |XDG_(DATA_HOME|CACHE_HOME|RUNTIME_DIR)|LANG|LC_ALL|LC_CTYPE|JAVA_HOME
                    |SSL_CERT_(FILE|DIR)|CEPH_CONF
                    """,
                    Pattern.COMMENTS);

    private static final Pattern JVM_OPTION =
            Pattern.compile(
                    "-X[a-z]+\\d+\\w?|-XX:[+-]\\w+|-XX:\\w+=\\d+\\w?|-Dqueztl\\.[\\w.]+=\\w*");

    private HostFacts() {}

    static String version() {
        return "Queztl %s\nJava %s, %s, %s\nwritten at %s\n"
                .formatted(
                        QueztlVersion.TEXT,
                        Runtime.version(),
                        System.getProperty("java.vm.name"),
                        System.getProperty("os.arch"),
                        Instant.now());
    }

    static String host() {
        return section("kernel", () -> lines("/proc/version", ".*"))
                + section(
                        "distribution",
                        () -> lines("/etc/os-release", "(PRETTY_NAME|ID|VERSION_ID)=.*"))
                + section(
                        "CPU",
                        () ->
                                Runtime.getRuntime().availableProcessors()
                                        + " usable\n"
                                        + lines(
                                                "/proc/cpuinfo",
                                                "(vendor_id|cpu family|model|model name|stepping|microcode"
                                                        + "|flags|Features|CPU part)\\s*:.*"))
                + section("load", () -> lines("/proc/loadavg", ".*"))
                + section("memory", () -> lines("/proc/meminfo", ".*"))
                + section("limits", () -> lines("/proc/self/limits", ".*"))
                + section("control group", HostFacts::controlGroup)
                + section(
                        "process",
                        () -> lines("/proc/self/status", "(Uid|Gid|CapEff|NoNewPrivs|Seccomp):.*"));
    }

    /** Is apart from {@link #host}, since a file system may hang. */
    static String folders(Home home) {
        return section("data", () -> fileSystem(DataFolder.of(home)))
                + section("cache", () -> fileSystem(CacheFolder.of(home).root()))
                + section("sockets", () -> fileSystem(RuntimeFolder.of(home).path()));
    }

    private static String section(String title, Callable<String> text) {
        try {
            return "== %s\n%s\n\n".formatted(title, text.call());
        } catch (Exception e) {
            return "== %s\nunknown: %s\n\n".formatted(title, Reasons.withFile(e));
        }
    }

    /** Returns the lines of a file that match, each once. */
    private static String lines(String file, String pattern) throws IOException {
        return Files.readAllLines(Path.of(file), StandardCharsets.ISO_8859_1).stream()
                .filter(Pattern.compile(pattern).asMatchPredicate())
                .distinct()
                .collect(Collectors.joining("\n"));
    }

    private static String controlGroup() throws IOException {
        String group = lines("/proc/self/cgroup", "0::.*").replaceFirst("0::", "");
        StringBuilder text = new StringBuilder(group.isEmpty() ? "none of version 2" : group);
        for (String limit : new String[] {"memory.max", "cpu.max", "pids.max"}) {
            Path file = Path.of("/sys/fs/cgroup", group, limit);
            if (Files.isReadable(file)) {
                text.append('\n').append(limit).append(' ').append(Files.readString(file).strip());
            }
        }
        return text.toString();
    }

    private static String fileSystem(Path folder) throws IOException {
        Path existing = folder;
        while (!Files.exists(existing) && existing.getParent() instanceof Path parent) {
            existing = parent;
        }
        FileStore store = Files.getFileStore(existing);
        return "%s%s\n%s%s, %d of %d MiB free"
                .formatted(
                        folder,
                        existing.equals(folder) ? "" : " (does not exist)",
                        store.type(),
                        store.isReadOnly() ? ", read-only" : "",
                        store.getUsableSpace() >> 20,
                        store.getTotalSpace() >> 20);
    }

    static String variables(Home home) {
        return new TreeMap<>(home.environment())
                .entrySet().stream()
                        .filter(each -> RELEVANT.matcher(each.getKey()).matches())
                        .map(each -> each.getKey() + "=" + shown(each.getKey(), each.getValue()))
                        .collect(Collectors.joining("\n"));
    }

    private static String shown(String name, String value) {
        if (value.isEmpty() || SHOWN.matcher(name).matches()) {
            return value;
        }
        if (name.matches("\\w*JAVA\\w*_OPTIONS")) {
            return Stream.of(value.strip().split("\\s+", -1))
                    .map(option -> JVM_OPTION.matcher(option).matches() ? option : Secret.HIDDEN)
                    .collect(Collectors.joining(" "));
        }
        return Secret.HIDDEN;
    }
}
