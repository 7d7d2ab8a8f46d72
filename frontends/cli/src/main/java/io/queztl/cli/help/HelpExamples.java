package io.queztl.cli.help;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** The examples of {@code examples.txt}, for help, man pages and the reference. */
public final class HelpExamples {
    private static final String SECTION = "examples";
    private static final int MOST_OF_SUBCOMMANDS = 3;
    private static final List<Example> ALL = read();

    /**
     * One example.
     *
     * @param command such as {@code queztl backup create}
     * @param line what a user types into a shell
     */
    public record Example(String command, String purpose, String line) {}

    private HelpExamples() {}

    private static List<Example> read() {
        try (InputStream in =
                Objects.requireNonNull(HelpExamples.class.getResourceAsStream("examples.txt"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                    .map(line -> line.split(" \\| ", 3))
                    .map(row -> new Example(("queztl " + row[0]).strip(), row[1], row[2]))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The examples of all commands. */
    public static List<Example> all() {
        return ALL;
    }

    /** Returns a command's examples as lines for a shell, each after a comment. */
    public static String script(CommandSpec command) {
        return of(command.qualifiedName(" ")).stream()
                .map(each -> "# %s\n%s\n".formatted(each.purpose(), each.line()))
                .collect(Collectors.joining());
    }

    private static List<Example> of(String command) {
        List<Example> own = ALL.stream().filter(each -> each.command().equals(command)).toList();
        if (!own.isEmpty()) {
            return own;
        }
        return ALL.stream()
                .filter(each -> each.command().startsWith(command + " "))
                .limit(MOST_OF_SUBCOMMANDS)
                .toList();
    }

    /** Ends a command's help with its examples. This reads a file, so call it only for help. */
    public static void install(CommandLine line) {
        List<String> sections = new ArrayList<>(line.getHelpSectionKeys());
        sections.add(SECTION);
        line.getCommandSpec().usageMessage().sectionKeys(sections);
        line.getHelpSectionMap()
                .put(SECTION, help -> "\nExamples:\n" + script(help.commandSpec()).indent(2));
    }
}
