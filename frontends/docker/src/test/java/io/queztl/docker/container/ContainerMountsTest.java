package io.queztl.docker.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.RelaySettings;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.devices.net.user.PortForward;
import io.queztl.docker.TestEngine;
import io.queztl.docker.http.DockerException;
import io.queztl.limits.Ports;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.ShareConfig;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ContainerMountsTest {
    private static JsonObject fields(String json) throws Exception {
        return JsonObject.of(Json.parse(json));
    }

    private static ContainerMounts mounts(String image, String host) throws Exception {
        return new ContainerMounts(
                fields(image),
                fields("{\"HostConfig\":%s}".formatted(host)),
                other -> List.of(MountPoint.ofBind("theirs:/a"), MountPoint.ofBind("more:/b")));
    }

    @Test
    void volumesOfTheImage_areAnonymousWhereNothingElseIsMounted() throws Exception {
        ContainerMounts mounts =
                mounts(
                        """
                        {"Volumes":{"/":{},"/a/":{},"/b":{},"/t":{},"c//d":{}}}\
                        """,
                        """
                        {"Binds":["own:/a"],"VolumesFrom":["other:ro"],"Mounts":[
                        {"Type":"tmpfs","Target":"/t","TmpfsOptions":{"Mode":1016}}]}\
                        """);
        assertThat(mounts.points())
                .map(each ->
                        "%s %s %b"
                                .formatted(
                                        each.anonymous() ? "-" : each.source(),
                                        each.target(),
                                        each.writable()))
                .containsExactly("own /a true", "more /b false", "- /c/d true");
        assertThat(mounts.tmpfs()).containsExactly("/t:mode=1770");
    }

    @Test
    void sockets_areThoseThatAreBound_andDockersPathMeansThisEngine(@TempDir Path folder)
            throws Exception {
        Path engine = folder.resolve("engine");
        Path own = folder.resolve("own");
        try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            server.bind(UnixDomainSocketAddress.of(own));
            String host =
                    """
                    {"Binds":["%s:/a:ro","%s:/folder"],"Mounts":[{"Type":"bind","Source":"/var/run/docker.sock","Target":"/b"}]}
                    """;
            assertThat(mounts("{}", host.formatted(own, folder)).sockets(engine))
                    .containsExactly(
                            new RelaySettings.Socket(own, "/a"),
                            new RelaySettings.Socket(engine, "/b"));
        }
        assertThat(mounts("{}", "{}").sockets(engine)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {"Binds":["a:/x","b:/x/"]}                                  | Duplicate mount point: /x
                    {"Binds":["a:/x"],"Tmpfs":{"/x":""}}                        | Duplicate mount point: /x
                    {"Binds":["a:/x/.."]}                                       | below '/'
                    {"Binds":["a:/x:or"]}                                       | invalid mode
                    {"Binds":["a"]}                                             | invalid volume specification
                    {"Mounts":[{"Type":"bind","Source":"/no/such","Target":"/x"}]} | does not exist: /no/such
                    {"Mounts":[{"Type":"bind","Source":"a","Target":"/x"}]}     | absolute path
                    {"Mounts":[{"Type":"volume","Source":"/","Target":"/x"}]}   | type=volume a name
                    {"Mounts":[{"Type":"volume","Target":"x"}]}                 | must be absolute
                    {"Mounts":[{"Type":"volume","Source":"a","Target":"/x","VolumeOptions":{"Subpath":"../b"}}]} | volume-subpath
                    """)
    void wrongMount_isRefused(String host, String message) {
        assertThatThrownBy(() -> mounts("{}", host))
                .isInstanceOfSatisfying(
                        DockerException.class,
                        e -> assertThat(e.status()).isEqualTo(DockerException.BAD_REQUEST))
                .hasMessageContaining(message);
    }

    @Test
    void containerWithoutAListOfMounts_getsNoAnonymousVolumes() throws Exception {
        JsonObject about =
                fields(
                        """
                        {"version":1,"Config":{"Volumes":{"/db":{}}},"HostConfig":{
                        "Binds":["data:/data:ro,z"],"Mounts":[{"Type":"volume","Target":"/own"}]}}\
                        """);
        assertThat(
                        new Container(
                                        new StoredVm("id", "name", Path.of("")),
                                        about,
                                        TestEngine.home())
                                .mounts())
                .containsExactly(new MountPoint("data", "/data", List.of("ro", "z"), "", false));
    }

    @Test
    void shareOfAVm_isABindFromTheVmsFolder() {
        assertThat(
                        MountPoint.ofShare(
                                new ShareConfig(Path.of("."), "tag", false),
                                "/src/",
                                Path.of("/home"),
                                TestEngine.home()))
                .isEqualTo(new MountPoint("/home", "/src", List.of("ro"), "", false));
    }

    @Test
    void rangeOfPorts_givesEachContainerAnotherFreeOne() throws Exception {
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (ServerSocket busy = new ServerSocket(0, 1, loopback)) {
            PortRanges ranges = new PortRanges();
            List<PortForward> range =
                    Stream.of(busy.getLocalPort(), Ports.reserve(), Ports.reserve())
                            .map(port -> PortForward.parse(port + ":80"))
                            .toList();
            assertThat(List.of(ranges.choose(range), ranges.choose(range), ranges.choose(range)))
                    .containsExactly(range.get(1), range.get(2), range.get(1));
        }
    }
}
