package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.Home;
import io.queztl.base.process.ShellText;
import io.queztl.cli.Cli;
import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TerminalSession;
import io.queztl.testkit.LongTest;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The agent in the stock guest; one VM for all tests, which the last one shuts down. */
@Timeout(600)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AgentTest {
    private static final DirectCli CLI = DirectCli.USUAL;
    private static final String NAME = "agent-test-" + ProcessHandle.current().pid();
    @TempDir static Path logs = Path.of("");
    private static CompletableFuture<Process> vm = new CompletableFuture<>();

    @TempDir Path folder = Path.of("");

    @BeforeAll
    static void boot() throws Exception {
        Process process =
                new ProcessBuilder(Queztl.command("run", "--agent", "--name", NAME))
                        .redirectOutput(logs.resolve("console").toFile())
                        .redirectError(logs.resolve("errors").toFile())
                        .start();
        process.getOutputStream().close();
        vm = process.onExit();
        await("the agent").failFast(vm::isDone).until(() -> exec("true").status() == 0);
    }

    @AfterAll
    static void end() {
        CLI.run("stop", "--force", NAME);
    }

    private static Queztl.Result exec(String... command) {
        return execWith(new byte[0], command);
    }

    private static Queztl.Result execWith(byte[] input, String... command) {
        return CLI.run(new ByteArrayInputStream(input), execLine(command));
    }

    private static Queztl.Result execByLauncher(byte[] input, String... command) {
        return Queztl.run(new ByteArrayInputStream(input), execLine(command));
    }

    private static String[] execLine(String... command) {
        return Stream.concat(Stream.of("exec", NAME, "--"), Stream.of(command))
                .toArray(String[]::new);
    }

    @Test
    @Order(1)
    void exec_streamsAndStatus_areTheCommands() {
        byte[] input = "given\n".getBytes(StandardCharsets.US_ASCII);
        Queztl.Result result =
                execByLauncher(
                        input, "sh", "-c", "echo out; echo \"it's $0\" >&2; cat; exit 17", "a 'b");
        assertThat(result).isEqualTo(new Queztl.Result(17, "out\ngiven\n", "it's a 'b\n"));
        assertThat(exec("ls", "-d", "/bin").out()).isEqualTo("/bin\n");
        assertThat(exec("none").status()).isEqualTo(127);
        assertThat(exec("sh", "-c", "kill -INT $$; echo no").status()).isEqualTo(130);
    }

    @Test
    @Order(2)
    void exec_megabytesBothWays_comeWhole() {
        byte[] input = new byte[3 << 20];
        new Random(3).nextBytes(input);
        assertThat(execByLauncher(input, "sha256sum").out()).startsWith(sha256(input));
        Queztl.Result zeroes =
                execByLauncher(new byte[0], "dd", "if=/dev/zero", "bs=64k", "count=64");
        assertThat(zeroes.out()).isEqualTo("\0".repeat(4 << 20));
    }

    private static String sha256(byte[] bytes) {
        try {
            var digest = MessageDigest.getInstance("SHA-256");
            return HexFormat.of().formatHex(digest.digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    @Order(3)
    void exec_manyAtOnce_eachHasItsOwnStreams() throws Exception {
        List<PipedOutputStream> inputs = new ArrayList<>();
        List<CompletableFuture<Queztl.Result>> all = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            PipedOutputStream input = new PipedOutputStream();
            PipedInputStream in = new PipedInputStream(input);
            inputs.add(input);
            all.add(
                    CompletableFuture.supplyAsync(
                            () -> CLI.run(in, "exec", NAME, "cat"),
                            task -> Thread.ofPlatform().start(task)));
        }
        // None ends before all run.
        await("20 programs")
                .failFast(() -> all.stream().anyMatch(CompletableFuture::isDone))
                .until(() -> exec("sh", "-c", "ps | grep -c '[c]at$'").out().equals("20\n"));
        for (int i = 0; i < 20; i++) {
            inputs.get(i).write(("x" + i).getBytes(StandardCharsets.US_ASCII));
            inputs.get(i).close();
        }
        for (int i = 0; i < 20; i++) {
            assertThat(all.get(i).get()).isEqualTo(new Queztl.Result(0, "x" + i, ""));
        }
    }

    /** Between the first size and the last, all buffers on the way are full when it ends. */
    @Test
    @Order(3)
    void exec_readersThatWaitUntilTheProgramHasEnded_getAll() throws Exception {
        CountDownLatch reads = new CountDownLatch(1);
        List<CompletableFuture<Long>> all = new ArrayList<>();
        for (int kibibytes = 256; kibibytes <= 1216; kibibytes += 48) {
            String print = "dd if=/dev/zero bs=1k count=" + kibibytes + " 2>/dev/null";
            all.add(
                    CompletableFuture.supplyAsync(
                            () -> printed(print, reads), task -> Thread.ofPlatform().start(task)));
        }
        AtomicReference<String> writers = new AtomicReference<>("");
        await("a constant number of blocked writers")
                .pollDelay(Duration.ofSeconds(1))
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    String now = exec("sh", "-c", "ps | grep -c '[d]d if'").out();
                    return now.equals(writers.getAndSet(now));
                });
        reads.countDown();
        for (int i = 0; i < all.size(); i++) {
            assertThat(all.get(i).get()).isEqualTo((256 + 48 * i) * 1024L);
        }
    }

    /** How much a command prints to somebody who reads nothing at first. */
    private static long printed(String command, CountDownLatch reads) {
        long[] count = {0};
        OutputStream out =
                new OutputStream() {
                    @Override
                    public void write(int b) {
                        write(new byte[1], 0, 1);
                    }

                    @Override
                    public void write(byte[] bytes, int start, int length) {
                        try {
                            reads.await();
                        } catch (InterruptedException e) {
                            throw new IllegalStateException(e);
                        }
                        count[0] += length;
                    }
                };
        ByteArrayInputStream none = new ByteArrayInputStream(new byte[0]);
        int status =
                Cli.run(
                        new Home(System.getenv()),
                        none,
                        out,
                        OutputStream.nullOutputStream(),
                        "exec",
                        NAME,
                        "sh",
                        "-c",
                        command);
        return status == 0 ? count[0] : -1;
    }

    @Test
    @Order(4)
    void exec_whoseClientIsKilled_endsInTheGuest() throws Exception {
        Process client =
                new ProcessBuilder(Queztl.command("exec", NAME, "sleep", "12345"))
                        .redirectErrorStream(true)
                        .redirectOutput(folder.resolve("client.log").toFile())
                        .start();
        try {
            await("the program").until(() -> exec("ps").out().contains("sleep 12345"));
        } finally {
            client.destroyForcibly();
        }
        await("the program's end").until(() -> !exec("ps").out().contains("sleep 12345"));
    }

    @Test
    @Order(5)
    void cp_treesBothWays_areTheSame() throws Exception {
        Path tree = Files.createDirectories(folder.resolve("tree/deep"));
        byte[] content = new byte[1 << 20];
        new Random(4).nextBytes(content);
        Files.write(tree.resolve("random"), content);
        Files.createSymbolicLink(tree.resolve("link"), Path.of("random"));
        Path top = folder.resolve("tree");
        assertThat(Queztl.run("cp", top.toString(), NAME + ":/root").err()).isEmpty();
        assertThat(CLI.run("cp", top.toString(), NAME + ":/root/other").err()).isEmpty();
        assertThat(exec("cmp", "/root/tree/deep/random", "/root/other/deep/link").status())
                .isZero();
        Path back = folder.resolve("back");
        assertThat(Queztl.run("cp", NAME + ":/root/other/", back.toString()).err()).isEmpty();
        assertThat(back.resolve("deep/random")).hasBinaryContent(content);
        assertThat(Files.readSymbolicLink(back.resolve("deep/link"))).hasToString("random");
        assertThat(CLI.run("cp", NAME + ":/none", back.toString()).status()).isEqualTo(12);
        assertThat(CLI.run("cp", "a", "b").status()).isEqualTo(2);
    }

    /** What is short has ended before its streams are all there; nothing may mind. */
    @Test
    @Order(6)
    @LongTest
    void exec_andCp_hundredsAtATime_neverFail() throws Exception {
        Path small = Files.writeString(folder.resolve("small"), "a little\n");
        List<CompletableFuture<List<String>>> all = new ArrayList<>();
        for (int t = 0; t < 4; t++) {
            String copy = "/tmp/copy" + t;
            Path back = folder.resolve("back" + t);
            all.add(
                    CompletableFuture.supplyAsync(
                            () -> failures(small.toString(), copy, back.toString()),
                            task -> Thread.ofPlatform().start(task)));
        }
        for (CompletableFuture<List<String>> one : all) {
            assertThat(one.get()).isEmpty();
        }
    }

    private static List<String> failures(String small, String copy, String back) {
        List<String> failures = new ArrayList<>();
        byte[] input = new byte[100_000];
        for (int i = 0; i < 25; i++) {
            List<Queztl.Result> results =
                    List.of(
                            execWith(input, "true"),
                            execWith(input, "sh", "-c", "sleep 0.1; wc -c"),
                            CLI.run("cp", small, NAME + ":" + copy),
                            CLI.run("cp", NAME + ":" + copy, back));
            List<String> expected = List.of("", "100000\n", "", "");
            for (int k = 0; k < 4; k++) {
                if (!results.get(k).equals(new Queztl.Result(0, expected.get(k), ""))) {
                    failures.add(k + ": " + results.get(k));
                }
            }
        }
        return failures;
    }

    @Test
    @Order(7)
    void exec_onPausedVm_saysSo() {
        assertThat(CLI.run("pause", NAME).status()).isZero();
        Queztl.Result result = exec("true");
        assertThat(CLI.run("resume", NAME).status()).isZero();
        assertThat(result.status()).isEqualTo(12);
        assertThat(result.err()).contains("is paused").hasLineCount(1);
    }

    @Test
    @Order(8)
    void exec_options_areBeforeTheName() {
        Queztl.Result result =
                CLI.run(
                        "exec",
                        "-t",
                        "-e",
                        "A=b c",
                        "-w",
                        "/etc",
                        NAME,
                        "sh",
                        "-c",
                        "echo $A $TERM; pwd; stty size; tty; echo e >&2",
                        "-i");
        assertThat(result)
                .isEqualTo(
                        new Queztl.Result(
                                0, "b c xterm\r\n/etc\r\n24 80\r\n/dev/pts/0\r\ne\r\n", ""));
    }

    @Test
    @Order(8)
    void exec_asAnotherUser_andInTheBackground() throws Exception {
        String look = "id -u; id -g; echo $HOME; cat /dev/stdin; echo fine >/dev/stdout";
        assertThat(CLI.run("exec", "-u", "7:8", NAME, "sh", "-c", look))
                .isEqualTo(new Queztl.Result(0, "7\n8\n/\nfine\n", ""));
        Queztl.Result none = CLI.run("exec", "-u", "nobody-here", NAME, "true");
        assertThat(none.status()).isEqualTo(12);
        assertThat(none.err()).contains("no user or group 'nobody-here'").hasLineCount(1);
        String late = "echo dropped; sleep 1; echo dropped; echo done >/tmp/late";
        assertThat(CLI.run("exec", "-d", NAME, "sh", "-c", late))
                .isEqualTo(new Queztl.Result(0, "", ""));
        await("the background program")
                .until(() -> exec("cat", "/tmp/late").out().equals("done\n"));
    }

    @Test
    @Order(8)
    void cp_dash_isAnArchiveOnTheStandardStreams() {
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        assertThat(exec("sh", "-c", "mkdir /tmp/a /tmp/b; echo x >/tmp/a/x").status()).isZero();
        ByteArrayInputStream none = new ByteArrayInputStream(new byte[0]);
        assertThat(Queztl.run(none, archive, err, "cp", NAME + ":/tmp/a", "-")).isZero();
        ByteArrayInputStream in = new ByteArrayInputStream(archive.toByteArray());
        assertThat(Queztl.run(in, "cp", "-", NAME + ":/tmp/b"))
                .isEqualTo(new Queztl.Result(0, "", ""));
        assertThat(exec("cat", "/tmp/b/a/x").out()).isEqualTo("x\n");
    }

    @Test
    @Order(8)
    void exec_onTerminal_hasItsSizeAndLeavesItAsItWas() throws Exception {
        String look = "stty size; read x; echo $x; stty size; exit 5";
        String run = ShellText.quoted(Queztl.command("exec", "-it", NAME, "sh", "-c", look));
        String session =
                """
                stty rows 33 cols 111; stty -g >before
                (until [ -e go ]; do sleep 0.1; done; stty rows 44 cols 122 </dev/tty; touch done) &
                %s
                echo "status $?"; stty -g >after; cmp before after && echo restored
                """
                        .formatted(run);
        Process process = TerminalSession.start(folder, session);
        try (var out = process.inputReader()) {
            assertThat(out.readLine()).isEqualTo("33 111");
            Files.createFile(folder.resolve("go"));
            await("the terminal's new size").until(() -> Files.exists(folder.resolve("done")));

            await("the guest's new size")
                    .until(() -> exec("stty", "-F", "/dev/pts/0", "size").out().equals("44 122\n"));
            process.getOutputStream().write("typed\r".getBytes(StandardCharsets.US_ASCII));
            process.getOutputStream().flush();
            assertThat(out.lines())
                    .containsExactly("typed", "typed", "44 122", "status 5", "restored");
        } finally {
            process.destroyForcibly();
        }
    }

    /** A guest whose tar says what nobody asked for; busybox's shell has one built in. */
    @Test
    @Order(9)
    void cp_hostileTar_staysInItsPlace() throws Exception {
        String hostile =
                String.join(
                        "\n",
                        "#!/bin/busybox sh",
                        "case $2 in tar*) ;; *) exec /bin/busybox sh \"$@\" ;; esac",
                        "cd /tmp; rm -rf h; mkdir h; cd h; ln -s " + folder + " bait",
                        "busybox tar -c -f ../1.tar bait; rm bait; mkdir bait; echo x >bait/evil",
                        "busybox tar -c -f ../2.tar bait/evil",
                        "head -c 1024 ../1.tar | head -c 512; cat ../2.tar",
                        "");
        byte[] shell = hostile.getBytes(StandardCharsets.US_ASCII);
        String put = "cat >/tmp/sh; chmod 755 /tmp/sh; mv /tmp/sh /bin/sh";
        assertThat(execWith(shell, "sh", "-c", put).status()).isZero();
        Path target = Files.createDirectory(folder.resolve("target"));
        Queztl.Result result = CLI.run("cp", NAME + ":/bait", target.toString());
        assertThat(result.err()).contains("cannot unpack the archive");
        assertThat(result.status()).isEqualTo(4);
        assertThat(folder.resolve("evil")).doesNotExist();
    }

    @Test
    @Order(10)
    void shutdown_endsTheVmCleanly() throws Exception {
        assertThat(Queztl.run("shutdown", NAME)).isEqualTo(new Queztl.Result(0, "", ""));
        assertThat(vm.get().exitValue()).isZero();
        assertThat(logs.resolve("console"))
                .content()
                .startsWith("Hello from Queztl VM")
                .hasLineCount(2);
        assertThat(exec("true").status()).isEqualTo(11);
    }
}
