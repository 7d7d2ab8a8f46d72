package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.e2e.support.OrdinaryUser;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.linux.HostFolder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Folders of the host in the stock guest. */
@Timeout(600)
class ShareTest {
    @TempDir Path folder = Path.of("");

    @BeforeAll
    static void onLinux() {
        assumeThat(HostFolder.available()).as("sharing a folder needs Linux").isTrue();
    }

    /** Runs commands, after the test has made its files. */
    private OwnFolders user(boolean ordinary) throws Exception {
        return ordinary ? OrdinaryUser.in(folder) : new OwnFolders(folder);
    }

    @ParameterizedTest(name = "as an ordinary user: {0}")
    @ValueSource(booleans = {false, true})
    void sharedFolders_areReadWrittenAndNotLeft(boolean ordinary) throws Exception {
        Path source = Files.createDirectories(folder.resolve("source/tree"));
        for (int i = 0; i < 50; i++) {
            Files.writeString(source.resolve("file" + i), "content " + i + "\n");
        }
        Path out = Files.createDirectory(folder.resolve("out"));
        Path outside = Files.writeString(folder.resolve("outside"), "untouched");
        Files.createSymbolicLink(out.resolve("escape"), outside);
        String script =
                String.join(
                        "\n",
                        "set -e",
                        "cd /mnt/out",
                        "find /mnt/src -type f | wc -l",
                        "tar c -C /mnt/src tree | tar x",
                        "cp -r tree copy && mv copy moved && ln moved/file1 hard && ln -s hard soft",
                        "cmp soft tree/file1 && rm -r moved/file2 && chmod 600 hard",
                        "dd if=/dev/zero bs=64k count=64 2>/dev/null | tr '\\0' q >big && sync",
                        "md5sum <big | cut -d ' ' -f 1; stat -c '%a %h %u' hard",
                        "mkdir -p deep/er && rmdir deep/er deep",
                        "cat escape 2>/dev/null || echo nowhere",
                        "(echo x >/mnt/src/new) 2>/dev/null || echo read-only",
                        "rm -f /mnt/src/tree/file1 2>/dev/null || echo read-only",
                        "ls | sort | tr '\\n' ' '");
        Queztl.Result result =
                user(ordinary)
                        .run(
                                "run",
                                "--share",
                                folder.resolve("source") + ":src",
                                "--share",
                                out + ":out:rw",
                                "--exec",
                                script);
        assertThat(result.out())
                .isEqualTo(
                        "50\n5aab7384353cefba1ab483a53bc258c7\n600 2 0\nnowhere\nread-only\nread-only\n"
                                + "big escape hard moved soft tree ");
        assertThat(result.status()).isZero();
        assertThat(out.resolve("tree/file49")).hasContent("content 49\n");
        assertThat(out.resolve("moved/file2")).doesNotExist();
        assertThat(Files.size(out.resolve("big"))).isEqualTo(4 << 20);
        assertThat(Files.readSymbolicLink(out.resolve("soft"))).hasToString("hard");
        assertThat(outside).hasContent("untouched");
        assertThat(source.resolve("file1")).exists();
    }

    /** A busy host makes the worker serve some requests, whose replies need interrupts. */
    @Test
    void stockKernel_collectsRepliesWithoutInterrupts() throws Exception {
        String script =
                """
                count() { awk '/virtio.*requests/ { sum += $2 } END { print sum }' /proc/interrupts; }
                for round in $(seq 200); do
                    before=$(count)
                    for n in 1 2 3; do echo $n >/mnt/out/file; done
                    [ "$(count)" != "${before:-none}" ] || { echo none; exit; }
                done
                """;
        String share = Files.createDirectory(folder.resolve("out")) + ":out:rw";
        Queztl.Result result = user(false).run("run", "--share", share, "--exec", script);
        assertThat(result.out()).as("interrupts in the best round").isEqualTo("none\n");
    }

    @ParameterizedTest(name = "as an ordinary user: {0}")
    @ValueSource(booleans = {false, true})
    void usersOfTheGuest_canUseWhatTheyMake(boolean ordinary) throws Exception {
        String script =
                String.join(
                        "\n",
                        "cd /mnt/out",
                        "echo 'app:x:1000:1000::/:/bin/sh' >>/etc/passwd",
                        "mkdir home && chown 1000:1000 home",
                        "cat >/tmp/mine <<'END'",
                        "cd /mnt/out/home && echo one >f && mv f g && echo two >>g && chmod 400 g && cat g",
                        "mkdir d && touch d/x && rm -r d && stat -c '%u:%g %a' g",
                        "END",
                        "chmod 755 /tmp/mine && su app -c 'sh /tmp/mine'",
                        "mkfifo p && (echo through >p & cat p)",
                        "echo old >o && exec 4<o && echo newer >n && mv n o",
                        "stat -L -c %s /proc/self/fd/4 && cat <&4 && cat o");
        Path out = Files.createDirectory(folder.resolve("out"));
        Queztl.Result result =
                user(ordinary).run("run", "--share", out + ":out:rw", "--exec", script);
        assertThat(result.out())
                .as(result.err())
                .isEqualTo("one\ntwo\n1000:1000 400\nthrough\n4\nold\nnewer\n");
        assertThat(out.resolve("p")).isRegularFile();
        assertThat(Files.getOwner(out.resolve("home/g"))).isEqualTo(Files.getOwner(out));
    }

    @Test
    void share_thatMakesNoSense_isRefused() {
        for (String share :
                new String[] {"x", ":tag", folder + ":t g", folder + ":" + "t".repeat(40)}) {
            Queztl.Result result = Queztl.run("run", "--share", share);
            assertThat(result.status()).as(share).isEqualTo(2);
            assertThat(result.err()).startsWith("queztl: ").hasLineCount(1);
        }
        Queztl.Result twice =
                Queztl.run("run", "--share", folder + ":a", "--share", folder + ":a:rw");
        assertThat(twice.status()).isEqualTo(2);
    }
}
