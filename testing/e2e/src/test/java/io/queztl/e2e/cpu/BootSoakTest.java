package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.AtOnce;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.testkit.Soak;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Starts guests with two and four vCPUs, and more of them at once than the host has CPUs, so that
 * vCPUs are preempted at any point. {@code -Dqueztl.boots=N} and {@code -Dqueztl.boots.minutes=N}
 * set the limits.
 */
@Soak
@Timeout(value = 5, unit = TimeUnit.HOURS)
class BootSoakTest extends OwnFoldersFixture {
    private static final int ROUNDS = Integer.getInteger("queztl.boots", 2000);
    private static final int MINUTES = Integer.getInteger("queztl.boots.minutes", 240);
    private static final int AT_ONCE = Runtime.getRuntime().availableProcessors() + 4;
    private static final int COMMAND_MINUTES = 10;

    /** Stored translations cover these in part, so the vCPUs also decode and translate. */
    private static final List<String> WORK =
            List.of(
                    "mkdir /tmp/a & mkdir /tmp/b & wait",
                    "ls -l /proc/1 >/dev/null & ls -l /sys/kernel >/dev/null & wait",
                    "dmesg | sort | uniq >/dev/null",
                    // A static key: the kernel patches its own code.
                    "echo 1 >/proc/sys/kernel/sched_schedstats & ps >/dev/null & wait");

    private final Map<String, Integer> boots = new ConcurrentSkipListMap<>();

    @Test
    void guestsWithSeveralVcpus_onAnOverloadedHost_neverLockUp() throws Exception {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(MINUTES);
        AtomicBoolean failed = new AtomicBoolean();
        AtOnce.run(
                AT_ONCE,
                ROUNDS,
                round -> {
                    try {
                        if (!failed.get() && System.nanoTime() - end < 0) {
                            boot(round);
                        }
                    } catch (Exception | AssertionError e) {
                        failed.set(true);
                        throw e;
                    }
                });
        System.out.println("in all: " + boots);
    }

    private void boot(int round) throws Exception {
        String cpus = round % 2 == 0 ? "2" : "4";
        String script = WORK.get(round / 2 % WORK.size()) + "; nproc";
        if (round % 25 == 24) {
            restartResized("vm" + round, cpus, script);
        } else if (round % 25 == 12) {
            expect(cpus, "run --cold -m 256M -c " + cpus + " --exec", script);
            count("cold boots", cpus);
        } else {
            expect(cpus, "run -m 256M -c " + cpus + " --exec", script);
            count("warm starts", cpus);
        }
        if (round % 50 == 0) {
            System.out.println(boots);
        }
    }

    private void restartResized(String name, String cpus, String script) throws Exception {
        run(
                "run -d --agent -m 256M --max-cpus 4 --max-memory 768M --name " + name + " --exec",
                "sleep 1d");
        run("snapshot " + name, name);
        run("update --memory 512M --cpus " + cpus, name);
        run("restart", name);
        expect(cpus, "exec " + name + " sh -c", script);
        run("logs", name);
        run("rm -f", name);
        own.remove(name);
        count("restarts after a snapshot and a resize", cpus);
    }

    private void count(String kind, String cpus) {
        boots.merge("%s with %s vCPUs".formatted(kind, cpus), 1, Integer::sum);
    }

    private void expect(String line, String command, String last) throws Exception {
        assertThat(run(command, last).lines()).contains(line);
    }

    /** Returns the output. If the command fails, that stays in the test's folder. */
    private String run(String command, String last) throws Exception {
        Path file = Files.createTempFile(folder, "output", ".txt");
        ProcessBuilder builder = own.builder(command.split(" "));
        builder.command().add(last);
        Process process = builder.redirectErrorStream(true).redirectOutput(file.toFile()).start();
        process.getOutputStream().close();
        boolean ended = process.waitFor(COMMAND_MINUTES, TimeUnit.MINUTES);
        String output = Files.readString(file);
        String what = "queztl %s '%s':%n%s".formatted(command, last, output);
        assertThat(output).as(what).doesNotContainPattern("(?i)lockup|rcu.*stall|locked up");
        assertThat(ended).as("the end of %s", what).isTrue();
        assertThat(process.exitValue()).as(what).isZero();
        Files.delete(file);
        return output;
    }
}
