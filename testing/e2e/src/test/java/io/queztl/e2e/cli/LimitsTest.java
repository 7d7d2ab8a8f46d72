package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.HostUsage;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A VM takes no more of its host than it may; how much less a busy host lets it have is open. */
@Timeout(900)
class LimitsTest extends OwnFoldersFixture {
    @Test
    void cpu_isWhatItMayBe() throws Exception {
        String kernel = TinyKernel.LOOP.write(folder).toString();
        own.done("run", "-d", "--name=a", "--cpus=0.3", "--memory=16M", "--kernel=" + kernel);
        long pid =
                Long.parseLong(
                        own.done("ps", "--json").replaceFirst("(?s).*\"pid\":([0-9]+).*", "$1"));
        assertThat(share(pid)).isLessThan(0.36);
        assertThat(own.done("update", "a", "--limit", "cpu=0.1")).contains("cpu   10 %\n");
        assertThat(share(pid)).isLessThan(0.15);
        own.refused(12, "cpu=CORES", "update", "a", "--limit", "ram=1");
        // It is the same VM when it starts again.
        own.done("stop", "--force", "a");
        own.done("start", "a");
        assertThat(own.done("update", "a")).contains("cpu   10 %\n");
    }

    /** Of a core that a process takes, once what it had left over is gone. */
    private static double share(long pid) throws Exception {
        TimeUnit.SECONDS.sleep(1);
        double before = HostUsage.of(pid).cpuSeconds();
        long begun = System.nanoTime();
        TimeUnit.SECONDS.sleep(5);
        double used = HostUsage.of(pid).cpuSeconds() - before;
        return used / ((System.nanoTime() - begun) / 1e9);
    }

    @Test
    void disk_takesItsTime() throws Exception {
        Path disk = folder.resolve("disk.raw");
        own.done("image", "create", disk.toString(), "64M");
        String command =
                "t() { cut -d ' ' -f 1 /proc/uptime; };"
                        + " a=$(t); dd if=/dev/vda of=/dev/null bs=1M count=40 iflag=direct 2>/dev/null;"
                        + " b=$(t); echo $a $b | awk '{ print ($2 - $1 > 3.5) ? \"slow\" : \"fast\" }'";
        assertThat(own.done("run", "--disk=" + disk, "--limit=disk=10M", "--exec=" + command))
                .isEqualTo("slow\n");
    }

    private String guest(String command) throws Exception {
        return own.done("exec", "a", "sh", "-c", command).strip();
    }

    @Test
    @LongTest
    void runningGuest_getsCpusAndMemory() throws Exception {
        own.done("run", "-d", "--name=a", "-m=256M", "--max-cpus=3", "--max-memory=1G");
        assertThat(guest("nproc")).isEqualTo("1");
        assertThat(own.done("update", "a", "-c=3", "-m=768M"))
                .isEqualTo("cpus  3 of 3\nmem   768M of 1G\n");
        assertThat(guest("nproc")).isEqualTo("3");
        // More than it began with.
        assertThat(guest("head -c 400000000 /dev/zero >/tmp/a; wc -c </tmp/a"))
                .isEqualTo("400000000");
        assertThat(guest("rm /tmp/a")).isEmpty();
        own.done("update", "a", "-c=2");
        assertThat(guest("nproc")).isEqualTo("2");
        own.refused(12, "set --max-cpus to 4.", "update", "a", "-c=4");
        own.refused(12, "set --max-memory to 2G.", "update", "a", "-m=2G");
        // It is the same VM when it starts again.
        own.done("restart", "a");
        assertThat(guest("nproc")).isEqualTo("2");
    }

    // ---- how exactly

    /** What may be more than the limit: what was left over when it began, and rounding. */
    private static final double MOST = 1.05;

    private static final long DISK = 10 << 20;
    private static final long OPERATIONS = 1000;
    private static final long NET = 5 << 20;

    /** So long that it does not count how soon the guest's programs begin and end. */
    private static final int SECONDS = 15;

    /** Not more than the limit. How much less a busy host lets a guest have is only told. */
    private static void holds(String what, double measured, double limit) {
        System.err.printf("%s: %.1f %% of the limit%n", what, 100 * measured / limit);
        assertThat(measured).as(what).isPositive().isLessThan(MOST * limit);
    }

    /** Has the guest do something, and say how many seconds that has taken. */
    private double seconds(String command) throws Exception {
        String script =
                "a=$(cut -d' ' -f1 /proc/uptime); %s; b=$(cut -d' ' -f1 /proc/uptime); echo $a $b"
                        .formatted(command);
        String[] times = own.done("exec", "a", "sh", "-c", script).strip().split(" ");
        return Double.parseDouble(times[1]) - Double.parseDouble(times[0]);
    }

    private void disk(long bytesPerSecond) throws Exception {
        int blocks = (int) (bytesPerSecond * SECONDS >> 16);
        double time =
                seconds(
                        "dd if=/dev/vda of=/dev/null bs=64k count=%d iflag=direct 2>/dev/null"
                                .formatted(blocks));
        holds("bytes of disks", blocks * 65_536.0 / time, bytesPerSecond);
    }

    private void operations(long perSecond) throws Exception {
        double time =
                seconds(
                        "dd if=/dev/zero of=/dev/vda bs=4k count=%d oflag=direct 2>/dev/null"
                                .formatted(perSecond * SECONDS));
        holds("operations", perSecond * SECONDS / time, perSecond);
    }

    /** The guest sends, or gets, so much by TCP; the time is that of the other end. */
    private void net(boolean sends, long bytesPerSecond) throws Exception {
        long bytes = bytesPerSecond * SECONDS;
        byte[] block = new byte[1 << 16];
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            String words = "nc 10.0.2.2 " + server.getLocalPort();
            String command =
                    sends
                            ? "dd if=/dev/zero bs=64k count=%d 2>/dev/null | %s"
                                    .formatted(bytes >> 16, words)
                            : words + " </dev/null | wc -c";
            Process process = own.builder("exec", "a", "sh", "-c", command).start();
            long begun;
            long moved = 0;
            try (Socket socket = server.accept()) {
                begun = System.nanoTime();
                if (sends) {
                    moved = socket.getInputStream().read(block);
                    begun = System.nanoTime();
                    int n;
                    while ((n = socket.getInputStream().read(block)) >= 0) {
                        moved += n;
                    }
                } else {
                    for (; moved < bytes; moved += block.length) {
                        socket.getOutputStream().write(block);
                    }
                }
            }
            assertThat(process.waitFor()).isZero();
            double time = (System.nanoTime() - begun) / 1e9;
            assertThat(moved).isGreaterThanOrEqualTo(bytes - block.length);
            holds(sends ? "bytes sent" : "bytes received", moved / time, bytesPerSecond);
        }
    }

    @Test
    @LongTest
    void limits_holdWithinFivePercentAlsoAfterAChange() throws Exception {
        Path disk = folder.resolve("disk.raw");
        own.done("image", "create", disk.toString(), "256M");
        String limits = "disk=%dK,iops=%d,net=%dK";
        own.done(
                "run",
                "-d",
                "--name=a",
                "--agent",
                "--net=user,host-access",
                "--disk=" + disk,
                "--limit=" + limits.formatted(DISK >> 10, 0, NET >> 10));
        disk(DISK);
        net(true, NET);
        net(false, NET);
        own.done("update", "a", "--limit", limits.formatted(DISK >> 11, 0, NET >> 11));
        disk(DISK / 2);
        net(true, NET / 2);
        net(false, NET / 2);
        own.done("update", "a", "--limit", "disk=0,net=0,iops=" + OPERATIONS);
        operations(OPERATIONS);
        own.done("update", "a", "--limit", "iops=" + OPERATIONS / 2);
        operations(OPERATIONS / 2);
        own.done("exec", "a", "sh", "-c", "yes >/dev/null 2>&1 &");
        own.done("update", "a", "--limit", "cpu=0.5,iops=0");
        long pid =
                Long.parseLong(
                        own.done("ps", "--json").replaceFirst("(?s).*\"pid\":([0-9]+).*", "$1"));
        holds("half a core", share(pid), 0.5);
        own.done("update", "a", "--limit", "cpu=0.25");
        holds("a quarter", share(pid), 0.25);
    }
}
