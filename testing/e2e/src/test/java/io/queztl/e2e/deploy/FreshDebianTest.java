package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** An ordinary user's first command, in a clone of HEAD on a new Debian without Java or Maven. */
@LongTest
@Timeout(2400)
class FreshDebianTest {
    private static final String SCRIPT = Launcher.ROOT + "/testing/e2e/hosts/fresh-debian.sh";

    @TempDir private Path folder = Path.of("");

    @Test
    void debian12_getsBothToolsFromAMirror() throws Exception {
        assertThat(firstRun("bookworm", "true"))
                .contains("downloading JDK 25 from http://127.0.0.1:")
                .contains("downloading Maven (about 9 MB) from http://127.0.0.1:");
    }

    @Test
    void debian13_getsTheJdkFromAptAndThePinnedMavenFromAMirror() throws Exception {
        String settings = "unset QUEZTL_JDK_MIRROR QUEZTL_JDK_SHA256";
        assertThat(firstRun("trixie", settings))
                .containsPattern("downloading openjdk-25-jdk-headless .* with apt")
                .contains("downloading Maven (about 9 MB) from http://127.0.0.1:");
    }

    /** The tools and the build are the host's: only the kernel's packages are of interest. */
    @Test
    void debianTesting_bootsItsKernel() throws Exception {
        String commands = "JAVA_HOME=/srv/jdk /srv/checkout/queztl run --exec 'uname -s'";
        assertThat(run("testing", commands, "Linux")).contains("downloading linux-");
    }

    /** Boots a guest, and returns the messages of the launcher. */
    private String firstRun(String suite, String settings) throws Exception {
        String commands =
                """
                set -e
                if command -v java || command -v mvn; then exit 1; fi
                %s
                cd
                git clone -q /srv/queztl.bundle queztl
                cd queztl
                ./queztl run --exec 'uname -s'
                QUEZTL_FETCH_TOOLS=off ./queztl run --exec 'echo again'
                """
                        .formatted(settings);
        return run(suite, commands, "Linux", "again");
    }

    /** Runs commands as an ordinary user of a new system, and returns their messages. */
    private String run(String suite, String commands, String... output) throws Exception {
        assumeThat(System.getProperty("user.name")).as("mounts need root").isEqualTo("root");
        Prerequisites.require(Files.exists(Tool.find("mmdebstrap")), "mmdebstrap is not installed");
        String root = folder.resolve(suite).toString();
        Tool.run(SCRIPT, "create", root, suite);
        Queztl.Result result =
                Tool.result(
                        new ProcessBuilder(SCRIPT, "enter", root, "su", "user", "-c", commands));
        System.out.print(result.err());
        assertThat(result.status()).as(result.err()).isZero();
        assertThat(result.out().lines()).containsExactly(output);
        return result.err();
    }
}
