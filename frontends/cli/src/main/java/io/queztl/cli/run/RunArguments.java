package io.queztl.cli.run;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Splits the arguments of {@code queztl run} as {@code docker run} does: from the command's first
 * argument on, all belong to the command. Options come before the image's name, or between it and
 * the command; with {@code --entrypoint}, all arguments after the image are the command's. {@code
 * -v FOLDER:/PATH} is a volume, and {@code -v} alone shows the kernel's messages.
 *
 * <p>The result is unambiguous for picocli: {@code --} precedes the command, and a volume is {@code
 * --volume=}.
 */
public final class RunArguments {
    private static final String END = "--";
    private static final String VOLUME = "--volume=";
    private static final String ENTRY_POINT = "--entrypoint";

    /**
     * Options with an optional value, and its choices: the next argument may be an image instead.
     */
    private static final Map<String, Set<String>> VALUES =
            Map.of(
                    "--stats",
                    Set.of("table", "json"),
                    "--check",
                    Set.of("samples", "all"),
                    "--ha",
                    Set.of("on", "off", "unfenced", "checkpoints"));

    private final CommandSpec options;
    private final List<String> arguments;
    private final List<String> result = new ArrayList<>();
    private int next;
    private boolean nameExpected;
    private boolean imageNamed;
    private boolean entryPointNamed;

    private RunArguments(CommandSpec options, List<String> arguments) {
        this.options = options;
        this.arguments = arguments;
    }

    /**
     * Returns the unambiguous form of the arguments.
     *
     * @param options the options of {@code run}
     * @param arguments the arguments after {@code run}
     */
    public static List<String> arrange(CommandSpec options, List<String> arguments) {
        return new RunArguments(options, arguments).arrange();
    }

    /** Like {@link #arrange}, for a command that takes a name before the image. */
    public static List<String> arrangeAfterName(CommandSpec options, List<String> arguments) {
        RunArguments split = new RunArguments(options, arguments);
        split.nameExpected = true;
        return split.arrange();
    }

    /**
     * Whether an argument follows the name of an image.
     *
     * @param line all of the command line, {@code run} included
     */
    public static boolean followsImage(CommandSpec options, List<String> line, String argument) {
        int at = line.indexOf(argument);
        if (at < 1) {
            return false;
        }
        RunArguments before = new RunArguments(options, line.subList(1, at));
        before.arrange();
        return before.imageNamed;
    }

    private List<String> arrange() {
        while (next < arguments.size()) {
            String argument = arguments.get(next++);
            if (argument.equals(END)) {
                return rest(next - 1);
            }
            if (argument.startsWith("--")) {
                longOption(argument);
            } else if (argument.startsWith("-") && argument.length() > 1) {
                shortOptions(argument);
            } else if (nameExpected) {
                nameExpected = false;
                result.add(argument);
            } else if (imageNamed) {
                result.add(END);
                return rest(next - 1);
            } else {
                imageNamed = true;
                result.add(argument);
                if (entryPointNamed && next < arguments.size()) {
                    if (!arguments.get(next).equals(END)) {
                        result.add(END);
                    }
                    return rest(next);
                }
            }
        }
        return result;
    }

    private List<String> rest(int from) {
        result.addAll(arguments.subList(from, arguments.size()));
        return result;
    }

    private void longOption(String argument) {
        Set<String> values = VALUES.get(argument);
        if (values != null) {
            boolean given = next < arguments.size() && values.contains(arguments.get(next));
            OptionSpec option = options.findOption(argument);
            String value = option == null ? "" : option.fallbackValue();
            result.add(argument + "=" + (given ? arguments.get(next++) : value));
            return;
        }
        entryPointNamed |= argument.equals(ENTRY_POINT) || argument.startsWith(ENTRY_POINT + "=");
        result.add(argument);
        if (argument.indexOf('=') < 0) {
            takeValue(options.findOption(argument));
        }
    }

    /** An argument may hold several flags, the last with its value: {@code -itc2}. */
    private void shortOptions(String argument) {
        for (int i = 1; i < argument.length(); i++) {
            String attached = argument.substring(i + 1);
            if (argument.charAt(i) == 'v') {
                String volume = volume(attached);
                if (volume != null) {
                    if (i > 1) {
                        result.add(argument.substring(0, i));
                    }
                    result.add(VOLUME + volume);
                    return;
                }
            }
            OptionSpec option = options.findOption("-" + argument.charAt(i));
            if (option == null) {
                break;
            }
            if (option.arity().max() > 0) {
                result.add(argument);
                if (attached.isEmpty()) {
                    takeValue(option);
                }
                return;
            }
        }
        result.add(argument);
    }

    /** Returns the volume of {@code -v}, attached to it or in the next argument; null if none. */
    private @Nullable String volume(String attached) {
        if (!attached.isEmpty()) {
            String value = attached.startsWith("=") ? attached.substring(1) : attached;
            return isVolume(value) ? value : null;
        }
        if (next == arguments.size()) {
            return null;
        }
        String argument = arguments.get(next);
        // No image's name starts with a slash, but that of a command does.
        boolean volume = isVolume(argument) || !imageNamed && argument.startsWith("/");
        if (volume) {
            next++;
        }
        return volume ? argument : null;
    }

    private static boolean isVolume(String argument) {
        return !argument.startsWith("-") && argument.indexOf(":/") > 0;
    }

    private void takeValue(@Nullable OptionSpec option) {
        if (option == null || option.arity().max() == 0 || next == arguments.size()) {
            return;
        }
        if (option.arity().min() > 0 || !arguments.get(next).startsWith("-")) {
            result.add(arguments.get(next++));
        }
    }
}
