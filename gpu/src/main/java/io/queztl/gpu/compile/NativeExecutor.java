package io.queztl.gpu.compile;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Executor;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.optimize.RowLayout;
import io.queztl.linux.Mmap;
import io.queztl.linux.NativeCode;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.lang.ref.Reference;

/** Runs compiled code on the current thread, and serves its host calls. */
final class NativeExecutor implements Executor {
    private static final VarHandle INTS = JAVA_INT.varHandle();

    /** Each thread's {@link Context} and frames, which are kept for its next launch. */
    private static final ThreadLocal<MemorySegment> WORKSPACE =
            ThreadLocal.withInitial(() -> MemorySegment.NULL);

    private final CompiledKernel.Variant variant;
    private final Environment environment;
    private final MemorySegment context;
    private final int[] words = new int[HostCall.WORDS];
    private final int frames;
    private final long stride;
    private final long firstFrame;

    NativeExecutor(
            CompiledKernel.Variant variant, NdRange range, int[] inputs, Environment environment) {
        this.variant = variant;
        this.environment = environment;
        RowLayout layout = variant.layout();
        frames = variant.coroutines() ? layout.rows(range) : 1;
        long privateBytes = variant.privateBytes() + Context.VECTOR - 1 & -Context.VECTOR;
        // An odd number of cache lines spreads the frames over the cache's sets.
        stride = privateBytes + variant.frameBytes() | Context.VECTOR;
        firstFrame = Context.BYTES + privateBytes;
        long bytes = Context.BYTES + frames * stride;
        if (WORKSPACE.get().byteSize() < bytes) {
            long rounded = Long.highestOneBit(2 * bytes - 1);
            WORKSPACE.set(
                    Mmap.anonymous(rounded, Mmap.PROT_READ | Mmap.PROT_WRITE, Arena.ofAuto()));
        }
        context = WORKSPACE.get();
        // Frames of earlier launches hold addresses of the host, which no kernel may find.
        context.asSlice(Context.BYTES, frames * stride).fill((byte) 0);
        context.set(JAVA_LONG, Context.GLOBAL_BASE, environment.global().address());
        context.set(JAVA_LONG, Context.LOCAL_BASE, environment.local().address());
        context.set(JAVA_INT, Context.STOP, 0);
        MemorySegment.copy(
                layout.extend(inputs, range),
                0,
                context,
                JAVA_INT,
                Context.INPUTS,
                RowLayout.INPUTS);
        for (int i = 0; i < frames; i++) {
            context.set(
                    JAVA_LONG,
                    frame(i) + Context.NEXT_FRAME,
                    context.address() + frame((i + 1) % frames));
            context.set(JAVA_INT, frame(i) + Context.ROW, i * layout.lanes());
        }
    }

    private long frame(int index) {
        return firstFrame + index * stride;
    }

    private void input(int index, int value) {
        context.set(JAVA_INT, Context.INPUTS + 4L * index, value);
    }

    @Override
    public boolean run(int x, int y, int z, int count) {
        input(RowLayout.FIRST_GROUP, x);
        input(RowLayout.FIRST_GROUP + 1, y);
        input(RowLayout.FIRST_GROUP + 2, z);
        input(RowLayout.END_GROUP, x + count);
        environment.local().set(JAVA_INT, RowLayout.ARRIVALS, 0);
        NativeCode code = variant.code();
        for (int i = 0; i < frames; i++) {
            context.set(
                    JAVA_LONG, frame(i) + Context.RESUME, code.code().address() + variant.start());
        }
        context.set(JAVA_LONG, Context.CURRENT_FRAME, context.address() + firstFrame);
        while ((int) INTS.getVolatile(context, (long) Context.STOP) == 0) {
            code.call(context);
            Reference.reachabilityFence(this);
            int status = context.get(JAVA_INT, Context.STATUS);
            if (status < 0) {
                return status == Context.DONE;
            }
            serve(variant.calls().get(status));
        }
        return false;
    }

    private void serve(HostCall call) {
        for (int lane = 0; lane < variant.layout().lanes(); lane++) {
            if (context.get(JAVA_INT, Context.CALL_MASK + 4L * lane) != 0) {
                long first = Context.CALL_WORDS + 4L * lane;
                for (int i = 0; i < call.arguments(); i++) {
                    words[i] = context.get(JAVA_INT, first + (long) i * Context.VECTOR);
                }
                call.body().run(words, environment);
                for (int i = 0; i < call.results(); i++) {
                    context.set(JAVA_INT, first + (long) i * Context.VECTOR, words[i]);
                }
            }
        }
    }

    @Override
    public void stop() {
        INTS.setVolatile(context, (long) Context.STOP, 1);
    }
}
