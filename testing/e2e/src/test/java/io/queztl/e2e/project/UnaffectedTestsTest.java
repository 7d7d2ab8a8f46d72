package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Tool;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code scripts/unaffected-tests.sh}, in a repository of the test's own. */
class UnaffectedTestsTest {
    private static final String SCRIPT = "scripts/unaffected-tests.sh";

    @TempDir Path folder = Path.of("");

    private void write(String file) throws Exception {
        Files.createDirectories(folder.resolve(file).resolveSibling(""));
        Files.writeString(folder.resolve(file), "text");
    }

    private void commit(String file, int hoursAgo) throws Exception {
        write(file);
        String commit = "git add -A && git -c user.name=t -c user.email=t@example.org commit -qmt";
        ProcessBuilder git = new ProcessBuilder("sh", "-c", "git init -q && " + commit);
        long date = Instant.now().minus(Duration.ofHours(hoursAgo)).getEpochSecond();
        git.environment().put("GIT_COMMITTER_DATE", date + " +0000");
        git.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
        Tool.run(git.directory(folder.toFile()));
    }

    private List<String> unaffected(String base) throws Exception {
        return Tool.run(folder.resolve(SCRIPT).toString(), base).lines().toList();
    }

    @Test
    void tagIsPrinted_onlyIfTheChangeIsKnownNotToTouchItsInputs() throws Exception {
        Files.createDirectory(folder.resolve("scripts"));
        for (String script : List.of(SCRIPT, "scripts/changed-files.sh")) {
            Files.copy(
                    Launcher.ROOT.resolve(script),
                    folder.resolve(script),
                    StandardCopyOption.COPY_ATTRIBUTES);
        }
        commit("README.md", 90);
        commit("vm/kvm/src/main/java/Vcpu.java", 30);
        commit("deploy/testcontainers-pod.yaml", 20);
        commit("docs/README.md", 1);
        assertThat(unaffected("")).containsExactly("packaging", "nested-kvm", "vfio");
        assertThat(unaffected("HEAD~3")).containsExactly("packaging", "vfio");
        assertThat(unaffected("HEAD~1")).hasSize(4);
        assertThat(unaffected("0".repeat(40))).isEmpty();
        write("scripts/package.sh");
        assertThat(unaffected("HEAD")).containsExactly("kubernetes", "nested-kvm", "vfio");
    }
}
