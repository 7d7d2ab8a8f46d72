package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.control.Operation;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.e2e.cluster.CountingVm;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Evidence;
import io.queztl.limits.Ports;
import io.queztl.node.LocalNode;
import io.queztl.testkit.Prerequisites;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A host that can be lost with all its folders, and places for its backups. */
abstract class BackupFixture {
    private static final String KEY = "test-key";
    private static final String SECRET = "test-secret";

    @TempDir Path folder = Path.of("");
    OwnFolders host = new OwnFolders(folder);
    Home home = new Home(Map.of());
    LocalNode node = new LocalNode(home);
    String place = "";
    private @Nullable Process s3;

    @BeforeEach
    void firstHost() throws Exception {
        place = folder.resolve("place").toString();
        Files.createDirectory(folder.resolve("steps"));
        useHost(Map.of());
    }

    private void useHost(Map<String, String> more) throws IOException {
        Path own = Files.createDirectory(Evidence.newFolder().resolve("h"));
        Map<String, String> variables = new HashMap<>(more);
        variables.putAll(
                Map.of(
                        "XDG_DATA_HOME",
                        own.toString(),
                        "XDG_RUNTIME_DIR",
                        own.toString(),
                        "QUEZTL_FAILPOINTS",
                        folder.resolve("steps").toString(),
                        "RESTIC_CACHE_DIR",
                        own.resolve("restic").toString(),
                        "RESTIC_PASSWORD",
                        "secret",
                        "AWS_ACCESS_KEY_ID",
                        KEY,
                        "AWS_SECRET_ACCESS_KEY",
                        SECRET));
        List<String> launcher = new ArrayList<>(List.of("/usr/bin/env"));
        variables.forEach((name, value) -> launcher.add(name + "=" + value));
        launcher.addAll(Queztl.command());
        host = new OwnFolders(own, launcher);
        System.getenv().forEach(variables::putIfAbsent);
        home = new Home(variables);
        node = new LocalNode(home);
    }

    /** Continues on a host with no kernel and no image. */
    void replaceHost() throws IOException {
        OwnFolders.endProcesses(host.folder());
        // No path leads to the lost files, but they remain as evidence.
        Files.move(host.folder(), host.folder().resolveSibling("lost"));
        String aot = CacheFolder.of(new Home(System.getenv())).root().resolve("aot").toString();
        useHost(
                Map.of(
                        "XDG_CACHE_HOME",
                        Files.createTempDirectory(folder, "cache").toString(),
                        "QUEZTL_AOT",
                        System.getenv().getOrDefault("QUEZTL_AOT", aot)));
    }

    @AfterEach
    void end() {
        OwnFolders.endProcesses(host.folder());
        if (s3 != null) {
            s3.destroyForcibly().onExit().join();
        }
    }

    /** Starts an S3 server on loopback, and returns a place on it. */
    String startS3() throws Exception {
        Path rclone = Launcher.ROOT.resolve("target/s3-server/bin/rclone");
        Prerequisites.require(
                Files.exists(rclone) && Files.exists(Tool.find("restic")),
                "restic or rclone is not installed");
        Files.createDirectories(folder.resolve("s3/bucket"));
        String address = "127.0.0.1:" + Ports.reserve();
        Path log = folder.resolve("s3.log");
        s3 =
                new ProcessBuilder(
                                rclone.toString(),
                                "serve",
                                "s3",
                                "--config=",
                                "--dir-cache-time=100ms", // with 0 it spins
                                "--etag-hash=", // it would hash a whole file for each request
                                "--addr",
                                address,
                                "--auth-key",
                                KEY + "," + SECRET,
                                folder.resolve("s3").toString())
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile())
                        .start();
        await("the S3 server").until(() -> Files.readString(log).contains("http://" + address));
        return "restic:s3:http://" + address + "/bucket";
    }

    /**
     * Replaces the key of an empty restic repository by one with scrypt's N = 16. Restic's own
     * costs half a second in each call.
     */
    static void useQuickKey(Path repository) throws Exception {
        FileTrees.deleteQuietly(repository.resolve("keys"));
        Tool.run("tar", "-xf", "fixtures/restic-quick-key.tar.gz", "-C", repository.toString());
    }

    /** Runs a command whose arguments have no spaces. */
    String queztl(String line, Object... values) throws Exception {
        return host.done(line.formatted(values).split(" ")).strip();
    }

    String shell(String vm, String script) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int status = node.exec(vm, Operation.Exec.script(script), null, out, out);
        String text = out.toString(StandardCharsets.UTF_8).strip();
        assertThat(status).as(text).isZero();
        return text;
    }

    String smallImage() throws IOException {
        DataFolder.createPrivate(DataFolder.of(home));
        return CountingVm.storeImage(home);
    }
}
