package io.queztl.e2e.docker;

import io.queztl.base.json.Json;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;

/** A random Dockerfile for a {@link GeneratedContext}, with the options of its build. */
final class GeneratedDockerfile {
    /** Marks a place where buildah gets other text: OPEN ours MIDDLE buildah's CLOSE. */
    private static final String OPEN = "\001";

    private static final String MIDDLE = "\002";
    private static final String CLOSE = "\003";

    /** Modifiers of {@code ARG K=v1.2.3-rc.1 EMPTY=}, each with the value that bash gives it. */
    private static final String[] MODIFIED = {
        "${K#v} 1.2.3-rc.1",
        "${K#*.} 2.3-rc.1",
        "${K##*.} 1",
        "${K%.*} v1.2.3-rc",
        "${K%%.*} v1",
        "${K/./_} v1_2.3-rc.1",
        "${K//./_} v1_2_3-rc_1",
        "${K%-r?.1} v1.2.3",
        "${UNSET-x} x",
        "x${EMPTY-y} x",
        "${EMPTY+y} y",
        "x${UNSET+y} x",
        "${K?} v1.2.3-rc.1"
    };

    final Set<BuildahDifference> differences = EnumSet.noneOf(BuildahDifference.class);
    final List<String> options = new ArrayList<>();

    private final Random random;
    private final String base;
    private final String shell;
    private final StringBuilder text = new StringBuilder();
    private final List<Stage> stages = new ArrayList<>();
    private final boolean runs;
    private Stage stage = new Stage();

    /** What the generator knows of a stage, so that most cases build. */
    private static final class Stage {
        boolean ownShell;
        boolean users;
        boolean exports;
        final Set<String> arguments = new LinkedHashSet<>();
    }

    /**
     * @param base an image with a few files and settings
     * @param shell an image with a shell, on which the last stage has RUN; empty for no RUN
     */
    GeneratedDockerfile(Random random, String base, String shell) {
        this.random = random;
        this.base = base;
        this.shell = shell;
        runs = !shell.isEmpty();
        if (chance(3)) {
            line("# a comment \\");
        }
        line("ARG BASE=" + base);
        line("ARG G=" + pick("global", "\"two words\"", "'$BASE'", "${UNSET:-x}"));
        int count = chance(8) ? 3 : 1 + random.nextInt(2);
        for (int i = 0; i < count; i++) {
            stage(i == count - 1);
        }
        for (String name : List.of("A", "B", "G")) {
            if (chance(4)) {
                String value = pick("-Xmx1g -Dk=v", "x\" MORE=\"1", "C:\\new", "it's", "$K", "");
                options.addAll(List.of("--build-arg", name + "=" + value));
            }
        }
        if (chance(8)) {
            options.addAll(List.of("--label", "given=" + pick("plain", "two words")));
        }
        if (!runs && chance(8)) {
            options.addAll(List.of("--target", "s" + random.nextInt(count)));
        }
        if (chance(6)) {
            text.replace(0, text.length(), text.toString().replace("\n", "\r\n"));
        }
        if (chance(10)) {
            text.insert(0, '\ufeff');
        }
    }

    String text() {
        return text.toString().replaceAll(MIDDLE + "[^" + CLOSE + "]*" + CLOSE + "|" + OPEN, "");
    }

    String textForBuildah() {
        return text.toString().replaceAll(OPEN + "[^" + MIDDLE + "]*" + MIDDLE + "|" + CLOSE, "");
    }

    private String differing(BuildahDifference rule, String ours, String buildahs) {
        differences.add(rule);
        return OPEN + ours + MIDDLE + buildahs + CLOSE;
    }

    private boolean chance(int oneIn) {
        return random.nextInt(oneIn) == 0;
    }

    private String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private void line(String line) {
        stage.ownShell |= line.startsWith("SHELL");
        text.append(line).append('\n');
    }

    /** An instruction whose words are separated in various ways. */
    private void instruction(String name, List<String> words) {
        text.append(chance(8) ? "  " : "").append(chance(8) ? name.toLowerCase(Locale.ROOT) : name);
        for (String word : words) {
            text.append(chance(5) ? pick("\t", "  ", " \\\n  ", " \\ \n# note\n\n ") : " ")
                    .append(word);
        }
        text.append('\n');
    }

    private void instruction(String name, String... words) {
        instruction(name, List.of(words));
    }

    // ---- stages

    private String stageName(int number) {
        return chance(6)
                ? differing(BuildahDifference.STAGE_NAME_CASE, "S" + number, "s" + number)
                : "s" + number;
    }

    private void stage(boolean last) {
        stage = new Stage();
        String from = pick("scratch", "scratch", base, "$BASE");
        if (runs && last) {
            from = shell;
        } else if (!stages.isEmpty() && chance(2)) {
            int number = random.nextInt(stages.size());
            Stage earlier = stages.get(number);
            from = stageName(number);
            stage.ownShell = earlier.ownShell;
            stage.users = earlier.users;
            stage.exports = earlier.exports;
            stage.arguments.addAll(earlier.arguments);
        }
        instruction("FROM", from, pick("AS", "as"), "s" + stages.size());
        for (String name : stage.arguments) {
            line(
                    differing(
                            BuildahDifference.INHERITED_ARG,
                            "",
                            "ARG %s=$LAST_%1$s".formatted(name)));
        }
        line("ARG RUN_ID");
        line("ARG K=v1.2.3-rc.1");
        line("ARG EMPTY=");
        line("ARG DIR=/app");
        stage.users |= from.equals(base) || from.equals("$BASE");
        if (!stage.users && chance(6)) {
            line("COPY users/ /etc/");
            stage.users = true;
        }
        // Copies are what costs buildah time, so each stage has few of them.
        int copies = last ? 1 + random.nextInt(2) : random.nextInt(2);
        for (int i = 3 + random.nextInt(8); i > 0; i--) {
            if (random.nextInt(i) < copies) {
                copies--;
                copy();
            } else if (chance(3)) {
                variables();
            } else {
                configuration();
            }
        }
        if (runs && last) {
            line("USER 0");
            line(
                    "RUN echo \"a << b $A $E\" $((1<<3)) >/ran && mkdir -m 750 /own && chown 5:6 /own");
            line("COPY --chown=7:8 dir /own/");
            copy();
            line("RUN [\"/bin/sh\", \"-c\", \"ls /own >/listed\"]");
        }
        if (!last && !chance(4)) {
            instruction("COPY", "--chown=" + pick("3:4", "0:0", "1000"), "dir", "/out/");
            stage.exports = true;
        }
        for (String name : stage.arguments) {
            line("ENV LAST_%s=$%1$s".formatted(name));
        }
        stages.add(stage);
    }

    // ---- words

    private String variable() {
        String name = pick("A", "B", "E", "F", "G", "K", "EMPTY", "UNSET", "PATH");
        return switch (random.nextInt(9)) {
            case 0, 1 -> "$" + name + pick("/", ".", "-");
            case 2 ->
                    "${%s:-%s}".formatted(name, pick("other", "$K", "${UNSET:-${K}}", "'$K'", ""));
            case 3 -> "${%s:+%s}".formatted(name, pick("set", "<$K>", "${B:-none}"));
            case 4 -> {
                String[] both = pick(MODIFIED).split(" ", 2);
                yield differing(BuildahDifference.MODIFIERS, both[0], both[1]);
            }
            default -> "${" + name + "}";
        };
    }

    private String value() {
        StringBuilder value = new StringBuilder();
        for (int i = random.nextInt(3); i >= 0; i--) {
            value.append(
                    switch (random.nextInt(6)) {
                        case 0 -> pick("plain", "a=b", "#x", "1.0", "\u00e4\u20ac", "%", "[x]");
                        case 1 -> pick("a\\ b", "\\$A", "\\\"", "\\'", "x\\\\y", "\\d", "\\${A}");
                        case 2 -> "'" + pick("$A", "two  words", "\"", "a\\b", "", "${K}") + "'";
                        case 3 -> "\"" + quoted() + quoted() + "\"";
                        default -> variable();
                    });
        }
        return value.toString();
    }

    private String quoted() {
        return chance(2)
                ? variable()
                : pick("two words", "it's", "\\\"", "^\\d+", "\\$A", "\\\\", " ", "", "a=b");
    }

    private String declared(String... names) {
        String name = pick(names);
        stage.arguments.add(name);
        return name;
    }

    private void variables() {
        switch (random.nextInt(6)) {
            case 0 -> instruction("ARG", declared("A", "B") + "=" + value());
            case 1 -> instruction("ARG", declared("G", "G", "A", "TARGETARCH"));
            case 2 -> line("ENV " + pick("E", "F") + " " + value() + pick("", " " + value()));
            case 3 -> instruction("ENV", "PATH=/opt/bin:$PATH", pick("A", "E") + "=" + value());
            default -> instruction("ENV", "E=" + value(), "F=" + value());
        }
        instruction("LABEL", "seen" + random.nextInt(9) + "=\"$A|$B|$G|$E|$TARGETARCH\"");
    }

    private String command() {
        String command =
                pick(
                        "[\"echo\", \"$A\", \"two words\"]",
                        "[\"--port\",\"80\"]",
                        "echo \"$A\" 'b'  c",
                        "['not', 'json']",
                        "[\"tab\\t\\u00e4\"]",
                        "[]");
        if (!stage.ownShell || !command.matches("echo.*|\\['.*")) {
            return command;
        }
        return differing(
                BuildahDifference.SHELL_FORM,
                command,
                Json.write(List.of("/bin/sh", "-ec", command)));
    }

    private String workingFolder() {
        String path = pick("/app", "work", "\"/my app\"", "$DIR/w", "/srv/../opt", "..", "/");
        return path.startsWith("/srv")
                ? differing(BuildahDifference.CLEAN_WORKDIR, path, "/opt")
                : path;
    }

    private void configuration() {
        switch (random.nextInt(13)) {
            case 0, 1 -> instruction("CMD", command());
            case 2, 3 -> instruction("ENTRYPOINT", command());
            case 4 ->
                    instruction(
                            "LABEL",
                            pick("k", "\"a b\"", "org.$K") + "=" + value(),
                            "l=" + value());
            case 5, 6 -> instruction("WORKDIR", workingFolder());
            case 7 ->
                    instruction(
                            "USER",
                            stage.users
                                    ? pick("app", "\"app\"", "app:staff", "root")
                                    : pick("0", "1000:1000", "${UNSET:-12}:34"));
            case 8 ->
                    instruction(
                            "EXPOSE",
                            chance(5)
                                    ? differing(
                                            BuildahDifference.PORT_RANGE, "7000-7001", "7000 7001")
                                    : pick("80", "53/udp", "${UNSET:-8080}", "\"81\""),
                            "443/tcp");
            case 9 ->
                    instruction(
                            "VOLUME", pick("/data", "[\"/v 1\", \"/v$K\"]", "/v2 /v3", "\"/v4\""));
            case 10 -> instruction("STOPSIGNAL", pick("SIGINT", "9", "${UNSET:-SIGHUP}"));
            case 11 ->
                    line(
                            pick(
                                    "SHELL [\"/bin/sh\", \"-ec\"]",
                                    "MAINTAINER A \"B\" <a@example.org>",
                                    "HEALTHCHECK NONE",
                                    "HEALTHCHECK --interval=5s --retries=2 CMD test -e \"$A\"",
                                    "HEALTHCHECK --timeout=1m CMD [\"a\", \"b c\"]"));
            default ->
                    line(
                            "ONBUILD "
                                    + pick(
                                            "ENV T=triggered",
                                            "COPY a.txt /triggered/",
                                            "LABEL t=1",
                                            "WORKDIR /triggered"));
        }
    }

    // ---- files

    private void copy() {
        List<String> words = new ArrayList<>();
        boolean add = chance(4);
        if (chance(3)) {
            String numbers = pick("1000", "12:34", "0:7", "${UNSET:-5}:6");
            words.add(
                    "--chown="
                            + (stage.users && chance(2)
                                    ? pick("app", "app:staff", "app:9", "1001")
                                    : numbers));
        }
        if (chance(8)) {
            words.add("--chmod=" + pick(GeneratedContext.CHMODS.toArray(String[]::new)));
        }
        int from = add || stages.isEmpty() || chance(2) ? -1 : random.nextInt(stages.size());
        boolean staged = from >= 0 && stages.get(from).exports;
        if (staged) {
            words.add("--from=" + (chance(3) ? String.valueOf(from) : stageName(from)));
        }
        List<String> paths = new ArrayList<>();
        String folder =
                pick(
                        "/app/",
                        "/app/sub/",
                        "./",
                        ".",
                        "/new/deep/",
                        "$DIR/",
                        "rel/",
                        "/",
                        "/etc/",
                        "/app/relative/",
                        "/app/absolute/");
        switch (random.nextInt(4)) {
            case 0 -> {
                paths.add(staged ? pick("/out/two.txt", "out/sub/three.txt") : file(add));
                paths.add(
                        chance(2)
                                ? folder
                                : pick("/app/named", "named", "/new/file", "/etc", "/x-$K"));
            }
            case 1 -> {
                paths.add(
                        staged
                                ? pick("/out", "/out/sub/", "/out/relative")
                                : pick(
                                        "dir",
                                        "dir/",
                                        "./dir/.",
                                        "other",
                                        ".",
                                        "to-dir",
                                        "dir/empty",
                                        "/dir/sub"));
                paths.add(chance(2) ? folder : pick("/app", "/new/made", "made", "/etc"));
            }
            case 2 -> {
                paths.add(
                        staged
                                ? pick("/out/*.txt", "/out/s*", "/o?t/*/*.txt")
                                : pick(
                                        "*.txt",
                                        "dir/*.txt",
                                        "?.txt",
                                        "[a-b].txt",
                                        "*/sub",
                                        "*/one",
                                        "dir/s*",
                                        "other/*",
                                        "to-*"));
                paths.add(folder);
            }
            default -> {
                paths.add(staged ? "/out/one" : file(add));
                paths.add(staged ? "/out/sub" : pick("b.txt", "other", "dir/sub/*", "none*"));
                paths.add(folder);
            }
        }
        String name = add ? "ADD" : "COPY";
        if (add && !words.isEmpty() && paths.getFirst().matches("plain.tar|packed.tgz")) {
            boolean chown = words.getFirst().startsWith("--chown");
            String same = chown ? "unpacked" : words.getFirst().replace("--chmod=", "") + ".tar";
            name = differing(BuildahDifference.ARCHIVE_FLAGS, name, chown ? "COPY" : name);
            paths.set(0, differing(BuildahDifference.ARCHIVE_FLAGS, paths.getFirst(), same));
        }
        if (chance(4) || paths.getFirst().contains(" ")) {
            words.add("[\"" + String.join("\", \"", paths) + "\"]");
        } else {
            words.addAll(paths);
        }
        instruction(name, words);
    }

    private String file(boolean add) {
        return add && chance(2)
                ? pick("plain.tar", "packed.tgz", "fake.tar")
                : pick(
                        "a.txt",
                        "dir/one",
                        "with space",
                        "to-file",
                        "${UNSET:-b}.txt",
                        "plain.tar",
                        "to-dir/three.txt");
    }
}
