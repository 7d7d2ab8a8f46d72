package io.queztl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The AOT caches and translations that {@code scripts/train-aot.sh} adds to the packages. */
class PackagedCachesTest {
    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void installedPackage_usesItsCaches_andTrainsNone(@TempDir Path folder) throws Exception {
        assumeTrue(
                Tool.result(new ProcessBuilder("unshare", "-Urm", "true")).status() == 0,
                "this host allows no user namespaces");
        Path installed = Launcher.ofPackage().script().resolveSibling("");
        Path cache = folder.resolve("cache");
        OwnFolders user =
                new OwnFolders(
                        folder,
                        List.of(
                                "env",
                                "QUEZTL_AOT=",
                                "XDG_CACHE_HOME=" + cache,
                                installed + "/queztl"));
        try {
            assertThat(user.run("run", "--stats", "--exec", "true").err())
                    .containsPattern("\n  stored +[1-9]");
            user.done("run", "-d", "--name", "vm", "--exec", "sleep 1000");
            user.done("docker");
            assertThat(mappedCaches(installed, folder)).contains("queztl.aot", "queztl.plain.aot");
            assertThat(cache.resolve("queztl/aot")).doesNotExist();
        } finally {
            OwnFolders.endProcesses(folder);
        }
        // A training run continues after its containers have failed. A cache names the lambdas that
        // ran.
        assertHas(installed.resolve("queztl.aot"), "runner/start/EntrypointBoot");
        assertHas(installed.resolve("queztl.aot"), "runner/control/ExecService");
        assertHas(installed.resolve("queztl.plain.aot"), "docker/container/MountPoint");
    }

    private static void assertHas(Path cache, String lambdaOwner) throws Exception {
        String name = "io/queztl/" + lambdaOwner + "$$Lambda";
        assertThat(Tool.result(new ProcessBuilder("grep", "-qaF", name, cache.toString())).status())
                .as("%s in %s", name, cache)
                .isZero();
    }

    /** Lists those of this test's processes. A JVM unmaps a cache that it rejects. */
    private static String mappedCaches(Path installed, Path folder) throws Exception {
        return Tool.run(
                "sh",
                "-c",
                """
                for process in $(grep -lsz "^XDG_RUNTIME_DIR=$1$" /proc/[0-9]*/environ); do
                    grep -hsF "$0/queztl." "${process%/*}/maps"
                done; true
                """,
                installed.toString(),
                folder.toString());
    }
}
