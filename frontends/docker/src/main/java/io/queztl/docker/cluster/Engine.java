package io.queztl.docker.cluster;

import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The containers that are on one node now. Engines call each other through this interface, so its
 * arguments and results are plain data.
 */
public interface Engine {
    /**
     * The kind of the frame that precedes each piece of {@link #output}: the position after that
     * piece [8], and its time in nanoseconds since 1970 [8].
     */
    int POSITION = 16;

    /** Finds a container by name, id or id prefix; null if it is not on this node. */
    @Nullable ContainerState find(String name);

    /** Returns the entries of {@code GET /containers/json} for those ids that match, as JSON. */
    String list(ContainerQuery query, List<String> ids) throws IOException;

    /** Removes a container; with {@code force} also a running one, and its anonymous volumes. */
    void remove(String id, boolean force) throws InterruptedException;

    /**
     * Waits for the end of a run that may not have started yet.
     *
     * @param before the number of the previous run
     * @return its exit status; null if the container leaves this node, or is removed before a run
     */
    @Nullable Integer awaitExit(String id, long before) throws InterruptedException;

    /** Waits until a container has left this node, or is removed with its anonymous volumes. */
    void awaitAbsence(String id) throws InterruptedException;

    /**
     * The size of a container's recorded output.
     *
     * @param lines the number of lines that match the request
     * @param end the position after the last piece
     */
    record OutputSize(long lines, long end) {}

    /** Measures the recorded output, and counts the lines of the selected streams since a time. */
    OutputSize measure(String id, Instant since, boolean output, boolean errors) throws IOException;

    /**
     * Reads the recorded output as {@link #POSITION} frames, each followed by an {@link
     * ExecFrames#OUTPUT} or {@link ExecFrames#ERROR} frame. The last frame is {@link
     * ExecFrames#STATUS}, unless the container has left this node.
     *
     * @param position where to start; positions are the same on every node
     * @param before follow until the end of the run after this one; null not to follow
     */
    VmStream output(String id, long position, @Nullable Long before) throws IOException;

    /** Connects to the engine's socket: {@code INPUT} frames go to it, {@code OUTPUT} come back. */
    VmStream connect() throws IOException;
}
