package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A kernel developer's command, on a tree that has the stock kernel's files, and on a real one. */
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

    @Test
    @LongTest
    @Timeout(7200)
    void builtKernel_runsASelftestWithItsModule_andGdbListsItsTasks() throws Exception {
        for (String tool : List.of("gdb", "modprobe")) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
        File tree = Path.of(SuiteGuest.build("kernel-tree").value("tree")).toRealPath().toFile();
        String selftest = "cd tools/testing/selftests/lib && ./printf.sh && dmesg";
        Queztl.Result result =
                Tool.result(
                        own.builder("run", "--kernel", ".", "--host-root", "--exec", selftest)
                                .directory(tree));
        assertThat(result.out())
                .as(result.err())
                .contains("printf: ok")
                .containsPattern("test_printf: all [0-9]+ tests passed");
        assertThat(result.status()).isZero();

        int port = Ports.reserve();
        Process vm =
                own.builder("run", "--kernel=.", "--host-root", "--gdb=" + port, "--exec", "sync")
                        .directory(tree)
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("vm.log").toFile())
                        .start();
        Path commands =
                Files.writeString(
                        folder.resolve("commands"),
                        """
                        set tcp connect-timeout 300
                        source vmlinux-gdb.py
                        target remote 127.0.0.1:%d
                        hbreak ksys_sync
                        continue
                        lx-ps
                        printf "current: %%s\\n", $lx_current().comm
                        detach
                        """
                                .formatted(port));
        String gdb =
                Tool.run(
                        new ProcessBuilder("gdb", "-nx", "-batch", "-x", "" + commands, "vmlinux")
                                .directory(tree));
        assertThat(gdb).containsPattern(" 2 +kthreadd\n").contains(" sync\n", "current: sync\n");
        assertThat(vm.waitFor()).isZero();
    }
}
