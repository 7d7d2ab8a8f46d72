package io.queztl.devices.virtio;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.EventCounter;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@Timeout(600)
@EnabledOnOs(OS.LINUX)
class QueueWorkerTest {
    @Test
    void doorbellAndKicks_haveTheirQueuesServed_noneIsLost() throws Exception {
        BlockingQueue<Integer> served = new LinkedBlockingQueue<>();
        QueueWorker worker = new QueueWorker("test", served::add);
        worker.kick(0);
        assertThat(served.take()).isZero();
        EventCounter doorbell = requireNonNull(worker.doorbell(3));
        for (int n = 0; n < 500; n++) {
            doorbell.add(1);
            assertThat(served.take()).isEqualTo(3);
            worker.kick(1);
            assertThat(served.take()).isEqualTo(1);
        }
        worker.close();
        assertThat(worker.doorbell(3)).isNull();
        assertThat(served).isEmpty();
    }
}
