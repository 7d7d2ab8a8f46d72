package io.queztl.e2e.project;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The commands that the README and the pages of {@code docs} show: the lines of blocks marked
 * {@code sh}, and what stands in the text between backquotes, if it could be typed as it stands.
 * {@link TranscriptsTest} runs the blocks that show their output.
 */
final class PageExamples {
    /** In a text these stand for something else: {@code FILE}, {@code [OPTION]}, {@code …}. */
    private static final Pattern PLACEHOLDER = Pattern.compile("\\b[A-Z]{2,}\\b|[\\[|…]|\\.\\.\\.");

    private static final Pattern IN_TEXT = Pattern.compile("`((?:\\./)?queztl [^`]* -[^`]*)`");
    private static final Pattern COMMENT = Pattern.compile("\\s{2,}# .*$");

    /**
     * Commands that stand together, to be run one after the other.
     *
     * @param place page and line
     */
    record Group(String place, List<String> commands) {}

    private PageExamples() {}

    /** All of a checkout. */
    static List<Group> of(Path checkout) throws IOException {
        List<Path> pages = new ArrayList<>();
        try (Stream<Path> files = Files.walk(checkout.resolve("docs"))) {
            files.filter(file -> file.toString().endsWith(".md"))
                    // These repeat help and Javadoc, whose examples have their own tests.
                    .filter(file ->
                            !file.toString().matches(".*/reference/(commands/.*|java-api.md)"))
                    .sorted()
                    .forEach(pages::add);
        }
        pages.addFirst(checkout.resolve("CONTRIBUTING.md"));
        pages.addFirst(checkout.resolve("README.md"));
        List<Group> groups = new ArrayList<>();
        for (Path page : pages) {
            read(checkout.relativize(page).toString(), Files.readAllLines(page), groups);
        }
        return groups;
    }

    private static void read(String page, List<String> lines, List<Group> groups) {
        boolean shell = false;
        boolean block = false;
        List<String> commands = new ArrayList<>();
        StringBuilder command = new StringBuilder();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            if (line.strip().startsWith("```")) {
                if (shell) {
                    groups.add(new Group(page + ":" + (i + 1), List.copyOf(commands)));
                    commands.clear();
                }
                block = !block;
                shell =
                        block
                                && line.strip().equals("```sh")
                                && !lines.get(i - 1).startsWith("<!-- file:");
            } else if (shell) {
                String part = COMMENT.matcher(line).replaceFirst("").strip();
                boolean more = part.endsWith("\\");
                command.append(more ? part.substring(0, part.length() - 1) : part);
                if (!more && !command.isEmpty()) {
                    commands.add(command.toString());
                    command.setLength(0);
                }
            } else if (!block) {
                Matcher quoted = IN_TEXT.matcher(line);
                while (quoted.find()) {
                    String text = quoted.group(1);
                    if (!PLACEHOLDER.matcher(text.replaceAll("'[^']*'", "")).find()) {
                        groups.add(new Group(page + ":" + (i + 1), List.of(text)));
                    }
                }
            }
        }
    }
}
