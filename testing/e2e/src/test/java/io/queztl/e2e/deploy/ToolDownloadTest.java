package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The download of a missing JDK and Maven, from a mirror on loopback. The checkout is a copy that
 * needs Java 999, which no host has, and the tools are scripts. {@link FreshDebianTest} has real
 * ones.
 */
@Timeout(300)
class ToolDownloadTest {
    /** Programs that every Linux has, and curl. */
    private static final String PROGRAMS =
            "sh cat cksum cp curl cut date df dirname du env grep gzip head id ln ls mkdir mv"
                    + " readlink rm sed sha256sum sleep sort tail tar timeout touch tr uname wc";

    /** A Maven of the host runs on this Java, and so appears to be too old. */
    private static final String JAVA =
            """
            #!/bin/sh
            case $* in
                *classworlds*) echo Apache Maven 3.9.16 ;;
                *io.queztl.cli*) echo Queztl runs ;;
            esac
            """;

    private static final String MVN =
            """
            #!/bin/sh
            case $1 in -Dqueztl.version=*) shift ;; esac
            case $* in
                *package*) echo the reason; exit 1 ;;
                *) echo "Apache Maven 3.10.0 $*" ;;
            esac
            """;

    @TempDir private Path folder = Path.of("");

    private final Map<String, String> environment = new HashMap<>();
    private ToolMirror mirror;
    private Path tools;

    /** A script of the checkout, with both of its output streams in a file. */
    private record Run(Process process, Path log) {
        String ends(int status) throws Exception {
            assertThat(process.waitFor(2, TimeUnit.MINUTES)).as(output()).isTrue();
            assertThat(process.exitValue()).as(output()).isEqualTo(status);
            return output();
        }

        String output() throws IOException {
            return Files.readString(log);
        }
    }

    @BeforeEach
    void prepare() throws Exception {
        write("packed/jdk/bin/java", JAVA);
        write("packed/jdk/bin/javac", JAVA);
        write("packed/jdk/release", "JAVA_VERSION=\"999.0.1\"\n");
        write("packed/maven/bin/mvn", MVN);
        shell(
                """
                mkdir checkout bin mirror
                cp -R "$ROOT/queztl" "$ROOT/mvnw" "$ROOT/scripts" "$ROOT/pom.xml" checkout/
                sed -i s/^QUEZTL_JAVA=.*/QUEZTL_JAVA=999/ checkout/scripts/jdk.sh
                """);
        install(PROGRAMS.split(" "));
        mirror = new ToolMirror(folder.resolve("mirror"));
        publish("jdk");
        publish("maven");
        environment.put("PATH", folder.resolve("bin").toString());
        environment.put("HOME", folder.resolve("a home").toString());
        tools = folder.resolve("a home/.cache/queztl/tools");
    }

    @AfterEach
    void cleanUp() throws Exception {
        mirror.close();
        // JUnit would warn about each link.
        shell("rm -r bin");
    }

    @Test
    void missingTools_areDownloadedOnce() throws Exception {
        assertThat(start("mvnw", "verify").ends(0))
                .containsSubsequence(
                        "downloading JDK 999 from " + mirror.url() + "/jdk.tar.gz",
                        "verified the SHA-256",
                        "downloading Maven from " + mirror.url() + "/maven.tar.gz",
                        "verified the SHA-256")
                .endsWith("Apache Maven 3.10.0 verify\n");
        environment.put("QUEZTL_FETCH_TOOLS", "off");
        assertThat(start("mvnw", "test").ends(0)).isEqualTo("Apache Maven 3.10.0 test\n");
        assertThat(mirror.requests).containsExactly("jdk.tar.gz", "maven.tar.gz");
        assertBothToolsAndNothingElse();
    }

    @Test
    void maven_usesHome_onlyIfTheAccountHasNoHomeFolder() throws Exception {
        write("options", "#!/bin/sh\necho \"[$MAVEN_OPTS]\"\n");
        environment.put("QUEZTL_MVN", folder + "/options");
        environment.put("MAVEN_OPTS", "-Xmx1g");
        environment.put("HOME", folder.toString());
        write("bin/getent", "#!/bin/sh\necho me:x:1:1::/nonexistent:/bin/sh\n");
        assertThat(start("mvnw").ends(0)).endsWith("[-Duser.home=" + folder + " -Xmx1g]\n");
        write("bin/getent", "#!/bin/sh\necho me:x:1:1::/:/bin/sh\n");
        assertThat(start("mvnw").ends(0)).endsWith("[-Xmx1g]\n");
    }

    @Test
    void launcher_getsBothTools_andShowsWhyTheBuildFailed() throws Exception {
        assertThat(start("queztl", "run").ends(125))
                .containsSubsequence("downloading JDK 999", "downloading Maven", "the reason");
    }

    @Test
    void builtCheckoutWithoutJava_getsOnlyTheJdk() throws Exception {
        write("checkout/scripts/is-built.sh", "#!/bin/sh\n");
        environment.put("QUEZTL_AOT", "off");
        assertThat(start("queztl", "ps").ends(0)).endsWith("Queztl runs\n");
        assertThat(mirror.requests).containsExactly("jdk.tar.gz");
    }

    @Test
    void busyboxWithItsWget_isEnough() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("busybox")), "busybox is not installed");
        shell("rm bin/*; for name in $(busybox --list); do ln -s /bin/busybox bin/$name; done");
        shell("sed -i \"1s|.*|#!$PWD/bin/sh|\" checkout/scripts/fetch.sh");
        assertThat(start("mvnw", "verify").ends(0)).endsWith("Apache Maven 3.10.0 verify\n");
    }

    @Test
    void hostWithApt_usesItsJdk_andTriesTheArchiveForMaven() throws Exception {
        install("apt-get", "apt-cache", "dpkg-deb", "find");
        // Without a mirror, only the absence of curl keeps the test from the makers' servers.
        Files.delete(folder.resolve("bin/curl"));
        environment.keySet().removeIf(name -> name.startsWith("QUEZTL_"));
        write("apt/sources.list", "deb [trusted=yes] %s ./\n".formatted(mirror.url()));
        write("apt/apt.conf", "Dir::Etc \"%s/apt\";\n".formatted(folder));
        environment.put("APT_CONFIG", folder + "/apt/apt.conf");
        shell(
                """
                mkdir -p apt/apt.conf.d apt/preferences.d deb/DEBIAN deb/etc deb/usr/lib/jvm
                cp -R packed/jdk deb/usr/lib/jvm/java-999-openjdk-all
                mv deb/usr/lib/jvm/*/release deb/etc/jdk-release
                ln -s /etc/jdk-release deb/usr/lib/jvm/java-999-openjdk-all/release
                printf '%s\\n' 'Package: openjdk-999-jdk-headless' 'Version: 1' \\
                    'Architecture: all' | tee deb/DEBIAN/control >mirror/Packages
                chmod 755 deb/DEBIAN
                dpkg-deb -b deb mirror/jdk.deb
                printf 'Filename: jdk.deb\\nSize: %s\\nSHA256: %s\\n' $(wc -c <mirror/jdk.deb) \\
                    $(sha256sum <mirror/jdk.deb | cut -c 1-64) >>mirror/Packages
                """);
        assertThat(start("mvnw").ends(125))
                .containsSubsequence(
                        "with apt from " + mirror.url(),
                        "JDK 999 is in",
                        "neither curl nor wget is installed");
        assertThat(tools.resolve("jdk-999/release")).content().contains("999.0.1");
    }

    @Test
    void mirrorWithAnotherBuild_failsThePinnedChecksum() throws Exception {
        environment.remove("QUEZTL_JDK_SHA256");
        assertThat(failure()).contains("has the SHA-256", "set QUEZTL_JDK_SHA256");
    }

    @Test
    void truncatedDownload_fails_andTheNextRunSucceeds() throws Exception {
        mirror.truncates = true;
        assertThat(failure()).contains("the download of", "set QUEZTL_JDK_MIRROR");
        mirror.truncates = false;
        start("mvnw").ends(0);
    }

    @Test
    void mirrorFolder_isAskedForTheMakersName_andItsPasswordIsNotShown() throws Exception {
        environment.put("QUEZTL_JDK_MIRROR", mirror.url().replace("//", "//me:secret@") + "/a/");
        assertThat(failure()).contains("404").doesNotContain("secret");
        assertThat(mirror.requests).singleElement().asString().startsWith("OpenJDK25U-jdk_");
    }

    @Test
    void jdkThatDoesNotRun_isNotCached() throws Exception {
        write("packed/jdk/bin/java", "#!/bin/sh\necho GLIBC_9 not found; exit 1\n");
        publish("jdk");
        assertThat(failure()).contains("does not work here (GLIBC_9 not found)");
    }

    @Test
    void withoutCurlOrWget_theErrorNamesThem() throws Exception {
        Files.delete(folder.resolve("bin/curl"));
        assertThat(failure()).contains("neither curl nor wget is installed");
    }

    @Test
    void forbidden_requestsNothing() throws Exception {
        environment.put("QUEZTL_FETCH_TOOLS", "off");
        assertThat(failure()).contains("forbids a download", "set JAVA_HOME");
        environment.put("QUEZTL_FETCH_TOOLS", "no");
        assertThat(failure()).contains("set it to on or off");
        environment.put("QUEZTL_FETCH_TOOLS", "off");
        environment.put("JAVA_HOME", folder.resolve("packed/jdk").toString());
        assertThat(start("queztl", "run").ends(125)).contains("install Maven 3.10 or newer");
        assertThat(mirror.requests).isEmpty();
    }

    @Test
    void twoAtOnce_downloadOnce() throws Exception {
        install("flock");
        Run first = startAndHoldDownload("mvnw");
        Run second = start("mvnw");
        await().until(() -> second.output().contains("waiting for another download"));
        mirror.secondHalf.countDown();
        first.ends(0);
        second.ends(0);
        assertThat(mirror.requests).containsExactly("jdk.tar.gz", "maven.tar.gz");
    }

    @Test
    void twoAtOnceWithoutFlock_leaveOneCopy() throws Exception {
        Run first = startAndHoldDownload("mvnw");
        Run second = start("mvnw");
        await().until(() -> mirror.requests.size() == 2);
        mirror.secondHalf.countDown();
        first.ends(0);
        second.ends(0);
        assertBothToolsAndNothingElse();
    }

    @Test
    void terminated_leavesNothing() throws Exception {
        Run run = startAndHoldDownload("scripts/fetch.sh", "jdk");
        run.process().destroy();
        run.ends(143);
        assertThat(tools).isEmptyDirectory();
    }

    @Test
    void killed_isCleanedUpByTheNextRun() throws Exception {
        install("flock");
        Run run = startAndHoldDownload("scripts/fetch.sh", "jdk");
        List<ProcessHandle> children = run.process().descendants().toList();
        run.process().destroyForcibly();
        children.forEach(ProcessHandle::destroyForcibly);
        run.ends(137);
        assertThat(tools.resolve("jdk-999")).doesNotExist();
        mirror.secondHalf.countDown();
        start("mvnw").ends(0);
        assertBothToolsAndNothingElse();
    }

    /** Runs the launcher, which must fail with one error and cache nothing; returns the error. */
    private String failure() throws Exception {
        String output = start("queztl", "run").ends(125);
        assertThat(output).containsOnlyOnce("cannot get").doesNotContain("secret");
        assertThat(output.lines()).allMatch(line -> line.startsWith("queztl: "));
        if (Files.exists(tools)) {
            assertThat(tools).isEmptyDirectory();
        }
        return output.lines().toList().getLast();
    }

    /** Each tool has a link and a folder. */
    private void assertBothToolsAndNothingElse() throws IOException {
        try (Stream<Path> entries = Files.list(tools)) {
            assertThat(entries).hasSize(4).allMatch(Files::isDirectory);
        }
    }

    private Run startAndHoldDownload(String script, String... arguments) throws Exception {
        mirror.secondHalf = new CountDownLatch(1);
        Run run = start(script, arguments);
        await().until(() -> !mirror.requests.isEmpty());
        return run;
    }

    private Run start(String script, String... arguments) throws IOException {
        Path log = Files.createTempFile(folder, "run", ".log");
        ProcessBuilder builder = new ProcessBuilder(folder + "/checkout/" + script);
        builder.command().addAll(List.of(arguments));
        builder.environment().clear();
        builder.environment().putAll(environment);
        return new Run(builder.redirectErrorStream(true).redirectOutput(log.toFile()).start(), log);
    }

    /** Puts a tool on the mirror, and names it and its checksum in the settings. */
    private void publish(String tool) throws Exception {
        String sum =
                shell("tar -C packed -cz %s | tee mirror/%<s.tar.gz | sha256sum".formatted(tool));
        String setting = "QUEZTL_" + tool.toUpperCase(Locale.ROOT);
        environment.put(setting + "_MIRROR", mirror.url() + "/" + tool + ".tar.gz");
        environment.put(setting + "_SHA256", sum.substring(0, 64));
    }

    private void install(String... programs) throws IOException {
        for (String program : programs) {
            Prerequisites.require(Files.exists(Tool.find(program)), program + " is not installed");
            Files.createSymbolicLink(folder.resolve("bin").resolve(program), Tool.find(program));
        }
    }

    private void write(String name, String text) throws IOException {
        Path file = folder.resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, text);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private String shell(String commands) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("sh", "-ec", commands);
        builder.environment().put("ROOT", Launcher.ROOT.toString());
        return Tool.run(builder.directory(folder.toFile()));
    }
}
