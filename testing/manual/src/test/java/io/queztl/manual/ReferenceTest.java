package io.queztl.manual;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The checks of {@code ./dev check} notice what is outdated. */
class ReferenceTest {
    @TempDir Path folder = Path.of("");

    private Path write(String name, String text) throws IOException {
        Path file = folder.resolve(name);
        Files.createDirectories(file.resolveSibling(""));
        return Files.writeString(file, text);
    }

    private Pages pages(String text, String command) throws IOException {
        Markdown body = new Markdown();
        body.paragraph(text);
        Pages pages = new Pages(folder);
        pages.complete("list.md", "a test", body);
        pages.add(command, "# A command", "a test", body);
        return pages;
    }

    @Test
    void changedCode_outdatesGeneratedTextOnly() throws IOException {
        Path list = write("list.md", "# Introduction\n");
        Path written = write("written.md", "# By hand\n");
        pages("before", "commands/old.md").write();

        Pages changed = pages("after", "commands/new.md");
        assertThat(changed.outdated())
                .containsExactlyInAnyOrder(
                        list, folder.resolve("commands/old.md"), folder.resolve("commands/new.md"));
        changed.write();
        assertThat(pages("after", "commands/new.md").outdated()).isEmpty();
        assertThat(list).content().startsWith("# Introduction\n").doesNotContain("before");
        assertThat(written).hasContent("# By hand");
    }

    @Test
    void unlistedOrUnusedVariable_isAProblem() throws IOException {
        write(Variables.LIST, "Section\n  QUEZTL_KNOWN QUEZTL_GONE | Text.\n");
        write("queztl", "echo $QUEZTL_KNOWN ${QUEZTL_NEW:-}");
        write(
                "vm/a/src/main/A.java",
                """
                String NAME = "BY_CONSTANT";
                home.environment().getOrDefault(NAME, environment.get("BY_LITERAL"));
                """);
        assertThat(String.join("\n", new Variables(folder).problems()))
                .contains("QUEZTL_NEW; add", "BY_CONSTANT; add", "BY_LITERAL; add")
                .contains("QUEZTL_GONE; remove")
                .doesNotContain("QUEZTL_KNOWN");
    }
}
