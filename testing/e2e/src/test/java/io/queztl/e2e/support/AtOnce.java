package io.queztl.e2e.support;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** The same work many times, some at a time. */
public final class AtOnce {
    private AtOnce() {}

    public interface Work {
        void run(int number) throws Exception;
    }

    /** Does it so often, by so many threads; fails if it does once. */
    public static void run(int threads, int times, Work work) throws Exception {
        try (ExecutorService workers = Executors.newFixedThreadPool(threads)) {
            List<Future<?>> all = new ArrayList<>();
            for (int i = 0; i < times; i++) {
                int number = i;
                all.add(
                        workers.submit(() -> {
                            work.run(number);
                            return null;
                        }));
            }
            for (Future<?> each : all) {
                each.get();
            }
        }
    }
}
