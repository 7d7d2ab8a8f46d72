package io.queztl.gpu.compile;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Executor;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.optimize.RowLayout;
import io.queztl.linux.Mmap;
import io.queztl.linux.NativeCode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Runs compiled code on the current thread, and serves its host calls. */
final class NativeExecutor implements Executor {

    /** Each thread's {@link Context} and frames, which are kept for its next launch. */
    private static final ThreadLocal<MemorySegment> WORKSPACE =
            ThreadLocal.withInitial(() -> MemorySegment.NULL);

    /** Memory delivers more when a thread reads at a few places in turn. */
    private static final int STREAMS = 4;

    private final CompiledKernel.Variant variant;
    private final Environment environment;
    private final MemorySegment workspace;

    /**
     * The same memory; a buffer is much faster than a segment until the JVM has compiled this
     * class.
     */
    private final ByteBuffer context;

    private final int[] words = new int[HostCall.WORDS];
    private final int frames;
    private final int stride;
    private final int firstFrame;
    private volatile boolean stopped;

    NativeExecutor(
            CompiledKernel.Variant variant, NdRange range, int[] inputs, Environment environment) {
        this.variant = variant;
        this.environment = environment;
        RowLayout layout = variant.layout();
        frames = variant.coroutines() ? layout.rows(range) : 1;
        int privateBytes = variant.privateBytes() + Context.VECTOR - 1 & -Context.VECTOR;
        // An odd number of cache lines spreads the frames over the cache's sets.
        stride = privateBytes + variant.frameBytes() | Context.VECTOR;
        firstFrame = Context.BYTES + privateBytes;
        long bytes = Context.BYTES + frames * stride;
        if (WORKSPACE.get().byteSize() < bytes) {
            long rounded = Long.highestOneBit(2 * bytes - 1);
            WORKSPACE.set(
                    Mmap.anonymous(rounded, Mmap.PROT_READ | Mmap.PROT_WRITE, Arena.ofAuto()));
        }
        workspace = WORKSPACE.get();
        context = workspace.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
        // Frames of earlier launches hold addresses of the host, which no kernel may find.
        workspace.asSlice(Context.BYTES, frames * stride).fill((byte) 0);
        context.putLong(Context.GLOBAL_BASE, environment.global().address());
        context.putLong(Context.LOCAL_BASE, environment.local().address());
        context.putInt(Context.STOP, 0);
        context.asIntBuffer().put(Context.INPUTS / 4, layout.extend(inputs, range));
        for (int i = 0; i < frames; i++) {
            context.putLong(
                    frame(i) + Context.NEXT_FRAME, workspace.address() + frame((i + 1) % frames));
            context.putInt(frame(i) + Context.ROW, i * layout.lanes());
        }
    }

    private int frame(int index) {
        return firstFrame + index * stride;
    }

    private void input(int index, int value) {
        context.putInt(Context.INPUTS + 4 * index, value);
    }

    @Override
    public boolean run(int x, int y, int z, int count) {
        input(RowLayout.FIRST_GROUP, x);
        input(RowLayout.FIRST_GROUP + 1, y);
        input(RowLayout.FIRST_GROUP + 2, z);
        input(RowLayout.END_GROUP, x + count);
        input(
                RowLayout.GROUP_STEP,
                variant.streaming() && count >= 16 * STREAMS ? count / STREAMS | 1 : 1);
        environment.local().set(JAVA_INT, RowLayout.ARRIVALS, 0);
        NativeCode code = variant.code();
        for (int i = 0; i < frames; i++) {
            context.putLong(frame(i) + Context.RESUME, code.code().address() + variant.start());
        }
        context.putLong(Context.CURRENT_FRAME, workspace.address() + firstFrame);
        while (!stopped) {
            code.call(workspace);
            Reference.reachabilityFence(this);
            int status = context.getInt(Context.STATUS);
            if (status < 0) {
                return status == Context.DONE;
            }
            serve(variant.calls().get(status));
        }
        return false;
    }

    private void serve(HostCall call) {
        for (int lane = 0; lane < variant.layout().lanes(); lane++) {
            if (context.getInt(Context.CALL_MASK + 4 * lane) != 0) {
                int first = Context.CALL_WORDS + 4 * lane;
                for (int i = 0; i < call.arguments(); i++) {
                    words[i] = context.getInt(first + i * Context.VECTOR);
                }
                call.body().run(words, environment);
                for (int i = 0; i < call.results(); i++) {
                    context.putInt(first + i * Context.VECTOR, words[i]);
                }
            }
        }
    }

    @Override
    public void stop() {
        context.putInt(Context.STOP, 1);
        stopped = true;
    }
}
