package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.AtOnce;
import io.queztl.e2e.support.Held;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Many requests at once, and a daemon that is killed in the middle of them. */
@Timeout(3600)
@LongTest
@OwnDaemon
class DaemonLoadTest extends DaemonFixture {
    private static final int REQUESTS = 200;
    private static final int AT_ONCE = 20;
    private static final int KILLS = 10;

    /** What the daemon may keep of a VM for a while: the last thousand tasks are remembered. */
    private static final long KEPT_BYTES = 20_000;

    private String body(boolean starts) throws Exception {
        String kernel = "--kernel=" + TinyKernel.LOOP.write(folder);
        String spec = own.done("run", "--print-spec", "--memory=16M", "--cpus=0.01", kernel);
        return "{\"start\":%b,\"spec\":%s}".formatted(starts, spec.strip());
    }

    @Test
    void vmsMadeAndDeleted_leaveNothing() throws Exception {
        String body = body(true);
        Api api = daemon.api();
        AtOnce.Work work =
                number -> {
                    String id =
                            api.done("POST", "/v1/vms?wait=600", body)
                                    .path("result")
                                    .path("id")
                                    .asString();
                    api.done("DELETE", "/v1/vms/" + id + "?force=true");
                };
        AtOnce.run(AT_ONCE, AT_ONCE, work);
        Held before = Held.by(daemon.pid());
        AtOnce.run(AT_ONCE, REQUESTS, work);
        Held.by(daemon.pid()).checkBeside(before, REQUESTS * KEPT_BYTES, AT_ONCE);
        assertThat(api.done("GET", "/v1/vms?all=true").isEmpty()).isTrue();
        assertThat(
                        daemon.process()
                                .descendants()
                                .filter(each ->
                                        !RunningDaemon.isStandby(each)
                                                && each.parent()
                                                        .filter(RunningDaemon::isStandby)
                                                        .isEmpty()))
                .isEmpty();
        try (Stream<Path> left = Files.list(folder.resolve("queztl/vms"))) {
            assertThat(left.map(each -> each.getFileName().toString()))
                    .noneMatch(name -> name.matches("[0-9a-f]{64}|\\.new-.*|\\.old-.*"));
        }
    }

    /** What has not been answered may have been done; but all there is, can be used. */
    @Test
    void killedDaemon_leavesTheTruth() throws Exception {
        String body = body(false);
        Random random = new Random(18);
        AtomicBoolean over = new AtomicBoolean();
        for (int kill = 0; kill < KILLS; kill++) {
            over.set(false);
            Api api = daemon.api();
            Thread killer =
                    Thread.ofPlatform()
                            .start(() -> {
                                try {
                                    Thread.sleep(random.nextInt(2000));
                                } catch (InterruptedException e) {
                                    Thread.currentThread().interrupt();
                                }
                                over.set(true);
                                daemon.kill();
                            });
            AtOnce.run(
                    AT_ONCE,
                    REQUESTS / KILLS,
                    number -> {
                        try {
                            api.ask(
                                    "POST",
                                    "/v1/vms",
                                    body,
                                    Map.of("Idempotency-Key", "k" + number));
                        } catch (IOException e) {
                            assertThat(over).isTrue();
                        }
                    });
            killer.join();
            daemon = RunningDaemon.start(own);
        }
        Api api = daemon.api();
        AtOnce.run(
                AT_ONCE,
                REQUESTS / KILLS,
                number ->
                        api.ask("POST", "/v1/vms", body, Map.of("Idempotency-Key", "k" + number)));
        List<String> names = own.done("ps", "-aq").lines().toList();
        assertThat(names).doesNotHaveDuplicates().hasSize(REQUESTS / KILLS);
        assertThat(api.done("GET", "/v1/vms?all=true").size()).isEqualTo(names.size());
        for (String name : names) {
            own.done("rm", name);
        }
    }
}
