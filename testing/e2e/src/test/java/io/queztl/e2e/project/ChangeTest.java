package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.commons.support.ReflectionSupport.findAllClassesInPackage;

import io.queztl.e2e.support.Change;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import java.lang.reflect.AnnotatedElement;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChangeTest {
    @ParameterizedTest
    @CsvSource({
        "service/node/src/main/java/io/queztl/node/LocalNode.java, true",
        "service/node/src/main/java/io/queztl/node/link/Link.java, false",
        "service/node/src/test/java/io/queztl/node/LocalNodeTest.java, false",
        "frontends/daemon/src/main/resources/io/queztl/daemon/web/app.js, true",
        "frontends/daemon/src/main/java/io/queztl/daemon/Daemon.java, true",
        "testing/e2e/src/test/java/io/queztl/e2e/project/ChangeTest.java, true",
        "testing/e2e/src/test/java/io/queztl/e2e/project/ReaderShell.java, true",
        "testing/e2e/src/test/resources/io/queztl/e2e/project/examples.txt, true",
        "testing/e2e/src/test/java/io/queztl/e2e/project/WallsTest.java, false",
        "README.md, false"
    })
    void file_affectsATest_byItsPackagesItsSourceOrAHelper(String file, boolean affected) {
        Change change = new Change(List.of(file));

        assertThat(change.affects(ChangeTest.class, List.of("node", "daemon.*")))
                .isEqualTo(affected);
    }

    /** After a package has been renamed, CI would never run the tests that name it. */
    @Test
    void marks_namePackagesThatExist() throws Exception {
        String files =
                Tool.run(
                        "find",
                        Launcher.ROOT.toString(),
                        "-name",
                        "target",
                        "-prune",
                        "-o",
                        "-path",
                        "*/src/main/*",
                        "-type",
                        "f",
                        "-print");
        Change everything = new Change(files.lines().toList());

        List<String> named =
                findAllClassesInPackage("io.queztl.e2e", _ -> true, name -> name.endsWith("Test"))
                        .stream()
                        .<AnnotatedElement>flatMap(test ->
                                Stream.concat(
                                        Stream.of(test), Stream.of(test.getDeclaredMethods())))
                        .flatMap(test -> Stream.of(test.getAnnotationsByType(WhenChanged.class)))
                        .flatMap(mark -> Stream.of(mark.value()))
                        .distinct()
                        .toList();

        assertThat(named).isNotEmpty().allMatch(everything::touches);
    }
}
