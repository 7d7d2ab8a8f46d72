package io.queztl;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.api.DeviceSet;
import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.InputSource;
import io.queztl.node.GuestFiles;
import io.queztl.store.access.AuditText;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A virtual machine. It exists from {@link #boot} or {@link #create} until {@link #close} or the
 * end of this program, and runs in a process of its own. All methods are thread-safe, and report
 * failures as {@link QueztlException}.
 */
public final class Vm implements AutoCloseable {
    private final VmHost host;
    private final @Nullable VmDefinition definition;

    /** Null until the VM exists. */
    private volatile @Nullable VmHandle handle;

    Vm(VmHost host, VmDefinition definition) {
        this.host = host;
        this.definition = definition;
    }

    Vm(VmHost host, VmHandle existing) {
        this.host = host;
        definition = null;
        handle = existing;
    }

    /** Returns a builder for a VM on the {@linkplain VmHost#local local host}. */
    public static VmBuilder builder() {
        return VmHost.local().builder();
    }

    /** Returns a VM on the local host; see {@link VmHost#fromDescription}. */
    public static Vm fromDescription(String json) {
        return VmHost.local().fromDescription(json);
    }

    /** Starts a VM from a snapshot of {@link #snapshot} or {@code queztl snapshot}. */
    public static Vm restore(String snapshot) {
        return VmHost.local().restore(snapshot);
    }

    /** Deletes a snapshot. VMs that were restored from it keep running. */
    public static void deleteSnapshot(String snapshot) {
        VmHost.local().deleteSnapshot(snapshot);
    }

    // ---- life cycle

    /**
     * Creates and starts the VM. Returns when its command has started, or, if it has none, when its
     * guest begins to boot; {@link #exec} waits until the guest is up. If the start fails, nothing
     * remains to be closed.
     */
    public synchronized Vm boot() {
        handle = VmHandle.run(host, unused());
        return this;
    }

    /** Creates the VM without starting it; see {@link #start}. */
    public synchronized Vm create() {
        handle = VmHandle.create(host, unused());
        return this;
    }

    private VmDefinition unused() {
        if (handle != null || definition == null) {
            throw new IllegalStateException("the VM has been created already; use start()");
        }
        return definition;
    }

    private VmHandle vm() {
        VmHandle known = handle;
        if (known == null) {
            throw new IllegalStateException("the VM does not exist yet; call boot() first");
        }
        return known;
    }

    /** Starts a created or stopped VM, unless it is running. An image's disk keeps its content. */
    public void start() {
        vm().start();
    }

    /** Stops the VM with a grace period of 10 s; see {@link #stop(Duration)}. */
    public void stop() {
        stop(Duration.ofSeconds(StopOptions.DEFAULT_GRACE_SECONDS));
    }

    /**
     * Asks the guest to end, and force stops it after a grace period, which is rounded up to
     * seconds. Does nothing if the VM is not running.
     */
    public void stop(Duration grace) {
        long seconds =
                Math.clamp(grace.getSeconds(), 0, Integer.MAX_VALUE - 1)
                        + (grace.getNano() > 0 ? 1 : 0);
        Failures.run(() -> host.node().stop(vm().id(), StopOptions.within((int) seconds)));
        vm().audit("vm.stop", "");
    }

    /** Shuts the guest down, and waits for that without a time limit. */
    public void shutdown() {
        // Unlike stop(), it fails if the VM is not running.
        send(new Operation.Info());
        StopOptions how = StopOptions.graceful(StopOptions.Request.SHUTDOWN, Integer.MAX_VALUE);
        Failures.run(() -> host.node().stop(vm().id(), how));
        vm().audit("vm.stop", "");
    }

    /**
     * Kills the VM and deletes it, on whichever node it is. Its name, output and exit remain
     * readable here. Does nothing for a VM of {@link VmHost#attach}.
     */
    @Override
    public synchronized void close() {
        VmHandle known = handle;
        if (known != null) {
            known.close();
        }
    }

    // ---- state

    /** Returns the name under which {@code queztl ps} and other commands know the VM. */
    public synchronized String name() {
        return vm().name();
    }

    /** Returns whether the VM has a process, which it also has while it is paused. */
    public synchronized boolean isRunning() {
        VmInfo info = handle == null ? null : vm().info();
        return info != null && info.active();
    }

    /**
     * Returns the VM's present description, for {@link #fromDescription} and {@code queztl run
     * --spec}.
     */
    public String description() {
        return Failures.call(() -> {
            VmDefinition now =
                    handle == null ? definition : host.node().inspect(vm().id()).definition();
            if (now == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "VM '%s' has no description: it is damaged, or not persistent."
                                .formatted(name()));
            }
            return VmDefinitionJson.write(now, host.home());
        });
    }

    /** Returns how the last run ended; empty if the VM is running or has never run. */
    public Optional<GuestExit> exit() {
        return Optional.ofNullable(vm().exit());
    }

    /** Returns a future that completes when the current run has ended, for whatever reason. */
    public CompletableFuture<Vm> onExit() {
        VmHandle vm = vm();
        CompletableFuture<Vm> end = new CompletableFuture<>();
        Thread.ofPlatform()
                .daemon()
                .name("queztl-exit")
                .start(() -> {
                    try {
                        vm.awaitEnd();
                        end.complete(this);
                    } catch (QueztlException e) {
                        end.completeExceptionally(e);
                    }
                });
        return end;
    }

    /** Returns the result of the VM's health check. */
    public Health health() {
        VmInfo info = vm().info();
        return info == null || !info.active() || info.health() == null
                ? Health.NONE
                : Health.valueOf(info.health().toUpperCase(Locale.ROOT));
    }

    /** Returns the port of 127.0.0.1 that is forwarded to a published TCP port of the guest. */
    public int port(int guestPort) {
        List<String> ports = send(new Operation.Info()).ports();
        String end = "->" + guestPort + "/tcp";
        for (String each : ports == null ? List.<String>of() : ports) {
            if (each.endsWith(end)) {
                String address = each.substring(0, each.length() - end.length());
                return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
            }
        }
        throw new IllegalArgumentException("port " + guestPort + " is not published");
    }

    // ---- programs, files and the console

    /** Runs a program in the guest, and waits for its end. */
    public ExecResult exec(String... command) {
        return execWithInput("", command);
    }

    /** Runs a program in the guest with a text as its standard input, and waits for its end. */
    public ExecResult execWithInput(String input, String... command) {
        return vm().whileRunning(() -> {
            ByteArrayOutputStream output = new ByteArrayOutputStream();
            ByteArrayOutputStream errors = new ByteArrayOutputStream();
            InputSource in = InputSource.of(new ByteArrayInputStream(input.getBytes(UTF_8)));
            int status =
                    host.node()
                            .exec(
                                    vm().id(),
                                    Operation.Exec.program(List.of(command)),
                                    in,
                                    output,
                                    errors);
            vm().audit("vm.exec", command[0]);
            return new ExecResult(status, output.toString(UTF_8), errors.toString(UTF_8));
        });
    }

    /** Copies a file or folder into the guest: into an existing folder, or to a new name. */
    public void copyIn(Path from, String to) {
        vm().runWhileRunning(() -> files().upload(from, new GuestFiles.Remote(vm().id(), to)));
        vm().audit("vm.cp", "to " + to);
    }

    /** Copies a file or folder out of the guest: into an existing folder, or to a new name. */
    public void copyOut(String from, Path to) {
        vm().runWhileRunning(() -> files().download(new GuestFiles.Remote(vm().id(), from), to));
        vm().audit("vm.cp", "from " + from);
    }

    private GuestFiles files() {
        return new GuestFiles(
                host.node(), new PrintStream(OutputStream.nullOutputStream(), false, UTF_8));
    }

    /** Returns what the guest's command has printed so far, or its console if it has no command. */
    public String output() {
        return vm().output();
    }

    /**
     * Returns a stream of {@link #output}, which blocks for more until the VM ends. It does not
     * include the output of {@link #exec}.
     */
    public InputStream console() {
        return vm().log(true);
    }

    /** Types on the guest's terminal; see {@link VmBuilder#terminal}. */
    public void type(String text) {
        send(new Operation.Input(new String(text.getBytes(UTF_8), ISO_8859_1)));
    }

    // ---- changes

    /** Pauses the vCPUs and the guest's time. */
    public void pause() {
        send(new Operation.Pause());
        vm().audit("vm.pause", "");
    }

    /**
     * Returns the screen as a PNG, with the pointer. It is black until the guest's driver switches
     * it on. The VM needs a {@linkplain VmBuilder#screen screen}.
     */
    public byte[] screenshot() {
        return Failures.call(() -> host.node().screenshot(vm().id()));
    }

    /** Resumes a paused VM. */
    public void resume() {
        send(new Operation.Resume());
        vm().audit("vm.resume", "");
    }

    /**
     * Changes the number of vCPUs and the memory size, also for later starts. A running VM can grow
     * up to {@link VmBuilder#resizableTo}.
     */
    public void resize(int cpus, MiB memory) {
        update(VmUpdate.NONE.withSize((long) cpus, memory.bytes()));
    }

    /** Replaces the limits that the text names; see {@link VmBuilder#limits}. */
    public void limit(String limits) {
        update(VmUpdate.NONE.withLimits(limits));
    }

    /** Changes the VM's name. */
    public void rename(String name) {
        update(VmUpdate.NONE.withName(name));
    }

    /** Changes the restart policy. */
    public void restartPolicy(RestartPolicy policy) {
        update(VmUpdate.NONE.withRestart(policy.restart()));
    }

    /**
     * Adds a disk to the running or stopped VM. Its serial number is by default its file's name.
     */
    public void addDisk(Disk disk) {
        update(VmUpdate.NONE.adding(DeviceSet.NONE.withDisks(disk.text())));
    }

    /**
     * Removes the disk with this serial number, file name or absolute path, unless the guest uses
     * it.
     */
    public void removeDisk(String disk) {
        update(VmUpdate.NONE.removing(DeviceSet.NONE.withDisks(disk)));
    }

    /** Mounts a folder or file of the host in the guest; the VM must be stopped. */
    public void addVolume(Path folder, String path) {
        update(
                VmUpdate.NONE.adding(
                        DeviceSet.NONE.withVolumes(folder.toAbsolutePath() + ":" + path)));
    }

    /** Mounts a named volume in the guest; in a running VM, only a disk volume. */
    public void addVolume(String volume, String path) {
        update(VmUpdate.NONE.adding(DeviceSet.NONE.withVolumes(volume + ":" + path)));
    }

    /** Removes the volume at a path of the guest; from a running VM, only a disk volume. */
    public void removeVolume(String path) {
        update(VmUpdate.NONE.removing(DeviceSet.NONE.withVolumes(path)));
    }

    /** Adds an interface in the syntax of {@code queztl run --net}, such as a network's name. */
    public void addInterface(String network) {
        update(VmUpdate.NONE.adding(DeviceSet.NONE.withNetworks(network)));
    }

    /** Adds an interface that is connected to a TAP interface of the host. */
    public void addInterface(Tap tap) {
        update(VmUpdate.NONE.adding(DeviceSet.NONE.withNetworks(tap.text())));
    }

    /** Removes the interface with this network, kind, TAP name, MAC address or number. */
    public void removeInterface(String name) {
        update(VmUpdate.NONE.removing(DeviceSet.NONE.withNetworks(name)));
    }

    /** Forwards a port of 127.0.0.1, or with 0 any free one, to a TCP port of the guest. */
    public void publish(int hostPort, int guestPort) {
        update(VmUpdate.NONE.adding(DeviceSet.NONE.withPorts(hostPort + ":" + guestPort)));
    }

    /** Closes the ports that are forwarded to a TCP port of the guest. */
    public void unpublish(int guestPort) {
        update(VmUpdate.NONE.removing(DeviceSet.NONE.withPorts(Integer.toString(guestPort))));
    }

    private void update(VmUpdate change) {
        Failures.run(() -> host.node().update(vm().id(), change));
        vm().audit("vm.update", AuditText.changes(change));
    }

    /** Connects the VM to a named network. */
    public void connect(String network) {
        connect(Network.named(network));
    }

    /** Connects the VM to a named network, with aliases or a fixed address. */
    public void connect(Network network) {
        Failures.run(() ->
                host.nodeOf(vm().id()).networks().connect(vm().id(), network.membership(), null));
        vm().audit("network.connect", network.membership().network());
    }

    /** Disconnects the VM from a named network. */
    public void disconnect(String network) {
        Failures.run(() -> host.nodeOf(vm().id()).networks().disconnect(vm().id(), network));
        vm().audit("network.disconnect", network);
    }

    // ---- migration

    /** Returns the node that the VM is on; empty if the host is in no cluster. */
    public Optional<String> node() {
        return Optional.ofNullable(vm().info()).map(VmInfo::node);
    }

    /**
     * Migrates the VM, running or not, and returns when it is at the target. If this fails, the VM
     * stays where it was, except after the switchover of a post-copy migration. An interrupt ends
     * only the wait; see {@link #cancelMigration}.
     */
    public Migration.Result migrate(Migration how) {
        return how.run(host.node().migrations(), vm(), false);
    }

    /** Throws what {@link #migrate} would throw before it copies anything. */
    public void checkMigration(Migration how) {
        how.run(host.node().migrations(), vm(), true);
    }

    /**
     * Cancels the VM's migration, whose {@link #migrate} then fails. It is an error if there is
     * none, or if the guest already runs at the target.
     */
    public void cancelMigration() {
        Failures.run(() -> host.node().migrations().cancel(vm().id()));
        vm().audit("migration.cancel", "");
    }

    // ---- snapshots

    /**
     * Saves memory, devices and disks for {@link #restore}; the VM keeps running.
     *
     * @param snapshot its name
     */
    public void snapshot(String snapshot) {
        vm().runWhileRunning(() -> host.node().snapshots().take(vm().id(), snapshot, false));
        vm().audit("snapshot.take", snapshot);
    }

    /** Starts a copy that resumes from this VM's current state, with an identity of its own. */
    public Vm fork() {
        return vm().whileRunning(() -> host.fork(vm().id()));
    }

    private <R extends Record> R send(Operation<R> operation) {
        return vm().whileRunning(() -> host.node().call(vm().id(), operation));
    }
}
