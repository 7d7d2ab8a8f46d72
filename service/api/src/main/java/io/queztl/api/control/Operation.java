package io.queztl.api.control;

import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.migration.SendRequest;
import io.queztl.base.Secret;
import io.queztl.machine.node.NodeActivity;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.EndpointSettings;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A request to a running VM, independent of the front end that makes it. {@link Operations} carries
 * it over the control socket.
 *
 * @param <R> the result
 */
public sealed interface Operation<R extends Record> {
    /** How long a starting guest has to bring up its agent on an idle host. */
    int AGENT_SECONDS = 60;

    /** The limit for that on a busy host. */
    int AGENT_MOST_SECONDS = 600;

    /** The default timeout for an answer. */
    int ANSWER_SECONDS = 30;

    /** Returns the type of the result. */
    Class<R> result();

    /** Returns the timeout, in seconds. */
    default int seconds() {
        return ANSWER_SECONDS;
    }

    /** The empty result. */
    record Done() {}

    /** Queries the state of the VM. */
    record Info() implements Operation<Summary> {
        /** Short, so that one hanging VM does not hold up a list. */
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
     * The state of a running VM.
     *
     * @param pid its runner's process
     * @param state {@code running}, {@code paused} or {@code ending}
     * @param reason why it paused by itself
     * @param ports the forwarded host ports, such as {@code 127.0.0.1:8080->80/tcp}
     * @param health {@code starting}, {@code healthy} or {@code unhealthy}, if it has a health
     *     check
     * @param image what it has booted
     * @param command what it runs, as a shell line
     * @param accelerator {@code kvm} or {@code software}
     * @param acceleratorReason why that one was selected
     * @param confinement how far its process is confined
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
            @Nullable String health,
            @Nullable String image,
            @Nullable String command,
            @Nullable String accelerator,
            @Nullable String acceleratorReason,
            @Nullable String confinement) {
        /** Creates a summary without image, command and accelerator. */
        public Summary(
                String name,
                @Nullable Long pid,
                String state,
                @Nullable String reason,
                @Nullable Long cpus,
                @Nullable Long memoryBytes,
                @Nullable Long uptimeSeconds,
                @Nullable List<String> ports,
                @Nullable String health) {
            this(
                    name,
                    pid,
                    state,
                    reason,
                    cpus,
                    memoryBytes,
                    uptimeSeconds,
                    ports,
                    health,
                    null,
                    null,
                    null,
                    null,
                    null);
        }

        /** Creates a summary without ports and health. */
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

    /** Queries the counters of the CPU and the JVM. */
    record Statistics() implements Operation<Counters> {
        @Override
        public Class<Counters> result() {
            return Counters.class;
        }
    }

    /** Counters by section and name. */
    record Counters(Map<String, Map<String, Number>> sections) {}

    /** Queries the traffic of disks and network interfaces. */
    record Traffic() implements Operation<TrafficState> {
        @Override
        public Class<TrafficState> result() {
            return TrafficState.class;
        }
    }

    /**
     * Traffic with latency histograms.
     *
     * @param boundsNanos the upper bounds of the histograms' buckets; one more bucket takes the
     *     rest
     * @param ways one entry per device and direction
     */
    record TrafficState(List<Long> boundsNanos, List<Way> ways) {}

    /**
     * Asks a distributed VM what its nodes are doing.
     *
     * @param millis how far back the faults on hot pages count
     */
    record Nodes(long millis) implements Operation<NodesState> {
        @Override
        public Class<NodesState> result() {
            return NodesState.class;
        }
    }

    /** The counters of each node of a distributed VM, the first node first. */
    record NodesState(List<NodeActivity> nodes) {}

    /**
     * The traffic of one device in one direction.
     *
     * @param device {@code disk0}, {@code net0} and so on
     * @param way {@code read}, {@code write}, {@code flush}, {@code send} or {@code receive}
     * @param bytes of all requests or packets
     * @param nanos their total duration
     * @param counts the latency histogram
     */
    record Way(String device, String way, long bytes, long nanos, List<Long> counts) {}

    /**
     * Presses the power button.
     *
     * @param force force stop the VM instead
     */
    record Stop(boolean force) implements Plain {}

    /**
     * Kills the guest's programs, and has it flush its files and end. A paused guest is resumed.
     * Refused if the guest cannot do that.
     *
     * @param discard the VM's root disk is about to be deleted, so the VM is force stopped if its
     *     guest holds no other writes
     */
    record Kill(boolean discard) implements Plain {
        /** The warning for a guest that has not ended by itself. */
        public static final String FORCED_OFF =
                "the guest has not shut down, and is forced off; what it had not flushed is lost.";
    }

    /** Pauses the vCPUs and the guest's clock. */
    record Pause() implements Plain {}

    /** Pauses the processes of a container, whose clocks run on; pauses any other guest. */
    record Suspend() implements Plain {}

    /** Resumes a paused VM. */
    record Resume() implements Plain {}

    /** Renames the VM and its control socket. */
    record Rename(String name) implements Plain {}

    /**
     * Presses the power button because the host shuts down. Unlike {@link Stop}, it leaves the VM
     * to its restart policy and to failover.
     */
    record HostShutdown() implements Plain {
        /** How long the guest gets; systemd kills a process 90 s after SIGTERM. */
        public static final int GRACE_SECONDS = 60;
    }

    /** Shuts the guest down through its agent. */
    record Shutdown() implements Plain {
        @Override
        public int seconds() {
            return AGENT_MOST_SECONDS + ANSWER_SECONDS;
        }
    }

    /**
     * Sets or queries the limits on the VM's use of the host.
     *
     * @param limits in the syntax of {@code --limit}, replacing those of the same name; null to
     *     query only
     */
    record Limit(@Nullable String limits) implements Operation<LimitState> {
        @Override
        public Class<LimitState> result() {
            return LimitState.class;
        }
    }

    /** The current limits, 0 for none; see {@link io.queztl.vmm.config.Limits}. */
    record LimitState(
            long cpuPercent, long diskBytes, long diskOperations, long netBytes, long cpuShares) {}

    /**
     * Sets or queries the guest's vCPUs and memory.
     *
     * @param cpus null to keep their number
     * @param memoryBytes RAM; null to keep its size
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

    /** The guest's current and maximum size. */
    record SizeState(long cpus, long maxCpus, long memoryBytes, long maxMemoryBytes) {}

    /**
     * Sends input to the guest's terminal.
     *
     * @param text one character per byte
     */
    record Input(String text) implements Plain {}

    /** Sets the size of the guest's terminal. A serial console cannot report it to the guest. */
    record Resize(long rows, long columns) implements Plain {}

    /**
     * Attaches to the standard input of a background VM's command. After the answer, the connection
     * carries {@link ExecFrames} to the VM.
     */
    record Attach() implements Plain {}

    /** Asks the guest's qemu-guest-agent for its IP addresses. */
    record Addresses() implements Operation<AddressList> {
        @Override
        public Class<AddressList> result() {
            return AddressList.class;
        }
    }

    /** The addresses that a guest reports; none if it does not. */
    record AddressList(List<String> addresses) {}

    /** Queries the VM's screen. */
    record Display() implements Operation<DisplayState> {
        @Override
        public Class<DisplayState> result() {
            return DisplayState.class;
        }
    }

    /**
     * A screen.
     *
     * @param on whether the guest shows anything; if not, the screen is black
     * @param vnc the Unix socket or {@code 127.0.0.1:PORT} for VNC viewers, if the VM listens
     * @param password what they need on a port
     */
    record DisplayState(
            long width, long height, boolean on, @Nullable String vnc, @Nullable Secret password) {}

    /**
     * Connects a viewer to the screen. After the answer, the connection carries RFB in {@link
     * ExecFrames}.
     */
    record Screen() implements Plain {}

    /**
     * Takes a picture of the screen. After the answer come {@link ExecFrames}: a PNG, and a status.
     */
    record Screenshot() implements Plain {}

    /** Waits, for a limited time, until the guest's command is running. */
    record Begun() implements Plain {
        @Override
        public int seconds() {
            return 3 * ANSWER_SECONDS;
        }
    }

    /**
     * Sends a signal to the guest's main command.
     *
     * @param number as on x86-64 Linux
     */
    record Signal(long number) implements Plain {}

    /**
     * Connects the VM to a named network.
     *
     * @param aliases further names by which the other members find it
     * @param address the requested address; null for any
     * @param links names that only this VM resolves, each mapped to a name in the network
     * @param settings of a container's interface; null for none
     */
    record NetworkConnect(
            String network,
            List<String> aliases,
            @Nullable String address,
            Map<String, String> links,
            @Nullable EndpointSettings settings)
            implements Operation<NetworkPlace> {
        @Override
        public Class<NetworkPlace> result() {
            return NetworkPlace.class;
        }
    }

    /** The VM's address in the network. */
    record NetworkPlace(String address) {}

    /** Disconnects the VM from a named network. */
    record NetworkDisconnect(String network) implements Plain {}

    /**
     * Replaces the ports of the guest's gateway that are forwarded to the host.
     *
     * @param ports the gateway's port numbers, each mapped to a port of 127.0.0.1
     */
    record HostPorts(Map<String, Integer> ports) implements Plain {
        /** Copies the map. */
        public HostPorts {
            ports = Map.copyOf(ports);
        }
    }

    /**
     * An operation on a disk or an interface of a persistent VM. {@code Node.update} also does the
     * guest's part.
     */
    sealed interface OnDevice extends Operation<Slot> {
        /** It may wait for a snapshot, and for a disk's server. */
        @Override
        default int seconds() {
            return 6 * ANSWER_SECONDS;
        }

        @Override
        default Class<Slot> result() {
            return Slot.class;
        }
    }

    /** Where a device is on the guest's PCI bus. */
    record Slot(int slot) {}

    /**
     * Attaches a disk.
     *
     * @param mount where later boots mount it, if it is a volume
     */
    record DiskAttach(DiskConfig disk, @Nullable String mount) implements OnDevice {}

    /**
     * Attaches a network interface.
     *
     * @param net in the syntax of {@code --net}
     */
    record InterfaceAttach(String net) implements OnDevice {}

    /**
     * Queries the slot of a device.
     *
     * @param device its index in the VM's description
     */
    record DeviceSlot(int device) implements OnDevice {}

    /**
     * Detaches the device with this index in the VM's description, which the guest has released.
     */
    record DeviceDetach(int device) implements OnDevice {}

    /** Publishes further ports, in the syntax of {@code --publish}. */
    record Publish(List<String> ports) implements Plain {}

    /** Closes published ports. */
    record Unpublish(List<String> ports) implements Plain {}

    /**
     * Makes the VM run only while its node has a lease for it.
     *
     * @param on false to undo that, if the VM has never had the lease
     */
    record Fence(boolean on) implements Plain {}

    /**
     * Grows a disk.
     *
     * @param disk its index, from 0
     * @param bytes its new size
     */
    record DiskResize(long disk, long bytes) implements Plain {}

    /**
     * Takes a point-in-time copy of a disk that the guest is using.
     *
     * @param disk its index, from 0
     * @param file the copy, a new qcow2 file; its backing file is placed beside it
     */
    record DiskCopy(long disk, String file) implements Plain {
        /** The whole disk has to be written. */
        @Override
        public int seconds() {
            return 3600;
        }
    }

    /**
     * Takes a snapshot of the running VM.
     *
     * @param name of the snapshot; null for a free name
     * @param full write everything, including what an earlier snapshot has
     */
    record Snapshot(@Nullable String name, boolean full) implements Operation<Taken> {
        /** The VM's memory has to be written. */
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
     * @param stoodMicros how long the VM was paused for it
     */
    record Taken(String name, long stoodMicros) {}

    /**
     * Saves the running VM for forks, which run alongside it.
     *
     * @param folder the target, which must not exist yet
     */
    record Fork(String folder) implements Plain {
        /** The VM's memory has to be written. */
        @Override
        public int seconds() {
            return 3600;
        }
    }

    /**
     * Sets or queries the size of the balloon.
     *
     * @param bytes the new target; null to query only
     */
    record Balloon(@Nullable Long bytes) implements Operation<BalloonState> {
        @Override
        public Class<BalloonState> result() {
            return BalloonState.class;
        }
    }

    /** The size of a balloon, and the guest's memory statistics if it reports any; in bytes. */
    record BalloonState(
            long target,
            long actual,
            @Nullable Long guestTotal,
            @Nullable Long guestFree,
            @Nullable Long guestAvailable,
            @Nullable Long guestCaches) {}

    /**
     * Runs a program in the guest through its agent. After the answer, the connection carries
     * {@link ExecFrames}.
     *
     * @param words the program and its arguments
     * @param script a line for the guest's shell, in place of the other components; or null
     * @param variables {@code NAME=VALUE}
     * @param folder the working directory, or null
     * @param user a name or number, or {@code USER:GROUP}; null for root
     * @param rows of the program's terminal; null for pipes
     * @param columns of that terminal
     * @param consumed report how much of its input the program has read
     * @param detached run it in the background
     * @param privileged keep the capabilities that the container has dropped
     * @param noInput its standard input is {@code /dev/null}, unless it has a terminal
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
            boolean privileged,
            boolean noInput)
            implements Operation<ExecStarted> {
        /** Starts bash, or else sh. A login shell's profile would replace the PATH of an image. */
        public static final List<String> SHELL =
                List.of("sh", "-c", "command -v bash >/dev/null && exec bash; exec sh");

        /** Creates a request whose program reads what the client sends. */
        public Exec(
                List<String> words,
                @Nullable String script,
                List<String> variables,
                @Nullable String folder,
                @Nullable String user,
                @Nullable Long rows,
                @Nullable Long columns,
                boolean consumed,
                boolean detached,
                boolean privileged) {
            this(
                    words,
                    script,
                    variables,
                    folder,
                    user,
                    rows,
                    columns,
                    consumed,
                    detached,
                    privileged,
                    false);
        }

        /** Creates a request that runs with the container's capabilities. */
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

        /** Runs a program with arguments. */
        public static Exec program(List<String> words) {
            return new Exec(words, null, List.of(), null, null, null, null, false, false);
        }

        /** Runs a line in the guest's shell. */
        public static Exec script(String line) {
            return new Exec(List.of(), line, List.of(), null, null, null, null, false, false);
        }

        @Override
        public int seconds() {
            return AGENT_MOST_SECONDS + ANSWER_SECONDS;
        }

        @Override
        public Class<ExecStarted> result() {
            return ExecStarted.class;
        }

        /** Returns a copy that reports how much of its input the program has read. */
        public Exec reportingConsumed() {
            return new Exec(
                    words,
                    script,
                    variables,
                    folder,
                    user,
                    rows,
                    columns,
                    true,
                    detached,
                    privileged,
                    noInput);
        }
    }

    /** Queries what a migration of the VM needs. Waits briefly for a guest that is starting. */
    record MigrationDescribe() implements Operation<RunnerDescription> {
        @Override
        public int seconds() {
            return 3 * ANSWER_SECONDS;
        }

        @Override
        public Class<RunnerDescription> result() {
            return RunnerDescription.class;
        }
    }

    /** Starts a migration, unless one with this id has been started. */
    record MigrationSend(SendRequest request) implements Plain {}

    /**
     * Queries a migration.
     *
     * @param waitMillis how long to wait for the end of an active one
     */
    record MigrationQuery(String migration, long waitMillis) implements Operation<MigrationStatus> {
        @Override
        public Class<MigrationStatus> result() {
            return MigrationStatus.class;
        }
    }

    /**
     * Cancels a migration.
     *
     * @param migration null for the one that is under way
     */
    record MigrationCancel(@Nullable String migration) implements Operation<Cancellation> {
        @Override
        public Class<Cancellation> result() {
            return Cancellation.class;
        }
    }

    /**
     * The result of a cancel.
     *
     * @param cancelled false if the target may already run the guest
     */
    record Cancellation(boolean cancelled) {}

    /**
     * Passes the target's verdict to the source of a migration.
     *
     * @param ran true to release the guest, false to resume it
     */
    record MigrationFinish(String migration, boolean ran) implements Plain {}

    /**
     * Freezes disks at one instant while the guest runs. After the answer, the client reads them
     * over the connection ({@code docs/formats/checkpoints.md}), and closing it releases them.
     *
     * @param freezeGuest have the agent freeze the guest's file systems for that instant
     * @param pause keep the machine paused from that instant until the client resumes it
     */
    record Checkpoint(List<CheckpointFile> files, boolean freezeGuest, boolean pause)
            implements Operation<Frozen> {
        /** The first one reads the tables of all disks. */
        @Override
        public int seconds() {
            return 20 * ANSWER_SECONDS;
        }

        @Override
        public Class<Frozen> result() {
            return Frozen.class;
        }
    }

    /**
     * A file to freeze, if the VM writes it.
     *
     * @param since the stamp of an earlier {@link FrozenFile}; null if there is none
     * @param overBacking leave out what its backing file has
     */
    record CheckpointFile(String file, @Nullable String since, boolean overBacking) {}

    /**
     * The answer to {@link Checkpoint}, with what it has done of the request.
     *
     * @param position that of its instant; null unless the disks are mirrored
     */
    record Frozen(
            List<FrozenFile> files,
            boolean guestFrozen,
            boolean paused,
            Mirroring.@Nullable Position position) {}

    /**
     * Mirrors the disks to other nodes, if that has not begun, and returns the mirror's state.
     *
     * @param writer another process only returns its state; null for any
     * @param holders null to leave them
     * @param counted likewise
     */
    record Mirror(
            @Nullable String writer,
            @Nullable List<Mirroring.Holder> holders,
            Mirroring.@Nullable Counted counted)
            implements Operation<Mirroring.Status> {
        @Override
        public Class<Mirroring.Status> result() {
            return Mirroring.Status.class;
        }
    }

    /**
     * A frozen disk, or the firmware's variables.
     *
     * @param stamp changes with the content
     * @param incremental whether only the units that were written since the given stamp are offered
     * @param disk its number in the mirror's changes; null for the variables
     */
    record FrozenFile(
            String file, long size, String stamp, boolean incremental, @Nullable Integer disk) {}

    /**
     * The answer to {@link Exec}.
     *
     * @param session names the program in {@link ResumeExec}; null from a runner that cannot
     *     migrate
     */
    record ExecStarted(@Nullable String session) {}

    /**
     * Connects again to the program of an {@link Exec}, after the VM has migrated. After the
     * answer, the connection carries {@link ExecFrames}, starting with {@link ExecFrames#RESUMED}.
     *
     * @param output how many bytes of standard output the client has received
     * @param errors likewise for standard error
     */
    record ResumeExec(String session, long output, long errors) implements Plain {}

    /** An operation without a result. */
    sealed interface Plain extends Operation<Done> {
        @Override
        default Class<Done> result() {
            return Done.class;
        }
    }
}
