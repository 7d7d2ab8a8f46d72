package io.queztl.e2e.formats;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The table in docs/formats/README.md is complete, and what it names exists. */
class FormatsPageTest {
    private static final Path PAGES = Path.of("../../docs/formats");
    private static final Pattern LINK = Pattern.compile("]\\(([^)#]+)");
    private static final Pattern TEST = Pattern.compile("`(\\w+Test)`");

    private record Row(
            String format, String version, String otherVersion, String fixture, String test) {
        static Row parse(String line) {
            String[] cells = line.split("\\|", -1);
            return new Row(cells[1], cells[2], cells[3], cells[4], cells[5]);
        }
    }

    private static List<Row> rows() throws IOException {
        return Files.readAllLines(PAGES.resolve("README.md")).stream()
                .filter(line -> line.startsWith("|"))
                .skip(2)
                .map(Row::parse)
                .toList();
    }

    private static List<String> all(Pattern pattern, String cell) {
        return pattern.matcher(cell).results().map(match -> match.group(1)).toList();
    }

    private static void collectNames(File folder, Set<String> names) {
        for (File file : requireNonNull(folder.listFiles())) {
            names.add(file.getName());
            if (file.isDirectory() && !file.getName().matches("target|\\..*")) {
                collectNames(file, names);
            }
        }
    }

    @Test
    void everyPage_isInTheTable() throws IOException {
        List<String> general = List.of("README.md", "durability.md");
        assertThat(rows().stream().flatMap(row -> all(LINK, row.format).stream()))
                .containsAll(
                        Stream.of(requireNonNull(PAGES.toFile().list()))
                                .filter(page -> !general.contains(page))
                                .toList());
    }

    @Test
    void everyFormat_hasAVersionAFixtureAndATest() throws IOException {
        Set<String> sources = new HashSet<>();
        collectNames(new File("../.."), sources);
        for (Row row : rows()) {
            assertThat(row.version).as(row.format).containsPattern("[0-9]");
            assertThat(row.otherVersion).as(row.format).isNotBlank();
            assertThat(all(LINK, row.fixture))
                    .as(row.format)
                    .isNotEmpty()
                    .allSatisfy(fixture -> assertThat(PAGES.resolve(fixture)).exists());
            assertThat(all(TEST, row.test))
                    .as(row.format)
                    .isNotEmpty()
                    .allMatch(test -> sources.contains(test + ".java"));
        }
    }

    @ParameterizedTest
    @EnumSource
    void everyFileOfTheRelease_isInTheTable(Release release) throws IOException {
        List<String> named =
                rows().stream().flatMap(row -> all(LINK, row.fixture).stream()).toList();
        for (String file : requireNonNull(release.file("").toFile().list())) {
            if (!file.equals("README.md")) {
                assertThat(named)
                        .contains("../../testing/e2e/fixtures/" + release.commit() + "/" + file);
            }
        }
    }
}
