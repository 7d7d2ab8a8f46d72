package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Debian's systemd and Debian's Docker as the commands of containers. */
@LongTest
@Timeout(value = 30, unit = TimeUnit.MINUTES)
class SystemContainerTest extends DockerFixture {
    private static final Path CONTEXT = Path.of("target", "system-container").toAbsolutePath();

    /** Serves a page from one inner container, and gets it from another and by a published port. */
    private static final String INNER =
            """
            until docker info >/dev/null 2>&1; do sleep 2; done
            docker info -f '{{.Driver}} {{.CgroupVersion}}'
            {
                tar c -C /usr/bin busybox | docker import - inner
                docker network create lab
                docker run -d --name web --network lab -m 32m -p 8080:80 inner /busybox sh -c \\
                    'cat /sys/fs/cgroup/memory.max >/index.html; exec /busybox httpd -f'
            } >&2
            for try in $(seq 60); do busybox wget -qO- "$(hostname -i):8080" && break; sleep 1; done
            address=$(docker inspect -f '{{.NetworkSettings.Networks.lab.IPAddress}}' web)
            docker run --rm --network lab inner /busybox wget -qO- "$address"
            """;

    /**
     * As in images for Docker in Docker: a cgroup that has processes cannot delegate controllers.
     */
    private static final String DOCKERD =
            """
            cd /sys/fs/cgroup
            mkdir init
            until sed 's/\\</+/g' cgroup.controllers >cgroup.subtree_control; do
                xargs -n 1 <cgroup.procs >init/cgroup.procs
            done
            exec dockerd
            """;

    @BeforeEach
    void buildImage() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("mmdebstrap")), "mmdebstrap is not installed");
        Path files = Files.createDirectories(CONTEXT).resolve("files.tar");
        if (!Files.exists(files)) {
            Path part = CONTEXT.resolve("part.tar");
            Tool.run(
                    "mmdebstrap",
                    "--quiet",
                    "--variant=essential",
                    "--include=systemd,systemd-sysv,docker.io,busybox-static",
                    "bookworm",
                    part.toString());
            Files.move(part, files);
        }
        Files.writeString(
                CONTEXT.resolve("Dockerfile"),
                "FROM scratch\nADD files.tar /\nVOLUME /var/lib/docker\n");
        image = "system:1";
        done("build", "-t", image, CONTEXT.toString());
        keepImagesForClass();
    }

    @Test
    void systemd_reachesMultiUser_andShutsDown() throws Exception {
        done(
                "run",
                "-d",
                "--name=box",
                "--stop-signal=SIGRTMIN+3",
                image,
                "sh",
                "-c",
                "systemctl mask docker docker.socket containerd; exec /sbin/init");
        String look =
                "until systemctl -q is-active multi-user.target; do sleep 2; done; cat /proc/1/comm; systemctl --failed --no-legend";
        assertThat(done("exec", "box", "sh", "-c", look)).isEqualTo("systemd\n");
        done("stop", "-t", "300", "box");
        assertThat(done("wait", "box")).isEqualTo("0\n");
    }

    @Test
    void dockerInAPrivilegedContainer_runsContainersWithLimitsAndNetworks() throws Exception {
        done("run", "-d", "--name=box", "--privileged", image, "sh", "-c", DOCKERD);
        Queztl.Result inner = docker("", "exec", "box", "sh", "-ec", INNER);
        assertThat(inner.out())
                .as(inner.err() + docker("", "logs", "box"))
                .isEqualTo("overlay2 2\n33554432\n33554432\n");
    }
}
