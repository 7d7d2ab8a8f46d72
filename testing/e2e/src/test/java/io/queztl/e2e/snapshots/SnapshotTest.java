package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code queztl snapshot} and {@code restore}, as users type them. */
@Timeout(900)
class SnapshotTest extends OwnFoldersFixture {
    /**
     * A chain of checksums in a file: a step that is lost or done twice shows in all later ones.
     */
    private static final String CHAIN =
            "x=0; i=0; while :; do i=$((i+1)); x=$(echo $x $i | md5sum); echo $i $x >>/tmp/chain;"
                    + " usleep 20000; done";

    private String done(String... arguments) throws Exception {
        return own.done(arguments);
    }

    private void killed(String name) throws Exception {
        String pid = done("ps").lines().filter(l -> l.startsWith(name + " ")).findFirst().get();
        ProcessHandle vm = ProcessHandle.of(Long.parseLong(pid.split(" +")[1])).orElseThrow();
        vm.destroyForcibly();
        vm.onExit().join();
    }

    /** Checks the chain that a VM has written, and says how long it is. */
    private int chain(String vm) throws Exception {
        String read = done("exec", vm, "cat", "/tmp/chain");
        // The writer still runs, and Linux shows an append to readers page by page.
        int complete = read.length() % 4096 == 0 ? read.lastIndexOf('\n') + 1 : read.length();
        List<String> lines = read.substring(0, complete).lines().toList();
        MessageDigest md5 = MessageDigest.getInstance("MD5");
        String sum = "0";
        for (int i = 1; i <= lines.size(); i++) {
            byte[] text = "%s %d\n".formatted(sum, i).getBytes(StandardCharsets.US_ASCII);
            sum = HexFormat.of().formatHex(md5.digest(text)) + " -";
            assertThat(lines.get(i - 1)).isEqualTo("%d %s".formatted(i, sum));
        }
        return lines.size();
    }

    @Test
    @Journey("snapshots")
    @Tag("kernel")
    void vmThatWasKilled_goesOnFromItsSnapshot_andSoDoCopies() throws Exception {
        done("run", "-d", "--name", "a", "--agent", "-c", "2", "--memory", "256M");
        done("exec", "-d", "a", "sh", "-c", CHAIN);
        assertThat(done("snapshot", "a", "first")).isEqualTo("first\n");
        int atSnapshot = chain("a");
        killed("a");

        Set<String> random = new HashSet<>();
        for (String name : List.of("b", "c")) {
            assertThat(done("restore", "first", "-d", "--name", name)).isEqualTo(name + "\n");
            String drawn = "date +%s; head -c 16 /dev/urandom | md5sum";
            String[] lines = done("exec", name, "sh", "-c", drawn).split("\n");
            Duration off =
                    Duration.between(
                            Instant.ofEpochSecond(Long.parseLong(lines[0])), Instant.now());
            assertThat(off).isBetween(Duration.ofSeconds(-2), Duration.ofSeconds(120));
            assertThat(random.add(lines[1])).as("random numbers of another VM").isTrue();
        }
        assertThat(chain("b")).isPositive();
        assertThat(chain("c")).isPositive();
        killed("c");
        assertThat(atSnapshot).isPositive();

        // One that was restored is saved and restored again.
        assertThat(done("snapshot", "b")).isEqualTo("b-1\n");
        killed("b");
        done("restore", "-d", "--name", "d", "b-1");
        assertThat(chain("d")).isPositive();

        assertThat(done("snapshot", "ls", "-q")).isEqualTo("b-1\nfirst\n");
        assertThat(done("snapshot", "rm", "first", "b-1")).isEmpty();
        assertThat(done("snapshot", "ls", "--json")).isEqualTo("[]\n");
        // What its memory came from is gone, but not for it.
        assertThat(chain("d")).isPositive();
    }

    /** What a command prints goes on, and its status is that of the run. */
    @Test
    @LongTest
    void command_printsOnInItsCopy_andEndsItWithItsStatus() throws Exception {
        String count =
                "i=0; while [ $i -lt 60 ]; do i=$((i+1)); echo $i; usleep 200000; done; exit 7";
        Path out = folder.resolve("out");
        Process first =
                own.builder("run", "--name", "a", "--exec", count)
                        .redirectOutput(out.toFile())
                        .redirectError(folder.resolve("errors").toFile())
                        .start();
        await("output").until(() -> !first.isAlive() || Files.size(out) > 0);
        done("snapshot", "a", "s");
        Queztl.Result copy = own.run("restore", "s");

        assertThat(first.waitFor()).isEqualTo(7);
        assertThat(copy.status()).as(copy.toString()).isEqualTo(7);
        List<String> all = Files.readAllLines(out);
        assertThat(all).hasSize(60);
        assertThat(copy.out().lines().toList())
                .isNotEmpty()
                .isEqualTo(all.subList(all.size() - (int) copy.out().lines().count(), all.size()));
    }

    @Test
    @LongTest
    void whatCannotBe_isOneSentence() throws Exception {
        own.refused(9, "snapshot 'nothing' does not exist", "restore", "nothing");
        own.refused(9, "snapshot 'nothing' does not exist", "snapshot", "rm", "nothing");
        own.refused(2, "invalid snapshot name", "restore", "../x");
        own.refused(11, "no VM called 'nobody'", "snapshot", "nobody");
        own.refused(2, "missing VM name", "snapshot");

        String kernel = TinyKernel.LOOP.write(folder).toString();
        done("run", "-d", "--name", "loop", "--memory", "16M", "--kernel", kernel);
        done("snapshot", "loop", "s");
        own.refused(12, "snapshot 's' already exists", "snapshot", "loop", "s");
        Path saved = own.snapshot("s");
        for (String file : List.of("state", "memory", "snapshot.json")) {
            byte[] good = Files.readAllBytes(saved.resolve(file));
            Files.write(saved.resolve(file), Arrays.copyOf(good, good.length / 2));
            own.refused(file.equals("snapshot.json") ? 9 : 4, "cannot ", "restore", "s");
            Files.write(saved.resolve(file), good);
        }
        assertThat(done("restore", "s", "-d", "--name", "again")).isEqualTo("again\n");
    }
}
