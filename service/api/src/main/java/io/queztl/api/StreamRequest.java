package io.queztl.api;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import org.jspecify.annotations.Nullable;

/** The streams that {@link Node#open} opens. {@link ExecFrames} names the kinds of frames. */
public sealed interface StreamRequest {
    /**
     * Runs a program in the guest. {@link Node#openExec} uses this, and also follows migrations.
     */
    record Exec(Operation.Exec program) implements StreamRequest {}

    /** Connects again to a program after the VM has migrated. */
    record ResumeExec(Operation.ResumeExec position) implements StreamRequest {}

    /** Writes {@code INPUT} frames to the standard input of a container's command. */
    record Attach() implements StreamRequest {}

    /** Connects a viewer to the screen: {@code OUTPUT} and {@code INPUT} frames carry RFB. */
    record Screen() implements StreamRequest {}

    /** Reads a picture of the screen. {@link Node#screenshot} uses this. */
    record Screenshot() implements StreamRequest {}

    /**
     * Reads the log of a background VM, running or not, as {@code OUTPUT} frames. If the start of
     * the log has been discarded, an {@code ERROR} frame with a notice comes first.
     *
     * @param tailLines start this many lines before the end; null for the whole log
     * @param follow continue until the VM ends
     * @param marked send a {@link LogMark#FRAME} before each piece of output
     */
    record Logs(@Nullable Long tailLines, boolean follow, boolean marked) implements StreamRequest {
        /** Requests the log without its marks. */
        public Logs(@Nullable Long tailLines, boolean follow) {
            this(tailLines, follow, false);
        }
    }

    /**
     * Connects to the terminal of a running background VM: reads {@code OUTPUT} frames until the VM
     * ends, and writes {@code INPUT} and {@code RESIZE} frames.
     *
     * @param tailBytes how much earlier output comes first
     */
    record Console(long tailBytes) implements StreamRequest {}

    /**
     * Opens {@link Logs} or a {@link Console} so that the reader can continue on another node. The
     * first frame is {@link #OFFSET}.
     *
     * @param offset where in the log to start; null for where {@code output} says
     */
    record Resumable(StreamRequest output, @Nullable Long offset) implements StreamRequest {
        /** The kind of the frame with the offset [8] of the first {@code OUTPUT} byte. */
        public static final int OFFSET = 32;
    }
}
