package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;
import static org.awaitility.Awaitility.await;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.DirectCli;
import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.stock.AptSources;
import io.queztl.limits.Evidence;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs that begin with a guest that an earlier one has kept. Two guests that have booted once have
 * the same kernel log, with its times; of two boots no log is like the other.
 */
@Timeout(600)
class WarmStartTest {
    private static final String LOG = "dmesg | head -n 100 | md5sum";

    @TempDir private Path folder = Path.of("");

    /** A cache with Debian's kernel and nothing else. */
    @BeforeEach
    void kernelIsThere() throws IOException {
        String name = "debian" + AptSources.of(new Home(System.getenv())).key();
        Path stock = CacheFolder.of(new Home(System.getenv())).folder(name);
        Files.createDirectory(folder.resolve("queztl"));
        Files.createSymbolicLink(folder.resolve("queztl").resolve(name), stock);
    }

    private Process start(String... arguments) throws IOException {
        return builder(arguments).start();
    }

    private ProcessBuilder builder(String... arguments) {
        List<String> line = new ArrayList<>(List.of("run"));
        line.addAll(List.of(arguments));
        ProcessBuilder builder =
                new ProcessBuilder(Queztl.command(line.toArray(String[]::new)))
                        .redirectErrorStream(true);
        builder.environment().put("XDG_CACHE_HOME", folder.toString());
        return builder;
    }

    private static String end(Process process, int status) throws Exception {
        try (InputStream out = process.getInputStream()) {
            String text = new String(out.readAllBytes(), StandardCharsets.UTF_8);
            Evidence.note(text);
            assertThat(process.waitFor()).as(text).isEqualTo(status);
            return text;
        }
    }

    private String run(String... arguments) throws Exception {
        Process process = start(arguments);
        process.getOutputStream().close();
        return end(process, 0);
    }

    private List<Path> kept() throws IOException {
        try (var files = Files.walk(folder.resolve("queztl/warm"))) {
            return files.filter(file -> file.endsWith("memory")).toList();
        }
    }

    /** Boots a guest, and returns how many regions it has loaded. */
    private long storedRegions() throws Exception {
        String text = run("--accel=software", "--stats=json", "--exec", "echo sum $((6 * 7))");
        assertThat(text).contains("sum 42");
        return Long.parseLong(text.replaceFirst("(?s).*\"stored\":(\\d+).*", "$1"));
    }

    @Test
    @EnabledOnOs(architectures = "amd64")
    @DisabledIfSystemProperty(named = "queztl.cpu.mode", matches = "interpreter|translator|mixed")
    @WhenChanged({"emulator.machinecode", "runner.cpu"})
    void laterBoots_loadStoredTranslations() throws Exception {
        assertThat(storedRegions()).isZero();
        // On a busy host, a run may exit before it has stored anything.
        for (int boots = 1; storedRegions() == 0; boots++) {
            assertThat(boots).isLessThan(10);
        }
    }

    @Test
    @Journey("a repeated run")
    void laterRuns_beginWhereTheFirstHadBooted() throws Exception {
        String first = run("--exec", LOG);
        assertThat(kept()).hasSize(1);
        assertThat(run("--exec", LOG)).isEqualTo(first);
        assertThat(run("--exec", LOG, "--name", "another")).isEqualTo(first);
        assertThat(run("--cold", "--exec", LOG)).isNotEqualTo(first);
        assertThat(run("--exec", LOG, "-m", "300M")).isNotEqualTo(first);
        assertThat(run("--exec", LOG)).isEqualTo(first);
    }

    @Test
    @Tag("kernel")
    @WhenChanged({"runner.boot", "runner.start", "vmm.builder"})
    void guestsWithOtherDevices_shareOneEntry_andEachSeesItsOwn() throws Exception {
        String restart = "--on-reboot=restart";
        String look = LOG + "; cat /proc/sys/kernel/random/uuid; date +%s; ";
        List<String> first = run(restart, "--net=user", "--exec", look).lines().toList();

        Path shared = Files.createDirectory(folder.resolve("shared"));
        Files.writeString(shared.resolve("file"), "shared\n");
        String small = Files.write(folder.resolve("small"), new byte[4096]) + ",format=raw";
        String large = Files.write(folder.resolve("large"), new byte[8192]) + ",format=raw";
        // After the reboot, the guest finds its devices as any other does.
        String twice =
                "cat /sys/block/vd?/size /mnt/s/file; ls /sys/class/net; [ ! -e /mnt/s/again ] || exit 0;"
                        + " touch /mnt/s/again; sync; echo b >/proc/sysrq-trigger; sleep 100";
        long before = Instant.now().getEpochSecond();
        List<String> second =
                run(
                                restart,
                                "--disk=" + large,
                                "--share=" + shared + ":s:rw",
                                "--disk=" + small,
                                "--exec",
                                look + twice)
                        .lines()
                        .toList();
        assertThat(kept()).hasSize(1);
        assertThat(second.getFirst()).isEqualTo(first.getFirst());
        assertThat(second.get(1)).isNotEqualTo(first.get(1));
        assertThat(Long.parseLong(second.get(2))).isGreaterThanOrEqualTo(before - 1);
        assertThat(second.subList(3, 7)).containsExactly("16", "8", "shared", "lo");
        assertThat(second).endsWith("16", "8", "shared", "lo");
    }

    @Test
    @LongTest
    void command_findsWhatItFindsAfterABoot() throws Exception {
        String look =
                // What comes by two pipes has no order.
                "exec 2>&1; env | sort; id; pwd; tty; hostname; ulimit -a; grep -v MHz /proc/cpuinfo;"
                        + " cat /proc/cmdline /proc/mounts;"
                        // Where a module lies is drawn by chance.
                        + " cut -d ' ' -f 1-5 /proc/modules;"
                        + " grep -E '^(Sig|Cap|Sec|NoNew)' /proc/self/status;"
                        + " find /dev /sys/devices /etc -type f | sort; ps -o user,args >/tmp/ps;"
                        + " grep -v '\\[' /tmp/ps;"
                        + " free | head -n 1; ls /proc/self/fd; cat \"$0\"; nothing";
        run("--exec", "true");
        Process warm = start("--exec", look);
        warm.getOutputStream().close();
        Process cold = start("--cold", "--exec", look);
        cold.getOutputStream().close();
        assertThat(end(warm, 127)).isEqualTo(end(cold, 127)).contains("nothing: not found");
    }

    @Test
    void stdinAndStatus_areTheCommands() throws Exception {
        for (int i = 0; i < 3; i++) {
            Process process = start("--exec", "read a; echo \"$a.\"; cat | wc -c; exit 7");
            process.getOutputStream().write("one\n".getBytes(StandardCharsets.US_ASCII));
            process.getOutputStream().write(new byte[300_000]);
            process.getOutputStream().close();
            assertThat(end(process, 7)).isEqualTo("one.\n300000\n");
        }
    }

    @Test
    @LongTest
    void randomNumbersAndDate_areNew() throws Exception {
        String draw =
                "date +%s; head -c 16 /dev/urandom | md5sum; cat /proc/sys/kernel/random/uuid";
        List<String> drawn = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            long before = Instant.now().getEpochSecond();
            List<String> lines = run("--exec", draw).lines().toList();
            assertThat(Long.parseLong(lines.getFirst()))
                    .isBetween(before - 1, Instant.now().getEpochSecond() + 1);
            drawn.addAll(lines.subList(1, 3));
        }
        assertThat(drawn).hasSize(8).doesNotHaveDuplicates();
    }

    /**
     * Two of them have the beginning of the kernel's log in common, and nothing that is their own.
     */
    @Test
    @Timeout(7200)
    @LongTest
    void debian_isAnotherOneEachTime() throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/usr/bin/mmdebstrap")), "mmdebstrap is not installed");
        Path image =
                DebianImage.obtain(CacheFolder.of(new Home(System.getenv())), line -> {}).disk();
        Path debian = Files.createDirectory(folder.resolve("queztl/debian-12"));
        for (String file : List.of("disk.raw", "image.properties")) {
            Files.createSymbolicLink(debian.resolve(file), image.resolveSibling(file));
        }
        String look =
                LOG
                        + "; hostname; cat /etc/machine-id /proc/sys/kernel/random/boot_id"
                        + " /etc/ssh/ssh_host_ed25519_key.pub; date +%s";
        List<List<String>> seen = new ArrayList<>();
        for (String name : List.of("warm-1", "warm-2")) {
            Process process =
                    builder("--agent", "--name=" + name, "--hostname=" + name, "debian")
                            .redirectOutput(folder.resolve(name + ".console").toFile())
                            .start();
            try {
                String[] exec = {
                    "exec", name, "sh", "-c", "systemctl is-active ssh || exit 3; " + look
                };
                Queztl.Result result =
                        await("sshd")
                                .atMost(Duration.ofHours(1))
                                .pollInterval(Duration.ofSeconds(1))
                                .until(
                                        () -> DirectCli.USUAL.run(exec),
                                        each -> each.status() == 0 || !process.isAlive());
                List<String> lines = result.out().lines().toList();
                assertThat(lines).as(result.toString()).hasSize(7).startsWith("active");
                assertThat(lines.get(2)).isEqualTo(name);
                assertThat(Long.parseLong(lines.getLast()))
                        .isCloseTo(Instant.now().getEpochSecond(), within(60L));
                seen.add(lines);
            } finally {
                process.destroy();
                process.waitFor();
            }
        }
        assertThat(kept()).hasSize(1);
        assertThat(seen.getLast().get(1)).isEqualTo(seen.getFirst().get(1));
        assertThat(seen.getLast().subList(2, 7)).doesNotContainAnyElementsOf(seen.getFirst());
    }

    @Test
    @LongTest
    void guestThatReboots_bootsThen_andHearsItsCommandAgain() throws Exception {
        String first = run("--on-reboot=restart", "--exec", LOG);
        // A reset drops the output that is still in the guest, so the command waits for an answer.
        String again = LOG + "; read x && echo b >/proc/sysrq-trigger; sleep 100";
        Process process = start("--on-reboot=restart", "--exec", again);
        try (BufferedReader out = process.inputReader(StandardCharsets.US_ASCII)) {
            List<String> sums = new ArrayList<>();
            // Kernels say that they are reset.
            for (String line; sums.size() < 3 && (line = out.readLine()) != null; ) {
                if (line.endsWith("  -")) {
                    sums.add(line);
                    process.getOutputStream().write('\n');
                    process.getOutputStream().flush();
                }
            }
            assertThat(sums).hasSize(3).startsWith(first.strip()).doesNotHaveDuplicates();
        } finally {
            process.destroy();
            process.waitFor();
        }
    }

    @Test
    @LongTest
    void damagedGuest_isNotUsed_andMadeAnew() throws Exception {
        String first = run("--exec", LOG);
        Path memory = kept().getFirst();
        try (FileChannel file = FileChannel.open(memory, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap(new byte[] {1, 2, 3}), 20 << 20);
        }
        String second = run("--exec", LOG);
        assertThat(second).isNotEqualTo(first);
        assertThat(run("--exec", LOG)).isEqualTo(second);

        Files.writeString(memory.resolveSibling("state"), "nothing");
        String third = run("--exec", LOG);
        assertThat(third).isNotEqualTo(second);
        Files.delete(kept().getFirst());
        assertThat(run("--exec", LOG)).isNotEqualTo(third);
    }

    @Test
    @LongTest
    void anotherCommandLine_isAnotherGuest() throws Exception {
        run("--exec", "true");
        assertThat(run("--append", "mine=1", "--exec", "cat /proc/cmdline")).contains(" mine=1");
        assertThat(run("--append", "mine=2", "--exec", "cat /proc/cmdline")).contains(" mine=2");
        assertThat(run("--exec", "cat /proc/cmdline")).doesNotContain("mine");
        assertThat(kept()).hasSize(3);
    }

    @Test
    @LongTest
    void firstRunsAtTheSameTime_disturbNobody() throws Exception {
        List<Process> all = List.of(start("--exec", LOG), start("--exec", LOG));
        for (Process process : all) {
            process.getOutputStream().close();
        }
        List<String> logs = List.of(end(all.getFirst(), 0), end(all.getLast(), 0));
        assertThat(run("--exec", LOG)).isIn(logs);
        assertThat(kept()).hasSize(1);
    }

    @Test
    @LongTest
    void nowhereToKeepIt_isNobodysTrouble() throws Exception {
        Files.writeString(folder.resolve("queztl/warm"), "a file");
        assertThat(run("--exec", "echo 1")).isEqualTo("1\n");
        assertThat(run("--exec", "echo 2")).isEqualTo("2\n");
    }
}
