package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.DiskFormat;
import io.queztl.ExecResult;
import io.queztl.MiB;
import io.queztl.QueztlException;
import io.queztl.Vm;
import io.queztl.VmBuilder;
import io.queztl.e2e.support.Journey;
import io.queztl.junit.VmExtension;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** VMs as Java programs and their tests have them. */
@Timeout(900)
class LibraryTest {
    @RegisterExtension
    static final VmExtension VMS =
            VmExtension.of(
                    Vm.builder().memory(MiB.of(128)),
                    vm -> assertThat(vm.exec("touch", "/ready").status()).isZero());

    @TempDir Path folder = Path.of("");

    @RepeatedTest(2)
    @Journey("the Java library")
    void eachTest_hasAFreshCopy(Vm vm) {
        assertThat(vm.exec("ls", "/ready").output()).isEqualTo("/ready\n");
        assertThat(vm.exec("mkdir", "/mine").status()).isZero();
    }

    @Test
    void vm_runsProgramsAndHasFilesAndPorts() throws Exception {
        Vm vm = Vm.builder().memory(MiB.of(128)).publish(8080).build();
        assertThat(vm.isRunning()).isFalse();
        try (vm) {
            vm.boot();
            ExecResult result = vm.exec("sh", "-c", "echo out; echo err >&2; exit 3");
            assertThat(result).isEqualTo(new ExecResult(3, "out\n", "err\n"));
            assertThat(vm.execWithInput("ä\n", "cat").output()).isEqualTo("ä\n");

            vm.copyIn(Files.writeString(folder.resolve("a"), "text"), "/b");
            vm.copyOut("/b", folder.resolve("c"));
            assertThat(folder.resolve("c")).hasContent("text");

            String listens = "until netstat -ltn | grep -q :8080; do usleep 10000; done";
            vm.exec("sh", "-c", "(echo hello | nc -l -p 8080) >/dev/null 2>&1 & " + listens);
            try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), vm.port(8080));
                    InputStream in = socket.getInputStream()) {
                assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                        .isEqualTo("hello\n");
            }
            assertThat(vm.isRunning()).isTrue();
        }
        assertThat(vm.isRunning()).isFalse();
        assertThatThrownBy(() -> vm.exec("true")).isInstanceOf(QueztlException.class);
    }

    /** As the documentation shows it. */
    @Test
    void exampleOfTheManual_works() throws Exception {
        Path page = Files.writeString(folder.resolve("index.html"), "<p>Hello</p>");
        try (Vm vm = Vm.builder().cpus(2).memory(MiB.of(256)).publish(80).build().boot()) {
            vm.copyIn(page, "/index.html");
            ExecResult listing = vm.exec("cat", "/index.html");
            assertThat(listing.output()).isEqualTo("<p>Hello</p>");
            assertThat(vm.port(80)).isPositive();
        }
    }

    @Test
    void vm_hasDisksATerminalAndSnapshots() throws Exception {
        Path disk = Files.write(folder.resolve("a,b.raw"), new byte[1 << 20]);
        VmBuilder wanted =
                Vm.builder()
                        .name("library-test")
                        .memory(MiB.of(128))
                        .resizableTo(2, MiB.of(256))
                        .disk(disk, DiskFormat.RAW)
                        .terminal()
                        .limits("disk=50M");
        String snapshot = "library-test-" + ProcessHandle.current().pid();
        try (Vm vm = wanted.build().boot()) {
            assertThat(vm.name()).isEqualTo("library-test");
            assertThat(vm.exec("sh", "-c", "echo text >/dev/vda; sync").status()).isZero();
            assertThat(disk).content().startsWith("text\n");
            vm.resize(2, MiB.of(192));
            assertThat(vm.exec("nproc").output()).isEqualTo("2\n");
            vm.snapshot(snapshot);

            vm.type("echo $((6 * 7)) typed; poweroff -f\n");
            CompletableFuture<Vm> end = vm.onExit();
            try (InputStream console = vm.console()) {
                assertThat(new String(console.readAllBytes(), StandardCharsets.UTF_8))
                        .contains("42 typed");
            }
            assertThat(end.get()).isSameAs(vm);
        }
        try (Vm again = Vm.restore(snapshot)) {
            assertThat(again.exec("nproc").output()).isEqualTo("2\n");
        } finally {
            Vm.deleteSnapshot(snapshot);
        }
        assertThatThrownBy(() -> Vm.restore(snapshot)).isInstanceOf(QueztlException.class);
    }

    @Test
    void nonsense_isASentence() {
        assertThatThrownBy(() -> Vm.builder().cpus(999).build().boot())
                .isInstanceOf(QueztlException.class)
                .hasMessageContaining("CPUs");
        assertThatThrownBy(() -> Vm.builder().user("me").build())
                .isInstanceOf(QueztlException.class)
                .hasMessageEndingWith(".");
    }
}
