package io.queztl.e2e.project;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What the {@code console} blocks of a page type and show; CONTRIBUTING.md has the notation.
 *
 * @param blocks the number of such blocks
 * @param blocksNotRun how many of them are marked as not run; they have no steps
 */
record Transcript(List<Step> steps, int blocks, int blocksNotRun) {
    private static final Pattern DIRECTIVE = Pattern.compile("<!-- (file|setup|not run): (.+) -->");
    private static final Pattern STATUS = Pattern.compile("\\s# .*exits with (\\d+)$");

    /**
     * One command of the shell.
     *
     * @param line where it is on the page, from 1
     */
    record Step(int line, String command, ShownOutput output) {
        int status() {
            Matcher stated = STATUS.matcher(command);
            return stated.find() ? Integer.parseInt(stated.group(1)) : 0;
        }

        /** Whether the reader is told to repeat it until the output appears. */
        boolean repeats() {
            return command.contains(" # repeat until");
        }
    }

    static Transcript parse(List<String> lines) {
        List<Step> steps = new ArrayList<>();
        int blocks = 0;
        int blocksNotRun = 0;
        String directive = "";
        String argument = "";
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            Matcher comment = DIRECTIVE.matcher(line);
            if (comment.matches() && comment.group(1).equals("setup")) {
                steps.add(new Step(i + 1, comment.group(2), ShownOutput.ANY));
            } else if (comment.matches()) {
                directive = comment.group(1);
                argument = comment.group(2);
            } else if (line.startsWith("```")) {
                List<String> rest = lines.subList(i + 1, lines.size());
                List<String> block = rest.subList(0, rest.indexOf("```"));
                if (directive.equals("file")) {
                    steps.add(new Step(i + 1, writeFile(argument, block), ShownOutput.ANY));
                } else if (line.equals("```console")) {
                    blocks++;
                    if (directive.equals("not run")) {
                        blocksNotRun++;
                    } else {
                        addCommands(block, i + 2, steps);
                    }
                }
                directive = "";
                i += block.size() + 1;
            }
        }
        return new Transcript(List.copyOf(steps), blocks, blocksNotRun);
    }

    private static String writeFile(String name, List<String> content) {
        return "mkdir -p \"$(dirname %1$s)\" && cat >%1$s <<'END_OF_FILE'\n%2$s\nEND_OF_FILE"
                .formatted(name, String.join("\n", content));
    }

    private static void addCommands(List<String> block, int firstLine, List<Step> steps) {
        for (int i = 0; i < block.size(); ) {
            int start = i;
            if (!block.get(start).startsWith("$ ")) {
                throw new IllegalArgumentException(
                        "line %d: a transcript begins with '$ '".formatted(firstLine + start));
            }
            while (block.get(i).endsWith("\\")) {
                i++;
            }
            int output = ++i;
            while (i < block.size() && !block.get(i).startsWith("$ ")) {
                i++;
            }
            steps.add(
                    new Step(
                            firstLine + start,
                            String.join("\n", block.subList(start, output)).substring(2),
                            new ShownOutput(String.join("\n", block.subList(output, i)))));
        }
    }
}
