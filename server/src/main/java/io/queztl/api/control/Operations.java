package io.queztl.api.control;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.RecordJson;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.runner.control.ExecService;
import io.queztl.runner.control.RunningVm;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * All operations by the names that they have on the control socket, and both ends of it: who asks,
 * and the VM.
 */
public final class Operations {
    private static final Operation.Done DONE = new Operation.Done();

    private static final Map<String, Class<? extends Operation<?>>> ALL = all();

    private Operations() {}

    private static Map<String, Class<? extends Operation<?>>> all() {
        Map<String, Class<? extends Operation<?>>> all = new LinkedHashMap<>();
        all.put("info", Operation.Info.class);
        all.put("stats", Operation.Statistics.class);
        all.put("traffic", Operation.Traffic.class);
        all.put("stop", Operation.Stop.class);
        all.put("pause", Operation.Pause.class);
        all.put("resume", Operation.Resume.class);
        all.put("exec", Operation.Exec.class);
        all.put("shutdown", Operation.Shutdown.class);
        all.put("rename", Operation.Rename.class);
        all.put("disk resize", Operation.DiskResize.class);
        all.put("disk copy", Operation.DiskCopy.class);
        all.put("network connect", Operation.NetworkConnect.class);
        all.put("network disconnect", Operation.NetworkDisconnect.class);
        all.put("host ports", Operation.HostPorts.class);
        all.put("balloon", Operation.Balloon.class);
        all.put("snapshot", Operation.Snapshot.class);
        all.put("fork", Operation.Fork.class);
        all.put("limit", Operation.Limit.class);
        all.put("size", Operation.Size.class);
        all.put("input", Operation.Input.class);
        all.put("resize", Operation.Resize.class);
        all.put("attach", Operation.Attach.class);
        all.put("signal", Operation.Signal.class);
        all.put("begun", Operation.Begun.class);
        return all;
    }

    private static String name(Operation<?> operation) {
        for (Map.Entry<String, Class<? extends Operation<?>>> each : ALL.entrySet()) {
            if (each.getValue().isInstance(operation)) {
                return each.getKey();
            }
        }
        throw new IllegalStateException(operation + " is not in the list");
    }

    /** Whether who asks this of a VM wants it to end. */
    public static boolean ends(String name) {
        return name.equals("stop") || name.equals("shutdown");
    }

    /**
     * Asks a VM, and waits for its answer.
     *
     * @throws CommandException if the VM refuses it or does not answer
     */
    public static <R extends Record> R ask(ControlClient client, Operation<R> operation) {
        Map<String, ?> arguments = RecordJson.PLAIN.write((Record) operation);
        Arguments answer = client.request(name(operation), arguments, operation.seconds());
        try {
            return RecordJson.PLAIN.read(operation.result(), answer.values());
        } catch (RecordJson.ShapeException e) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "the VM answers what makes no sense: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /**
     * Does what a request of the control socket asks for, and answers it.
     *
     * @throws ControlException if there is no such operation, or it cannot be done
     */
    public static void serve(
            RunningVm vm, String name, Arguments arguments, ControlConnection connection)
            throws ControlException, IOException, InterruptedException {
        Class<? extends Operation<?>> type = ALL.get(name);
        if (type == null) {
            throw new ControlException(
                    "there is no command '%s'; there are %s."
                            .formatted(name, String.join(", ", ALL.keySet())));
        }
        Operation<?> operation;
        try {
            operation = RecordJson.PLAIN.read(type, arguments.values());
        } catch (RecordJson.ShapeException e) {
            throw new ControlException("the argument " + e.getMessage() + ".", e);
        }
        if (operation instanceof Operation.Exec exec) {
            ExecService.serve(vm.agent(), vm.settings(), exec, connection);
        } else if (operation instanceof Operation.Attach) {
            vm.attach(connection);
        } else {
            connection.answer(RecordJson.PLAIN.write(result(vm, operation)));
        }
    }

    private static Record result(RunningVm vm, Operation<?> operation)
            throws ControlException, InterruptedException {
        switch (operation) {
            case Operation.Info _ -> {
                return vm.summary();
            }
            case Operation.Statistics _ -> {
                return vm.statistics();
            }
            case Operation.Traffic _ -> {
                return vm.traffic();
            }
            case Operation.Balloon balloon -> {
                return vm.balloon(balloon.bytes());
            }
            case Operation.Limit limit -> {
                return vm.limit(limit.limits());
            }
            case Operation.Size size -> {
                return vm.size(size.cpus(), size.memoryBytes());
            }
            case Operation.Snapshot snapshot -> {
                return vm.snapshot(snapshot.name(), snapshot.full());
            }
            case Operation.NetworkConnect wanted -> {
                return vm.connect(wanted);
            }
            case Operation.NetworkDisconnect wanted -> vm.disconnect(wanted.network());
            case Operation.HostPorts wanted -> vm.hostPorts(wanted.ports());
            case Operation.Stop stop -> {
                if (stop.force()) {
                    vm.unplug();
                } else {
                    vm.powerButton();
                }
            }
            case Operation.Pause _ -> vm.pause();
            case Operation.Resume _ -> vm.resume();
            case Operation.Shutdown _ -> {
                GuestAgent agent = vm.agent();
                agent.await(Operation.AGENT_SECONDS, Operation.AGENT_MOST_SECONDS);
                agent.shutdown();
            }
            case Operation.Fork fork -> vm.fork(fork.folder());
            case Operation.Input input -> vm.type(input.text());
            case Operation.Resize size -> vm.resizeTerminal(size.rows(), size.columns());
            case Operation.Rename wanted -> vm.rename(wanted.name());
            case Operation.DiskCopy copy -> vm.copy(copy.disk(), copy.file());
            case Operation.DiskResize resize -> vm.resize(resize.disk(), resize.bytes());
            case Operation.Signal signal -> vm.signal(signal.number());
            case Operation.Begun _ -> vm.awaitCommand();
            case Operation.Exec _, Operation.Attach _ ->
                    throw new IllegalStateException("these converse");
        }
        return DONE;
    }
}
