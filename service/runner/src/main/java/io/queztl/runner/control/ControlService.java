package io.queztl.runner.control;

import io.queztl.api.VmRef;
import io.queztl.api.control.ControlConnection;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.ControlServer;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.runner.screen.ScreenService;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Serves the operations on a VM's control socket ({@code docs/reference/control-socket.md}):
 * decodes each request and passes it to the class that does that job. Each connection has its own
 * thread.
 */
public final class ControlService implements ControlServer.Handler {
    private final RunningVm vm;
    private final GuestEnd end;
    private final ResourceControl resources;
    private final NetworkControl networks;
    private final TerminalControl terminal;
    private final Snapshotter snapshots;
    private final VmReports reports;
    private final @Nullable DeviceControl devices;
    private final @Nullable ScreenService screen;

    /**
     * Creates the service.
     *
     * @param devices null if the VM is not persistent
     * @param probes null if the VM has no health check
     * @param screen null if it has no screen
     */
    public ControlService(
            RunningVm vm,
            GuestEnd end,
            ResourceControl resources,
            TerminalControl terminal,
            Snapshotter snapshots,
            @Nullable DeviceControl devices,
            @Nullable HealthProbes probes,
            @Nullable ScreenService screen) {
        this.screen = screen;
        this.devices = devices;
        this.vm = vm;
        this.end = end;
        this.resources = resources;
        this.terminal = terminal;
        this.snapshots = snapshots;
        networks = new NetworkControl(vm);
        reports = new VmReports(vm, resources, probes);
    }

    @Override
    public void serve(String name, JsonObject arguments, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        serve(Operations.read(name, arguments), connection);
    }

    /** Executes an operation, and answers on the connection. */
    public void serve(Operation<?> operation, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        if (operation instanceof Operation.Exec exec) {
            ExecService.serve(
                    vm.agent(exec.script() != null),
                    vm.settings(),
                    vm.workingFolder(),
                    exec,
                    connection);
        } else if (operation instanceof Operation.ResumeExec position) {
            ExecService.resume(vm.agent(), position, connection);
        } else if (operation instanceof Operation.Attach) {
            terminal.attach(connection);
        } else if (operation instanceof Operation.Screen) {
            screen().serve(connection);
        } else if (operation instanceof Operation.Screenshot) {
            screen().screenshot(connection);
        } else {
            connection.answer(RecordJson.PLAIN.write(perform(operation)));
        }
    }

    private ScreenService screen() throws ControlException {
        if (screen == null) {
            throw new ControlException(
                    "VM '%s' has no screen; start it with --display.".formatted(vm.name()));
        }
        return screen;
    }

    private DeviceControl devices() throws ControlException {
        if (devices == null) {
            throw new ControlException(VmRef.notPersistent(vm.name()));
        }
        return devices;
    }

    private Record perform(Operation<?> operation) throws ControlException, InterruptedException {
        switch (operation) {
            case Operation.Info _ -> {
                return reports.summary();
            }
            case Operation.Statistics _ -> {
                return reports.statistics();
            }
            case Operation.Traffic _ -> {
                return reports.traffic();
            }
            case Operation.Addresses _ -> {
                return reports.addresses();
            }
            case Operation.Nodes nodes -> {
                return reports.nodes(nodes.millis());
            }
            case Operation.Display _ -> {
                return screen().state();
            }
            case Operation.Balloon balloon -> {
                return resources.balloon(balloon.bytes());
            }
            case Operation.Limit limit -> {
                return resources.limit(limit.limits());
            }
            case Operation.Size size -> {
                return resources.resize(size.cpus(), size.memoryBytes());
            }
            case Operation.Snapshot snapshot -> {
                vm.awaitHandoff();
                vm.requireReseeding();
                return snapshots.take(
                        vm.name(), resources.size().cpus(), snapshot.name(), snapshot.full());
            }
            case Operation.NetworkConnect connect -> {
                return networks.connect(connect);
            }
            case Operation.OnDevice request -> {
                return devices().perform(request);
            }
            case Operation.Publish request -> {
                devices().publish(request.ports());
                reports.portsChanged();
            }
            case Operation.Unpublish request -> {
                devices().unpublish(request.ports());
                reports.portsChanged();
            }
            case Operation.Fence fence -> devices().fence(fence.on());
            case Operation.NetworkDisconnect leave -> networks.disconnect(leave.network());
            case Operation.HostPorts ports -> networks.hostPorts(ports.ports());
            case Operation.Stop stop -> vm.stop(stop.force());
            case Operation.Kill kill -> vm.kill(end, kill.discard());
            case Operation.Shutdown _ -> vm.shutdown();
            case Operation.HostShutdown _ -> vm.stopWithHost();
            case Operation.Pause _ -> vm.pause();
            case Operation.Suspend _ -> vm.suspend();
            case Operation.Resume _ -> vm.resume();
            case Operation.Rename rename -> {
                vm.rename(rename.name());
                if (screen != null) {
                    screen.renamed(rename.name());
                }
            }
            case Operation.Begun _ -> vm.awaitCommand();
            case Operation.Fork fork -> {
                vm.awaitHandoff();
                vm.requireReseeding();
                snapshots.forCopies(vm.name(), resources.size().cpus(), fork.folder());
            }
            case Operation.Input input -> terminal.type(input.text());
            case Operation.Resize size -> terminal.resize(size.rows(), size.columns());
            case Operation.Signal signal -> terminal.signal(signal.number());
            case Operation.DiskCopy copy -> resources.copyDisk(copy.disk(), copy.file());
            case Operation.DiskResize disk -> resources.resizeDisk(disk.disk(), disk.bytes());
            case Operation.MigrationDescribe _,
                    Operation.MigrationSend _,
                    Operation.MigrationQuery _,
                    Operation.MigrationCancel _,
                    Operation.MigrationFinish _ ->
                    throw new ControlException(
                            "VM '%s' cannot be migrated: only persistent VMs in the background can."
                                    .formatted(vm.name()));
            case Operation.Checkpoint _, Operation.Mirror _ ->
                    throw new ControlException(
                            "VM '%s' has no checkpoints: only persistent VMs in the background do."
                                    .formatted(vm.name()));
            case Operation.Exec _,
                    Operation.ResumeExec _,
                    Operation.Attach _,
                    Operation.Screen _,
                    Operation.Screenshot _ ->
                    throw new IllegalStateException("streaming operations have no single result");
        }
        return new Operation.Done();
    }
}
