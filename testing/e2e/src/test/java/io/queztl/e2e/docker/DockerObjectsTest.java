package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Docker's rules for the filters, events and life cycles of its objects. */
@Timeout(300)
class DockerObjectsTest extends DockerFixture {
    private String run(String line) throws Exception {
        return done(line.replace("IMAGE", image).split(" "));
    }

    private String actions(String filter) throws Exception {
        return String.join(" ", events("--filter=" + filter, "--format={{.Action}}"));
    }

    @Test
    void objectsWithoutAGuest_areFilteredAndReported() throws Exception {
        run("pull IMAGE");
        run("network create --attachable front");
        run("volume create data");
        run("create --name one --entrypoint /first IMAGE word");
        run("network connect front one");
        run("commit one app:1");
        run("commit one app:2");
        assertThat(run("images -f since=app:1 --format {{.Tag}} app")).isEqualTo("2\n");
        assertThat(run("images -f before=app:2 --format {{.Tag}} app")).isEqualTo("1\n");
        assertThat(run("volume ls -qf name=^d.ta$")).isEqualTo("data\n");
        assertThat(run("network ls -qf name=^fron$")).isEmpty();
        assertThat(run("network inspect -f {{.Attachable}},{{.Labels}} front"))
                .isEqualTo("true,map[]\n");
        assertThat(docker("", "network", "rm", "host").err()).contains("pre-defined");
        assertThat(docker("", "create", "--device", "/dev/sda", image).err())
                .contains("--device /dev/sda (HostConfig.Devices) is not supported");
        assertThat(
                        python(
                                        """
                                        import docker, sys
                                        client = docker.from_env()
                                        print([client.containers.create("app:1", entrypoint=e).attrs["Path"] for e in (None, [])])
                                        remote = client.images.get_registry_data(sys.argv[1])
                                        local = client.images.get(sys.argv[1]).attrs["RepoDigests"][0]
                                        print(remote.has_platform("linux/amd64"), local.endswith(remote.id), client.plugins.list())
                                        """)
                                .out())
                .isEqualTo("['/first', 'word']\nTrue True []\n");

        String archive = folder.resolve("app.tar").toString();
        done("save", "-o", archive, "app");
        run("container prune -f");
        run("rmi app:1 app:2");
        assertThat(done("load", "-i", archive)).contains("app:1", "app:2");
        run("network rm front");
        run("volume rm data");
        assertThat(actions("network=front")).isEqualTo("create connect destroy");
        assertThat(actions("volume=data")).isEqualTo("create destroy");
        assertThat(actions("container=one")).isEqualTo("create commit commit destroy");
        assertThat(actions("type=image")).isEqualTo("pull untag delete untag delete load load");
    }

    @Test
    void containerWithRm_outlastsARestart_andHasItsDevices() throws Exception {
        run("run -d --rm --name one --device /dev/net/tun --expose 81 -p 80 IMAGE sleep 1000");
        done("exec", "one", "sh", "-ec", "echo kept >/file; true </dev/net/tun");
        run("restart one");
        assertThat(run("exec one cat /file")).isEqualTo("kept\n");
        assertThat(run("top one -o pid,comm").split("\\s+"))
                .containsExactly("PID", "COMMAND", "1", "sleep");
        String port = run("port one 80").strip().replaceFirst(".*:", "");
        assertThat(run("ps -qf expose=81-82/tcp -f publish=" + port)).isNotEmpty();
        assertThat(run("ps -qf publish=81")).isEmpty();
        run("pause one");
        run("unpause one");
        run("kill one");
        await("the removal").until(() -> actions("container=one").endsWith("destroy"));
        assertThat(actions("container=one"))
                .isEqualTo("create start die start restart pause unpause kill die destroy");
    }
}
