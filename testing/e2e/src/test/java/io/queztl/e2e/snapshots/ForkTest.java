package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Journey;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code queztl fork}, as users type it. */
@Timeout(900)
class ForkTest extends OwnFoldersFixture {
    @Test
    @Journey("forks")
    @Tag("kernel")
    void copies_haveWhatTheVmHad_andAnIdentityOfTheirOwn() throws Exception {
        own.done(
                "run",
                "-d",
                "--name=a",
                "--agent",
                "--memory=128M",
                "--net=user",
                "--net=switch",
                "-p=80",
                // With the kernel for 9P comes the driver of the generation ID.
                "--share=%s:tag:ro,9p".formatted(Files.createDirectory(folder.resolve("shared"))));
        own.done("exec", "a", "sh", "-c", "echo kept >/tmp/file; echo 0123 >/etc/machine-id");
        String look =
                "cat /tmp/file; hostname; cat /etc/machine-id; cat /sys/class/net/eth0/address"
                        + " /sys/class/net/eth1/address; head -c 16 /dev/urandom | md5sum";
        List<String> first = own.done("exec", "a", "sh", "-c", look).lines().toList();

        int copies = Seeds.all() ? 50 : 2;
        List<String> names = IntStream.rangeClosed(1, copies).mapToObj(i -> "b-" + i).toList();
        Queztl.Result fork = own.run("fork", "a", "-n", "" + copies, "--name", "b");
        assertThat(fork.status()).as(fork.toString()).isZero();
        assertThat(fork.out().lines()).containsExactlyElementsOf(names);
        Set<String> ports = new HashSet<>();
        assertThat(fork.err().lines())
                .hasSize(copies)
                .allMatch(line -> line.startsWith("queztl: port 80 of the guest is 127.0.0.1:"))
                .allMatch(ports::add);

        Set<String> seen = new HashSet<>(first.subList(1, first.size()));
        for (String name : names) {
            List<String> lines = own.done("exec", name, "sh", "-c", look).lines().toList();
            assertThat(lines).hasSize(6).startsWith("kept", name);
            // The network in user mode is the copy's alone, and so is an address there.
            assertThat(lines.get(3)).isEqualTo(first.get(3));
            for (int i : new int[] {1, 2, 4, 5}) {
                assertThat(seen.add(lines.get(i))).as("another VM has %s", lines.get(i)).isTrue();
            }
            assertThat(own.done("exec", name, "dmesg"))
                    .contains("crng reseeded due to virtual machine fork");
        }
        assertThat(own.done("snapshot", "ls", "-q")).isEmpty();
        try (var left = Files.list(own.snapshot(""))) {
            assertThat(left.map(file -> file.getFileName().toString())).containsOnly(".lock");
        }
        // A copy can be copied.
        assertThat(own.done("fork", "b-2")).isEqualTo("b-2-1\n");
        assertThat(own.done("exec", "b-2-1", "cat", "/tmp/file")).isEqualTo("kept\n");
    }

    @Test
    @LongTest
    void whatOnlyOneVmCanHave_isRefused() throws Exception {
        own.refused(11, "no VM called 'nobody'", "fork", "nobody");
        String kernel = TinyKernel.LOOP.write(folder).toString();
        String port = "--port=x=" + folder.resolve("x.sock");
        own.done("run", "-d", "--name=a", "--memory=16M", port, "--kernel", kernel);
        own.refused(12, "x.sock; create the VM without it", "fork", "a", "-n", "2");
        own.refused(2, "invalid number of copies 0", "fork", "a", "-n", "0");
        own.refused(2, "invalid VM name", "fork", "a", "--name", "/");
        assertThat(own.done("ps", "-q")).isEqualTo("a\n");
    }
}
