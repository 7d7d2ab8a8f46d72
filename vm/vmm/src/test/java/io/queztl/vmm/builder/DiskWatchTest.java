package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.images.disk.NoRoomException;
import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class DiskWatchTest implements DiskWatch.Machine, DiskWatch.Listener {
    private static final NoRoomException FULL = new NoRoomException("no room for x", "make room");

    private final DiskWatch watch = new DiskWatch();
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();

    DiskWatchTest() {
        watch.machine(this);
        watch.listener(this);
    }

    private void expect(String... all) throws InterruptedException {
        for (String event : all) {
            assertThat(events.poll(60, TimeUnit.SECONDS)).isEqualTo(event);
        }
    }

    /** A write on a thread of its own that finds no room so many times. */
    private CompletableFuture<Boolean> write(int times) {
        return CompletableFuture.supplyAsync(() -> {
            boolean again = true;
            for (int i = 0; i < times && again; i++) {
                again = watch.awaitRoom(FULL);
            }
            watch.roomAwaited();
            return again;
        });
    }

    @Test
    void writeWithoutRoom_hasTheMachineStandUntilItIsDone() throws Exception {
        assertThat(write(2).get()).isTrue();
        expect("stand", "standing", "going on", "go on");
        assertThat(watch.reason()).isNull();
        assertThat(watch.retry(10_000)).isNull();
    }

    @Test
    void retry_doesNotWaitForTheNextSecond_andSaysWhyItStands() throws Exception {
        CompletableFuture<Boolean> write = write(Integer.MAX_VALUE);
        expect("stand", "standing");
        assertThat(watch.retry(10)).isEqualTo(FULL);
        assertThat(watch.reason()).isEqualTo(FULL);
        watch.end();
        assertThat(write.get()).isFalse();
        assertThat(write(1).get()).as("after the end").isFalse();
    }

    @Test
    void patienceThatIsOver_endsTheMachine() throws Exception {
        watch.patience(1);
        assertThat(write(Integer.MAX_VALUE).get()).isFalse();
        expect("stand", "standing", "no room for x");
    }

    @Test
    void noPatience_isAnErrorAtOnce_toldOnceInAWhile() throws Exception {
        watch.patience(0);
        assertThat(write(1).get()).isFalse();
        watch.failed(FULL);
        for (int i = 0; i < 100; i++) {
            watch.failed(new IOException("other"));
        }
        expect("no room for x 0");
        assertThat(events).isEmpty();
    }

    @Override
    public void stand() {
        events.add("stand");
    }

    @Override
    public void goOn() {
        events.add("go on");
    }

    @Override
    public void end(Outcome outcome) {
        events.add(((Outcome.NoRoom) outcome).reason());
        watch.end();
    }

    @Override
    public void standing(NoRoomException reason) {
        events.add("standing");
    }

    @Override
    public void goingOn(NoRoomException reason) {
        events.add("going on");
    }

    @Override
    public void failed(String message, long more) {
        events.add(message + " " + more);
    }

    @Override
    public void deleted(String message) {
        events.add(message);
    }
}
