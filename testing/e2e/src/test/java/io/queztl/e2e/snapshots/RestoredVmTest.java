package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Forks and restored VMs are persistent VMs, and a VM can be rolled back. */
@Timeout(900)
class RestoredVmTest extends OwnFoldersFixture {
    /** Starts the VM 'a' from an image, and deletes the image. */
    private void runImage(String... options) throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        try {
            List<String> arguments = new ArrayList<>(List.of("run", "-d", "--name=a"));
            arguments.addAll(List.of(options));
            arguments.addAll(List.of(image, "sleep", "1000"));
            own.done(arguments.toArray(String[]::new));
        } finally {
            registry.stop(0);
        }
        own.done("image", "rm", image);
    }

    private String shell(String vm, String line) throws Exception {
        return own.done("exec", vm, "sh", "-c", line);
    }

    private String field(String vm, String key) throws Exception {
        String json = own.done("inspect", vm);
        Matcher value = Pattern.compile("\"" + key + "\" ?: ?\\[?\\s*\"([^\"]*)\"").matcher(json);
        assertThat(value.find()).as(json).isTrue();
        return value.group(1);
    }

    private Path vmFolder(String vm) {
        return folder.resolve("queztl/vms/names").resolve(vm);
    }

    @Test
    @LongTest
    void forkWithoutParentOrImage_bootsFromItsOwnDiskAfterAStop() throws Exception {
        runImage("-e", "KEY=value");
        shell("a", "echo parent >/before");
        assertThat(own.done("fork", "a")).isEqualTo("a-1\n");
        own.done("rm", "-f", "a");
        shell("a-1", "echo fork >/after");

        own.done("stop", "a-1");
        assertThat(own.done("ps", "-a")).containsPattern("a-1 .*ended");
        assertThat(vmFolder("a-1").resolve("restored/snapshot/memory")).doesNotExist();
        own.done("start", "a-1");

        assertThat(shell("a-1", "cat /before /after; uname -n; echo $KEY"))
                .isEqualTo("parent\nfork\na-1\nvalue\n");
    }

    @Test
    void rollback_discardsLaterWrites_andKeepsIdAndPort() throws Exception {
        runImage("-p", "80");
        shell("a", "echo first >/file; echo memory >/dev/shm/file");
        own.done("snapshot", "a", "s");
        shell("a", "echo second >/file");
        String id = field("a", "id");
        String port = field("a", "ports");
        own.done("rename", "a", "b");
        assertThat(own.done("snapshot", "ls")).containsPattern("s +b ");
        own.done("rename", "b", "a");

        assertThat(own.done("restore", "s", "--into", "a")).isEqualTo("a\n");

        assertThat(shell("a", "cat /file /dev/shm/file")).isEqualTo("first\nmemory\n");
        assertThat(field("a", "id")).isEqualTo(id);
        assertThat(field("a", "ports")).isEqualTo(port);
        assertThat(vmFolder("a").resolve("root.qcow2")).doesNotExist();
    }

    @Test
    @LongTest
    void rolledBackTwice_bootsWithoutTheSnapshot() throws Exception {
        runImage();
        shell("a", "echo first >/file");
        own.done("snapshot", "a", "s");
        own.done("restore", "s", "--into", "a");
        shell("a", "echo second >/file");
        own.done("stop", "a");
        own.done("restore", "s", "--into", "a");
        own.done("snapshot", "rm", "s");
        shell("a", "echo third >>/file");

        own.done("restart", "a");
        own.done("snapshot", "a", "t");
        own.done("restore", "-d", "--name=b", "t");
        own.done("restart", "b");

        assertThat(shell("a", "cat /file")).isEqualTo("first\nthird\n");
        assertThat(shell("b", "cat /file")).isEqualTo("first\nthird\n");
    }

    @Test
    @LongTest
    void disksOfTheUser_areNeverWrittenByClonesOrRollbacks() throws Exception {
        Path disk = Files.write(folder.resolve("data.raw"), new byte[1 << 20]);
        String write = "echo %s | dd of=/dev/vda conv=fsync 2>/dev/null";
        String read = "head -c 3 /dev/vda";
        own.done("run", "-d", "--name=a", "--agent", "-m=128M", "--disk=" + disk);
        shell("a", write.formatted("one"));
        own.done("snapshot", "a", "s");
        shell("a", write.formatted("two"));

        own.done("restore", "-d", "--name=b", "s");
        assertThat(shell("b", read)).isEqualTo("one");
        shell("b", write.formatted("bbb"));
        assertThat(own.run("restore", "s", "--into", "a").err()).contains("is left unchanged");
        assertThat(shell("a", read)).isEqualTo("one");
        shell("a", write.formatted("aaa"));
        own.done("restart", "a", "b");

        assertThat(shell("a", read)).isEqualTo("aaa");
        assertThat(shell("b", read)).isEqualTo("bbb");
        assertThat(Files.readString(disk)).startsWith("two");
    }

    private void runTiny(String name, String option) throws Exception {
        Path kernel = TinyKernel.HALT.write(folder);
        own.done("run", "-d", "--name=" + name, "-m=16M", option, "--kernel=" + kernel);
    }

    @Test
    @LongTest
    void restore_keepsAFreePort_replacesABusyOne_andTakesPublish() throws Exception {
        int port = Ports.reserve();
        Path kernel = TinyKernel.HALT.write(folder);
        own.done("run", "-d", "--name=a", "--net=user", "-p=" + port + ":80", "--kernel=" + kernel);
        own.done("snapshot", "a", "s");

        assertThat(own.run("restore", "-d", "--name=b", "s").err()).contains("port 80");
        assertThat(field("b", "ports")).endsWith("->80/tcp").doesNotContain(":" + port + "-");
        int other = Ports.reserve();
        own.done("restore", "-d", "--name=c", "-p", other + ":80", "s");
        assertThat(field("c", "ports")).isEqualTo("127.0.0.1:" + other + "->80/tcp");
        own.done("stop", "--force", "a");
        own.done("restore", "-d", "--rm", "--name=d", "s");
        assertThat(field("d", "ports")).isEqualTo("127.0.0.1:" + port + "->80/tcp");
    }

    @Test
    @LongTest
    void nameOfAStoppedFork_isReused_andRmLeavesNothing() throws Exception {
        runTiny("a", "--net=none");
        own.done("fork", "a");
        own.done("stop", "--force", "a-1");

        Queztl.Result again = own.run("fork", "a");
        assertThat(again.out()).isEqualTo("a-1\n");
        assertThat(again.err()).contains("'a-1-1'");
        assertThat(own.done("fork", "--rm", "a")).isEqualTo("a-2\n");
        own.done("stop", "--force", "a-2");

        assertThat(own.done("ps", "-a", "-q").lines()).containsOnly("a", "a-1", "a-1-1");
    }

    @Test
    @LongTest
    void rollbackToADamagedOrForeignSnapshot_leavesTheVmRunning() throws Exception {
        runTiny("a", "--net=none");
        runTiny("b", "--net=user");
        own.done("snapshot", "a", "s");
        String started = field("a", "started");

        own.refused(12, "does not fit", "restore", "s", "--into", "b");
        own.refused(11, "'missing'", "restore", "s", "--into", "missing");
        own.refused(2, "--into", "restore", "s", "--into", "a", "--name=c");
        Files.write(own.snapshot("s").resolve("state"), new byte[64]);
        own.refused(9, "cannot be used", "restore", "s", "--into", "a");

        assertThat(own.done("ps", "-q")).isEqualTo("a\nb\n");
        assertThat(field("a", "started")).isEqualTo(started);
    }

    @Test
    @LongTest
    void importedSnapshot_resumes_butBootsKernelFilesOnlyWhenAllowed() throws Exception {
        runTiny("a", "--net=none");
        own.done("snapshot", "a", "own");
        String file = folder.resolve("s.tar.zst").toString();
        own.done("snapshot", "export", "own", file);
        own.done("snapshot", "import", file, "imported");
        own.done("restore", "-d", "--name=b", "own");
        own.done("restore", "-d", "--name=c", "imported");
        own.done("fork", "c");
        own.done("stop", "--force", "b", "c", "c-1");

        own.done("start", "b");
        own.refused(12, "names kernel files of this host", "start", "c");
        own.refused(12, "names kernel files of this host", "start", "c-1");
        Files.delete(vmFolder("c").resolve("untrusted"));
        own.done("start", "c");

        assertThat(own.done("ps", "-q")).isEqualTo("a\nb\nc\n");
    }
}
