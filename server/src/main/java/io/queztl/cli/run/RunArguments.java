package io.queztl.cli.run;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * The words behind {@code queztl run}, read as {@code docker run} reads its own: from the first
 * word of the command on, everything is the command's, whatever it looks like. Options stand before
 * the image's name or between it and the command; behind an image with another entry point all
 * words are for that. {@code -v FOLDER:/PATH} is a volume, {@code -v} alone shows the kernel's
 * messages.
 *
 * <p>The result says the same in a way that the library for command lines cannot misread: {@code
 * --} stands before the command, and a volume is {@code --volume=}.
 */
public final class RunArguments {
    private static final String END = "--";
    private static final String VOLUME = "--volume=";
    private static final String ENTRY_POINT = "--entrypoint";

    /** Options whose value may be left out, and what it can be: the next word may be an image. */
    private static final Map<String, Set<String>> VALUES =
            Map.of("--stats", Set.of("table", "json"), "--check", Set.of("samples", "all"));

    private final CommandSpec options;
    private final List<String> words;
    private final List<String> result = new ArrayList<>();
    private int next;
    private boolean imageNamed;
    private boolean entryPointNamed;

    private RunArguments(CommandSpec options, List<String> words) {
        this.options = options;
        this.words = words;
    }

    /**
     * The same words, arranged.
     *
     * @param options what {@code run} knows
     * @param words what stands behind {@code run}
     */
    public static List<String> arrange(CommandSpec options, List<String> words) {
        return new RunArguments(options, words).arrange();
    }

    /**
     * Whether a word stands behind the name of an image.
     *
     * @param arguments all of the command line, {@code run} included
     */
    public static boolean isBehindImage(CommandSpec options, List<String> arguments, String word) {
        int at = arguments.indexOf(word);
        if (at < 1) {
            return false;
        }
        RunArguments before = new RunArguments(options, arguments.subList(1, at));
        before.arrange();
        return before.imageNamed;
    }

    private List<String> arrange() {
        while (next < words.size()) {
            String word = words.get(next++);
            if (word.equals(END)) {
                return rest(next - 1);
            }
            if (word.startsWith("--")) {
                longOption(word);
            } else if (word.startsWith("-") && word.length() > 1) {
                shortOptions(word);
            } else if (imageNamed) {
                result.add(END);
                return rest(next - 1);
            } else {
                imageNamed = true;
                result.add(word);
                if (entryPointNamed && next < words.size()) {
                    if (!words.get(next).equals(END)) {
                        result.add(END);
                    }
                    return rest(next);
                }
            }
        }
        return result;
    }

    private List<String> rest(int from) {
        result.addAll(words.subList(from, words.size()));
        return result;
    }

    private void longOption(String word) {
        Set<String> values = VALUES.get(word);
        if (values != null) {
            boolean said = next < words.size() && values.contains(words.get(next));
            OptionSpec option = options.findOption(word);
            String value = option == null ? "" : option.fallbackValue();
            result.add(word + "=" + (said ? words.get(next++) : value));
            return;
        }
        entryPointNamed |= word.equals(ENTRY_POINT) || word.startsWith(ENTRY_POINT + "=");
        result.add(word);
        if (word.indexOf('=') < 0) {
            takeValue(options.findOption(word));
        }
    }

    /** Several flags may be in one word, the last of them with its value: {@code -itc2}. */
    private void shortOptions(String word) {
        for (int i = 1; i < word.length(); i++) {
            String attached = word.substring(i + 1);
            if (word.charAt(i) == 'v') {
                String volume = volume(attached);
                if (volume != null) {
                    if (i > 1) {
                        result.add(word.substring(0, i));
                    }
                    result.add(VOLUME + volume);
                    return;
                }
            }
            OptionSpec option = options.findOption("-" + word.charAt(i));
            if (option == null) {
                break;
            }
            if (option.arity().max() > 0) {
                result.add(word);
                if (attached.isEmpty()) {
                    takeValue(option);
                }
                return;
            }
        }
        result.add(word);
    }

    /** What {@code -v} mounts, taken from what is attached to it or else from the next word. */
    private @Nullable String volume(String attached) {
        if (!attached.isEmpty()) {
            String value = attached.startsWith("=") ? attached.substring(1) : attached;
            return isVolume(value) ? value : null;
        }
        if (next == words.size()) {
            return null;
        }
        String word = words.get(next);
        // No image's name starts with a slash, but that of a command does.
        boolean volume = isVolume(word) || !imageNamed && word.startsWith("/");
        if (volume) {
            next++;
        }
        return volume ? word : null;
    }

    private static boolean isVolume(String word) {
        return !word.startsWith("-") && word.indexOf(":/") > 0;
    }

    private void takeValue(@Nullable OptionSpec option) {
        if (option == null || option.arity().max() == 0 || next == words.size()) {
            return;
        }
        if (option.arity().min() > 0 || !words.get(next).startsWith("-")) {
            result.add(words.get(next++));
        }
    }
}
