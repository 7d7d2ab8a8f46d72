package io.queztl.node;

import io.queztl.api.ForkOptions;
import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.IOException;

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
        return new Launcher(Home.current())
                .withParent(ProcessHandle.current().pid())
                .startTransient(VmDefinition.of(spec), line -> {});
    }

    /** Starts a copy of one that runs; returns its name. */
    public static String fork(String vm) throws IOException, InterruptedException {
        return node().snapshots()
                .fork(vm, ForkOptions.of(1).withAutoRemove(true), line -> {})
                .getFirst();
    }

    /** Starts one that goes on from a snapshot; returns its name. */
    public static String restore(String snapshot) throws IOException, InterruptedException {
        return node().snapshots()
                .restore(snapshot, RestoreOptions.named(null).withAutoRemove(true), line -> {});
    }

    private static LocalNode node() {
        Launcher launcher = new Launcher(Home.current()).withParent(ProcessHandle.current().pid());
        return new LocalNode(Home.current(), launcher, StartQueue.unlimited(), null);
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
}
