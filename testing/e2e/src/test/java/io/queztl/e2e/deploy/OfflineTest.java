package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.Vm;
import io.queztl.api.spec.Digest;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.cli.Main;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Namespace;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Guests boot on a host with an empty cache, without apt, and mostly without a network. */
@Timeout(900)
class OfflineTest {
    private static final List<String> SETTINGS =
            List.of("QUEZTL_APT_SOURCES", "QUEZTL_PACKAGE_MIRROR", "QUEZTL_STOCK_DIR");

    @TempDir Path folder = Path.of("");
    private final Map<String, String> environment = new HashMap<>();

    /** A program that uses the library. */
    static final class Program {
        private Program() {}

        public static void main(String... arguments) {
            try (Vm vm = Vm.builder().build().boot()) {
                System.out.print(vm.exec("uname").output());
            }
        }
    }

    @BeforeEach
    void hideApt() throws IOException {
        Path programs = Files.createDirectory(folder.resolve("bin"));
        try (Stream<Path> all = Files.list(Path.of("/usr/bin"))) {
            for (Path each : all.toList()) {
                String name = String.valueOf(each.getFileName());
                if (!name.matches("(apt|dpkg|gpg).*")) {
                    Files.createSymbolicLink(programs.resolve(name), each);
                }
            }
        }
        environment.put("PATH", programs.toString());
        environment.put("QUEZTL_AOT", "off");
        environment.put("XDG_CACHE_HOME", folder.resolve("cache").toString());
        environment.put("XDG_DATA_HOME", folder.resolve("data").toString());
        environment.put("XDG_RUNTIME_DIR", folder.toString());
    }

    @AfterEach
    void cleanUp() {
        OwnFolders.endProcesses(folder);
        // JUnit would warn about each link.
        FileTrees.deleteQuietly(folder.resolve("bin"));
    }

    private Queztl.Result run(List<String> command) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().keySet().removeAll(SETTINGS);
        builder.environment().putAll(environment);
        return Tool.result(builder);
    }

    private String done(List<String> command) throws Exception {
        Queztl.Result result = run(command);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    /** Loads the image {@code loaded:1} into an engine; returns the client. */
    private String load(String engine) throws Exception {
        Path docker = Tool.find("docker");
        Prerequisites.require(Files.exists(docker), "there is no command docker");
        Path busybox =
                StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {}).busybox();
        byte[] layer = ExampleImages.layer(Files.readAllBytes(busybox));
        Path files = Files.createDirectory(folder.resolve("image"));
        Files.write(files.resolve("layer.tar"), layer);
        Files.writeString(
                files.resolve("config.json"),
                """
                {"os":"linux","architecture":"amd64","config":{"Env":["PATH=/bin"]},
                "rootfs":{"type":"layers","diff_ids":["%s"]}}
                """
                        .formatted(Digest.of(layer)));
        Files.writeString(
                files.resolve("manifest.json"),
                """
                [{"Config":"config.json","RepoTags":["loaded:1"],"Layers":["layer.tar"]}]
                """);
        String archive = folder.resolve("image.tar").toString();
        Tool.run(
                "tar",
                "-C",
                files.toString(),
                "-cf",
                archive,
                "manifest.json",
                "config.json",
                "layer.tar");
        environment.put("DOCKER_HOST", engine.strip());
        assertThat(done(List.of(docker.toString(), "load", "-i", archive))).contains("loaded:1");
        return docker.toString();
    }

    private static List<String> with(List<String> command, String... more) {
        return Stream.concat(command.stream(), Stream.of(more)).toList();
    }

    @Test
    void unpackedPackage_bootsAGuestAndRunsALoadedImage() throws Exception {
        Launcher unpacked = Launcher.ofPackage();
        Path stock = unpacked.script().resolveSibling("stock");
        assertThat(stock.resolve("SOURCES.txt"))
                .content()
                .containsPattern("linux-image-\\S+ \\S+: .*linux\\S*=\\d")
                .containsPattern("busybox-static \\S+: busybox=\\d");
        assertThat(stock).isDirectoryRecursivelyContaining("glob:**/busybox-static.copyright");
        assertThat(stock.resolveSibling("licenses/GPL-2.0.txt")).exists();
        try (Namespace offline = Namespace.create()) {
            List<String> queztl = offline.inside(unpacked.command(List.of()));
            assertThat(run(with(queztl, "run", "--exec", "uname")))
                    .isEqualTo(new Queztl.Result(0, "Linux\n", ""));
            load(done(with(queztl, "docker")));
            assertThat(done(with(queztl, "run", "loaded:1", "id", "-un"))).isEqualTo("root\n");

            // A checkout has no kernel until it follows the advice.
            List<String> checkout = offline.inside(Queztl.command());
            assertThat(run(with(checkout, "run", "loaded:1", "id")).err())
                    .contains(
                            "QUEZTL_PACKAGE_MIRROR",
                            "QUEZTL_STOCK_DIR",
                            "'stock' of a Queztl package")
                    .doesNotContain("--kernel");
            environment.put("QUEZTL_STOCK_DIR", stock.toString());
            assertThat(done(with(checkout, "doctor")))
                    .containsPattern(
                            "ok  stock kernel .* is installed in .*/test-package/queztl/stock/debian");
        }
    }

    /**
     * Builds {@code queztl-stock}, and returns the command of a class that has it on the class
     * path.
     */
    private List<String> withArtifact(Class<?> main) throws Exception {
        ProcessBuilder maven =
                new ProcessBuilder(
                        Launcher.ROOT.resolve("mvnw").toString(),
                        "-B",
                        "-q",
                        "-Pstock",
                        "-pl",
                        "frontends/stock",
                        "package");
        maven.environment().put("MAVEN_OPTS", "-XX:+UseSerialGC -XX:TieredStopAtLevel=1");
        Tool.run(maven.directory(Launcher.ROOT.toFile()));
        List<String> command = new ArrayList<>(Queztl.java(main));
        int path = command.indexOf("-cp") + 1;
        try (Stream<Path> files = Files.list(Launcher.ROOT.resolve("frontends/stock/target"))) {
            Path jar =
                    files.filter(file -> file.toString().endsWith(".jar")).findAny().orElseThrow();
            command.set(path, command.get(path) + ":" + jar);
        }
        return command;
    }

    @Test
    @Tag("packaging")
    void artifact_givesTheLibraryItsKernel() throws Exception {
        try (Namespace offline = Namespace.create()) {
            assertThat(done(offline.inside(withArtifact(Program.class)))).isEqualTo("Linux\n");
        }
    }

    /** The engine is started as {@code queztl-testcontainers} does it. */
    @Test
    @LongTest
    void artifact_givesTheEngineOfTestcontainersItsKernel() throws Exception {
        try (Namespace offline = Namespace.create()) {
            String docker = load(done(offline.inside(with(withArtifact(Main.class), "docker"))));
            assertThat(done(List.of(docker, "run", "--rm", "loaded:1", "id", "-un")))
                    .isEqualTo("root\n");
        }
    }

    /** Reads the host's real mirror, and verifies it with the keys that Queztl carries. */
    @Test
    @LongTest
    void exportWithoutApt_givesAnOfflineHostAScreenAndACompiler() throws Exception {
        String uris =
                Tool.run(
                        "apt-get",
                        "indextargets",
                        "--no-release-info",
                        "--format",
                        "$(RELEASE) $(REPO_URI)");
        String mirror =
                uris.lines().filter(line -> line.startsWith("bookworm ")).findFirst().orElse("");
        Prerequisites.require(!mirror.isEmpty(), "apt's sources name no mirror of Debian 12");
        environment.put("QUEZTL_PACKAGE_MIRROR", mirror.substring("bookworm ".length()));
        String export = done(Queztl.command("offline", "export", folder + "/export")).strip();

        environment.put("XDG_CACHE_HOME", folder.resolve("empty").toString());
        environment.put("QUEZTL_STOCK_DIR", export);
        environment.put("QUEZTL_LLVM", "fetch");
        try (Namespace offline = Namespace.create()) {
            List<String> queztl = offline.inside(Queztl.command());
            load(done(with(queztl, "docker")));
            assertThat(done(with(queztl, "run", "--gpu", "loaded:1", "ls", "/dev/dri")))
                    .contains("card0");
            assertThat(done(with(queztl, "doctor")))
                    .contains(export + "/llvm/root/usr has compiled a kernel");
        }
        assertThat(Path.of(export, "firmware/usr/share/seabios/bios-256k.bin")).isNotEmptyFile();
    }
}
