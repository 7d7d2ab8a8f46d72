package io.queztl.e2e.library;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

import io.queztl.Disk;
import io.queztl.DiskFormat;
import io.queztl.GuestExit;
import io.queztl.Health;
import io.queztl.HealthCheck;
import io.queztl.MiB;
import io.queztl.Network;
import io.queztl.QueztlException;
import io.queztl.RestartPolicy;
import io.queztl.Vm;
import io.queztl.VmBuilder;
import io.queztl.VmHost;
import io.queztl.e2e.daemon.RunningDaemon;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The library's typed settings, its exceptions, and what its VMs leave behind. */
@Timeout(900)
class LibraryLifeCycleTest extends OwnFoldersFixture {
    private VmHost host() {
        return VmHost.of(own.builder().environment());
    }

    private VmBuilder small() {
        return host().builder().memory(MiB.of(128));
    }

    @Test
    void typedSettings_reachTheGuest() throws Exception {
        Path image = Files.write(folder.resolve("data.raw"), new byte[1 << 20]);
        VmHost host = host();
        Network backend = host.createNetwork("backend");
        VmBuilder builder =
                host.builder()
                        .disk(Disk.of(image, DiskFormat.RAW).serial("data").discardWrites())
                        .network(backend.alias("db"))
                        .healthCheck(HealthCheck.of("ls", "/up").interval(Duration.ofMillis(200)));
        try (Vm vm = builder.memory(MiB.of(128)).build().boot()) {
            assertThat(vm.exec("cat", "/sys/block/vda/serial").output()).isEqualTo("data");
            assertThat(vm.exec("sh", "-c", "echo x >/dev/vda; sync").status()).isZero();
            assertThat(Files.readAllBytes(image)).containsOnly(0);
            assertThat(vm.exec("ping", "-c", "1", "db").status()).isZero();
            assertThat(vm.health()).isIn(Health.STARTING, Health.UNHEALTHY);
            vm.exec("touch", "/up");
            await().until(() -> vm.health() == Health.HEALTHY);

            vm.rename("other");
            assertThat(own.done("ps", "-q")).isEqualTo(vm.name() + "\n").isEqualTo("other\n");
            List<String> runner = runnerArguments();
            assertThat(runner).contains("-XX:+WhiteBoxAPI", "io.queztl.runner.RunnerMain");
            assertThat(runner).anyMatch(each -> each.endsWith("/regions.json"));
            assertThat(runner.get(runner.indexOf("-cp") + 1).split(":"))
                    .allMatch(each -> each.endsWith(".jar"))
                    .noneMatch(each -> each.matches(".*/(picocli|junit|assertj|jetty)[^/]*"));
        }
        assertThat(own.done("ps", "-aq")).isEmpty();
        assertThat(folder.resolve("queztl/owners")).isEmptyDirectory();
    }

    /** The runner is a child of this JVM: there is none in between. */
    private List<String> runnerArguments() throws Exception {
        long pid =
                Long.parseLong(
                        own.done("inspect", "other")
                                .replaceFirst("(?s).*\"pid\" *: *(\\d+).*", "$1"));
        assertThat(ProcessHandle.of(pid).flatMap(ProcessHandle::parent))
                .contains(ProcessHandle.current());
        return List.of(Files.readString(Path.of("/proc/" + pid, "cmdline")).split("\0"));
    }

    @Test
    void guestThatPanics_isExplainedByTheException() {
        Vm vm = small().build().boot();
        try (vm) {
            assertThatExceptionOfType(QueztlException.class)
                    .isThrownBy(() -> vm.exec("sh", "-c", "echo c >/proc/sysrq-trigger"))
                    .withMessageContaining("Kernel panic - not syncing: sysrq")
                    .satisfies(e -> {
                        assertThat(e.code()).isEqualTo(QueztlException.Code.GUEST_ENDED);
                        assertThat(e.exit()).contains(new GuestExit(6, "reset itself"));
                    });
        }
        assertThat(vm.output()).contains("Kernel panic");
        assertThat(vm.exit()).contains(new GuestExit(6, "reset itself"));
    }

    @Test
    void failedStart_hasACodeAndLeavesNothing() throws Exception {
        Path kernel = Files.writeString(folder.resolve("kernel"), "not a kernel");
        assertThatExceptionOfType(QueztlException.class)
                .isThrownBy(small().kernel(kernel).build()::boot)
                .satisfies(e -> assertThat(e.code()).isEqualTo(QueztlException.Code.BAD_KERNEL));
        assertThat(folder.resolve("queztl/owners")).isEmptyDirectory();
        assertThat(own.done("ps", "-aq")).isEmpty();
    }

    @Test
    @LongTest
    void restartPolicy_appliesWithoutADaemon() throws Exception {
        VmBuilder failing = small().command("echo ran; exit 1");
        try (Vm vm = failing.restartPolicy(RestartPolicy.onFailure(1)).build().boot()) {
            await().until(() ->
                    vm.output().lines().filter("ran"::equals).count() == 2 && !vm.isRunning());
            assertThat(vm.exit().map(GuestExit::status)).contains(1);
        }
        assertThat(folder.resolve("queztl/docker-engine")).doesNotExist();
    }

    /** Boots a VM, prints its name, and waits. */
    static final class Program {
        public static void main(String[] arguments) throws Exception {
            Vm vm = Vm.builder().memory(MiB.of(128)).restartPolicy(RestartPolicy.ALWAYS).build();
            System.out.println(vm.boot().name());
            System.in.read();
        }
    }

    private Process program() throws Exception {
        Process program = new OwnFolders(folder, Queztl.java(Program.class)).builder().start();
        assertThat(program.inputReader().readLine()).isEqualTo("vm1");
        return program;
    }

    @Test
    @LongTest
    void programThatExits_removesItsVms() throws Exception {
        Process program = program();
        program.getOutputStream().close();
        assertThat(program.waitFor()).isZero();
        assertThat(own.done("ps", "-aq")).isEmpty();
    }

    @Test
    @LongTest
    void programThatIsKilled_leavesNoVmAfterTheNextOne() throws Exception {
        RunningDaemon daemon = RunningDaemon.start(own);
        program().destroyForcibly().waitFor();
        await().until(() -> own.done("ps", "-q").isEmpty());
        // The daemon would apply the restart policy within a second.
        Thread.sleep(3000);
        assertThat(own.done("ps", "-q")).isEmpty();
        daemon.kill();
        small().build().create().close();
        assertThat(own.done("ps", "-aq")).isEmpty();
        assertThat(folder.resolve("queztl/owners")).isEmptyDirectory();
    }

    @Test
    @LongTest
    void aotCache_isTrainedOnceAndAccepted() throws Exception {
        Path caches = folder.resolve("aot");
        Map<String, String> environment = own.builder().environment();
        environment.put("QUEZTL_AOT", caches.toString());
        VmHost.of(environment).builder().memory(MiB.of(128)).build().boot().close();
        await().until(() -> {
            try (Stream<Path> files = Files.list(caches)) {
                return files.anyMatch(file -> file.toString().endsWith(".aot"));
            }
        });
        // With this option a JVM that rejects the cache does not start.
        environment.put("QUEZTL_JAVA_OPTIONS", "-XX:AOTMode=on");
        try (Vm vm = VmHost.of(environment).builder().name("other").memory(MiB.of(128)).build()) {
            assertThat(vm.boot().exec("true").status()).isZero();
            assertThat(runnerArguments())
                    .anyMatch(each -> each.startsWith("-XX:AOTCache=" + caches));
        }
    }
}
