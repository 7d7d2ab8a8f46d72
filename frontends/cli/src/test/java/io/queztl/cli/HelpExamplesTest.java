package io.queztl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.HostIo;
import io.queztl.cli.access.RemoteChoice;
import io.queztl.cli.help.HelpExamples;
import io.queztl.cli.help.HelpExamples.Example;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;

class HelpExamplesTest extends CliFixture {
    private static final Pattern TOKEN = Pattern.compile("'[^']*'|\"[^\"]*\"|[^\\s)]+|\\)");
    private static final int COLUMNS = 80;

    /** The arguments that a shell would pass to queztl. */
    private static String[] arguments(String line) {
        return TOKEN.matcher(line.substring(line.indexOf("queztl ")))
                .results()
                .skip(1)
                .map(MatchResult::group)
                .takeWhile(token -> !token.matches("[|>)]"))
                .map(token -> token.replaceAll("^['\"]|['\"]$", ""))
                .toArray(String[]::new);
    }

    static List<Example> examples() {
        return HelpExamples.all();
    }

    @ParameterizedTest
    @MethodSource("examples")
    void example_isParsedAsItsCommand(Example example) {
        String[] arguments =
                RemoteChoice.of(home(), arguments(example.line()))
                        .arguments()
                        .toArray(String[]::new);
        CommandLine line = Cli.parser(home(), HostIo.NONE, arguments);
        assertThat(line.parseArgs(Cli.prepared(line, arguments)).asCommandLineList())
                .map(each -> each.getCommandSpec().qualifiedName(" "))
                .contains(example.command());
    }

    @Test
    void helpOfEveryCommand_endsWithAnExample() {
        checkHelp(Cli.line(home(), HostIo.NONE));
    }

    private void checkHelp(CommandLine command) {
        String name = command.getCommandSpec().qualifiedName(" ");
        String help = done(arguments(name + " --help"));
        assertThat(help)
                .as(name)
                .containsPattern("\nExamples:\n(  # .+\n  .*queztl .+\n)+\\z")
                .doesNotContain("=<arg");
        assertThat(help.substring(help.indexOf("\nExamples:")).lines())
                .allMatch(line -> line.length() <= COLUMNS);
        command.getSubcommands().values().forEach(this::checkHelp);
    }
}
