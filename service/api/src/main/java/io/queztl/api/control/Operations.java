package io.queztl.api.control;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.ForeignErrors;
import java.util.LinkedHashMap;
import java.util.Map;

/** Encodes and decodes operations under their names on the control socket. */
public final class Operations {

    private static final Map<String, Class<? extends Operation<?>>> ALL = all();

    private Operations() {}

    private static Map<String, Class<? extends Operation<?>>> all() {
        Map<String, Class<? extends Operation<?>>> all = new LinkedHashMap<>();
        all.put("info", Operation.Info.class);
        all.put("stats", Operation.Statistics.class);
        all.put("traffic", Operation.Traffic.class);
        all.put("nodes", Operation.Nodes.class);
        all.put("stop", Operation.Stop.class);
        all.put("kill", Operation.Kill.class);
        all.put("pause", Operation.Pause.class);
        all.put("resume", Operation.Resume.class);
        all.put("suspend", Operation.Suspend.class);
        all.put("exec", Operation.Exec.class);
        all.put("shutdown", Operation.Shutdown.class);
        all.put("host shutdown", Operation.HostShutdown.class);
        all.put("rename", Operation.Rename.class);
        all.put("disk resize", Operation.DiskResize.class);
        all.put("disk copy", Operation.DiskCopy.class);
        all.put("network connect", Operation.NetworkConnect.class);
        all.put("network disconnect", Operation.NetworkDisconnect.class);
        all.put("disk attach", Operation.DiskAttach.class);
        all.put("interface attach", Operation.InterfaceAttach.class);
        all.put("device slot", Operation.DeviceSlot.class);
        all.put("device detach", Operation.DeviceDetach.class);
        all.put("publish", Operation.Publish.class);
        all.put("unpublish", Operation.Unpublish.class);
        all.put("fence", Operation.Fence.class);
        all.put("host ports", Operation.HostPorts.class);
        all.put("balloon", Operation.Balloon.class);
        all.put("snapshot", Operation.Snapshot.class);
        all.put("fork", Operation.Fork.class);
        all.put("limit", Operation.Limit.class);
        all.put("size", Operation.Size.class);
        all.put("input", Operation.Input.class);
        all.put("resize", Operation.Resize.class);
        all.put("attach", Operation.Attach.class);
        all.put("addresses", Operation.Addresses.class);
        all.put("display", Operation.Display.class);
        all.put("screen", Operation.Screen.class);
        all.put("screenshot", Operation.Screenshot.class);
        all.put("signal", Operation.Signal.class);
        all.put("begun", Operation.Begun.class);
        all.put("migration describe", Operation.MigrationDescribe.class);
        all.put("migration send", Operation.MigrationSend.class);
        all.put("migration status", Operation.MigrationQuery.class);
        all.put("migration cancel", Operation.MigrationCancel.class);
        all.put("migration finish", Operation.MigrationFinish.class);
        all.put("checkpoint", Operation.Checkpoint.class);
        all.put("mirror", Operation.Mirror.class);
        all.put("resume exec", Operation.ResumeExec.class);
        return all;
    }

    /** Returns the name of an operation on the control socket. */
    public static String name(Operation<?> operation) {
        for (Map.Entry<String, Class<? extends Operation<?>>> each : ALL.entrySet()) {
            if (each.getValue().isInstance(operation)) {
                return each.getKey();
            }
        }
        throw new IllegalStateException(operation + " is not in the list");
    }

    /**
     * Sends an operation to a VM and waits for its answer.
     *
     * @throws CommandException if the VM refuses it or does not answer
     */
    public static <R extends Record> R ask(ControlClient client, Operation<R> operation) {
        Map<String, ?> arguments = RecordJson.PLAIN.write((Record) operation);
        try {
            JsonObject answer = client.request(name(operation), arguments, operation.seconds());
            return RecordJson.PLAIN.read(operation.result(), answer.members());
        } catch (CommandException e) {
            if (!ForeignErrors.isUnknownControlCommand(e, name(operation))) {
                throw e;
            }
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "the process of VM '%1$s' runs an older Queztl, which lacks '%2$s'; run 'queztl restart %1$s'."
                            .formatted(client.name(), name(operation)),
                    e);
        } catch (RecordJson.ShapeException e) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "invalid answer from the VM: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /**
     * Decodes a request of the control socket.
     *
     * @throws ControlException if the operation is unknown, or its arguments are invalid
     */
    public static Operation<?> read(String name, JsonObject arguments) throws ControlException {
        Class<? extends Operation<?>> type = ALL.get(name);
        if (type == null) {
            throw new ControlException(
                    "unknown command '%s'; expected one of %s."
                            .formatted(name, String.join(", ", ALL.keySet())));
        }
        try {
            return RecordJson.PLAIN.read(type, arguments.members());
        } catch (RecordJson.ShapeException e) {
            throw new ControlException("the argument " + e.getMessage() + ".", e);
        }
    }
}
