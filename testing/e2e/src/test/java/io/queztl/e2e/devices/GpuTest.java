package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.Gpu;
import io.queztl.Vm;
import io.queztl.api.control.Operation;
import io.queztl.e2e.migration.MigrationHost;
import io.queztl.e2e.migration.TwoHostsFixture;
import io.queztl.e2e.support.DebianVm;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A guest computes on its GPU, also while it is saved, forked and migrated. */
public class GpuTest extends TwoHostsFixture {
    private static final Path LIBRARIES = Path.of("/usr/lib/x86_64-linux-gnu");
    public static final String COMPUTE = "/p/ld-linux-x86-64.so.2 --library-path /p /p/compute";

    /**
     * Returns a folder with {@code testing/e2e/suites/compute.c} compiled, and the libraries that
     * it needs.
     */
    public static Path program(Path folder) throws Exception {
        Prerequisites.require(
                Files.exists(LIBRARIES.resolve("libOpenCL.so")),
                "ocl-icd-opencl-dev is not installed");
        Path files = Files.createDirectory(folder.resolve("p"));
        Tool.run("gcc", "-O2", "-o", files + "/compute", "suites/compute.c", "-lOpenCL");
        for (String name : List.of("ld-linux-x86-64.so.2", "libc.so.6", "libOpenCL.so.1")) {
            Files.copy(LIBRARIES.resolve(name), files.resolve(name));
        }

        return files;
    }

    private void startComputing(String... options) throws Exception {
        a.cli.done(
                Stream.concat(Stream.of("run", "-d"), Stream.of(options)).toArray(String[]::new));
        a.cli.done("cp", program(folder).toString(), "vm:/p");
        a.exec("vm", ": >/out; " + COMPUTE + " >/out 2>&1 &");
        awaitRound(a, "vm");
    }

    private static void awaitRound(MigrationHost host, String vm) throws Exception {
        String before = host.exec(vm, "cat /out");
        await("another round")
                .until(() -> {
                    String now = host.exec(vm, "cat /out");
                    assertThat(now).doesNotContain("failed");
                    return now.endsWith("right\n") && !now.equals(before);
                });
    }

    private static void assertFinishes(MigrationHost host, String vm) throws Exception {
        host.exec(vm, ": >/stop");
        await("the end")
                .until(() -> host.exec(vm, "cat /out").matches("(?s).*(all right|failed).*"));
        assertThat(host.exec(vm, "cat /out"))
                .startsWith("Queztl GPU simulator\n")
                .endsWith("all right\n");
    }

    /** Without a screen, the guest has the cloud kernel and uses vsock. */
    private void startWithoutScreen() throws Exception {
        Path description =
                Files.writeString(
                        folder.resolve("vm.json"),
                        """
                        {"version": 1, "name": "vm", "memoryBytes": 268435456,
                         "guest": {"kind": "image", "image": "%s", "command": ["sleep", "9999"]},
                         "devices": [{"kind": "agent"}, {"kind": "gpu", "timePercent": 30}]}
                        """
                                .formatted(image()));
        startComputing("--spec", description.toString());
    }

    @Test
    @Journey("an OpenCL device")
    void guestThatComputes_migrates() throws Exception {
        startWithoutScreen();
        a.cli.done("migrate", "vm");
        assertFinishes(a, "vm");
        assertThat(a.node.call("vm", new Operation.Statistics()).sections().get("gpu"))
                .containsKeys("busyNanos", "memoryBytes");
    }

    @Test
    @LongTest
    void overVsock_isSavedForkedAndMigrated() throws Exception {
        startWithoutScreen();
        saveForkAndMigrate();
    }

    @Test
    @LongTest
    void withAScreen_isSavedForkedAndMigrated() throws Exception {
        startComputing("--name", "vm", "--gpu=time=30", image(), "sleep", "9999");
        assertThat(a.exec("vm", "ls -l /proc/[0-9]*/fd; true")).contains("/dev/dri/renderD128");
        saveForkAndMigrate();
    }

    private void saveForkAndMigrate() throws Exception {
        a.cli.done("snapshot", "vm", "busy");
        a.cli.done("snapshot", "check", "busy");
        a.cli.done("restore", "-d", "--name", "restored", "busy");
        assertFinishes(a, "restored");
        assertFinishes(a, a.cli.done("fork", "vm").strip());
        for (int i = 0; i < Integer.getInteger("queztl.gpu.migrations", 3); i++) {
            migration(a, b).start().complete();
            migration(b, a).start().complete();
            awaitRound(a, "vm");
        }
        assertFinishes(a, "vm");
    }

    @Test
    @LongTest
    void rest_createsAVmWithAGpu_whoseTimeIsInTheMetrics() throws Exception {
        String body =
                """
                {"name": "vm", "spec": {"version": 1, "memoryBytes": 268435456,
                 "guest": {"kind": "image", "image": "%s", "command": ["sleep", "9999"]},
                 "devices": [{"kind": "agent"}, {"kind": "gpu"}]}}
                """
                        .formatted(image());
        URI console = URI.create(a.cli.done("web").strip());
        try (HttpClient http = HttpClient.newHttpClient()) {
            HttpRequest.Builder request =
                    HttpRequest.newBuilder()
                            .header("Authorization", "Bearer " + console.getFragment())
                            .header("Content-Type", "application/json");
            HttpResponse<String> created =
                    http.send(
                            request.copy()
                                    .uri(console.resolve("/v1/vms?wait=600"))
                                    .POST(HttpRequest.BodyPublishers.ofString(body))
                                    .build(),
                            HttpResponse.BodyHandlers.ofString());
            assertThat(created.statusCode()).as(created.body()).isBetween(200, 202);
            a.cli.done("cp", program(folder).toString(), "vm:/p");
            assertThat(a.exec("vm", ": >/stop; " + COMPUTE)).endsWith("all right\n");
            assertThat(
                            http.send(
                                            request.uri(console.resolve("/metrics")).build(),
                                            HttpResponse.BodyHandlers.ofString())
                                    .body())
                    .containsPattern("queztl_vm_gpu_seconds_total\\{.*} [0.]*[1-9]")
                    .contains("queztl_vm_gpu_memory_bytes{");
        }
    }

    @Test
    @LongTest
    void library_givesAVmAGpu() throws Exception {
        try (Vm vm =
                Vm.builder()
                        .image(image())
                        .command("sleep", "900")
                        .gpu(Gpu.simulator())
                        .build()
                        .boot()) {
            vm.copyIn(program(folder), "/p");
            assertThat(vm.exec("sh", "-c", ": >/stop; " + COMPUTE).output())
                    .endsWith("all right\n");
        }
    }

    @Test
    @LongTest
    void debiansPrograms_runUnmodified() throws Exception {
        a.cli.done(
                "run",
                "-d",
                "--name",
                "vm",
                "--gpu",
                "-m",
                "3G",
                "--net",
                DebianVm.network(),
                "debian");
        // Without a package that stands for a driver, apt would install PoCL with its LLVM.
        a.exec(
                "vm",
"""
mkdir -p /p/DEBIAN
printf '%s\\n' 'Package: gpu' 'Version: 1' 'Architecture: all' 'Provides: opencl-icd' >/p/DEBIAN/control
dpkg-deb -b /p /p.deb && dpkg -i /p.deb
""");
        a.exec(
                "vm",
                "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends clinfo clpeak hashcat python3-pyopencl");
        assertThat(a.exec("vm", "clinfo -l")).contains("Queztl GPU simulator");
        a.cli.done("cp", "suites/opencl.py", "vm:/opencl.py");
        assertThat(a.exec("vm", "python3 /opencl.py")).endsWith("all right\n");
        assertThat(
                        a.exec(
                                "vm",
                                "hashcat -m 1400 -a 3 $(printf gpu42 | sha256sum | cut -c -64) '?l?l?l?d?d'"))
                .contains(":gpu42");
        assertThat(a.exec("vm", "clpeak --compute-sp --transfer-bandwidth --kernel-latency"))
                .containsPattern("Kernel launch latency : \\d")
                .doesNotContain("Tests skipped");
    }
}
