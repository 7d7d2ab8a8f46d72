package io.queztl.cli.report;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.LogMark;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.cli.Cli;
import io.queztl.store.vm.LogWriter;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Whatever must stay out of a report has the word {@code hunter2}. */
class BugReportTest {
    private static final String SPEC =
            """
            {"version":1,"memoryBytes":268435456,"future":"hunter2",
             "guest":{"kind":"image","image":"alpine:3.20","command":["sh","hunter2"],
              "changes":{"environment":{"image":"hunter2"},"entrypoint":"hunter2"},
              "cloudInit":{"commands":["hunter2"]},"linux":{"append":"hunter2"}},
             "devices":[{"kind":"disk","location":"nbd://ana:hunter2@host/a","format":"nbd"}]}
            """;

    @TempDir Path folder = Path.of("");

    private final List<String> warnings = new ArrayList<>();

    private Home home() {
        Map<String, String> environment = new HashMap<>();
        for (String name : List.of("PATH", "HOME", "XDG_RUNTIME_DIR")) {
            environment.put(name, folder.toString());
        }
        environment.put("QUEZTL_PACKAGE_MIRROR", "http://ana:hunter2@127.0.0.1:none/");
        environment.put("QUEZTL_LLVM", "fetch");
        environment.put("QUEZTL_JAVA_OPTIONS", "-Xmx1g -Dhttp.proxyPassword=hunter2");
        for (String name :
                List.of("QUEZTL_NEW", "https_proxy", "CEPH_ARGS", "RESTIC_PASSWORD", "OTHER")) {
            environment.put(name, "hunter2");
        }
        return new Home(environment);
    }

    private static Map<String, String> unpack(byte[] archive) throws IOException {
        Map<String, String> files = new TreeMap<>();
        try (TarArchiveInputStream tar =
                new TarArchiveInputStream(new GZIPInputStream(new ByteArrayInputStream(archive)))) {
            while (tar.getNextEntry() instanceof TarArchiveEntry entry) {
                files.put(
                        entry.getName().substring(Report.FOLDER.length()),
                        new String(tar.readAllBytes(), UTF_8));
            }
        }
        assertThat(files.toString()).doesNotContain("hunter2");
        return files;
    }

    private Map<String, String> collect() throws Exception {
        return unpack(BugReport.collect(home(), () -> "ok", Duration.ofSeconds(1), warnings::add));
    }

    private StoredVm vm(String name, String description) {
        VmStore store = VmStore.of(home());
        VmMetadata metadata =
                new VmMetadata(
                        Instant.EPOCH, folder, Restart.NO, false, Map.of("name", "hunter2"), null);
        return store.name(store.create(metadata, description), name);
    }

    private record Result(int status, String out, String err) {}

    private Result run(String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status = Cli.run(home(), InputStream.nullInputStream(), out, err, arguments);
        return new Result(status, out.toString(UTF_8), err.toString(UTF_8));
    }

    @Test
    void hostThatNeverRanAVm_getsAPrivateFile_whichIsNotOverwritten() throws Exception {
        Path file = folder.resolve("report.tar.gz");
        Result result = run("doctor", "--report", file.toString());
        assertThat(result.status()).as(result.err()).isZero();
        assertThat(result.out()).isEqualTo(file + "\n");
        assertThat(result.err()).contains("the report has").doesNotContain("warning");
        assertThat(Files.getPosixFilePermissions(file))
                .isEqualTo(PosixFilePermissions.fromString("rw-------"));
        byte[] archive = Files.readAllBytes(file);
        Map<String, String> files = unpack(archive);
        assertThat(files.get("doctor.txt")).contains("stock kernel");
        assertThat(files.get("host.txt")).contains("Linux version", "MemTotal", "Max open files");
        assertThat(files.get("folders.txt")).contains("MiB free");
        assertThat(files.get("cluster.txt")).startsWith("No daemon is running");
        assertThat(files.get("variables.txt"))
                .contains("QUEZTL_LLVM=fetch", "QUEZTL_NEW=***", "OPTIONS=-Xmx1g ***")
                .doesNotContain("OTHER");

        assertThat(run("doctor", "--report", file.toString()).err()).contains(file + " exists");
        assertThat(file).hasBinaryContent(archive);
        assertThat(run("doctor", "--report", folder + "/a/b").err()).contains("folder is missing");
    }

    @Test
    void vm_isDescribed_withoutWhatItsUserOrGuestWrote() throws Exception {
        StoredVm vm = vm("web", SPEC);
        VmStore.of(home()).journal().note("start", vm);
        try (OutputStream file = Files.newOutputStream(vm.log())) {
            LogWriter log = new LogWriter(file, InstantSource.system());
            log.mark(vm.log());
            log.stream(LogMark.Source.OUTPUT).write("queztl: hunter2\n".getBytes(UTF_8));
            log.stream(LogMark.Source.MESSAGE).write("queztl: one\n".getBytes(UTF_8));
            log.stream(LogMark.Source.ERRORS).write("queztl: hunter2\n".getBytes(UTF_8));
            log.stream(LogMark.Source.MESSAGE).write("queztl: two\n".getBytes(UTF_8));
            file.write("hunter2, whose mark was lost\n".getBytes(UTF_8));
        }
        Map<String, String> files = collect();
        assertThat(files.get("vms/web/spec.json"))
                .contains("alpine:3.20", "268435456", "nbd://ana:***@host/a");
        assertThat(files.get("vms/web/messages.log")).isEqualTo("queztl: one\nqueztl: two\n");
        assertThat(files.get("vms.jsonl")).contains("\"name\":\"web\"");
        assertThat(files.get("events.jsonl")).contains("\"event\":\"start\"");
        assertThat(warnings).isEmpty();
    }

    @Test
    void damagedVmAndHungDaemon_areNamed_andCostNothingElse() throws Exception {
        vm("good", SPEC);
        StoredVm damaged = vm("damaged", "{\"environment\":{\"A\":hunter2}}");
        Path secret = Files.writeString(folder.resolve("secret"), "{\"outcome\":\"hunter2\"}");
        Files.createSymbolicLink(damaged.log(), secret);
        Files.writeString(damaged.folder().resolve("vm.json"), "");
        Files.writeString(
                VmStore.of(home()).logs().resolve("daemon.log"),
                "hunter2\n" + "a line\n".repeat(Report.MAX_FILE_CHARACTERS / 4) + "the end\n");
        Map<String, String> files;
        try (ServerSocketChannel _ = silent("queztld");
                ServerSocketChannel _ = silent("queztld-rpc")) {
            files = collect();
        }
        assertThat(files.get("missing.txt"))
                .contains(
                        "cluster.txt: no answer within 1 s",
                        "vms/damaged/spec.json: syntax error",
                        "vms/damaged/messages.log: it is not a regular file");
        assertThat(warnings).hasSize(4).noneMatch(line -> line.contains("hunter2"));
        assertThat(files).containsKeys("vms/good/spec.json", "host.txt");
        assertThat(files.get("vms.jsonl")).contains("\"state\":\"damaged\"");
        assertThat(files.get("logs/daemon.log"))
                .endsWith("the end\n")
                .hasSizeLessThanOrEqualTo(Report.MAX_FILE_CHARACTERS);
    }

    private ServerSocketChannel silent(String name) throws IOException {
        return ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                .bind(UnixDomainSocketAddress.of(RuntimeFolder.of(home()).path().resolve(name)));
    }

    @Test
    void filesPastTheLimit_areLeftOut() throws Exception {
        Report report = new Report();
        String text = "x\n".repeat(Report.MAX_FILE_CHARACTERS);
        for (int i = 0; i < 30; i++) {
            report.add("logs/" + i, () -> text);
        }
        Map<String, String> files = unpack(report.archive());
        assertThat(files.remove("missing.txt")).contains("size limit");
        assertThat(files.values().stream().mapToInt(String::length).sum())
                .isBetween(Report.MAX_CHARACTERS / 2, Report.MAX_CHARACTERS);
    }
}
