package io.queztl.e2e.project;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the documentation links to or names is there, as is a page that a source names. */
class PagesTest {
    private static final Path CHECKOUT = Path.of("../..").toAbsolutePath().normalize();
    private static final Pattern LINK = Pattern.compile("]\\(([^)#\\s]*)(?:#([^)\\s]*))?\\)");
    private static final Pattern PAGE = Pattern.compile("(?<![\\w/])docs/[\\w/-]+\\.md");
    private static final String SOURCES = ".*\\.(java|c|sh|isa|txt|md)|dev|queztl";

    private static final Pattern JAVA = Pattern.compile("(?s)```java\n(.*?)```");

    /** A class, whose name has two capitals at least, and perhaps a member of it. */
    private static final Pattern CLASS =
            Pattern.compile(
                    "`(?!queztl\\.|[0-9A-F]{40})(?:[a-z]+\\.)*([A-Z][a-z0-9]+[A-Z]\\w*)(?:\\.(\\w+))?(?:\\([^`]*)?`");

    /** Names of the JDK's, of its options and of the compiler's checks. */
    private static final Set<String> FOREIGN =
            Set.of("CompileCommand", "IllegalArgumentException", "NullAway", "PerMethodTrapLimit");

    private static final Pattern TYPE =
            Pattern.compile("\\b(?:class|interface|record|enum) ([A-Z]\\w*)");

    @Test
    void links_leadToPagesAndHeadings() throws IOException {
        List<String> broken = new ArrayList<>();
        for (Path page : files(".*\\.md")) {
            Matcher link = LINK.matcher(Files.readString(page));
            while (link.find()) {
                String file = link.group(1);
                String heading = link.group(2);
                if (file.contains("://")) {
                    continue;
                }
                Path target = file.isEmpty() ? page : page.resolveSibling(file).normalize();
                if (!Files.exists(target)
                        || heading != null && !anchors(target).contains(heading)) {
                    broken.add(CHECKOUT.relativize(page) + ": " + link.group());
                }
            }
        }
        assertThat(broken).isEmpty();
    }

    @Test
    void sources_namePagesThatThereAre() throws IOException {
        List<String> broken = new ArrayList<>();
        for (Path source : files(SOURCES)) {
            Matcher named = PAGE.matcher(Files.readString(source, ISO_8859_1));
            while (named.find()) {
                if (!Files.exists(CHECKOUT.resolve(named.group()))) {
                    broken.add(CHECKOUT.relativize(source) + ": " + named.group());
                }
            }
        }
        assertThat(broken).isEmpty();
    }

    @Test
    void pages_nameClassesThatThereAre() throws IOException {
        Map<String, String> sources = new HashMap<>();
        for (Path source : files(".*\\.java")) {
            String text = Files.readString(source);
            Matcher type = TYPE.matcher(text);
            while (type.find()) {
                sources.merge(type.group(1), text, String::concat);
            }
        }
        List<String> broken = new ArrayList<>();
        for (Path page : files(".*\\.md")) {
            Matcher named = CLASS.matcher(Files.readString(page));
            while (named.find()) {
                if (FOREIGN.contains(named.group(1))) {
                    continue;
                }
                String source = sources.get(named.group(1));
                String member = named.group(2);
                if (source == null
                        || member != null && !source.matches("(?s).*\\b" + member + "\\b.*")) {
                    broken.add(CHECKOUT.relativize(page) + ": " + named.group());
                }
            }
        }
        assertThat(broken).isEmpty();
    }

    /** Examples in Java are pieces of sources: they compile, and tests run them. */
    @Test
    void examplesInJava_areSources() throws IOException {
        List<String> sources = new ArrayList<>();
        for (Path source : files(".*\\.java")) {
            sources.add(withoutIndent(Files.readString(source)));
        }
        List<String> broken = new ArrayList<>();
        for (Path page : files(".*\\.md")) {
            Matcher block = JAVA.matcher(Files.readString(page));
            while (block.find()) {
                String example = withoutIndent(block.group(1));
                if (sources.stream().noneMatch(source -> source.contains(example))) {
                    broken.add(CHECKOUT.relativize(page) + ": " + example);
                }
            }
        }
        assertThat(broken).isEmpty();
    }

    @Test
    void tutorialsAndGuides_haveAtMost15PercentOfTheirWordsInTables() throws IOException {
        Pattern word = Pattern.compile("\\S*\\w\\S*");
        long all = 0;
        long inTables = 0;
        for (Path page : files(".*\\.md")) {
            if (CHECKOUT.relativize(page).toString().matches("docs/(tutorials|use)/.*")) {
                for (String line : Files.readAllLines(page)) {
                    long words = word.matcher(line).results().count();
                    all += words;
                    inTables += line.startsWith("|") ? words : 0;
                }
            }
        }
        assertThat(100.0 * inTables / all).isLessThanOrEqualTo(15);
    }

    /** A piece may be from the middle of a method. */
    private static String withoutIndent(String text) {
        return text.replaceAll("(?m)^ +", "");
    }

    /** What is part of the project, by the name of the file. */
    private static List<Path> files(String names) throws IOException {
        try (Stream<Path> all = Files.walk(CHECKOUT)) {
            return all.filter(file -> String.valueOf(file.getFileName()).matches(names))
                    .filter(file ->
                            !CHECKOUT.relativize(file)
                                    .toString()
                                    .matches("(.*/)?(target|\\..*)/.*"))
                    .filter(Files::isRegularFile)
                    .toList();
        }
    }

    /** The headings of a page as links name them. */
    private static List<String> anchors(Path page) throws IOException {
        return Files.readAllLines(page).stream()
                .filter(line -> line.matches("#+ .*"))
                .map(line -> line.replaceFirst("#+ ", "").toLowerCase(Locale.ROOT))
                .map(line -> line.replaceAll("(?U)[^\\w\\- ]", "").replace(' ', '-'))
                .toList();
    }
}
