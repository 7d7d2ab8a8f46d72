package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Linux kernel options and their values, in the format of {@code .config} (Linux documentation,
 * kbuild/kconfig.rst). If an option is set twice, the last value wins.
 */
public final class KernelConfig {
    static final String YES = "y";
    static final String NO = "n";
    static final String MODULE = "m";

    private static final Pattern SET =
            Pattern.compile(
                    "(CONFIG_\\w+)=([ymn]|-?\\d+|0[xX][0-9a-fA-F]+|\"(?:[^\"\\\\]|\\\\.)*\")");
    private static final Pattern NOT_SET = Pattern.compile("#\\s*(CONFIG_\\w+) is not set");

    private static final int MAX_BYTES = 4 << 20;

    private final Map<String, String> values = new LinkedHashMap<>();

    /** Creates an empty configuration. */
    public KernelConfig() {}

    /** Combines some fragments. */
    public static KernelConfig of(Collection<Fragment> fragments) {
        KernelConfig config = new KernelConfig();
        fragments.forEach(fragment -> fragment.addTo(config));
        return config;
    }

    /**
     * Adds the options in a file.
     *
     * @throws CommandException if it cannot be read or is not a kernel configuration
     */
    public void add(Path file) {
        try {
            if (Files.size(file) > MAX_BYTES) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "%s is not a kernel configuration: it is larger than 4 MiB."
                                .formatted(file));
            }
            // Comments may be in any encoding.
            add(Files.readString(file, StandardCharsets.ISO_8859_1), file.toString());
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "cannot read the configuration %s; name a file in the format of 'queztl kernel"
                                    .formatted(file)
                            + " config'.",
                    e);
        }
    }

    /**
     * Adds options.
     *
     * @param source the name of the text in error messages
     * @throws CommandException if a line is invalid
     */
    void add(String text, String source) {
        int number = 0;
        for (String line : text.lines().toList()) {
            number++;
            String plain = line.strip();
            Matcher set = SET.matcher(plain);
            Matcher notSet = NOT_SET.matcher(plain);
            if (set.matches()) {
                put(set.group(1), set.group(2));
            } else if (notSet.matches()) {
                put(notSet.group(1), NO);
            } else if (!plain.isEmpty() && !plain.startsWith("#")) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "invalid line %d of %s: '%s'; expected CONFIG_NAME=VALUE, where VALUE is"
                                        .formatted(number, source, shown(plain))
                                + " y, n, a number or \"text\".");
            }
        }
    }

    private static String shown(String line) {
        String text = line.replaceAll("[^ -~]", "?");
        return text.length() <= 60 ? text : text.substring(0, 60) + "...";
    }

    private void put(String option, String value) {
        values.remove(option);
        values.put(option, value);
    }

    /** The value of an option; {@link #NO} if it has none. */
    String value(String option) {
        return values.getOrDefault(option, NO);
    }

    /**
     * Returns the options that are enabled here but differ in the configuration generated from this
     * one, because the source does not know them or one of their dependencies is off.
     */
    List<String> missingIn(KernelConfig made) {
        List<String> missing = new ArrayList<>();
        values.forEach((option, value) -> {
            if (!value.equals(NO) && !made.value(option).equals(value)) {
                missing.add(option);
            }
        });
        return missing;
    }

    /** How many options are modules. */
    long modules() {
        return values.values().stream().filter(MODULE::equals).count();
    }

    /** Formats the options as a {@code .config} file. */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder();
        values.forEach((option, value) ->
                text.append(
                        value.equals(NO)
                                ? "# %s is not set\n".formatted(option)
                                : "%s=%s\n".formatted(option, value)));
        return text.toString();
    }
}
