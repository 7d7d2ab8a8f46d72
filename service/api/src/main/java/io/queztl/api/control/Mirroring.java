package io.queztl.api.control;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The values of {@link Operation.Mirror} ({@code docs/inside/journals.md}). */
public final class Mirroring {
    private Mirroring() {}

    /**
     * A place in the order of a VM's disk changes.
     *
     * @param stream a UUID; each start, and each disk that is attached, begins a new stream
     * @param number that of the last change before this place
     */
    public record Position(String stream, long number) {}

    /**
     * A node that receives the changes.
     *
     * @param host an IP address
     * @param fingerprint that of its daemon's key
     */
    public record Holder(String node, String host, int port, String fingerprint) {}

    /**
     * Whose confirmation completes a flush. One of them is enough.
     *
     * @param generation orders them; within one, a runner only ever counts fewer
     * @param alone whether the local disk is enough
     */
    public record Counted(long generation, List<String> nodes, boolean alone) {}

    /**
     * What a runner knows of a holder.
     *
     * @param session tells its connections apart; 0 unless the present one has had an answer
     * @param current whether a failover there would have had all changes at its last answer
     * @param durable the number up to which it has them; -1 if it has no checkpoint of the stream
     * @param problem why its last connection has failed
     */
    public record Progress(
            String node, long session, boolean current, long durable, @Nullable String problem) {}

    /**
     * The state of a runner's mirror.
     *
     * @param writer the fingerprint of the process's key
     * @param needed false while the VM has no writable local disk
     * @param requested the number up to which flushes have begun
     * @param acknowledged the number up to which flushes have completed
     * @param bytes the size of all changes so far
     * @param waiting whether a flush is waiting, and no holder that counts is current
     */
    public record Status(
            String writer,
            boolean needed,
            Counted counted,
            long requested,
            long acknowledged,
            long bytes,
            boolean waiting,
            List<Progress> holders) {}
}
