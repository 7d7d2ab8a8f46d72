package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class StartQueueTest {
    private static final int AT_ONCE = 3;
    private static final int REQUESTS = 20;

    @Test
    void manyStarts_runAFewAtATime() throws Exception {
        StartQueue starts = new StartQueue(AT_ONCE, REQUESTS);
        Semaphore begun = new Semaphore(0);
        Semaphore end = new Semaphore(0);
        AtomicInteger now = new AtomicInteger();
        AtomicInteger most = new AtomicInteger();
        List<Thread> all = new ArrayList<>();
        for (int i = 0; i < REQUESTS; i++) {
            all.add(
                    Thread.ofVirtual()
                            .start(() -> {
                                try {

                                    starts.inTurn(
                                            line -> {},
                                            () -> {
                                                int n = now.incrementAndGet();
                                                most.accumulateAndGet(n, Math::max);
                                                begun.release();
                                                end.acquire();
                                                return now.decrementAndGet();
                                            });
                                } catch (Exception e) {
                                    throw new IllegalStateException(e);
                                }
                            }));
        }
        begun.acquire(AT_ONCE);
        end.release(REQUESTS);
        for (Thread each : all) {
            each.join();
        }
        begun.acquire(REQUESTS - AT_ONCE);
        assertThat(most.get()).isEqualTo(AT_ONCE);
    }

    @Test
    void tooManyWaitingStarts_fillTheQueue() throws Exception {
        StartQueue starts = new StartQueue(1, 1);
        assertThat(starts.isFull()).isFalse();
        CountDownLatch begun = new CountDownLatch(1);
        CountDownLatch waits = new CountDownLatch(1);
        CountDownLatch end = new CountDownLatch(1);
        StartQueue.Work<Boolean> work =
                () -> {
                    begun.countDown();
                    end.await();
                    return true;
                };
        Thread first = start(starts, line -> {}, work);
        begun.await();
        assertThat(starts.isFull()).isFalse();
        Thread second = start(starts, line -> waits.countDown(), work);
        waits.await();
        assertThat(starts.isFull()).isTrue();
        end.countDown();
        first.join();
        second.join();
        assertThat(starts.isFull()).isFalse();
    }

    private static Thread start(
            StartQueue starts, Consumer<String> progress, StartQueue.Work<Boolean> work) {
        return Thread.ofVirtual()
                .start(() -> {
                    try {
                        starts.inTurn(progress, work);
                    } catch (Exception e) {
                        throw new IllegalStateException(e);
                    }
                });
    }
}
