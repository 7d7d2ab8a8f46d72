package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.jspecify.annotations.Nullable;

/**
 * Starts JVMs for Queztl from a program that has it on its class path: a user of the library, or
 * the engine for Testcontainers. It does the work of the script {@code queztl}: the JVM gets only
 * Queztl's own jars, the script's options, and an AOT cache.
 */
final class ClassPathJvm {
    /** The script's options, which it explains. A test keeps the two lists equal. */
    private static final List<String> OPTIONS =
            List.of(
                    "-XX:+IgnoreUnrecognizedVMOptions",
                    "-XX:+UseSerialGC",
                    "-Xms80m",
                    "-Xmn64m",
                    "-XX:NewRatio=8",
                    "-XX:MinHeapFreeRatio=10",
                    "-XX:MaxHeapFreeRatio=15",
                    "-XX:-ShrinkHeapInSteps",
                    "-XX:TrimNativeHeapInterval=20000",
                    "-Djava.lang.invoke.MethodHandle.CUSTOMIZE_THRESHOLD=-1",
                    "-Djdk.reflect.useNativeAccessorOnly=true",
                    "-Djdk.httpclient.bufsize=262144",
                    "--sun-misc-unsafe-memory-access=allow",
                    "-Xlog:all=off",
                    "-Xlog:all=error,aot*=off:stderr",
                    "-XX:+UnlockDiagnosticVMOptions",
                    "-XX:-DisplayVMOutput",
                    "-XX:-DontCompileHugeMethods",
                    "-XX:AsyncDeflationInterval=10000",
                    "-XX:ArchiveRelocationMode=0",
                    "-XX:-AOTAdapterCaching",
                    "-XX:-AOTStubCaching",
                    "-XX:-AOTReplayTraining",
                    "-XX:-BytecodeVerificationRemote",
                    "-XX:MaxInlineSize=80",
                    "-XX:-ClipInlining");

    private static final String DIRECTIVES = "regions.json";

    /** The variables from which every JVM reads options. */
    private static final List<String> OPTION_VARIABLES =
            List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS");

    /** Another collector, with which the JVM does not start, or a heap in which no VM fits. */
    private static final String HARMFUL =
            "(?<!\\S)(-XX:[+-]Use[A-Za-z0-9]*GC"
                    + "|-(Xmx|XX:MaxHeapSize=)([0-9]{1,8}|[0-9]{1,5}[kK]|[0-9]{1,2}[mM]))(?!\\S)";

    /** By cache folder. A program's classes do not change while it runs, so it looks only once. */
    private static final Map<Path, ClassPathJvm> FOUND = new HashMap<>();

    private final List<String> options = new ArrayList<>(OPTIONS);
    private final List<Path> runnerJars = new ArrayList<>();
    private final List<Path> daemonJars = new ArrayList<>();

    /** The runner's jars, and the files that the options name. */
    private final List<Path> files = new ArrayList<>();

    private final String key;

    ClassPathJvm(OwnJars jars, CacheFolder cache) throws IOException {
        JarCache stored = new JarCache(cache);
        for (Path location : jars.runner()) {
            runnerJars.add(stored.asJar(location));
        }
        for (Path location : jars.daemon()) {
            daemonJars.add(stored.asJar(location));
        }
        files.addAll(runnerJars);
        // Without the hotspot jar a VM works, but the translator cannot order compilations.
        if (jars.hotspot() != null) {
            Path hotspot = stored.asJar(jars.hotspot());
            files.add(hotspot);
            options.addAll(List.of("-Xbootclasspath/a:" + hotspot, "-XX:+WhiteBoxAPI"));
            byte[] text = directives(hotspot);
            if (text != null) {
                Path directives = stored.asFile(DIRECTIVES, text);
                files.add(directives);
                options.add("-XX:CompilerDirectivesFile=" + directives);
            }
        }
        String versions = QueztlVersion.TEXT + " " + Runtime.version();
        key = JarCache.fingerprint(java() + " " + versions + " " + OPTIONS, files);
    }

    /** Returns the JVM for this program's jars. */
    static ClassPathJvm of(Home home) {
        CacheFolder cache = CacheFolder.of(home);
        synchronized (FOUND) {
            ClassPathJvm jvm = FOUND.get(cache.root());
            try {
                // The user may clear the cache at any time.
                if (jvm == null || !jvm.files.stream().allMatch(Files::exists)) {
                    jvm = new ClassPathJvm(OwnJars.find(), cache);
                    FOUND.put(cache.root(), jvm);
                }
            } catch (IOException e) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot prepare Queztl's jars in %s: %s; set XDG_CACHE_HOME to a writable folder."
                                .formatted(cache.root(), Reasons.of(e)),
                        e);
            }
            return jvm;
        }
    }

    private static byte @Nullable [] directives(Path jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            ZipEntry entry = zip.getEntry(DIRECTIVES);
            return entry == null ? null : zip.getInputStream(entry).readAllBytes();
        }
    }

    private static String java() {
        return System.getProperty("java.home") + "/bin/java";
    }

    /** Identifies the JVM, its options and the jars, to which an AOT cache belongs. */
    String key() {
        return key;
    }

    /**
     * Returns the command up to, but without, the main class. It names no AOT cache.
     *
     * @param daemon append the jars of the command line and the daemon, for which the runner's AOT
     *     cache stays valid
     */
    List<String> command(Home home, boolean daemon) {
        List<String> command = new ArrayList<>(List.of(java()));
        command.addAll(options);
        List<Path> jars = new ArrayList<>(runnerJars);
        if (daemon) {
            jars.addAll(daemonJars);
            // The program's logging library stays behind.
            command.add("-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider");
        }
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.startsWith("queztl.cpu.") || name.equals("queztl.script")) {
                command.add("-D%s=%s".formatted(name, System.getProperty(name)));
            }
        }
        String more = home.environment().getOrDefault("QUEZTL_JAVA_OPTIONS", "").strip();
        if (!more.isEmpty()) {
            command.addAll(List.of(more.split("\\s+")));
        }
        command.add("--enable-native-access=ALL-UNNAMED");
        command.add("-cp");
        command.add(
                jars.stream().map(Path::toString).collect(Collectors.joining(File.pathSeparator)));
        return command;
    }

    /** Changes the environment of such a JVM as the script does. */
    static void adjust(Map<String, String> environment) {
        environment.putIfAbsent("MALLOC_ARENA_MAX", "1");
        for (String name : OPTION_VARIABLES) {
            environment.computeIfPresent(
                    name,
                    (same, value) -> {
                        String rest = value.replaceAll(HARMFUL, "").strip();
                        return rest.isEmpty() ? null : rest;
                    });
        }
    }
}
