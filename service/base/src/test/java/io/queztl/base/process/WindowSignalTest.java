package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class WindowSignalTest {
    private static final int CHANGES = 100;

    private final AtomicInteger size = new AtomicInteger();
    private final AtomicInteger told = new AtomicInteger(-1);
    private final AtomicInteger calls = new AtomicInteger();

    private void tell() {
        int now = size.get();
        if (now % 3 == 1) {
            Thread.yield();
        }
        told.set(now);
        int _ = calls.incrementAndGet();
    }

    @Test
    void lastToBeTold_isTheLastSize() throws Exception {
        WindowSignal.onChange(this::tell);
        assertThat(told).hasValue(0);
        Class<?> signal = Class.forName("sun.misc.Signal");
        Object change = signal.getConstructor(String.class).newInstance("WINCH");
        for (int i = 1; i <= CHANGES; i++) {
            size.set(i);
            Object _ = signal.getMethod("raise", signal).invoke(null, change);
        }
        await("a call for each signal").until(() -> calls.get() > CHANGES);
        assertThat(told).hasValue(CHANGES);
        WindowSignal.onChange(() -> {});
    }
}
