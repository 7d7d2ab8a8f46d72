package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.OrdinaryUser;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Locks, mappings and databases in a folder that VMs and the host use together. */
@Timeout(900)
class SharedFilesTest extends OwnFoldersFixture {
    private static final String SQLITE = "/usr/bin/sqlite3";
    private static final String UNPACK = "tar xf /tools/tools.tar -C / && ";

    private final List<Process> started = new ArrayList<>();
    private Path tools = Path.of("");
    private Path data = Path.of("");
    private String program = "";

    @BeforeEach
    void compile() throws Exception {
        tools = Files.createDirectory(folder.resolve("tools"));
        data = Files.createDirectory(folder.resolve("data"));
        program = GuestProgram.compile("shared-files", tools).toString();
    }

    @AfterEach
    void endProcesses() {
        started.forEach(process -> process.destroyForcibly().onExit().join());
    }

    private String[] guest(String script, String... more) {
        List<String> words = new ArrayList<>(List.of("run", "-v", tools + ":/tools:ro"));
        words.addAll(List.of("-v", data + ":/data"));
        words.addAll(List.of(more));
        words.addAll(List.of("--exec", "PATH=$PATH:/tools:/usr/bin; cd /data; " + script));
        return words.toArray(String[]::new);
    }

    private Process start(ProcessBuilder builder) throws IOException {
        Process process = builder.redirectErrorStream(true).start();
        started.add(process);
        return process;
    }

    private Process host(String... command) throws IOException {
        return start(new ProcessBuilder(command).directory(data.toFile()));
    }

    private static String output(Process process) throws IOException {
        process.getOutputStream().close();
        return String.join("\n", process.inputReader().lines().toList());
    }

    private static void awaitLine(Process process, String wanted) throws IOException {
        BufferedReader reader = process.inputReader();
        List<String> before = new ArrayList<>();
        for (String line = reader.readLine(); !wanted.equals(line); line = reader.readLine()) {
            assertThat(line).as("'%s' after %s", wanted, before).isNotNull();
            before.add(line);
        }
    }

    @Test
    void systemCalls_behaveAsOnADisk() throws Exception {
        assertThat(own.run(guest("shared-files calls")).out()).isEqualTo("0 failures\n");
        assertThat(data.resolve("mapped")).hasContent("MW");
    }

    @Test
    @WhenChanged({"devices.share", "devices.virtio.fs", "guests.stock", "vmm.boot"})
    void systemCalls_behaveSoForAnOrdinaryUser() throws Exception {
        own = OrdinaryUser.in(folder);
        systemCalls_behaveAsOnADisk();
    }

    private static String answer(Process process, String line) throws IOException {
        process.outputWriter().append(line).append('\n').flush();
        return String.valueOf(process.inputReader().readLine());
    }

    @Test
    @WhenChanged({"devices.share", "devices.virtio.fs", "guests.stock", "vmm.boot"})
    void manyDelegatedFiles_areRecalledAfterAChange_andAfterARestore() throws Exception {
        String write = "for i in $(seq 400); do echo %s >new; mv new $i; done";
        String sizes = "cd /data; stat -c %s $(seq 400) | uniq";
        assertThat(output(host("sh", "-c", write.formatted("a")))).isEmpty();
        // More shares than PCI slots; the last ones have no MSI-X, and fsync needs an interrupt.
        List<String> options = new ArrayList<>(List.of("-d", "--agent", "--name", "vm"));
        for (int i = 10; i < 44; i++) {
            options.addAll(List.of("-v", data + ":/more/" + i));
        }
        own.done(guest("sleep 999 <400", options.toArray(String[]::new)));
        assertThat(
                        own.done(
                                "exec",
                                "vm",
                                "sh",
                                "-c",
                                "until [ -e /more/43/1 ]; do sleep 0.1; done; " + sizes))
                .isEqualTo("2\n");
        own.done("snapshot", "vm", "saved");
        assertThat(output(host("sh", "-c", write.formatted("bb")))).isEmpty();
        assertThat(own.done("exec", "vm", "sh", "-c", sizes)).isEqualTo("3\n");
        own.done("restore", "-d", "--name", "restored", "saved");
        assertThat(own.done("exec", "restored", "sh", "-c", sizes)).isEqualTo("3\n");
        assertThat(own.done("exec", "restored", "sh", "-c", "sync /more/43/1 && cat /more/43/1"))
                .isEqualTo("bb\n");
    }

    /** Each change has a share of its own, since the first one suspends a share's leases. */
    @Test
    @WhenChanged({"devices.share", "devices.virtio.fs", "guests.stock", "vmm.boot"})
    void changeOfWhatABusyGuestHasCached_isSeenWithTheNextInput() throws Exception {
        record Case(String change, String becomesTrue) {}
        List<Case> cases =
                List.of(
                        new Case("echo x >d/f", "-s d/f"),
                        new Case("touch d/new", "-e d/new"),
                        new Case("rm d/f", "! -e d/f"),
                        new Case("chmod +x d/f", "-x d/f"),
                        new Case("mv d e", "! -e d/f"),
                        new Case("chmod +t .", "-k ."));
        List<String> options = new ArrayList<>(List.of("-i", "--cpus", "2", "--name", "vm"));
        for (int i = 0; i < cases.size(); i++) {
            Files.createFile(Files.createDirectories(data.resolve(i + "/d")).resolve("f"));
            options.addAll(List.of("-v", "%s/%d:/%2$d".formatted(data, i)));
        }
        Path single = Files.writeString(folder.resolve("single"), "1\n");
        own.done("volume", "create", "volume");
        options.addAll(List.of("-v", single + ":/single:ro", "-v", "volume:/volume"));
        options.addAll(List.of("-v", "volume:/volume-again"));
        Process vm = start(own.builder(guest("echo ready; sh", options.toArray(String[]::new))));
        Process host = host("sh");
        awaitLine(vm, "ready");
        String warm = "cd /%d; for i in $(seq 100); do [ -e $i ]; done; sleep 0.1; ";
        for (int i = 0; i < cases.size(); i++) {
            String test = "[ %s ]; echo $?".formatted(cases.get(i).becomesTrue);
            assertThat(answer(vm, warm.formatted(i) + test)).isEqualTo("1");
            assertThat(answer(host, "(cd %d; %s); echo $?".formatted(i, cases.get(i).change)))
                    .isEqualTo("0");
            assertThat(answer(vm, test)).as(cases.get(i).change).isEqualTo("0");
        }
        String byOtherMount = "sleep 2; [ -e new ]; : >/data/0/new; [ -e new ]; echo $?";
        assertThat(answer(vm, warm.formatted(0) + byOtherMount)).isEqualTo("0");

        // Busybox's cat uses sendfile. It must end before the answer, or it may read the 2 as well.
        assertThat(answer(vm, "exec 3</single; echo $(cat <&3)")).isEqualTo("1");
        Files.writeString(single, "2\n", StandardOpenOption.APPEND);
        assertThat(answer(vm, "echo $(cat <&3)")).isEqualTo("2");
        assertThat(answer(vm, "echo 1 >/volume/f; exec 3</volume/f; cat <&3")).isEqualTo("1");
        String announced = "echo 2 >>/volume-again/f; : >/volume-again/done; [ -e /volume/done ]";
        assertThat(answer(vm, announced + "; echo $(cat <&3)")).isEqualTo("2");

        // So many files that their refresh takes longer than the input that a pause has held back.
        String each = "for i in $(seq 20 200); do %s; done; echo done";
        assertThat(answer(host, each.formatted(": >$i"))).isEqualTo("done");
        assertThat(answer(vm, "cd /data; " + each.formatted("eval \"exec $i<$i\"")))
                .isEqualTo("done");
        own.done("pause", "vm");
        assertThat(answer(host, each.formatted("echo new >>$i"))).isEqualTo("done");
        vm.outputWriter().append("echo $(cat <&200)\n").flush();
        Thread.sleep(2700); // longer than input waits for an idle guest
        own.done("resume", "vm");
        assertThat(vm.inputReader().readLine()).isEqualTo("new");
    }

    @Test
    void locks_holdBetweenVmsAndHost_untilTheVmDies() throws Exception {
        Process first = start(own.builder(guest("shared-files hold lock")));
        awaitLine(first, "locked");
        assertThat(output(host(program, "try", "lock"))).isEqualTo("flock busy, fcntl busy");

        String script = "shared-files try lock; shared-files wait lock; shared-files count n 300";
        Process second = start(own.builder(guest(script)));
        awaitLine(second, "flock busy, fcntl busy");
        first.destroyForcibly();
        awaitLine(second, "locked");

        // Neither may miss what the other wrote under the lock.
        assertThat(host(program, "count", "n", "600").waitFor()).isZero();
        assertThat(second.waitFor()).isZero();
        assertThat(data.resolve("n")).hasContent("00000900");
    }

    @Test
    void sqliteInWalMode_locksOthersOutAndLosesNothing() throws Exception {
        GuestProgram.installed(SQLITE, tools);
        Process holder = host(SQLITE, "db");
        try (Writer input = holder.outputWriter()) {
            input.write("pragma journal_mode=wal; create table t(x); insert into t values(1);\n");
            input.write("select 'open';\n");
            input.flush();
            awaitLine(holder, "open");
            String script = "sqlite3 -cmd '.timeout 600000' db 'insert into t values(2)'";
            Process vm = start(own.builder(guest(UNPACK + "until " + script + "; do :; done")));
            assertThat(vm.inputReader().lines().filter(line -> line.contains("db-shm")).findFirst())
                    .hasValueSatisfying(line -> assertThat(line).contains("journal_mode=DELETE"));
            input.write("insert into t values(4);\n.quit\n");
            input.flush();
            assertThat(vm.waitFor()).isZero();
        }
        assertThat(output(host(SQLITE, "db", "select sum(x) from t"))).isEqualTo("7");
    }

    @Test
    @LongTest
    void sqliteInTwoVmsAndOnTheHost_keepsEveryAcknowledgedCommit() throws Exception {
        GuestProgram.installed(SQLITE, tools);
        String script =
                """
                touch ready.$WHO; until [ $(ls ready.* | wc -l) = 3 ]; do sleep 0.1; done
                for i in $(seq 25); do for db in delete wal; do
                    sqlite3 -cmd '.timeout 20000' $db.db 'insert into t values(1)' && echo "+$db"
                done; done
                """;
        List<String> modes = List.of("delete", "wal");
        for (String mode : modes) {
            String create = "pragma journal_mode=%s; create table t(x)".formatted(mode);
            assertThat(output(host(SQLITE, mode + ".db", create))).isEqualTo(mode);
        }
        List<String> lines = new ArrayList<>();
        for (Process writer :
                List.of(
                        start(own.builder(guest(UNPACK + "WHO=a; " + script))),
                        start(own.builder(guest(UNPACK + "WHO=b; " + script))),
                        host(
                                "sh",
                                "-c",
                                "WHO=c; "
                                        + script.replace("done; done", "done; sleep 0.1; done")))) {
            lines.addAll(output(writer).lines().toList());
        }
        for (String mode : modes) {
            long acknowledged = lines.stream().filter(("+" + mode)::equals).count();
            assertThat(acknowledged).as(lines.toString()).isGreaterThanOrEqualTo(25);
            assertThat(
                            output(
                                    host(
                                            SQLITE,
                                            mode + ".db",
                                            "pragma integrity_check; select count(*) from t")))
                    .isEqualTo("ok\n" + acknowledged);
        }
    }

    @Test
    @LongTest
    void snapshot_keepsLocksAndWaiters() throws Exception {
        Process blocker = host(program, "hold", "theirs");
        awaitLine(blocker, "locked");
        String script = "shared-files wait theirs >got & shared-files hold ours";
        Process vm = start(own.builder(guest(script, "--name", "vm")));
        awaitLine(vm, "locked");
        own.done("snapshot", "vm", "saved");
        own.done("stop", "--force", "vm");
        vm.waitFor();
        assertThat(output(host(program, "try", "ours"))).isEqualTo("flock free, fcntl free");

        start(
                own.builder("restore", "saved")
                        .redirectOutput(folder.resolve("restore.log").toFile()));
        blocker.destroyForcibly();
        await("the waiter's lock")
                .until(() -> Files.readString(data.resolve("got")).equals("locked\n"));
        assertThat(output(host(program, "try", "ours"))).isEqualTo("flock busy, fcntl busy");
    }

    @Test
    @LongTest
    void nineP_hasRangeLocksToo() throws Exception {
        awaitLine(host(program, "hold", "lock"), "locked");
        String script = "grep -q '/mnt/old 9p' /proc/mounts && shared-files try /mnt/old/lock";
        assertThat(own.done(guest(script, "--share", data + ":old:rw,9p")))
                .isEqualTo("flock busy, fcntl busy\n");
    }

    @Test
    @LongTest
    void nineP_readsWhatOthersHaveWrittenToAnOpenFile() throws Exception {
        Path file = Files.writeString(data.resolve("file"), "1\n2\n");
        Process vm =
                start(own.builder(guest("echo ready; sh", "-i", "--share", data + ":old:rw,9p")));
        awaitLine(vm, "ready");
        assertThat(answer(vm, "exec 3</mnt/old/file; read a <&3; echo $a")).isEqualTo("1");
        Files.writeString(file, "1\n3\n4\n");
        assertThat(answer(vm, "read a <&3; read b <&3; echo $a $b")).isEqualTo("3 4");
    }
}
