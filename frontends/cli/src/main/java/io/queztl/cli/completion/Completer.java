package io.queztl.cli.completion;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Finds the candidates for the last word of a command line, from the options of the commands. */
public final class Completer {
    /** The hidden command that the scripts call, with the words up to the cursor. */
    public static final String COMMAND = "__complete";

    /** The candidate that makes the shell add the names of files. */
    static final String FILES = ":files";

    /**
     * What the values name. Columns: a pattern of the command; a pattern of the option, or of the
     * parameter's label; the {@link Kind}. The first matching row applies.
     */
    private static final String TABLE =
            """
            start | NAME | STOPPED
            logs|rm|restart|rename|update|wait|inspect|migrate | NAME | VM
            stop|exec|shell|console|snapshot|fork|pause|resume|shutdown | NAME | RUNNING
            balloon|screen|screenshot|stats|disk resize | NAME | RUNNING
            cp | FROM|TO | VM_PATH
            .* | VM|--into|--affinity|--anti-affinity | VM
            .* | IMAGE | IMAGE
            image (pull|push|tag|rm) | NAME | IMAGE
            restore|snapshot .* | SNAPSHOT | SNAPSHOT
            volume (inspect|resize|rm) | NAME | VOLUME
            network (inspect|rm) | NAME | NETWORK
            .* | NETWORK|--network | NETWORK
            kernel (config|rm) | NAME | KERNEL
            .* | KERNEL|--kernel | KERNEL
            distro rm | NAME | DISTRO
            .* | DISTRO|--distro | DISTRO
            group (inspect|scale|update|rm) | NAME | GROUP
            .* | NODE|--node | NODE
            """;

    private static final Pattern FILE_LABEL =
            Pattern.compile("(FILE|FOLDER|PATH|FROM|TO|KERNEL)\\b.*|.*\\|FILE");

    /** The kinds of names. */
    public enum Kind {
        VM,
        RUNNING,
        STOPPED,
        VM_PATH,
        IMAGE,
        SNAPSHOT,
        VOLUME,
        NETWORK,
        KERNEL,
        DISTRO,
        GROUP,
        NODE
    }

    /** Supplies names. */
    @FunctionalInterface
    public interface Names {
        /** Returns the existing names of a kind. */
        List<String> of(Kind kind);
    }

    private final Names names;

    /** Creates a completer. */
    public Completer(Names names) {
        this.names = names;
    }

    /**
     * Returns the candidates for a word, sorted.
     *
     * @param before the complete words between {@code queztl} and that word
     * @param word as far as it is typed
     */
    public List<String> candidates(CommandSpec root, List<String> before, String word) {
        CommandSpec command = root;
        OptionSpec awaited = null;
        int position = 0;
        for (String each : before) {
            if (awaited != null) {
                awaited = null;
            } else if (each.equals("--") || isGuestsWord(command, position, each)) {
                return List.of();
            } else if (each.startsWith("-")) {
                awaited = awaitsValue(command, each);
            } else if (position == 0
                    && command.subcommands().get(each) instanceof CommandLine next) {
                command = next.getCommandSpec();
            } else if (!(command.name().equals("run") && each.contains(":/"))) { // after -v
                position++;
            }
        }
        Stream<String> all =
                awaited != null
                        ? values(command, awaited, awaited.longestName())
                        : word(command, position, word);
        return all.filter(each -> each.equals(FILES) || each.startsWith(word))
                .distinct()
                .sorted()
                .toList();
    }

    /** Whether the guest's command starts with a word, so that the rest is not Queztl's. */
    private static boolean isGuestsWord(CommandSpec command, int position, String word) {
        return parameter(command, position) instanceof PositionalParamSpec parameter
                && parameter.paramLabel().equals("COMMAND")
                && (!word.startsWith("-") || command.name().equals("exec"));
    }

    private static @Nullable PositionalParamSpec parameter(CommandSpec command, int position) {
        return command.positionalParameters().stream()
                .filter(each -> each.index().min() <= position && position <= each.index().max())
                .findFirst()
                .orElse(null);
    }

    /**
     * Returns the option whose value is the next word; it may end a cluster such as {@code -dp}.
     */
    private static @Nullable OptionSpec awaitsValue(CommandSpec command, String word) {
        if (word.startsWith("--")) {
            OptionSpec option = command.optionsMap().get(word);
            return option != null && option.arity().min() > 0 ? option : null;
        }
        for (int i = 1; i < word.length(); i++) {
            if (command.optionsMap().get("-" + word.charAt(i)) instanceof OptionSpec option
                    && option.arity().min() > 0) {
                return i == word.length() - 1 ? option : null;
            }
        }
        return null;
    }

    private Stream<String> word(CommandSpec command, int position, String word) {
        if (isGuestsWord(command, position, word)) {
            return Stream.empty();
        }
        int equals = word.indexOf('=');
        if (equals > 0
                && command.optionsMap().get(word.substring(0, equals))
                        instanceof OptionSpec option) {
            return values(command, option, option.longestName())
                    .map(value ->
                            value.equals(FILES) ? value : word.substring(0, equals + 1) + value);
        }
        if (word.startsWith("-")) {
            return command.options().stream()
                    .filter(option -> !option.hidden())
                    .flatMap(option -> Stream.of(option.names()))
                    .filter(name -> name.startsWith("--") || name.equals(word));
        }
        PositionalParamSpec parameter = parameter(command, position);
        return Stream.concat(
                position > 0
                        ? Stream.empty()
                        : command.subcommands().entrySet().stream()
                                .filter(each ->
                                        !each.getValue().getCommandSpec().usageMessage().hidden())
                                .map(Map.Entry::getKey),
                parameter == null
                        ? Stream.empty()
                        : values(command, parameter, parameter.paramLabel()));
    }

    private Stream<String> values(CommandSpec command, ArgSpec argument, String key) {
        List<String> values = new ArrayList<>();
        String label = argument.paramLabel();
        if (label.matches("\\w+(\\|\\w+)+")) {
            Stream.of(label.split("\\|"))
                    .filter(each -> each.matches("[a-z]\\w*"))
                    .forEach(values::add);
        } else if (argument.completionCandidates() instanceof Iterable<String> listed) {
            listed.forEach(each -> values.add(each.toLowerCase(Locale.ROOT)));
        }
        if (FILE_LABEL.matcher(label).matches() && !key.equals("--workdir")) {
            values.add(FILES);
        }
        String name = command.qualifiedName(" ").replaceFirst("^queztl ", "");
        TABLE.lines()
                .map(line -> line.split(" \\| ", -1))
                .filter(row -> name.matches(row[0]) && key.matches(row[1]))
                .findFirst()
                .ifPresent(row -> values.addAll(names.of(Kind.valueOf(row[2]))));
        return values.stream();
    }
}
