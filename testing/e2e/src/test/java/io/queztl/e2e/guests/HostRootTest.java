package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A kernel developer's command, on a tree that has the stock kernel's files. */
@Timeout(900)
class HostRootTest extends OwnFoldersFixture {
    @Test
    void testInABuiltTree_runsOnItsKernelWithTheHostsPrograms_andGivesItsStatus() throws Exception {
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), _ -> {});
        Path tree = folder.resolve("the tree");
        Path boot = Files.createDirectories(tree.resolve("arch/x86/boot"));
        Files.copy(stock.kernel(), boot.resolve("bzImage"));
        Tool.run("cp", "-r", stock.modules().toString(), tree + "/drivers");
        // The index names no files for a driver that is built in.
        Files.write(
                tree.resolve("modules.builtin"),
                Files.readAllLines(stock.modules().resolve("load.properties")).stream()
                        .filter(line -> line.endsWith("="))
                        .map(line -> "kernel/" + line.replace("=", ".ko"))
                        .toList());
        Files.writeString(
                tree.resolve("test.sh"), "uname -r; echo $BASH; : >/tmp/f; : >f || exit 3");

        Queztl.Result result =
                Tool.result(
                        own.builder("run", "--kernel", ".", "--host-root", "--exec", "bash test.sh")
                                .directory(tree.toFile()));

        assertThat(result.out()).contains(stock.release() + "\n", "/bin/bash\n");
        assertThat(result.err()).contains("f: Read-only file system").doesNotContain("/tmp/f");
        assertThat(result.status()).isEqualTo(3);
    }
}
