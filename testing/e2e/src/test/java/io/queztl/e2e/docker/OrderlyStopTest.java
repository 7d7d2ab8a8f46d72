package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.VmInfo;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.node.LocalNode;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A container that never syncs keeps its files through each kind of stop but the forced one. */
@Timeout(600)
class OrderlyStopTest extends DockerFixture {
    private static final String COMMAND = "trap 'echo signal >>/log; exit' TERM; sleep 9999 & wait";

    private VmInfo box() {
        return new LocalNode(home()).get("box");
    }

    private void write(String line) throws Exception {
        own.done("exec", "box", "sh", "-c", "echo %s >>/log".formatted(line));
    }

    private void awaitRunAfter(VmInfo before) {
        await("the next run")
                .until(
                        this::box,
                        now ->
                                now.state().equals("running")
                                        && !Objects.equals(now.pid(), before.pid()));
    }

    @Test
    @WhenChanged({"docker.container", "guests.stock", "node", "runner.agent", "runner.control"})
    void hostShutdownRestartAndKill_letTheGuestFlush() throws Exception {
        own.done(
                "run",
                "-d",
                "--name=box",
                "-m=128M",
                "--restart=on-failure",
                image,
                "sh",
                "-c",
                COMMAND);
        write("sigterm");
        VmInfo first = box();
        ProcessHandle runner = ProcessHandle.of(Objects.requireNonNull(first.pid())).orElseThrow();
        runner.descendants().forEach(ProcessHandle::destroy);
        runner.destroy();
        awaitRunAfter(first);

        write("host");
        own.done("pause", "box");
        own.done("host", "stop");
        Thread.sleep(2500); // the daemon would have restarted it by now
        VmInfo stopped = box();
        assertThat(stopped.outcome()).isEqualTo("host shut down");
        assertThat(stopped.status()).isEqualTo(143);
        own.done("host", "start");
        awaitRunAfter(stopped);

        write("paused");
        own.done("pause", "box");
        own.done("restart", "-t", "100", "box");
        write("kill");
        own.done("kill", "box");
        assertThat(box().status()).isEqualTo(137);
        own.done("start", "box");
        assertThat(own.done("exec", "box", "cat", "/log").lines())
                .containsExactly("sigterm", "signal", "host", "signal", "paused", "signal", "kill");
    }

    @Test
    void forcedRemoval_letsTheGuestFlushItsDiskVolume() throws Exception {
        new LocalNode(home()).volumes().createDisk("kept", Map.of(), 64 << 20);
        done("run", "-d", "--name=writer", "-v", "kept:/v", image, "sleep", "1000");
        done("exec", "writer", "sh", "-c", "echo closed >/v/file");
        done("rm", "-f", "writer");
        assertThat(done("run", "--rm", "-v", "kept:/v:ro", image, "cat", "/v/file"))
                .isEqualTo("closed\n");
        done("volume", "rm", "kept");
    }
}
