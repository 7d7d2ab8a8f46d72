package io.queztl.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.ParseResult;

class RunArgumentsTest {
    /**
     * What is typed behind {@code queztl run}; what is taken for options, with their values; the
     * image; the command. A {@code _} is a space within a word.
     */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                // Everything behind the command's first word is the command's.
                "alpine ls -la /                    |                      | alpine | ls -la /",
                "alpine head -c 4 FILE              |                      | alpine | head -c 4 FILE",
                "alpine grep -i x FILE              |                      | alpine | grep -i x FILE",
                "alpine grep -v x FILE              |                      | alpine | grep -v x FILE",
                "alpine busybox --help              |                      | alpine | busybox --help",
                "alpine sh -c echo_hi;_exit_3       |                      | alpine | sh -c echo_hi;_exit_3",
                "alpine grep -- -x FILE             |                      | alpine | grep -- -x FILE",
                "alpine git log --stats -- src      |                      | alpine | git log --stats -- src",
                "alpine cat @list                   |                      | alpine | cat @list",
                "alpine nproc --version             |                      | alpine | nproc --version",
                "alpine cp -v a:/b c                |                      | alpine | cp -v a:/b c",
                "alpine curl http://x/              |                      | alpine | curl http://x/",
                "-it alpine sh                      | -i -t                | alpine | sh",
                "-itc2 alpine nproc                 | -i -t -c=2           | alpine | nproc",
                "-c 2 -m 1G alpine nproc --all      | -c=2 -m=1G           | alpine | nproc --all",
                "--name=web -p 8080:80 nginx        | --name=web -p=8080:80 | nginx |",
                // Between image and command Queztl's options go on.
                "alpine --net none sh               | --net=none           | alpine | sh",
                "alpine -c 2 -- nproc               | -c=2                 | alpine | nproc",
                "alpine -c2 nproc -c 3              | -c=2                 | alpine | nproc -c 3",
                "alpine -v /bin/ls -v               | -v                   | alpine | /bin/ls -v",
                "debian --ssh-key f.pub -p 2222:22  | --ssh-key=f.pub -p=2222:22 | debian |",
                // With another entry point there is no command whose first word could begin it.
                "--entrypoint bash alpine -c ls     | --entrypoint=bash    | alpine | -c ls",
                "--entrypoint=ls alpine -- -la      | --entrypoint=ls      | alpine | -la",
                // Two dashes end the options wherever they stand.
                "alpine -- ls -la                   |                      | alpine | ls -la",
                "-- alpine ls -la                   |                      | alpine | ls -la",
                "-c 2 -- alpine ls -c 3             | -c=2                 | alpine | ls -c 3",
                "alpine -- -x                       |                      | alpine | -x",
                "alpine --                          |                      | alpine |",
                // -v has two meanings.
                "-v                                 | -v                   |        |",
                "-v alpine                          | -v                   | alpine |",
                "-v alpine:3.20 sh                  | -v                   | alpine:3.20 | sh",
                "-v localhost:5000/app ls           | -v                   | localhost:5000/app | ls",
                "-v .:/x alpine ls /x               | --volume=.:/x        | alpine | ls /x",
                "-v.:/x:ro alpine                   | --volume=.:/x:ro     | alpine |",
                "-v=.:/x alpine                     | --volume=.:/x        | alpine |",
                "-v /a_b:/c_d alpine                | --volume=/a_b:/c_d   | alpine |",
                "-v a:/x -v b:/y -v alpine          | --volume=a:/x,b:/y -v | alpine |",
                "-itv .:/x alpine sh                | -i -t --volume=.:/x  | alpine | sh",
                "-itv alpine sh                     | -i -t -v             | alpine | sh",
                "-vc 2 alpine                       | -v -c=2              | alpine |",
                "alpine -v .:/x ls                  | --volume=.:/x        | alpine | ls",
                "--volume .:/x alpine               | --volume=.:/x        | alpine |",
                // Docker's other options.
                "--rm -e A=1 -e B -w /tmp alpine env | --rm -e=A=1,B -w=/tmp | alpine | env",
                "-u 1000:1000 --entrypoint ls alpine | -u=1000:1000 --entrypoint=ls | alpine |",
                "-e A=-x alpine                     | -e=A=-x              | alpine |",
                "-eA=B --env=C=D=E alpine           | -e=A=B,C=D=E         | alpine |",
                "-dit --name=w -p8080:80 -P alpine sh -d | -d -i -t --name=w -p=8080:80 -P | alpine | sh -d",
                "--network none -m=1g --cpus=2 alpine | --net=none -m=1g -c=2 | alpine |",
                // Values that may be left out.
                "--stats alpine ls                  | --stats=table        | alpine | ls",
                "--stats json alpine ls             | --stats=json         | alpine | ls",
                "--stats                            | --stats=table        |        |",
                "--check all --exec true            | --check=all --exec=true |     |",
                "--check --exec true                | --check=samples --exec=true | |",
                "--profile out --exec true          | --profile=out --exec=true | |",
                "--profile --exec true              | --profile=- --exec=true |     |",
                // Without an image.
                "--exec ls_-la_/ -c 2               | --exec=ls_-la_/ -c=2 |        |",
                "--kernel k --append a_--b          | --kernel=k --append=a_--b |   |",
            })
    void words_areWhoseTheyAreInDockerRun(
            String typed, String options, String image, String command) {
        CommandLine run = new CommandLine(new RunCommand(new Home(Map.of()), HostIo.NONE));
        run.setExpandAtFiles(false);
        List<String> arranged = RunArguments.arrange(run.getCommandSpec(), words(typed));
        ParseResult result = run.parseArgs(arranged.toArray(String[]::new));

        // An option that is there twice is listed twice, with all values.
        Set<String> found = new LinkedHashSet<>();
        for (OptionSpec option : result.matchedOptions()) {
            String name = option.names()[0];
            String values = String.join(",", option.stringValues());
            boolean flag = option.arity().max() == 0;
            found.add(flag ? name : name + "=" + values);
        }
        assertThat(found).containsExactlyInAnyOrderElementsOf(words(options));
        assertThat(positional(result, 0)).isEqualTo(words(image));
        assertThat(positional(result, 1)).isEqualTo(words(command));
    }

    private static List<String> words(String text) {
        return text == null
                ? List.of()
                : Arrays.stream(text.strip().split(" +")).map(w -> w.replace('_', ' ')).toList();
    }

    private static List<String> positional(ParseResult result, int first) {
        for (PositionalParamSpec each : result.matchedPositionals()) {
            if (each.index().min() == first) {
                return each.stringValues();
            }
        }
        return List.of();
    }
}
