package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.assertj.core.api.Assertions.withinPercentage;
import static org.awaitility.Awaitility.await;

import io.queztl.linux.UsableMemory;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** What a container gets of the host, with and without limits. */
class ContainerSizeTest extends DockerFixture {
    /** Fills a buffer of so many MiB. */
    private static final String NEEDS = "busybox dd if=/dev/zero of=/dev/null count=1 bs=%dM";

    /** What sysinfo(2) reports, in MiB. */
    private static final String FREE_TOTAL = "busybox free -m | busybox awk '/Mem:/ { print $2 }'";

    private static final String DISK_MIB = "busybox df -m / | busybox awk 'END { print $%d }'";

    private String inBox(String script) throws Exception {
        return done("exec", "box", "sh", "-c", script).strip();
    }

    /** A line of /proc/meminfo, in MiB. */
    private long memoryInBox(String name) throws Exception {
        return Long.parseLong(
                        inBox("grep ^%s: /proc/meminfo".formatted(name)).replaceAll("\\D", ""))
                >> 10;
    }

    private int statusInBox(int mebibytes) throws Exception {
        return docker("", "exec", "box", "sh", "-c", NEEDS.formatted(mebibytes)).status();
    }

    @Test
    void containerWithoutLimits_usesTheHost_untilItGetsOne() throws Exception {
        done(
                "run",
                "-d",
                "--name=box",
                "--storage-opt=size=20G",
                "--pids-limit=99",
                image,
                "sleep",
                "1000");
        assertThat(
                        inBox(
                                        "busybox nproc; cat /proc/sys/vm/max_map_count /sys/fs/cgroup/pids.max /proc/1/oom_score_adj /proc/self/oom_score_adj")
                                .lines())
                .containsExactly(
                        "" + Math.min(Runtime.getRuntime().availableProcessors(), 16),
                        "1048576",
                        "99",
                        "0",
                        "0");
        assertThat(Long.parseLong(inBox(DISK_MIB.formatted(2)))).isBetween(20_000L, 21_000L);
        long total = memoryInBox("MemTotal");
        assertThat(total)
                .isCloseTo(UsableMemory.measure().totalBytes() >> 20, withinPercentage(20));
        assertThat(Long.parseLong(inBox(FREE_TOTAL))).isCloseTo(total, within(2L));
        assertThat(memoryInBox("MemAvailable")).isBetween(total - 256, total);
        assertThat(statusInBox(1200)).isZero();
        // It is higher while a slot is being plugged.
        await("the former total")
                .untilAsserted(
                        () -> assertThat(memoryInBox("MemTotal")).isCloseTo(total, within(1L)));
        done("update", "-m", "64m", "box");
        inBox("until grep 67108864 /sys/fs/cgroup/memory.max; do sleep .1; done");
        assertThat(memoryInBox("MemFree")).isLessThan(memoryInBox("MemTotal")).isLessThan(total);
        assertThat(statusInBox(200)).isEqualTo(137);
        inBox("sleep .5"); // the report may follow the status
        assertThat(
                        done(
                                "inspect",
                                "-f",
                                "{{.State.Running}} {{.State.OOMKilled}} {{.HostConfig.Memory}}",
                                "box"))
                .isEqualTo("true true 67108864\n");
        assertThat(events("--format={{.Action}}")).contains("oom");
        done("rm", "-f", "box");
    }

    @Test
    void oneSystemCallThatOutgrowsTheBootMemory_waitsForMore() throws Exception {
        String script = NEEDS.formatted(1200) + " && echo filled";
        assertThat(done("run", "--rm", image, "sh", "-c", script)).isEqualTo("filled\n");
    }

    @Test
    @LongTest
    void limit_canBeRaisedWhileTheContainerRuns_andASmallDiskFills() throws Exception {
        done(
                "run",
                "-d",
                "--name=box",
                "-m=100m",
                "--storage-opt=size=256M",
                image,
                "sleep",
                "1000");
        assertThat(statusInBox(400)).isNotZero();
        done("update", "-m", "600m", "box");
        inBox(
                "until [ $(busybox free -m | busybox awk '/Mem/ { print $2 }') -gt 600 ]; do sleep .1; done");
        assertThat(statusInBox(400)).isZero();
        assertThat(docker("", "exec", "box", "busybox", "fallocate", "-l", "500M", "/f").err())
                .contains("No space left");
        done("rm", "-f", "box");
    }

    @Test
    @LongTest
    void buildStep_usesTheHost_andItsImageHasTheUsualDisk() throws Exception {
        Path context = Files.createDirectory(folder.resolve("context"));
        Files.writeString(
                context.resolve("Dockerfile"),
                "FROM %s\nRUN %s && busybox fallocate -l 12G /f && busybox rm /f && echo made >/note\n"
                        .formatted(image, NEEDS.formatted(2000)));
        done("build", "-t", "large", context.toString());
        assertThat(
                        done(
                                "run",
                                "--rm",
                                "--storage-opt=size=10G",
                                "large",
                                "sh",
                                "-c",
                                "cat /note; " + DISK_MIB.formatted(2)))
                .matches("made\n10[0-9]{3}\n");
        done("rmi", "large");
    }

    @Test
    @LongTest
    void volumeOfAnInnerEngine_takesAnOverlay_andKeepsItsFiles() throws Exception {
        done("volume", "create", "layers");
        String run = "run --rm --privileged -w /var/lib/docker -v layers:/var/lib/docker " + image;
        String overlay =
                "busybox mkdir -p low/d up work all; busybox mount -t overlay -o lowerdir=low,upperdir=up,workdir=work o all; busybox rm -r all/d; busybox mkdir all/d; touch all/d/new";
        assertThat(docker(overlay, (run.replace("--rm", "--rm -i") + " sh -e").split(" ")).status())
                .isZero();
        assertThat(done((run + " ls up/d").split(" "))).isEqualTo("new\n");
    }
}
