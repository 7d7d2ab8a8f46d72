package io.queztl.api;

import io.queztl.api.backup.BackupService;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.control.ExecClient;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Follower;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.ImageService;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.InputSource;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The VMs of one host or of a cluster, and all that can be done with them. The command line, REST,
 * Docker's API and the library translate their requests into calls of this interface. Arguments and
 * results are plain data, so that an implementation can forward them to another host.
 *
 * <p>A <em>persistent</em> VM has an id and exists until it is removed. A <em>transient</em> VM (a
 * foreground run, or {@link VmDefinition#autoRemove}) has only a name and exists while it runs.
 *
 * <p>The parameter {@code vm} is a name, an id, or an unambiguous prefix of an id. A transient VM
 * may have the name of a stopped persistent one: {@link #resolve}, {@link #start}, {@link #remove}
 * and an update of the name or restart policy then take the persistent VM; all other calls take the
 * running one.
 *
 * <p>All methods are thread-safe, and report failures as {@link CommandException}.
 */
public interface Node {
    /**
     * Creates a persistent VM without starting it. A spec without a name gets a free one.
     *
     * @throws CommandException if the name is in use, or the definition is auto-removed
     */
    VmInfo create(VmDefinition definition) throws IOException;

    /**
     * Creates and starts a VM; if the start fails, no VM remains. Unlike {@link #create}, this
     * takes the name from a stopped VM, which is renamed.
     *
     * @param progress receives lines about slow steps, and warnings
     * @return the VM's name
     */
    String run(VmDefinition definition, Consumer<String> progress)
            throws IOException, InterruptedException;

    /**
     * Starts a persistent VM, and returns when its command has started. Does nothing if the VM is
     * running, or is stopped or removed while its start is queued. Of two simultaneous starts, the
     * second may fail with a conflict.
     *
     * @param progress receives lines about slow steps, and warnings
     */
    void start(String vm, Consumer<String> progress) throws IOException, InterruptedException;

    /**
     * Stops a VM, and cancels a queued start or a pending restart.
     *
     * @return false if the VM was neither running nor about to start
     * @throws CommandException if the VM does not end within the limits of {@code how}
     */
    boolean stop(String vm, StopOptions how) throws InterruptedException;

    /** Changes a VM, running or not. The changes also apply to its later starts. */
    VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException;

    /**
     * Deletes a VM with its disk and log.
     *
     * @param force end a running VM by {@link StopOptions#DISCARD}, instead of refusing to remove
     *     it
     */
    void remove(String vm, boolean force) throws InterruptedException;

    /** Returns the id and name of a VM without querying it. */
    VmRef resolve(String vm);

    /** Returns the state of a VM, or null if there is no such VM. */
    @Nullable VmInfo find(String vm);

    /** Returns the state of a VM that must exist. */
    VmInfo get(String vm);

    /** Returns the state and the definition of a VM. */
    VmDetails inspect(String vm);

    /**
     * Lists the running VMs by name.
     *
     * @param all append the other VMs, newest first
     */
    List<VmInfo> list(boolean all) throws IOException;

    /** Returns what the process of a running VM uses of its host. */
    HostUsage usage(String vm);

    /** Waits until a VM is not running, and returns how its last run ended. */
    VmExit await(String vm) throws InterruptedException;

    /**
     * Sends an operation to a running VM and returns the result. {@link Operation.Exec} and {@link
     * Operation.Attach} need {@link #open}.
     */
    <R extends Record> R call(String vm, Operation<R> operation);

    /** Opens a stream to a VM; the caller closes it. */
    VmStream open(String vm, StreamRequest request) throws IOException;

    /**
     * Starts a program in the guest, and returns its stream for an {@link ExecClient}. The stream
     * continues when the VM migrates. The caller closes it.
     */
    default VmStream openExec(String vm, Operation.Exec program) throws IOException {
        return new ResumingExec(
                program,
                request -> open(vm, request),
                () ->
                        find(vm) instanceof VmInfo info
                                && info.active()
                                && !info.state().equals(VmInfo.UNKNOWN));
    }

    /**
     * Runs a program in the guest and returns its exit status.
     *
     * @param in its standard input; null for none
     */
    default int exec(
            String vm,
            Operation.Exec program,
            @Nullable InputSource in,
            OutputStream out,
            OutputStream err)
            throws IOException {
        try (VmStream stream = openExec(vm, program)) {
            return new ExecClient(stream).run(in, out, err);
        }
    }

    /** Returns the screen of a running VM as a PNG. */
    default byte[] screenshot(String vm) throws IOException {
        ByteArrayOutputStream png = new ByteArrayOutputStream();
        try (VmStream stream = open(vm, new StreamRequest.Screenshot())) {
            for (ExecFrames.Frame frame = stream.read(); frame != null; frame = stream.read()) {
                if (frame.kind() == ExecFrames.STATUS) {
                    return png.toByteArray();
                }
                png.writeBytes(frame.data());
            }
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND, "VM '%s' has ended during the screenshot.".formatted(vm));
    }

    /**
     * Passes the recorded events of persistent VMs to a listener, and then new ones, on the
     * caller's thread.
     *
     * @param from the time of the first event of interest
     * @param follower decides, a few times a second, whether to wait for more
     */
    void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException;

    /** Returns the snapshots, and the ways to restore, fork and roll back VMs. */
    SnapshotService snapshots();

    /** Returns the ways to back VMs up and to restore them. */
    BackupService backups();

    /** Returns the named networks. */
    NetworkService networks();

    /** Returns the named volumes. */
    VolumeService volumes();

    /** Returns the stored images. */
    ImageService images();

    /** Returns this node's membership in a cluster. */
    ClusterService cluster();

    /** Returns the ways to migrate VMs. */
    MigrationService migrations();

    /** Returns the groups of VMs; only a cluster has any. */
    default GroupService groups() {
        return new NoGroups();
    }
}
