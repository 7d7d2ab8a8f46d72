package io.queztl.cli;

import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.completion.CompletionCommand;
import io.queztl.cli.help.HelpExamples;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * Generates manual pages and shell completion for packages from the options, so that they cannot
 * become outdated.
 */
public final class ManualPages {
    /** The end of {@code queztl(1)}. */
    private static final String OVERVIEW =
            """
            .SH FILES
            .TP
            .I ~/.local/share/queztl
            VMs, snapshots, volumes and other data; XDG_DATA_HOME moves it.
            .TP
            .I ~/.cache/queztl
            Kernels, pulled images and warm starts; XDG_CACHE_HOME moves it.
            .SH SEE ALSO
            The manual starts at
            .I manual/index.html
            in the unpacked archive, or at
            .IR /usr/share/doc/queztl/html/index.html .
            The folder
            .I docs
            has the same pages as Markdown.
            """;

    private ManualPages() {}

    /**
     * Generates the files.
     *
     * @param arguments a folder such as {@code /usr/share}
     */
    public static void main(String... arguments) throws IOException {
        Path share = Path.of(arguments[0]);
        CommandLine line = Cli.line(new Home(Map.of()), HostIo.NONE);
        Path pages = Files.createDirectories(share.resolve("man/man1"));
        write(line, pages);
        install("bash", share.resolve("bash-completion/completions"), "queztl");
        install("zsh", share.resolve("zsh/vendor-completions"), "_queztl");
        install("fish", share.resolve("fish/vendor_completions.d"), "queztl.fish");
    }

    private static void install(String shell, Path folder, String name) throws IOException {
        Files.write(Files.createDirectories(folder).resolve(name), CompletionCommand.script(shell));
    }

    private static void write(CommandLine line, Path folder) throws IOException {
        CommandSpec spec = line.getCommandSpec();
        String name = spec.qualifiedName("-");
        if (!spec.usageMessage().hidden()) {
            Files.writeString(folder.resolve(name + ".1"), page(spec, name));
        }
        for (CommandLine each : line.getSubcommands().values()) {
            write(each, folder);
        }
    }

    private static String page(CommandSpec spec, String name) {
        StringBuilder text = new StringBuilder();
        text.append(
                ".TH \"%s\" 1 \"\" \"Queztl %s\"\n"
                        .formatted(name.toUpperCase(Locale.ROOT), QueztlVersion.TEXT));
        List<String> description = lines(spec.usageMessage().description());
        String first = description.isEmpty() ? "a command of Queztl" : description.getFirst();
        text.append(".SH NAME\n%s \\- %s\n".formatted(plain(name), plain(first)));
        text.append(
                ".SH SYNOPSIS\n.nf\n%s\n.fi\n"
                        .formatted(plain(spec.commandLine().getHelp().synopsis(0).strip())));
        text.append(".SH DESCRIPTION\n");
        description.forEach(each -> text.append(plain(each)).append("\n.br\n"));
        List<ArgSpec> arguments = new ArrayList<>(spec.positionalParameters());
        spec.options().stream().filter(each -> !each.hidden()).forEach(arguments::add);
        if (!arguments.isEmpty()) {
            text.append(".SH OPTIONS\n");
        }
        for (ArgSpec each : arguments) {
            text.append(".TP\n.B %s\n".formatted(plain(head(each))));
            lines(each.description()).forEach(row -> text.append(plain(row)).append('\n'));
        }
        Map<String, String> statuses = spec.usageMessage().exitCodeList();
        if (!statuses.isEmpty()) {
            text.append(".SH EXIT STATUS\n");
            statuses.forEach((status, meaning) ->
                    text.append(".TP\n.B %s\n%s\n".formatted(plain(status), plain(meaning))));
        }
        appendCommands(text, spec, name);
        text.append(".SH EXAMPLES\n.nf\n%s.fi\n".formatted(plain(HelpExamples.script(spec))));
        if (spec.parent() == null) {
            text.append(OVERVIEW);
        }
        return text.toString();
    }

    private static void appendCommands(StringBuilder text, CommandSpec spec, String name) {
        if (!spec.subcommands().isEmpty()) {
            text.append(".SH COMMANDS\n");
        }
        spec.subcommands()
                .forEach((other, command) -> {
                    UsageMessageSpec usage = command.getCommandSpec().usageMessage();
                    if (!usage.hidden()) {
                        text.append(".TP\n.BR %s (1)\n".formatted(plain(name + "-" + other)));
                        lines(usage.description()).stream()
                                .limit(1)
                                .forEach(line -> text.append(plain(line)).append('\n'));
                    }
                });
    }

    /** Returns the names of an option with its parameter, or the label of a parameter. */
    public static String head(ArgSpec argument) {
        return switch (argument) {
            case OptionSpec option -> String.join(", ", option.names()) + parameter(option);
            case PositionalParamSpec _ -> argument.paramLabel();
            default -> argument.toString();
        };
    }

    private static String parameter(OptionSpec option) {
        if (option.arity().max() == 0) {
            return "";
        }
        String label = option.paramLabel();
        return option.arity().min() == 0 ? "[=" + label + "]" : " " + label;
    }

    /** Returns the lines of one of picocli's descriptions, without the empty ones. */
    public static List<String> lines(String... texts) {
        List<String> lines = new ArrayList<>();
        for (String text : texts) {
            text.replace("%n", "\n")
                    .replace("%%", "%")
                    .lines()
                    .filter(line -> !line.isBlank())
                    .forEach(lines::add);
        }
        return lines;
    }

    /** Escapes text for troff (groff(7)). */
    private static String plain(String text) {
        String escaped = text.replace("\\", "\\e").replace("-", "\\-");
        return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
    }
}
