package io.queztl.manual;

import static io.queztl.manual.Markdown.code;
import static io.queztl.manual.Markdown.plain;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.Cli;
import io.queztl.cli.ManualPages;
import io.queztl.cli.help.CommandList;
import io.queztl.cli.help.HelpExamples;
import io.queztl.cli.run.RunHelp;
import java.io.IOException;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The list of commands, and a page for each with its subcommands. */
final class CommandPages {
    private CommandPages() {}

    static void addTo(Pages pages, Home home) throws IOException {
        pages.complete("commands.md", "CommandList", index());
        for (CommandSpec command : subcommands(Cli.line(home, HostIo.NONE).getCommandSpec())) {
            Markdown page = new Markdown();
            describe(page, command);
            pages.add(
                    "commands/%s.md".formatted(command.name()),
                    "# " + command.qualifiedName(),
                    "the command's help",
                    page);
        }
    }

    private static Markdown index() {
        Markdown page = new Markdown();
        for (String group : CommandList.TABLE.split("\n(?! )")) {
            page.heading(2, group.substring(0, group.indexOf(":\n")));
            page.list(group.lines().skip(1).map(CommandPages::entry).toList());
        }
        return page;
    }

    private static String entry(String line) {
        return plain(line).replaceFirst(" +(\\w+) +", "[`$1`](commands/$1.md): ");
    }

    private static List<CommandSpec> subcommands(CommandSpec command) {
        return command.subcommands().values().stream()
                .map(CommandLine::getCommandSpec)
                .filter(each -> !each.usageMessage().hidden())
                .toList();
    }

    private static void describe(Markdown page, CommandSpec command) {
        for (String line : ManualPages.lines(command.usageMessage().description())) {
            page.paragraph(plain(line));
        }
        page.fence("text", new Help(command, Help.defaultColorScheme(Help.Ansi.OFF)).synopsis(0));
        if (command.name().equals("run")) {
            page.list(items(command.positionalParameters()));
            page.fence("bash", HelpExamples.script(command));
            RunHelp.grouped(command)
                    .forEach((heading, options) -> {
                        page.heading(2, heading);
                        page.list(items(options));
                    });
        } else {
            page.list(items(command.args()));
            page.fence("bash", HelpExamples.script(command));
        }
        page.table(
                List.of("exit status", "meaning"),
                command.usageMessage().exitCodeList().entrySet().stream()
                        .map(each -> List.of(each.getKey().strip(), plain(each.getValue())))
                        .toList());
        for (CommandSpec each : subcommands(command)) {
            page.heading(2, each.qualifiedName());
            describe(page, each);
        }
    }

    private static List<String> items(List<? extends ArgSpec> arguments) {
        return arguments.stream()
                .filter(each -> !each.hidden() && !isStandard(each))
                .sorted((a, b) -> Boolean.compare(a.isOption(), b.isOption()))
                .map(CommandPages::item)
                .toList();
    }

    private static boolean isStandard(ArgSpec argument) {
        return argument instanceof OptionSpec option
                && (option.usageHelp() || option.versionHelp());
    }

    private static String item(ArgSpec argument) {
        String text = String.join(" ", ManualPages.lines(argument.description()));
        return code(ManualPages.head(argument)) + (text.isEmpty() ? "" : ": " + plain(text));
    }
}
