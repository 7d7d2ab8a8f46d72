package io.queztl.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.docker.cluster.ClusterEngines;
import io.queztl.docker.cluster.Engine;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two engines without VM processes. The container 'web' was created on 'a', and is now on 'b'. */
@Timeout(300)
class MigratedContainerTest implements ClusterEngines {
    @TempDir Path folder = Path.of("");
    private LocalNode a;
    private LocalNode b;
    private DockerService engineA;
    private DockerService engineB;
    private StoredVm web;
    private volatile boolean reachable = true;

    @BeforeEach
    void start() throws IOException {
        a = node("a");
        b = node("b");
        web = container("web");
        container("foreign");
        engineA = DockerService.open(a, this, folder.resolve("a"));
        engineB = DockerService.open(b, ClusterEngines.none(b), folder.resolve("b"));
    }

    @AfterEach
    void stop() throws IOException {
        engineA.close();
        engineB.close();
    }

    private LocalNode node(String name) throws IOException {
        String root = Files.createDirectory(folder.resolve(name)).toString();
        return new LocalNode(
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                root + "/data",
                                "XDG_CACHE_HOME",
                                root + "/data",
                                "XDG_RUNTIME_DIR",
                                root)));
    }

    /** A container on 'b' that has printed two lines and exited with status 7. */
    private StoredVm container(String name) throws IOException {
        StoredVm vm =
                b.store()
                        .name(
                                b.store().create(VmMetadata.now(Restart.NO), "{\"version\":1}"),
                                name);
        Files.writeString(
                vm.folder().resolve("container.json"),
                "{\"version\":1,\"Image\":\"x\",\"Config\":{\"Tty\":true,\"Labels\":{\"k\":\"v\"}},\"HostConfig\":{}}");
        byte[] text = "one\ntwo\n".getBytes(StandardCharsets.US_ASCII);
        ByteBuffer frame = ByteBuffer.allocate(16 + text.length);
        Files.write(
                OutputLog.file(vm),
                frame.putInt(1).putInt(text.length).putLong(1).put(text).array());
        try (VmLock lock = VmLock.take(vm)) {
            lock.started(name, _ -> {});
            lock.ended(7, "powered off", true);
        }
        return vm;
    }

    @Override
    public String self() {
        return "a";
    }

    @Override
    public @Nullable Placement placement(String id) {
        return id.equals(web.id()) ? migrated().getFirst() : null;
    }

    @Override
    public List<Placement> migrated() {
        return List.of(new Placement(web.id(), "web", List.of("b"), false));
    }

    @Override
    public Engine engine(String node) {
        if (!reachable) {
            throw new CommandException(ErrorCode.UNAVAILABLE, "cannot reach node 'b'.");
        }
        return engineB.engine();
    }

    @Override
    public Node node() {
        return a;
    }

    /** The whole response of the engine of 'a'. */
    private String send(String request) throws IOException {
        Path socket = folder.resolve("a/docker-engine");
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
            channel.write(
                    StandardCharsets.UTF_8.encode(
                            request + " HTTP/1.1\r\nConnection: close\r\n\r\n"));
            return new String(
                    Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    void list_hasItButNotTheOtherNodesOwn() throws IOException {
        assertThat(send("GET /containers/json?all=1"))
                .contains("/web", "Exited (7)")
                .doesNotContain("foreign");
        assertThat(send("GET /containers/json")).endsWith("[]\n");
        assertThat(send("GET /containers/json?all=1&filters={\"label\":[\"k=w\"]}"))
                .endsWith("[]\n");
        assertThat(send("GET /containers/foreign/json")).startsWith("HTTP/1.1 404");
    }

    @Test
    void requests_areForwardedByNameAndByIdPrefix() throws IOException {
        assertThat(send("GET /v1.44/containers/web/json"))
                .contains("Connection: close", "\"ExitCode\":7");
        assertThat(send("POST /containers/web/kill?signal=no%20such"))
                .startsWith("HTTP/1.1 400")
                .contains("no such");
        assertThat(send("DELETE /containers/" + web.id().substring(0, 12)))
                .startsWith("HTTP/1.1 204");
        assertThat(web.exists()).isFalse();
        assertThat(send("GET /containers/web/json")).contains("No such container: web");
    }

    @Test
    void logsWithoutAStream_areRefusedBeforeTheContainerIsLookedFor() throws IOException {
        assertThat(send("GET /containers/absent/logs?stdout=0")).contains("at least one stream");
    }

    @Test
    void logsAndWait_readTheOtherNode() throws IOException {
        assertThat(send("GET /containers/web/logs?stdout=1&tail=1"))
                .contains("two\n")
                .doesNotContain("one\n");
        assertThat(send("POST /containers/web/wait")).contains("{\"StatusCode\":7}");
    }

    @Test
    void prune_removesOnlyThisEnginesContainers() throws IOException {
        assertThat(send("POST /containers/prune")).contains(web.id());
        assertThat(b.store().list()).extracting(StoredVm::name).containsExactly("foreign");
    }

    @Test
    void silentNode_leavesItListedAsUnknownAndUnmatchedByLabels() throws IOException {
        reachable = false;
        assertThat(send("GET /containers/json")).contains("/web", "\"State\":\"unknown\"");
        assertThat(send("GET /containers/json?filters={\"label\":[\"k\"]}")).endsWith("[]\n");
        assertThat(send("GET /containers/web/json"))
                .startsWith("HTTP/1.1 5")
                .contains("cannot reach node 'b'");
    }
}
