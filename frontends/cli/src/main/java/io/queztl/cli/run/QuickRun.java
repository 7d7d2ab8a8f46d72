package io.queztl.cli.run;

import io.queztl.api.RestoreOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.guests.debian.DebianImage;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Parses the most common command lines of {@code queztl run} and {@code restore} without picocli,
 * which needs a quarter of a second to load all options: as long as a warm start takes. picocli
 * parses all other command lines, and reports all errors.
 */
public final class QuickRun {
    private static final String COLD = "--cold";
    private static final String EXEC = "--exec";
    private static final String NAME = "--name";
    private static final String MEMORY = "-m";
    private static final String CPUS = "-c";
    private static final String VARIABLE = "-e";
    private static final String FOLDER = "-w";
    private static final String USER = "-u";
    private static final String TERMINAL = "-t";
    private static final String INPUT = "-i";

    private static final Map<String, String> OPTIONS =
            Map.ofEntries(
                    Map.entry(EXEC, EXEC),
                    Map.entry(NAME, NAME),
                    Map.entry(MEMORY, MEMORY),
                    Map.entry("--memory", MEMORY),
                    Map.entry(CPUS, CPUS),
                    Map.entry("--cpus", CPUS),
                    Map.entry(VARIABLE, VARIABLE),
                    Map.entry("--env", VARIABLE),
                    Map.entry(FOLDER, FOLDER),
                    Map.entry("--workdir", FOLDER),
                    Map.entry(USER, USER),
                    Map.entry("--user", USER));

    /** Options without a value, and the flags that each one sets. */
    private static final Map<String, Set<String>> FLAGS =
            Map.of(
                    COLD,
                    Set.of(COLD),
                    "--rm",
                    Set.of(),
                    TERMINAL,
                    Set.of(TERMINAL),
                    "--tty",
                    Set.of(TERMINAL),
                    INPUT,
                    Set.of(INPUT),
                    "--interactive",
                    Set.of(INPUT),
                    "-it",
                    Set.of(INPUT, TERMINAL),
                    "-ti",
                    Set.of(INPUT, TERMINAL));

    /** Options that need an image; without one, picocli's path reports the error. */
    private static final Set<String> OF_IMAGES = Set.of(VARIABLE, FOLDER, USER);

    private final Map<String, String> values = new HashMap<>();
    private final Map<String, Optional<String>> variables = new LinkedHashMap<>();

    private QuickRun() {}

    /** Returns the VM of a {@code run} command line; null if picocli has to parse it. */
    public static @Nullable VmSpec read(String... arguments) {
        if (arguments.length < 2 || !arguments[0].equals("run")) {
            return null;
        }
        try {
            return new QuickRun().spec(arguments);
        } catch (CommandException | VmException e) {
            return null;
        }
    }

    /** Parses {@code restore [-d] [--name NAME] SNAPSHOT} in any order; null for anything else. */
    public static @Nullable RestoreRun readRestore(String... arguments) {
        if (arguments.length < 2 || !arguments[0].equals("restore")) {
            return null;
        }
        QuickRun line = new QuickRun();
        String snapshot = null;
        boolean detached = false;
        for (int at = 1; at < arguments.length; at++) {
            String argument = arguments[at];
            boolean understood;
            if (argument.equals("-d")) {
                understood = !detached;
                detached = true;
            } else if (argument.equals(NAME)) {
                understood = ++at < arguments.length && line.take(NAME, arguments[at]);
            } else if (argument.startsWith(NAME + "=")) {
                understood = line.take(NAME, argument.substring(NAME.length() + 1));
            } else {
                understood = snapshot == null && !argument.startsWith("-");
                snapshot = argument;
            }
            if (!understood) {
                return null;
            }
        }
        return snapshot == null
                ? null
                : new RestoreRun(snapshot, RestoreOptions.named(line.values.get(NAME)), detached);
    }

    private @Nullable VmSpec spec(String... arguments) {
        int at = 1;
        while (at < arguments.length && arguments[at].startsWith("-")) {
            Set<String> flags = FLAGS.get(arguments[at]);
            if (flags != null) {
                flags.forEach(flag -> values.put(flag, ""));
                at++;
            } else if (at + 1 < arguments.length
                    && take(OPTIONS.get(arguments[at]), arguments[at + 1])) {
                at += 2;
            } else {
                return null;
            }
        }
        String cpus = values.getOrDefault(CPUS, "1");
        if (!cpus.matches("[1-9][0-9]?")) {
            return null;
        }
        String size = values.get(MEMORY);
        long memory = size == null ? VmConfig.DEFAULT_MEMORY : MemorySize.parse(size);
        List<String> rest = List.of(arguments).subList(at, arguments.length);
        return rest.isEmpty()
                ? stock(Integer.parseInt(cpus), memory)
                : image(rest, Integer.parseInt(cpus), memory);
    }

    private boolean take(@Nullable String option, String value) {
        if (option == null || value.startsWith("-")) {
            return false;
        }
        if (!option.equals(VARIABLE)) {
            return values.put(option, value) == null;
        }
        values.put(VARIABLE, "");
        int equals = value.indexOf('=');
        if (equals > 0) {
            variables.put(value.substring(0, equals), Optional.of(value.substring(equals + 1)));
        }
        return equals > 0;
    }

    private Guest.Linux linux() {
        return new Guest.Linux(null, false, false, values.containsKey(COLD));
    }

    private @Nullable VmSpec stock(int cpus, long memory) {
        if (OF_IMAGES.stream().anyMatch(values::containsKey)) {
            return null;
        }
        return VmSpec.builder(new Guest.Stock(values.get(EXEC), linux()))
                .name(values.get(NAME))
                .cpus(cpus)
                .memoryBytes(memory)
                .tty(values.containsKey(TERMINAL))
                .interactive(values.containsKey(INPUT))
                .build();
    }

    /**
     * @param arguments the image's name, and its command
     */
    private @Nullable VmSpec image(List<String> arguments, int cpus, long memory) {
        String name = arguments.getFirst();
        boolean option = arguments.size() > 1 && arguments.get(1).startsWith("-");
        if (option || values.containsKey(EXEC) || name.equals(DebianImage.NAME)) {
            return null;
        }
        FileAsImage.refuse(name);
        ImageOverrides changes =
                new ImageOverrides(variables, values.get(FOLDER), values.get(USER), null);
        return VmSpec.of(
                        Guest.Image.of(
                                name, arguments.subList(1, arguments.size()), changes, linux()),
                        cpus,
                        memory,
                        values.containsKey(TERMINAL),
                        values.containsKey(INPUT))
                .named(values.get(NAME));
    }
}
