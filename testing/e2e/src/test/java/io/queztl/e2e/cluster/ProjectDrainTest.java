package io.queztl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A node with what a Compose project has, a network, containers and a volume, is drained. */
@Timeout(900)
class ProjectDrainTest extends ClusterFixture {
    @TempDir Path folder = Path.of("");

    private Queztl.Result tryDocker(String line, String... more) throws Exception {
        Path socket = RuntimeFolder.of(cluster().home(1)).path().resolve("docker-engine");
        ProcessBuilder client =
                DockerFixture.client("unix://" + socket, folder, line.split(" ", -1));
        client.command().addAll(List.of(more));
        return Tool.result(client);
    }

    private String docker(String line, String... more) throws Exception {
        Queztl.Result result = tryDocker(line, more);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    private String pull() throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        try {
            String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
            docker("pull -q", image);
            return image;
        } finally {
            registry.stop(0);
        }
    }

    private String fetchedByWeb() throws Exception {
        return docker(
                "exec web sh -c",
                "for i in $(busybox seq 60); do busybox wget -q -O - http://db/record && break; sleep 1; done");
    }

    @Test
    void networkVolumeAndSnapshot_followTheContainers() throws Exception {
        String image = pull();
        docker("network create shop_default");
        String run = "run -d -m 128m --network shop_default --name ";
        docker(
                run + "db -v shop_data:/data " + image + " sh -c",
                "echo precious >/data/record; exec busybox httpd -f -h /data");
        docker(run + "web " + image + " sleep 9999");
        node(1).done("snapshot", "web", "shop-before");
        try {
            assertThat(node(1).run("migrate", "web", "node3").err())
                    .contains("the local network 'shop_default' becomes one of the cluster");
            assertThat(fetchedByWeb()).isEqualTo("precious\n");
            assertThat(node(1).done("cluster", "drain", "node1"))
                    .contains("db migrated", "snapshot 'shop-before' moved from node1 to node3");
        } finally {
            node(1).done("cluster", "drain", "--undo", "node1");
        }
        assertThat(fetchedByWeb()).isEqualTo("precious\n");
        node(1).done("restore", "shop-before", "--into", "web");

        String replacement =
                "run --rm -m 128m --network shop_default -v shop_data:/data "
                        + image
                        + " cat /data/record";
        assertThat(tryDocker(replacement).err()).contains("it is used by db on node");
        docker("rm -f db web");
        node(1).refused(12, "snapshot 'shop-before'", "cluster", "leave", "node3");
        assertThat(docker(replacement)).isEqualTo("precious\n");

        node(2).done("volume", "move", "shop_data");
        docker("volume rm shop_data");
        docker("network rm shop_default");
        node(1).done("snapshot", "rm", "shop-before");
        assertThat(node(2).done("volume", "ls")).doesNotContain("shop_data");
        docker("rmi", image);
    }
}
