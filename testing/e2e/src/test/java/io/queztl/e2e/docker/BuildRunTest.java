package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * The parts of a build that buildah cannot check: options, here-documents, caches and missing
 * users.
 */
class BuildRunTest extends DockerFixture {
    private Queztl.Result build(String text, String... options) throws Exception {
        Path context = Files.createDirectories(folder.resolve("context"));
        Files.writeString(context.resolve("Dockerfile"), "FROM " + image + "\n" + text);
        List<String> words = new ArrayList<>(List.of("build", "--no-cache"));
        words.addAll(List.of(options));
        words.add(context.toString());
        return docker("", words.toArray(String[]::new));
    }

    @Test
    void stepsOfAStage_shareAVm_butNothingThatTheyLeave() throws Exception {
        String steps =
                """
                RUN cat /proc/sys/kernel/random/boot_id >/boot; mkdir /m; busybox mount -t tmpfs t /m; sleep 999 &
                RUN [ $$ = 1 ] && grep -f /boot /proc/sys/kernel/random/boot_id && grep x.test /etc/hosts
                RUN ! grep ' /m ' /proc/mounts && ! grep -l 'slee[p]' /proc/[0-9]*/comm && echo left >/dev/shm/file
                RUN [ ! -e /dev/shm/file ] && ! grep -f /boot /proc/sys/kernel/random/boot_id
                RUN cat /proc/sys/kernel/random/boot_id >/boot; busybox dd if=/dev/zero of=/dev/null bs=1G count=1
                RUN ! grep -f /boot /proc/sys/kernel/random/boot_id
                """;
        Queztl.Result result = build(steps, "--add-host=x.test:127.0.0.9");
        assertThat(result.status()).as(result.toString()).isZero();
        assertThat(done("ps", "-aq")).isEmpty();
    }

    @Test
    void optionsAndHereDocuments_reachTheStep() throws Exception {
        Queztl.Result result =
                build(
                        """
                        ARG A=argument
                        COPY <<TEXT /note
                        "$A" \\$A
                        TEXT
                        RUN --mount=type=cache,target=/new/cache,uid=5 --mount=target=/context <<'SCRIPT'
                        #!/bin/sh
                        cat /note
                        echo "cards:" $(ls /sys/class/net)
                        grep x.test /etc/hosts
                        grep -o 'size=204800k' /proc/mounts
                        echo "files: $(ulimit -n)"
                        echo "mounted:" $(stat -c %u /new/cache) $(ls /context)
                        touch /context/file
                        echo complaint >&2
                        SCRIPT
                        """,
                        "-t",
                        "options:1",
                        "--network",
                        "none",
                        "--add-host",
                        "x.test:127.0.0.9",
                        "--shm-size",
                        "200m",
                        "--ulimit",
                        "nofile=321:321",
                        "--cpuset-cpus",
                        "1",
                        "--build-arg",
                        "UNUSED=1");
        assertThat(result.status()).as(result.toString()).isZero();
        done("save", "-o", folder + "/image.tar", "options:1");
        done("rmi", "options:1");
        assertThat(new SavedImage(folder.resolve("image.tar"), 07777).facts)
                .containsKey("/note")
                .doesNotContainKeys("/new", "/context");
        assertThat(result.out())
                .contains(
                        "\"argument\" $A\n",
                        "cards: lo\n",
                        "127.0.0.9",
                        "size=204800k\n",
                        "files: 321\n",
                        "mounted: 5 Dockerfile\n")
                .contains("Read-only file system")
                .containsPattern("\033\\[91m[^\033]*complaint")
                .contains(
                        "[Warning] --cpuset-cpus (cpusetcpus) is not applied",
                        "build-args [UNUSED]");
    }

    @Test
    @LongTest
    void cacheMount_outlivesBuildsAndFailedSteps_untilNoCache() throws Exception {
        String text =
                "ARG N\nRUN --mount=type=cache,id=%s,target=/c echo $N >>/c/seen; echo seen: $(cat /c/seen).; [ $N != 2 ]\n"
                        .formatted(folder.getFileName());
        assertThat(build(text, "--build-arg=N=1").out()).contains("seen: 1.");
        assertThat(build(text, "--build-arg=N=2", "--no-cache=false").status()).isNotZero();
        assertThat(build(text, "--build-arg=N=3", "--no-cache=false").out())
                .contains("seen: 1 2 3.");
        assertThat(build(text, "--build-arg=N=4").out()).contains("seen: 4.");
    }

    @Test
    @LongTest
    void missingUser_failsTheStartButNotTheBuild() throws Exception {
        Queztl.Result result = build("COPY Dockerfile /\nUSER later\n", "-t", "later:1");
        assertThat(result.status()).as(result.toString()).isZero();
        Queztl.Result run = docker("", "run", "--rm", "later:1", "id");
        done("rmi", "-f", "later:1");
        assertThat(run.status()).isNotZero();
        assertThat(run.err()).contains("no user or group 'later'");
    }
}
