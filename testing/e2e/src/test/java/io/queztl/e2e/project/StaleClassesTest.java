package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Which sources the build compiles again after an edit, in a small checkout of two modules. */
class StaleClassesTest {
    private static final Map<String, String> LOW =
            Map.of(
                    "Size",
                    """
                    public class Size {
                        private static final int UNIT = 1;
                        private static final int OWN = 5;
                        public static final int PAGE = 4 * UNIT;
                        public int bytes() { return 2 + OWN; }
                    }
                    """,
                    "Sizes",
                    "public class Sizes { public static Size one() { return new Size(); } }",
                    "Shape",
                    "public interface Shape { int sides(); }",
                    "Point",
                    "public record Point(int x) { class Inner {} }");

    private static final Map<String, String> HIGH =
            Map.of(
                    "Twice",
                    "import static low.Size.PAGE; class Twice { static final int N = 2 * PAGE; }",
                    "Copied",
                    "class Copied { int n = Twice.N; }",
                    "Unnamed",
                    "class Unnamed { int n = low.Sizes.one().bytes(); }",
                    "Polygon",
                    "import low.Shape; interface Polygon extends Shape {}",
                    "Square",
                    "class Square implements Polygon { public int sides() { return 4; } }",
                    "Reader",
                    "import low.Point; class Reader { Object x(Point p) { return p.x(); } }");

    @TempDir private static Path tool = Path.of("");

    @TempDir private Path checkout = Path.of("");

    @BeforeAll
    static void compileTheTool() {
        javac(tool, List.of(Launcher.ROOT.resolve("scripts/StaleClasses.java").toString()));
    }

    private static void javac(Path output, List<String> arguments) {
        String[] all =
                Stream.concat(Stream.of("-proc:none", "-d", output.toString()), arguments.stream())
                        .toArray(String[]::new);
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, all)).isZero();
    }

    private Path source(String module, String name) {
        return checkout.resolve("vm/%s/src/main/java/%s/%s.java".formatted(module, module, name));
    }

    private Path classes(String module) {
        return checkout.resolve("vm/%s/target/classes".formatted(module));
    }

    private void build(String module, Map<String, String> sources) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("-cp", classes("low").toString()));
        for (Map.Entry<String, String> each : sources.entrySet()) {
            Path file = source(module, each.getKey());
            for (Path copy :
                    List.of(
                            file,
                            checkout.resolve("target/compiled/" + checkout.relativize(file)))) {
                Files.createDirectories(copy.getParent());
                Files.writeString(copy, "package " + module + ";\n" + each.getValue());
            }
            arguments.add(file.toString());
        }
        javac(Files.createDirectories(classes(module)), arguments);
    }

    private List<String> classNames() throws IOException {
        try (Stream<Path> files = Files.walk(checkout)) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.endsWith(".class"))
                    .map(name -> name.replace(".class", ""))
                    .toList();
        }
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    Size  | return 2      | return 3             | Size
                    Size  | OWN = 5;      | OWN = 6; // why      | Size
                    Size  | UNIT = 1      | UNIT = 2             | Size Sizes Twice Copied Unnamed
                    Shape | int sides();  | int sides(); int y();| Shape Polygon Square
                    Point | int x         | long x               | Point Point$Inner Reader
                    Point |               |                      | Point Point$Inner Reader
                    """)
    void edit_outdatesTheClassesThatDependOnIt(
            String name, @Nullable String before, @Nullable String after, String expected)
            throws Exception {
        build("low", LOW);
        build("high", HIGH);
        List<String> deleted = new ArrayList<>(classNames());
        Path edited = source("low", name);
        if (before == null || after == null) {
            Files.delete(edited);
        } else {
            Files.writeString(edited, Files.readString(edited).replace(before, after));
        }
        String java = System.getProperty("java.home") + "/bin/java";
        Tool.run(
                new ProcessBuilder(
                                java, "-XX:TieredStopAtLevel=1", "-cp", "" + tool, "StaleClasses")
                        .directory(checkout.toFile()));
        deleted.removeAll(classNames());
        assertThat(deleted).containsExactlyInAnyOrder(expected.split(" "));
    }
}
