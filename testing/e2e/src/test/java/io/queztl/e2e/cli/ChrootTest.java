package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.Queztl;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** In a chroot, where the JVM does not know which file system the root's own folders are on. */
@Timeout(300)
class ChrootTest {
    /** Those of the host in a new root, but for one folder; the mounts go with the process. */
    private static final String ENTER =
            """
            mkdir "$0/own"
            for each in /*; do
                if [ -h "$each" ]; then
                    cp -P "$each" "$0$each"
                elif [ -d "$each" ]; then
                    mkdir "$0$each" && mount --rbind "$each" "$0$each" || exit 99
                fi
            done
            exec chroot "$0" "$@"
            """;

    @TempDir Path root = Path.of("");

    @Test
    void foldersOfTheRoot_haveRoom() throws Exception {
        List<String> line = new ArrayList<>(List.of("unshare", "-m", "sh", "-c", ENTER));
        line.add(root.toString());
        line.addAll(Queztl.command("doctor"));
        ProcessBuilder builder = new ProcessBuilder(line).redirectErrorStream(true);
        builder.environment().put("XDG_CACHE_HOME", "/own/cache");
        builder.environment().put("XDG_DATA_HOME", "/own/data");
        Process process = builder.start();
        String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assumeTrue(
                process.waitFor() != 99 && !said.startsWith("unshare: "),
                "only root may mount: " + said);
        assertThat(said).contains(" MiB are free for images in /own/cache/queztl");
    }
}
