package io.queztl.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Runs a fake {@code cat} whose stream breaks at random, as if its VM migrated. */
class ResumingExecTest {
    private static final Operation.Exec CAT = Operation.Exec.program(List.of("cat"));

    /** The program, which outlives its streams. */
    private static final class Cat {
        final Random random;
        byte[] data = new byte[0];
        boolean ended;
        int streams;

        Cat(long seed) {
            random = new Random(seed);
        }

        synchronized VmStream open(StreamRequest request) {
            Deque<ExecFrames.Frame> first = new ArrayDeque<>();
            int position = 0;
            if (request instanceof StreamRequest.ResumeExec resume) {
                position = (int) resume.position().output();
                first.add(
                        new ExecFrames.Frame(
                                ExecFrames.RESUMED,
                                ByteBuffer.allocate(9)
                                        .putLong(data.length)
                                        .put((byte) (ended ? 1 : 0))
                                        .array()));
            } else {
                first.add(new ExecFrames.Frame(ExecFrames.SESSION, new byte[] {'s'}));
            }
            boolean started = streams++ > 0;
            if (!started) {
                first.add(new ExecFrames.Frame(ExecFrames.NOT_STARTED, new byte[0]));
            }
            return new CatStream(this, first, position, started ? 1 + random.nextInt(6) : 0);
        }
    }

    private static final class CatStream implements VmStream {
        private final Cat cat;
        private final Deque<ExecFrames.Frame> queued;
        private int position;

        /** How many more frames cross, in either direction. Later input is lost in silence. */
        private int left;

        CatStream(Cat cat, Deque<ExecFrames.Frame> queued, int position, int left) {
            this.cat = cat;
            this.queued = queued;
            this.position = position;
            this.left = left;
        }

        @Override
        public ExecFrames.@Nullable Frame read() throws IOException {
            synchronized (cat) {
                while (queued.isEmpty() && left > 0 && position == cat.data.length && !cat.ended) {
                    try {
                        cat.wait();
                    } catch (InterruptedException e) {
                        throw new InterruptedIOException();
                    }
                }
                if (!queued.isEmpty() || left-- <= 0) {
                    return queued.poll();
                }
                if (position == cat.data.length) {
                    return new ExecFrames.Frame(ExecFrames.STATUS, new byte[] {0, 0, 0, 42});
                }
                int from = position;
                position = Math.min(cat.data.length, from + 1 + cat.random.nextInt(500));
                queued.add(
                        new ExecFrames.Frame(
                                ExecFrames.CONSUMED,
                                ByteBuffer.allocate(8).putLong(position).array()));
                return new ExecFrames.Frame(
                        ExecFrames.OUTPUT, Arrays.copyOfRange(cat.data, from, position));
            }
        }

        @Override
        public void write(int kind, byte[] bytes, int length) throws IOException {
            synchronized (cat) {
                cat.notifyAll();
                if (left-- <= 0) {
                    if (cat.random.nextBoolean()) {
                        throw new IOException("broken pipe");
                    }
                    return;
                }
                // A migration can cut a frame of input in two.
                int taken = left == 0 && length > 1 ? length / 2 : length;
                cat.ended |= length == 0;
                cat.data = Arrays.copyOf(cat.data, cat.data.length + taken);
                System.arraycopy(bytes, 0, cat.data, cat.data.length - taken, taken);
            }
        }

        @Override
        public void close() {}
    }

    @Test
    void brokenStreams_loseAndRepeatNothing() throws Exception {
        for (long seed = 0; seed < 20; seed++) {
            Cat cat = new Cat(seed);
            byte[] input = new byte[10_000];
            new Random(seed).nextBytes(input);
            try (VmStream stream = new ResumingExec(CAT, cat::open, () -> true)) {
                FutureTask<Boolean> writer =
                        new FutureTask<>(() -> {
                            for (int at = 0; at <= input.length; at += 250) {
                                stream.write(
                                        ExecFrames.INPUT,
                                        Arrays.copyOfRange(input, at, at + 250),
                                        at < input.length ? 250 : 0);
                            }
                            return true;
                        });
                Thread.ofPlatform().daemon().start(writer);
                ByteArrayOutputStream output = new ByteArrayOutputStream();
                ExecFrames.Frame frame;
                while ((frame = Objects.requireNonNull(stream.read())).kind()
                        == ExecFrames.OUTPUT) {
                    output.writeBytes(frame.data());
                }
                assertThat(frame.kind()).isEqualTo(ExecFrames.STATUS);
                assertThat(output.toByteArray()).as("seed %d", seed).isEqualTo(input);
                assertThat(cat.streams).isGreaterThan(10);
            }
        }
    }

    @Test
    void endedVm_endsTheStream() throws Exception {
        Cat cat = new Cat(1);
        Deque<ExecFrames.Frame> first =
                new ArrayDeque<>(
                        List.of(new ExecFrames.Frame(ExecFrames.SESSION, new byte[] {'s'})));
        ResumingExec.Opener opener =
                request -> {
                    if (request instanceof StreamRequest.Exec) {
                        return new CatStream(cat, first, 0, 0);
                    }
                    throw new CommandException(ErrorCode.NOT_FOUND, "VM 'x' is not running.");
                };
        try (VmStream stream = new ResumingExec(CAT, opener, () -> false)) {
            assertThat(stream.read()).isNull();
        }
    }
}
