package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.run.RunCommand;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class CliTest {
    private static final int COLUMNS = 80;

    @TempDir private Path folder = Path.of("");

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();

    private int run(String... words) {
        out.reset();
        err.reset();
        return Cli.run(new Home(System.getenv()), InputStream.nullInputStream(), out, err, words);
    }

    private String said() {
        return err.toString(StandardCharsets.UTF_8);
    }

    private String printed() {
        return out.toString(StandardCharsets.UTF_8);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "rnu                  | did you mean 'run'?",
                "ssh web              | unknown command 'ssh'; did you mean 'shell'?",
                "system df            | use 'queztl df'",
                "logs a b             | unexpected argument 'b'",
                "strat web            | did you mean 'start'?",
                "build -t x .         | use 'docker build'",
                "port web             | use 'docker port'",
                "help shutdwon        | did you mean 'shutdown'?",
                "image inspekt x      | did you mean 'inspect'?",
                "run --nett none      | did you mean '--net'?",
                "run --memroy 1G      | did you mean '--memory'?",
                "run alpine -la       | after --",
                "stop --forse web     | did you mean '--force'?",
            })
    void typo_isAnsweredWithWhatWasMeant(String typed, String answer) {
        assertThat(run(typed.split(" "))).isEqualTo(2);
        assertThat(said()).startsWith("queztl: ").contains(answer).hasLineCount(1);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "run --restart always x         | add -d",
                "run --health-cmd true x        | add -d",
                "run -d --health-cmd x --health-interval 5 x | such as 1m30s",
                "run -d --health-retries 2      | need a --health-cmd",
                "run --health-retries 2 x       | add -d",
                "run -d --no-healthcheck --health-retries 2 x | cannot be combined",
                "run -d --health-cmd x --boot disk --disk a,format=raw | which starts the agent",
                "run --add-host a:b x           | NAME:ADDRESS",
                "run --restart no --dns 9 x     | --dns takes an IP address",
                "run --network host x           | '--net user,host-access'",
                "run --platform=linux/arm64 x   | linux/amd64 only",
                "run --cpus 1.x x               | is not a number of CPUs",
                "run --mount type=volume,source=a,target=/a x | type=bind,source=FOLDER",
                "run --tmpfs tmp x              | --tmpfs takes /PATH",
                "run --read-only                | name one",
                "run -it --cidfile f x          | '--name NAME'",
                "run -d --label =b x            | NAME=VALUE",
                "logs --since yesterday web     | such as 10m",
                "exec --detach-keys ctrl-q w ls | all keys go to the program",
                "stop -s HUP web                | 'queztl exec NAME kill -SIGNAL PID'",
                "ps --format {{.Names}}         | 'queztl ps -q'",
                "ps -aqf name=web               | 'queztl ps -q'",
                "images --no-trunc x            | --json whole digests",
                "pull --all-tags x              | name each tag",
                "cp -L a b:/c                   | links are copied as links",
                "logs ../x                      | no output of a VM",
            })
    void optionOfDocker_isAnsweredWithWhatThereIs(String typed, String answer) {
        assertThat(run(typed.split(" "))).isIn(2, 11);
        assertThat(said()).startsWith("queztl: ").contains(answer).hasLineCount(1);
    }

    @Test
    void optionOfDocker_thatSaysWhatIsSo_isAccepted() {
        String typed =
                "run --privileged --cap-add A --cap-add B --security-opt seccomp=unconfined --pull"
                        + " never --platform linux/amd64 --restart=no 127.0.0.1:1/none";
        assertThat(run(typed.split(" "))).isEqualTo(9);
        assertThat(said()).contains("it is not stored locally").hasLineCount(1);
    }

    @ParameterizedTest
    @CsvSource({
        "images,image ls",
        "pull,image pull",
        "push,image push",
        "tag,image tag",
        "rmi,image rm",
        "kill,stop",
        "unpause,resume"
    })
    void commandOfDocker_isTheOneHere(String typed, String here) {
        assertThat(run("help", typed)).isZero();
        assertThat(printed()).startsWith("Usage: queztl " + here);
    }

    @Test
    void wordsFarFromAll_getNoGuess() {
        assertThat(run("frobnicate")).isEqualTo(2);
        assertThat(said()).doesNotContain("did you mean").hasLineCount(1);
    }

    @Test
    void helpAndVersion_areTheOptions() {
        assertThat(run("help")).isZero();
        assertThat(printed()).contains("VMs:");
        assertThat(run("help", "image", "pull")).isZero();
        assertThat(printed()).startsWith("Usage: queztl image pull");
        assertThat(run("version")).isZero();
        assertThat(printed()).startsWith("queztl ");
    }

    @Test
    void helpOfRun_hasEachOptionInAGroup_andFits() {
        assertThat(run("help", "run")).isZero();
        assertThat(printed())
                .doesNotContain("Other options")
                .contains("Examples:", "Common options:");
        assertThat(printed().lines()).allMatch(line -> line.length() <= COLUMNS);
        CommandLine command = new CommandLine(new RunCommand(new Home(Map.of()), HostIo.NONE));
        command.getCommandSpec().options().stream()
                .filter(option -> !option.hidden())
                .forEach(option -> assertThat(printed()).contains(option.longestName()));
    }

    @Test
    void fileInPlaceOfAnImage_isToldHowToBoot() throws Exception {
        Path raw = Files.write(folder.resolve("disk.raw"), new byte[512]);
        Path qcow =
                Files.write(folder.resolve("disk.img"), new byte[] {'Q', 'F', 'I', (byte) 0xfb});
        Path kernel = Files.writeString(folder.resolve("vmlinuz-6.1"), "");
        for (List<Object> each :
                List.<List<Object>>of(
                        List.of(raw, "--disk " + raw + ",format=raw"),
                        List.of(qcow, "--disk " + qcow + ",format=qcow2"),
                        List.of(kernel, "--kernel " + kernel))) {
            assertThat(run("run", each.getFirst().toString())).isEqualTo(2);
            assertThat(said()).contains(each.getLast().toString()).hasLineCount(1);
        }
    }

    @Test
    void everyCommand_isExplainedInALine() {
        assertThat(run("--help")).isZero();
        assertThat(printed().lines())
                .noneMatch(line -> line.matches(" +[a-z]+"))
                .anyMatch(line -> line.startsWith("  start      start a stopped VM"));
    }

    @Test
    void doctor_saysWhatThereIs() {
        assertThat(run("doctor")).isZero();
        assertThat(printed().lines())
                .hasSizeGreaterThan(5)
                .allMatch(line -> line.matches("(ok|--)  .{13} .+[^.]\\."));
    }
}
