package io.queztl.cli;

import io.queztl.base.QueztlVersion;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/**
 * Generates manual pages and shell completion for packages from the options, so that they cannot
 * become outdated.
 */
public final class ManualPages {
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
        Path completions = Files.createDirectories(share.resolve("bash-completion/completions"));
        Files.writeString(completions.resolve("queztl"), AutoComplete.bash("queztl", line));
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
        if (!spec.subcommands().isEmpty()) {
            text.append(".SH SEE ALSO\n");
            for (String other : spec.subcommands().keySet()) {
                text.append(".BR %s (1)\n".formatted(plain(name + "-" + other)));
            }
        }
        return text.toString();
    }

    private static String head(ArgSpec argument) {
        return switch (argument) {
            case OptionSpec option ->
                    String.join(", ", option.names())
                            + (option.arity().max() == 0 ? "" : " " + option.paramLabel());
            case PositionalParamSpec _ -> argument.paramLabel();
            default -> argument.toString();
        };
    }

    private static List<String> lines(String... texts) {
        List<String> lines = new ArrayList<>();
        for (String text : texts) {
            text.replace("%n", "\n").lines().filter(line -> !line.isBlank()).forEach(lines::add);
        }
        return lines;
    }

    /** Escapes text for troff (groff(7)). */
    private static String plain(String text) {
        String escaped = text.replace("\\", "\\e").replace("-", "\\-");
        return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
    }
}
