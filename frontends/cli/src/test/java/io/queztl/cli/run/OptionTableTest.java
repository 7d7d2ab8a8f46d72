package io.queztl.cli.run;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.Cli;
import io.queztl.cli.run.OptionTable.Decision;
import io.queztl.cli.run.OptionTable.Kind;
import io.queztl.limits.SecondCase;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Every option of {@code queztl run}, with every kind of guest, does what the table says. */
class OptionTableTest {
    /** A network that exists while this test runs. */
    private static final String NETWORK = "option-test-" + ProcessHandle.current().pid();

    /** A use of each option that a description holds; behind a bar what it needs beside it. */
    private static final String SAMPLES =
            """
            --name=box; --cpus=2; --memory=1536M; --limit=cpu=0.5; --cpu-shares=512; --max-memory=2G
            --cpu=other; --accel=software; --on-reboot=restart; --tty; --interactive; --max-cpus=2
            --trace; --gdb=1234; --debug-exit; --debug-console; --check; --stats; --profile=p
            --system-map=m|--profile=p; --dump-region=all; --dump-dir=d|--dump-region=all
            --disk=b,format=raw; --disk-full=error; --network=user,mtu=1400; --publish=80
            --network-alias=a|--net=NETWORK; --ip=10.1.1.9|--net=NETWORK; --allow=example.org
            --console=virtio; --port=p=DIR/p; --share=DIR:tag; --vsock=cid=3,uds=DIR/v; --balloon=0
            --vfio=03:00.0
            --gpu; --gpus=all; --watchdog=reset; --pvpanic; --agent; --volume=DIR:/v; --mount=type=bind,src=DIR,dst=/v
            --cdrom=c.iso; --display=none; --nodes=2; --numa=2; --transport=tcp|--nodes=2; --time-scale=5
            --append=a=b; --unpack-initrd; --cold; --verbose; --exec=true; --persist=p; --pull=never
            --publish-all; --env=A=b; --env-file=DIR/env; --workdir=/w; --entrypoint=e; --read-only
            --tmpfs=/t; --shm-size=1m; --add-host=a:1.2.3.4; --sysctl=a.b=1; --dns=1.2.3.4
            --dns-search=a.test; --dns-option=ndots:2; --ulimit=nofile=9; --group-add=7
            --cap-drop=ALL; --cap-add=KILL|--cap-drop=ALL; --privileged|--cap-drop=ALL
            --security-opt=no-new-privileges; --stop-signal=INT; --user=me; --hostname=box
            --ssh-key=DIR/key; --run=true; --user-data=DIR/data
            --firmware-vars=DIR/vars; --firmware-debug
            --node-label=zone=a; --affinity=db; --anti-affinity=web; --ha; --label=a=b
            """;

    /** They choose the kind of guest, or concern the run; other tests have them. */
    private static final Set<String> WITHOUT_SAMPLE =
            Set.of(
                    ("--help --version --spec --print-spec --detach --rm --quiet --kernel --initrd"
                                    + " --kernel-modules --host-root --init --boot --distro --firmware --node --local")
                            .split(" "));

    @TempDir Path folder = Path.of("");

    private record Result(int status, String out, String err) {}

    @BeforeAll
    static void createNetwork() {
        Result result = run("network", "create", NETWORK);
        assertThat(result.status()).as(result.err()).isZero();
    }

    @AfterAll
    static void removeNetwork() {
        Result result = run("network", "rm", NETWORK);
        assertThat(result.status()).as(result.err()).isZero();
    }

    @BeforeEach
    void writeFiles() throws IOException {
        Files.writeString(folder.resolve("env"), "A=b\n");
        Files.writeString(folder.resolve("data"), "#cloud-config\n");
        Files.writeString(
                folder.resolve("key"),
                "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + "A".repeat(43) + "\n");
    }

    private Result print(String options) {
        String[] words = ("run --print-spec " + options).strip().split(" +");
        for (int i = 0; i < words.length; i++) {
            words[i] = words[i].replace("DIR", folder.toString()).replace("NETWORK", NETWORK);
        }
        return run(words);
    }

    private static Result run(String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status =
                Cli.run(new Home(System.getenv()), InputStream.nullInputStream(), out, err, words);
        return new Result(status, out.toString(UTF_8), err.toString(UTF_8));
    }

    private static String guest(Kind kind) {
        return switch (kind) {
            case STOCK -> "";
            case IMAGE -> "alpine";
            case INIT -> "--init alpine";
            case DISTRO -> "--distro=ubuntu:22.04";
            case DEBIAN -> "debian";
            case KERNEL -> "--kernel=DIR/env";
            case DISK -> "--boot=disk --disk=a,format=raw";
            case FIRMWARE -> "--firmware=seabios --disk=a,format=raw";
        };
    }

    private static List<String> samples() {
        return List.of(SAMPLES.strip().split("; |\n"));
    }

    private static String option(String sample) {
        return sample.split("[=|]", 2)[0];
    }

    @Test
    void transportForOneNode_drawsAWarning() {
        assertThat(print("--nodes=1 --transport=tcp").err()).contains("--transport has no effect");
    }

    @Test
    void cdromWithACommand_isRefusedByItsOwnName() {
        Result result = print("--cdrom=c.iso --exec=true");
        assertThat(result.status()).isEqualTo(2);
        assertThat(result.err()).contains("--cdrom boots the disc");
    }

    @Test
    void everyOption_isDecidedAndTried() {
        HostIo io =
                new HostIo(
                        InputStream.nullInputStream(),
                        OutputStream.nullOutputStream(),
                        System.err,
                        null);
        List<String> options =
                new CommandLine(new RunCommand(new Home(Map.of()), io))
                        .getCommandSpec().options().stream().map(OptionSpec::longestName).toList();
        assertThat(OptionTable.options()).containsExactlyInAnyOrderElementsOf(options);

        List<String> tried = new ArrayList<>(WITHOUT_SAMPLE);
        samples().forEach(sample -> tried.add(option(sample)));
        options.stream().filter(name -> name.matches("--restart|.*health.*")).forEach(tried::add);
        assertThat(tried).containsExactlyInAnyOrderElementsOf(options);
    }

    @ParameterizedTest
    @EnumSource
    @SecondCase
    void eachOption_changesTheDescription_isRefused_orDrawsAWarning(Kind kind) {
        SoftAssertions softly = new SoftAssertions();
        Result plain = print(guest(kind));
        assertThat(plain.status()).as(plain.err()).isZero();
        for (String sample : samples()) {
            String option = option(sample);
            Decision decision = OptionTable.decision(option, kind);
            String[] parts = sample.split("\\|", -1);
            boolean needs = parts.length > 1 && decision == Decision.APPLIED;
            String rest = (needs ? parts[1] + " " : "") + guest(kind);
            Result result = print(parts[0] + " " + rest);
            String what = "%s is %s: %s".formatted(sample, decision, result.err());
            softly.assertThat(result.status())
                    .as(what)
                    .isEqualTo(decision == Decision.REFUSED ? 2 : 0);
            if (decision == Decision.APPLIED) {
                softly.assertThat(result).as(what).isNotEqualTo(needs ? print(rest) : plain);
            }
            if (decision == Decision.WARNED) {
                softly.assertThat(result.err()).as(what).contains("warning: " + option + " ");
            } else if (decision != Decision.REFUSED) {
                softly.assertThat(result.err()).as(what).isEmpty();
            }
        }
        softly.assertAll();
    }

    @Test
    void printSpec_carriesHealthCheckAndRestartPolicy_andOptionsOverrideThem() throws IOException {
        Result printed = print("-d --restart=always --health-cmd=true --health-retries=7 alpine");
        assertThat(printed.err()).isEmpty();
        assertThat(printed.out()).contains("\"restart\":\"always\"", "[\"CMD-SHELL\",\"true\"]");

        Files.writeString(folder.resolve("spec"), printed.out());
        assertThat(print("--spec=DIR/spec")).isEqualTo(printed);
        assertThat(print("-d --restart=no --health-retries=2 --spec=DIR/spec").out())
                .contains("[\"CMD-SHELL\",\"true\"]", "\"retries\":2")
                .doesNotContain("always");
        assertThat(print("--no-healthcheck --spec=DIR/spec").out()).contains("[\"NONE\"]");
    }

    @Test
    void nodeThatCannotApply_isRefused() {
        assertThat(run("run", "--node=a").err()).contains("--node needs -d");
        assertThat(print("-d --node=a").err()).contains("a description names no node");
        assertThat(run("run", "-d", "--node=a", "--local").err()).contains("contradict");
    }

    @Test
    void placementRules_areInTheDescription_andOptionsAddToThem() throws IOException {
        Files.writeString(folder.resolve("spec"), print("--node-label=zone=a --affinity=db").out());

        assertThat(print("--spec=DIR/spec --node-label=ssd --anti-affinity=web").out())
                .contains(
                        "\"placement\":{\"nodeLabels\":{\"ssd\":\"\",\"zone\":\"a\"},\"affinity\":[\"db\"],\"antiAffinity\":[\"web\"]}");
        assertThat(print("").out()).doesNotContain("placement");
    }

    @Test
    void placementRulesThatCannotApply_areRefused() {
        assertThat(run("run", "--affinity=db").err()).contains("need -d without --rm");
        assertThat(run("run", "-d", "--local", "--affinity=db").err()).contains("with a record");
        assertThat(print("--affinity=db --anti-affinity=db").err()).contains("both affinity");
        assertThat(print("--node-label=a=1 --node-label=a=2").err()).contains("two values");
        assertThat(print("--node-label==1").err()).contains("invalid node label");
    }

    @Test
    void keyWithoutEffect_drawsAWarning() throws IOException {
        Files.writeString(
                folder.resolve("spec"),
                """
                {"version":1,"guest":{"kind":"disk","linux":{"verbose":true,"kernel":"mine"}}}
                """);
        assertThat(print("--spec=DIR/spec").err())
                .contains("warning: 'guest.linux.verbose' ", "warning: 'guest.linux.kernel' ");
    }

    @Test
    void optionThatAnotherOneCancelsOrLacks_drawsAWarning() {
        assertThat(print("--exec=true alpine ls").err()).contains("warning: --exec ");
        assertThat(print("--dump-dir=d").err()).contains("without --dump-region");
        assertThat(print("--expose=80 -P alpine").err()).contains("warning: --expose ");
    }
}
