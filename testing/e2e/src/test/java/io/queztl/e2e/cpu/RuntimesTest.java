package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.debian.DebianSources;
import io.queztl.guests.stock.Apt;
import io.queztl.guests.stock.AptSources;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Debian 12's JVM, Node.js and gdb print the same in a guest with two vCPUs as on the host. They
 * depend on what simple programs do not: signals at exact instructions, code that is patched while
 * other threads run it, and debug registers. The programs are in {@code
 * testing/e2e/suites/runtimes}.
 */
@Timeout(900)
@LongTest
class RuntimesTest {
    private static final String NATIVE = "queztl.cpu.native";

    /** When user code runs natively; the property selects one mode instead of two. */
    private static final List<String> MODES =
            List.of(System.getProperty(NATIVE, "always,auto").split(","));

    private static final List<String> PACKAGES =
            List.of("coreutils", "dash", "gdb", "nodejs", "openjdk-17-jre-headless");

    @TempDir static Path programs = Path.of("");

    private static Path tree = Path.of("");

    @BeforeAll
    static void prepare() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("gcc")), "gcc is not installed");
        Assumptions.assumeTrue(
                Tool.result(new ProcessBuilder("unshare", "-Urm", "true")).status() == 0,
                "this host forbids user namespaces");
        try (Stream<Path> files = Files.list(SuiteGuest.SUITES.resolve("runtimes"))) {
            for (Path file : files.toList()) {
                Files.copy(file, programs.resolve(file.getFileName()));
            }
        }
        String javac = Path.of(System.getProperty("java.home"), "bin", "javac").toString();
        Tool.run(
                new ProcessBuilder(javac, "--release", "17", "Traps.java")
                        .directory(programs.toFile()));
        Tool.run(
                new ProcessBuilder("gcc", "-g", "-static", "-o", "inferior", "inferior.c")
                        .directory(programs.toFile()));
        CacheFolder cache = CacheFolder.of(new Home(System.getenv()));
        tree = cache.folder("tests").resolve("runtimes-1");
        if (!Files.isDirectory(tree)) {
            fetch(cache.home());
        }
    }

    private static void fetch(Home home) throws IOException, InterruptedException {
        Path work = Files.createTempDirectory(tree.getParent(), "apt");
        try {
            Path list =
                    Files.write(work.resolve("debian.list"), DebianSources.ofHost(home).lines());
            Apt apt = new Apt(work, new AptSources(list, ""), home);
            apt.update(PACKAGES);
            Path unpacked = work.resolve("tree");
            for (Path file : apt.downloadAll(PACKAGES)) {
                Tool.run("dpkg-deb", "-x", file.toString(), unpacked.toString());
            }
            for (String mountPoint : List.of("dev", "proc", "tmp")) {
                Files.createDirectories(unpacked.resolve(mountPoint));
            }
            Files.move(unpacked, tree);
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }

    /** Runs a command on the host and in a guest, and returns what both printed. */
    private static String same(String mode, String command) throws Exception {
        Queztl.Result host =
                Tool.result(
                        new ProcessBuilder(
                                "unshare",
                                "-Urmpf",
                                "sh",
                                programs.resolve("enter.sh").toString(),
                                tree.toString(),
                                programs.toString(),
                                command));
        assertThat(host.status()).as("on the host: %s", host).isZero();
        List<String> line =
                Queztl.LAUNCHER.command(
                        List.of("-D" + NATIVE + "=" + mode),
                        "run",
                        "--cold",
                        "--cpus=2",
                        "--memory=1G",
                        "--volume=" + tree + ":/tree:ro",
                        "--volume=" + programs + ":/programs:ro",
                        "--exec=sh /programs/enter.sh /tree /programs '" + command + "'");
        Queztl.Result guest = Tool.result(new ProcessBuilder(line));
        assertThat(guest.status()).as("in the guest: %s", guest).isZero();
        assertThat(withoutIds(guest.out())).as(guest.err()).isEqualTo(withoutIds(host.out()));
        return host.out();
    }

    private static String withoutIds(String printed) {
        return printed.replaceAll("process [0-9]+", "process");
    }

    static Stream<Object[]> collectors() {
        return MODES.stream()
                .flatMap(mode ->
                        Stream.of("G1", "Z", "Shenandoah").map(gc -> new Object[] {mode, gc}));
    }

    @ParameterizedTest
    @MethodSource("collectors")
    void jvm_threadsWithTraps_printWhatTheHostDoes(String mode, String collector) throws Exception {
        assertThat(same(mode, "java -Xmx64m -XX:+Use" + collector + "GC Traps"))
                .hasLineCount(5)
                .contains("5 nulls, 3 divisions, 2 overflows");
    }

    @ParameterizedTest
    @FieldSource("MODES")
    void node_twoThreads_printWhatTheHostDoes(String mode) throws Exception {
        assertThat(same(mode, "node work.js"))
                .startsWith("RangeError")
                .endsWith("counter 375000\n");
    }

    @ParameterizedTest
    @FieldSource("MODES")
    void gdb_breakpointsStepsWatchpointsAndCall_printWhatTheHostDoes(String mode) throws Exception {
        assertThat(same(mode, "SHELL=/bin/sh gdb -batch -nx -x session.gdb inferior"))
                .contains("Breakpoint 1, stage (number=2")
                .contains("Hardware watchpoint 3: written", "New value")
                .contains("Hardware read watchpoint 4: read_once", "Value = 7")
                .contains("Breakpoint 5, stage (number=5", "$4 = ", "Value returned", "result ");
    }
}
