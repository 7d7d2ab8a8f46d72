package io.queztl.node;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.QueztlProgram;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** VMs of a program, which end with it: processes of their own all the same. */
public final class ProgramVms {
    private ProgramVms() {}

    /**
     * Starts one.
     *
     * @return its name
     * @throws CommandException if it does not start
     */
    public static String start(VmSpec spec) throws IOException, InterruptedException {
        Path file = Files.createTempFile("queztl", ".json");
        try {
            Files.writeString(file, VmSpecJson.write(spec));
            return run(List.of("run", "-d", "--rm", "--spec", file.toString()));
        } finally {
            Files.deleteIfExists(file);
        }
    }

    /** Starts a copy of one that runs; returns its name. */
    public static String fork(String vm) throws IOException, InterruptedException {
        return run(List.of("fork", vm));
    }

    /** Starts one that goes on from a snapshot; returns its name. */
    public static String restore(String snapshot) throws IOException, InterruptedException {
        SnapshotStore.checkName(snapshot);
        return run(List.of("restore", "-d", snapshot));
    }

    /** Waits for the end of one; returns at once if there is none. */
    public static void awaitEnd(String vm) {
        try (ControlClient client = Vms.of(Home.current()).connect(vm)) {
            boolean ended;
            do {
                ended = client.awaitEnd(Integer.MAX_VALUE);
            } while (!ended);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
        }
    }

    /** Pulls the plug of one, and waits for its end; one that has ended is no error. */
    public static void end(String vm) {
        try (ControlClient client = Vms.of(Home.current()).connect(vm)) {
            Operations.ask(client, new Operation.Stop(true));
            client.awaitEnd(Operation.ANSWER_SECONDS);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
        }
    }

    private static String run(List<String> arguments) throws IOException, InterruptedException {
        List<String> command = QueztlProgram.command();
        command.add(1, Launcher.parent(ProcessHandle.current().pid()));
        command.addAll(arguments);
        return QueztlProgram.run(command);
    }
}
