package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SharedImage;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a container's programs find: limits, groups, capabilities, names, and how they start. */
class ContainerSettingsTest extends OwnFoldersFixture {
    private static final String LOOK =
            "echo $(ulimit -Sn) $(ulimit -Hn) $(id -G) $(grep -E 'CapEff|NoNewPrivs' /proc/self/status)";

    private String image = "";

    @BeforeEach
    void serve() throws Exception {
        image = SharedImage.name();
    }

    private Queztl.Result queztl(String line, String... more) throws Exception {
        List<String> words = new ArrayList<>(List.of(line.replace("IMAGE", image).split(" ")));
        words.addAll(List.of(more));
        return own.run(words.toArray(String[]::new));
    }

    private String done(String line, String... more) throws Exception {
        Queztl.Result result = queztl(line, more);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    @Test
    void settings_holdForCommandExecAndHealthCheck_andNotForTheNextContainer() throws Exception {
        Path groups = Files.writeString(folder.resolve("group"), "root:x:0:\nsound:x:29:\n");
        String wanted = "100 200 0 29 3000 CapEff: 0000000000000020 NoNewPrivs: 1\n";
        done(
                "run -d -q --name box --ulimit nofile=100:200 --group-add sound --group-add 3000"
                        + " --cap-drop ALL --cap-add KILL --security-opt no-new-privileges"
                        + " --stop-signal USR1 --health-interval 1s",
                "--volume=" + groups + ":/etc/group:ro",
                "--health-cmd=" + LOOK + " >/dev/shm/new; mv /dev/shm/new /dev/shm/health",
                image,
                "sh",
                "-c",
                "trap 'exit 42' USR1; " + LOOK + "; while :; do sleep 1; done");
        String health = "until cat /dev/shm/health 2>/dev/null; do sleep 1; done; ";
        assertThat(done("exec box sh -c", health + LOOK)).isEqualTo(wanted + wanted);
        assertThat(done("exec --privileged box sh -c", LOOK)).contains("1ffffffffff");
        done("stop box");
        assertThat(done("logs box")).contains(wanted);
        assertThat(done("wait box")).isEqualTo("42\n");

        assertThat(done("run -u 5:6 --group-add 7 --ulimit nofile=50 IMAGE sh -c", LOOK))
                .isEqualTo("50 50 6 7 CapEff: 0000000000000000 NoNewPrivs: 0\n");
        assertThat(done("run IMAGE sh -c", LOOK))
                .matches("1024 524288 0 CapEff: 0+1ffffffffff NoNewPrivs: 0\n");
    }

    @Test
    @LongTest
    void ownName_isTheAddressOfTheInterface_alsoInACopy() throws Exception {
        done("network create lab");
        done(
                "run -d -q --name box --network lab --hostname one --dns 192.0.2.1 --dns-search"
                        + " a.test --dns-option ndots:2 IMAGE sleep 1000");
        String look = "echo $(hostname) $(hostname -i); ip -4 -o addr show eth0";
        assertThat(done("exec box sh -c", look)).matches("(?s)one (\\S+)\n.* inet \\1/.*");
        assertThat(done("exec box cat /etc/resolv.conf"))
                .endsWith("nameserver 192.0.2.1\nsearch a.test\noptions ndots:2\n");
        done("exec box ls /.dockerenv /etc/mtab /dev/mqueue");

        String copy = done("fork box").strip();
        assertThat(done("exec " + copy + " sh -c", look))
                .matches("(?s)" + copy + " (\\S+)\n.* inet \\1/.*");
        assertThat(done("rm -f " + copy)).isEqualTo(copy + "\n");
        assertThat(done("ps -q")).isEqualTo("box\n");
    }

    @Test
    @LongTest
    void detachedCommandThatCannotStart_saysWhy() throws Exception {
        assertThat(queztl("run -d -q --name typo IMAGE nosuch"))
                .isEqualTo(
                        new Queztl.Result(
                                127, "", "queztl: there is no program 'nosuch' in the guest.\n"));
        assertThat(queztl("start typo").status()).isEqualTo(127);
        Queztl.Result onTerminal = queztl("run -d -t --rm IMAGE /bin");
        assertThat(onTerminal.status()).isEqualTo(126);
        assertThat(onTerminal.err()).contains("it is a folder");
        assertThat(done("run -d --name own IMAGE sh -c", "exit 127")).isEqualTo("own\n");
    }
}
