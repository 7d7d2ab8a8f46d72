package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The functions by which the installer and the status use the consoles, on pseudo-terminals. */
@Timeout(120)
class ConsolesTest {
    /** Moves the consoles to the working folder. */
    private static final String DIALOGUE =
            """
            IMAGE_VERSION=1 QUEZTL_SYSTEM=1
            . "$0/deploy/appliance/system/usr/lib/queztl-appliance/common.sh"
            consoles=("${consoles[@]/#\\/dev/.}")
            open_consoles
            if read_answer; then exit 1; fi
            say question
            until read_answer; do sleep 0.1; done
            echo "$answer"
            """;

    /** One port works. The other refuses reads and settings, like a port without hardware. */
    private static final String TERMINAL =
            """
            import os, subprocess, sys, termios
            working, dead = sys.argv[1:3]
            user, port = os.openpty()
            os.symlink(os.ttyname(port), working)
            os.mkdir(dead)
            with subprocess.Popen(sys.argv[3:]) as script, open(user, closefd=False) as screen:
                print(screen.readline().strip(), flush=True)
                os.write(user, b"vdb\\r")
            print(script.returncode, termios.tcgetattr(port)[5] == termios.B115200)
            """;

    @ParameterizedTest
    @CsvSource({"ttyS0, ttyS1, False", "ttyS1, ttyS0, True"})
    void eitherSerialPortAlone_showsAndAnswers(
            String working, String dead, String speedIsSet, @TempDir Path folder) throws Exception {
        Prerequisites.require(Files.exists(Tool.find("python3")), "python3 is not installed");
        ProcessBuilder terminal =
                new ProcessBuilder(
                        "python3",
                        "-c",
                        TERMINAL,
                        working,
                        dead,
                        "bash",
                        "-c",
                        DIALOGUE,
                        Launcher.ROOT.toString());
        assertThat(Tool.run(terminal.directory(folder.toFile())))
                .isEqualTo("question\nvdb\n0 " + speedIsSet + "\n");
    }
}
