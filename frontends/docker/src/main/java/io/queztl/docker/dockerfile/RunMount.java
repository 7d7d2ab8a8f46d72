package io.queztl.docker.dockerfile;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One {@code --mount} of {@code RUN}.
 *
 * @param options after substitution, under their main names and without {@code type}
 */
public record RunMount(Type type, Map<String, String> options) {
    private static final int MAX_MOUNTS = 64;
    private static final Pattern SIZE = Pattern.compile("(?i)([0-9]{1,12}) ?([kmg]?)i?b?");

    private static final Map<String, String> ALIASES =
            Map.of(
                    "dst", "target",
                    "destination", "target",
                    "src", "source",
                    "readonly", "ro",
                    "readwrite", "rw");

    /** The types of mounts, with the options that each has. */
    public enum Type {
        BIND("target", "source", "from", "ro", "rw"),
        CACHE("target", "id", "source", "from", "ro", "rw", "sharing", "mode", "uid", "gid"),
        TMPFS("target", "size", "ro", "rw"),
        SECRET("target", "id", "source", "env", "required", "ro", "mode", "uid", "gid"),
        SSH("target", "id", "required", "ro", "mode", "uid", "gid");

        private final Set<String> options;

        Type(String... options) {
            this.options = Set.of(options);
        }
    }

    /** The mounts of an instruction. */
    public static List<RunMount> of(Instruction run, Lexer lexer) {
        List<String> flags = run.values("mount");
        if (flags.size() > MAX_MOUNTS) {
            throw new DockerfileException("the limit is %d mounts".formatted(MAX_MOUNTS));
        }
        List<RunMount> mounts = new ArrayList<>();
        for (String flag : flags) {
            Map<String, String> options = fields(flag);
            options.replaceAll((_, value) -> lexer.word(value));
            Type type = type(options.getOrDefault("type", "bind"));
            options.remove("type");
            RunMount mount = new RunMount(type, options);
            mount.validate();
            mounts.add(mount);
        }
        return mounts;
    }

    /** What the mounts of an instruction name with {@code from}, before substitution. */
    public static List<String> origins(Instruction run) {
        return run.values("mount").stream()
                .map(flag -> fields(flag).getOrDefault("from", ""))
                .toList();
    }

    /** Commas are found before substitution, so that a variable's value stays one value. */
    private static Map<String, String> fields(String flag) {
        Map<String, String> fields = new TreeMap<>();
        for (String field : flag.replaceAll("[\"']", "").split(",")) {
            String[] pair = field.split("=", 2);
            String name = pair[0].toLowerCase(Locale.ROOT);
            fields.put(ALIASES.getOrDefault(name, name), pair.length > 1 ? pair[1] : "true");
        }
        return fields;
    }

    private static Type type(String name) {
        try {
            return Type.valueOf(name.toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw wrong("type", name, "bind, cache, tmpfs, secret or ssh");
        }
    }

    private static DockerfileException wrong(String option, String value, String expected) {
        return new DockerfileException(
                "--mount: %s takes %s, not '%s'"
                        .formatted(option, expected, DockerfileException.shown(value)));
    }

    private void validate() {
        String name = type.name().toLowerCase(Locale.ROOT);
        for (String option : options.keySet()) {
            if (!type.options.contains(option)) {
                throw new DockerfileException(
                        "--mount: type=%s has no option '%s'; expected one of %s"
                                .formatted(
                                        name,
                                        DockerfileException.shown(option),
                                        String.join(", ", new TreeSet<>(type.options))));
            }
        }
        if (type == Type.SECRET ? secretId().isEmpty() : type != Type.SSH && target().isEmpty()) {
            throw new DockerfileException(
                    "--mount: type=%s needs %s"
                            .formatted(name, type == Type.SECRET ? "id=NAME" : "target=PATH"));
        }
        require("sharing", "shared|private|locked", "shared, private or locked");
        require("env", "[A-Za-z_]\\w*", "the name of a variable");
        require("mode", "0*[0-7]{1,4}", "an octal number");
        require("size", SIZE.pattern(), "a size such as 64m");
        for (String option : List.of("uid", "gid")) {
            require(option, "[0-9]{1,9}", "a number");
        }
        for (String option : List.of("ro", "rw", "required")) {
            require(option, "(?i)true|false|[tf01]", "true or false");
        }
    }

    private void require(String option, String pattern, String expected) {
        if (options.containsKey(option) && !text(option).matches(pattern)) {
            throw wrong(option, text(option), expected);
        }
    }

    /** The value of an option; empty if it is not given. */
    public String text(String option) {
        return options.getOrDefault(option, "");
    }

    /** Whether an option is given and true. */
    public boolean flag(String option) {
        return text(option).matches("(?i)true|t|1");
    }

    /** The path in the guest; empty for a secret that is only a variable. */
    public String target() {
        boolean named = options.containsKey("target") || options.containsKey("env");
        return type == Type.SECRET && !named
                ? "/run/secrets/" + lastName(secretId())
                : text("target");
    }

    /** The name under which the client offers a secret. */
    public String secretId() {
        return options.getOrDefault("source", options.getOrDefault("id", lastName(text("target"))));
    }

    private static String lastName(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Whether the command may write to it. */
    public boolean isWritable() {
        if (options.containsKey("rw")) {
            return flag("rw");
        }
        return type != Type.SECRET && (options.containsKey("ro") ? !flag("ro") : type != Type.BIND);
    }

    /** The permissions of a secret or an agent's socket, or of the folder of a new cache. */
    public int mode() {
        String usual = type == Type.SECRET ? "400" : type == Type.SSH ? "600" : "755";
        return Integer.parseInt(options.getOrDefault("mode", usual), 8);
    }

    /** The value of {@code uid} or {@code gid}. */
    public int owner(String option) {
        return Integer.parseInt(options.getOrDefault(option, "0"));
    }

    /** The size of a tmpfs as Linux reads it; empty for the default. */
    public String size() {
        Matcher size = SIZE.matcher(text("size"));
        return size.matches() ? size.group(1) + size.group(2) : "";
    }
}
