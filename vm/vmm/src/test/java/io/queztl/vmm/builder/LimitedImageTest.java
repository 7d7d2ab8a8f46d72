package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import org.assertj.core.api.ThrowableAssert;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LimitedImageTest {
    @Test
    void withoutAPermit_aWriteWaits_andFailsOnceTheVmHasEnded(@TempDir Path folder)
            throws Exception {
        Path file = folder.resolve("disk.raw");
        Images.createRaw(file, 4096);
        BlockingQueue<Boolean> answers = new SynchronousQueue<>();
        Limiter limiter = new Limiter();
        limiter.permit(
                new Permit() {
                    @Override
                    public boolean holds() {
                        return false;
                    }

                    @Override
                    public boolean await() {
                        try {
                            return answers.take();
                        } catch (InterruptedException e) {
                            throw new IllegalStateException(e);
                        }
                    }
                });
        try (DiskImage raw = Images.open(file, ImageFormat.RAW, new ImageOptions(false, false));
                ExecutorService device = Executors.newSingleThreadExecutor()) {
            DiskImage image = new LimitedImage(raw, limiter);
            MemorySegment ones = Arena.ofAuto().allocate(512, 512).fill((byte) 1);
            Future<Void> first =
                    device.submit(() -> {
                        image.write(0, ones);
                        return null;
                    });
            answers.put(true);
            first.get();

            List<ThrowableAssert.ThrowingCallable> changes =
                    List.of(
                            () -> image.write(512, ones),
                            () -> image.writeZeroes(0, 512, false),
                            () -> image.discard(0, 4096),
                            image::flush);
            for (ThrowableAssert.ThrowingCallable change : changes) {
                Future<Throwable> failure = device.submit(() -> catchThrowable(change));
                answers.put(false);
                assertThat(failure.get()).hasMessageContaining("lease");
            }
            assertThatThrownBy(() -> image.resize(8192)).hasMessageContaining("lease");
        }
        byte[] expected = new byte[4096];
        Arrays.fill(expected, 0, 512, (byte) 1);
        assertThat(file).hasBinaryContent(expected);
    }
}
