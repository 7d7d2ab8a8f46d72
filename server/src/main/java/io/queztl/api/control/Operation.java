package io.queztl.api.control;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What can be asked of a running VM, whoever asks and however the result is shown. {@link
 * Operations} carries it over the control socket and has it done.
 *
 * @param <R> the result
 */
public sealed interface Operation<R extends Record> {
    /** How long a guest that starts has until its agent is there, if the host has time for it. */
    int AGENT_SECONDS = 60;

    /** How long it has on a busy host. */
    int AGENT_MOST_SECONDS = 600;

    /** How long a VM has for an answer, at least. */
    int ANSWER_SECONDS = 30;

    /** The type of the result. */
    Class<R> result();

    /** How long the VM has for it, in seconds. */
    default int seconds() {
        return ANSWER_SECONDS;
    }

    /** It is done, and there is nothing more to say. */
    record Done() {}

    /** What the VM is and does. */
    record Info() implements Operation<Summary> {
        /** Whoever lists VMs does not wait long for one that hangs. */
        @Override
        public int seconds() {
            return 5;
        }

        @Override
        public Class<Summary> result() {
            return Summary.class;
        }
    }

    /**
     * What a VM says of itself.
     *
     * @param pid its process
     * @param state {@code running}, {@code paused} or {@code ending}
     * @param reason why it stands, if nobody has paused it
     * @param ports of the host that lead to it, such as {@code 127.0.0.1:8080->80/tcp}
     * @param health {@code starting}, {@code healthy} or {@code unhealthy}, if somebody wants to
     *     know
     */
    record Summary(
            String name,
            @Nullable Long pid,
            String state,
            @Nullable String reason,
            @Nullable Long cpus,
            @Nullable Long memoryBytes,
            @Nullable Long uptimeSeconds,
            @Nullable List<String> ports,
            @Nullable String health) {
        /** Without ports and health. */
        public Summary(
                String name,
                @Nullable Long pid,
                String state,
                @Nullable String reason,
                @Nullable Long cpus,
                @Nullable Long memoryBytes,
                @Nullable Long uptimeSeconds) {
            this(name, pid, state, reason, cpus, memoryBytes, uptimeSeconds, null, null);
        }
    }

    /** What it has executed, translated and handled so far. */
    record Statistics() implements Operation<Counters> {
        @Override
        public Class<Counters> result() {
            return Counters.class;
        }
    }

    /** Counters by section and name. */
    record Counters(Map<String, Map<String, Number>> sections) {}

    /** What has gone through its disks and networks. */
    record Traffic() implements Operation<TrafficState> {
        @Override
        public Class<TrafficState> result() {
            return TrafficState.class;
        }
    }

    /**
     * All of it.
     *
     * @param boundsNanos up to how long a piece took that is in one of the counts; the last count
     *     is for longer ones
     * @param ways each way through each device
     */
    record TrafficState(List<Long> boundsNanos, List<Way> ways) {}

    /**
     * One way through one device.
     *
     * @param device {@code disk0}, {@code net0} and so on
     * @param way {@code read}, {@code write}, {@code flush}, {@code send} or {@code receive}
     * @param bytes of all requests or packets
     * @param nanos that they took together
     * @param counts how many took how long
     */
    record Way(String device, String way, long bytes, long nanos, List<Long> counts) {}

    /**
     * The power button, or the plug.
     *
     * @param force pull the plug
     */
    record Stop(boolean force) implements Plain {}

    /** Stops vCPUs and time. */
    record Pause() implements Plain {}

    /** Lets them go on. */
    record Resume() implements Plain {}

    /** Gives it another name, by which others reach it from then on. */
    record Rename(String name) implements Plain {}

    /** The guest's agent switches it off. */
    record Shutdown() implements Plain {
        @Override
        public int seconds() {
            return AGENT_MOST_SECONDS + ANSWER_SECONDS;
        }
    }

    /**
     * Sets the most that it takes of the host.
     *
     * @param limits as {@code --limit} has them, in place of those of the same name; null to ask
     *     only
     */
    record Limit(@Nullable String limits) implements Operation<LimitState> {
        @Override
        public Class<LimitState> result() {
            return LimitState.class;
        }
    }

    /** The limits that are, 0 for none; see {@link io.queztl.vmm.config.Limits}. */
    record LimitState(
            long cpuPercent, long diskBytes, long diskOperations, long netBytes, long cpuShares) {}

    /**
     * Gives the guest other CPUs and memory.
     *
     * @param cpus how many it is to have, or null for what it has
     * @param memoryBytes RAM, or null for what it has
     */
    record Size(@Nullable Long cpus, @Nullable Long memoryBytes) implements Operation<SizeState> {
        @Override
        public int seconds() {
            return AGENT_MOST_SECONDS + ANSWER_SECONDS;
        }

        @Override
        public Class<SizeState> result() {
            return SizeState.class;
        }
    }

    /** What the guest has, and the most that it can be given. */
    record SizeState(long cpus, long maxCpus, long memoryBytes, long maxMemoryBytes) {}

    /**
     * Types on the guest's terminal.
     *
     * @param text a character for each byte
     */
    record Input(String text) implements Plain {}

    /**
     * Says how large the terminal is that the guest's is shown on; only a VirtIO console hears it.
     *
     * @param rows lines
     * @param columns characters a line
     */
    record Resize(long rows, long columns) implements Plain {}

    /**
     * Gives the command of a VM in the background what it reads. Behind the answer the connection
     * carries {@link io.queztl.api.control.ExecFrames} to the VM.
     */
    record Attach() implements Plain {}

    /** Waits until the guest's command runs, as long as that usually takes. */
    record Begun() implements Plain {
        @Override
        public int seconds() {
            return 3 * ANSWER_SECONDS;
        }
    }

    /**
     * Sends the command that the guest is there for a signal.
     *
     * @param number as Linux on x86-64 has it
     */
    record Signal(long number) implements Plain {}

    /**
     * Brings the VM into a named network.
     *
     * @param aliases names by which the others find it there, beside its own
     * @param address that it is to have there; null for any
     * @param links names by which it alone finds others, each with one that they have there
     */
    record NetworkConnect(
            String network,
            List<String> aliases,
            @Nullable String address,
            Map<String, String> links)
            implements Operation<NetworkPlace> {
        @Override
        public Class<NetworkPlace> result() {
            return NetworkPlace.class;
        }
    }

    /** Its address there. */
    record NetworkPlace(String address) {}

    /** Takes the VM out of a named network. */
    record NetworkDisconnect(String network) implements Plain {}

    /**
     * Has ports of the guest's gateway lead to the host, in place of those before.
     *
     * @param ports by number, each with that of 127.0.0.1
     */
    record HostPorts(Map<String, Integer> ports) implements Plain {
        /** Copies them. */
        public HostPorts {
            ports = Map.copyOf(ports);
        }
    }

    /**
     * Makes a disk larger.
     *
     * @param disk its number, from 0
     * @param bytes its new size
     */
    record DiskResize(long disk, long bytes) implements Plain {}

    /**
     * Copies a disk as it is, while the guest uses it.
     *
     * @param disk its number, from 0
     * @param file the copy, a qcow2 that does not exist yet; what it lies over comes beside it
     */
    record DiskCopy(long disk, String file) implements Plain {
        /** All of it has to be written. */
        @Override
        public int seconds() {
            return 3600;
        }
    }

    /**
     * Saves the VM while it runs.
     *
     * @param name of the snapshot; null for one that is free
     * @param full write everything, also what an earlier snapshot has
     */
    record Snapshot(@Nullable String name, boolean full) implements Operation<Taken> {
        /** Its memory has to be written. */
        @Override
        public int seconds() {
            return 3600;
        }

        @Override
        public Class<Taken> result() {
            return Taken.class;
        }
    }

    /**
     * A snapshot that was taken.
     *
     * @param stoodMicros how long the VM stood for it
     */
    record Taken(String name, long stoodMicros) {}

    /**
     * Saves the VM while it runs, for copies of it that run at the same time.
     *
     * @param folder where; it does not exist yet
     */
    record Fork(String folder) implements Plain {
        /** Its memory has to be written. */
        @Override
        public int seconds() {
            return 3600;
        }
    }

    /**
     * Says what the balloon holds.
     *
     * @param bytes what it should hold from now on, or null
     */
    record Balloon(@Nullable Long bytes) implements Operation<BalloonState> {
        @Override
        public Class<BalloonState> result() {
            return BalloonState.class;
        }
    }

    /** What a balloon holds, and what the guest says of its memory if it does; in bytes. */
    record BalloonState(
            long target,
            long actual,
            @Nullable Long guestTotal,
            @Nullable Long guestFree,
            @Nullable Long guestAvailable,
            @Nullable Long guestCaches) {}

    /**
     * Runs a program in the guest, by its agent. Behind the answer the connection carries {@link
     * io.queztl.api.control.ExecFrames}.
     *
     * @param words the program and its arguments
     * @param script a line for the guest's shell in place of all the others, or null
     * @param variables {@code NAME=VALUE}
     * @param folder where it starts, or null
     * @param user whom it runs as, by name or number, also {@code USER:GROUP}; null for root
     * @param rows of the terminal that it gets; null for pipes
     * @param columns of the same
     * @param consumed tell how much of its input it has read
     * @param detached leave it to itself
     * @param privileged it keeps the capabilities that the container has dropped
     */
    record Exec(
            List<String> words,
            @Nullable String script,
            List<String> variables,
            @Nullable String folder,
            @Nullable String user,
            @Nullable Long rows,
            @Nullable Long columns,
            boolean consumed,
            boolean detached,
            boolean privileged)
            implements Plain {
        /** One with the container's capabilities. */
        public Exec(
                List<String> words,
                @Nullable String script,
                List<String> variables,
                @Nullable String folder,
                @Nullable String user,
                @Nullable Long rows,
                @Nullable Long columns,
                boolean consumed,
                boolean detached) {
            this(words, script, variables, folder, user, rows, columns, consumed, detached, false);
        }

        /** A program and its arguments. */
        public static Exec program(List<String> words) {
            return new Exec(words, null, List.of(), null, null, null, null, false, false);
        }

        /** A line for the guest's shell. */
        public static Exec script(String line) {
            return new Exec(List.of(), line, List.of(), null, null, null, null, false, false);
        }

        @Override
        public int seconds() {
            return AGENT_MOST_SECONDS + ANSWER_SECONDS;
        }
    }

    /** One without a result. */
    sealed interface Plain extends Operation<Done> {
        @Override
        default Class<Done> result() {
            return Done.class;
        }
    }
}
