package io.queztl.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ThreadSignalTest {
    @Test
    void signal_endsTheCallThatAThreadWaitsIn() throws Exception {
        CompletableFuture<ThreadSignal> signal = new CompletableFuture<>();
        CompletableFuture<Long> result = new CompletableFuture<>();
        Thread waiting =
                Thread.ofPlatform()
                        .start(() -> {
                            signal.complete(ThreadSignal.ofCurrentThread());
                            result.complete(LibcFunction.ofInt("poll").once(0, 0, -1));
                        });
        // It may not be in the call yet.
        await("the interrupted call")
                .until(() -> {
                    signal.get().send();
                    return result.isDone();
                });
        assertThat(result.get()).isEqualTo(-LinuxException.EINTR);
        waiting.join();
        signal.get().send(); // to nobody
    }
}
