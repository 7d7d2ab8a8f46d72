package io.queztl.docker.container;

import io.queztl.api.StopOptions;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.ProcessText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.Log;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.StartQueue;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A node for the engine's own VMs. No client sees them, and they end with this process. */
public final class TemporaryNode implements AutoCloseable {
    private static final int EXIT_SECONDS = 30;

    private final Path runtime;
    private final LocalNode node;

    /**
     * Creates the node.
     *
     * @param real the home of the engine
     * @param data the folder for its files, which the caller deletes
     */
    public TemporaryNode(Home real, Path data) throws IOException {
        runtime =
                WorkFolder.make(
                        Files.createDirectories(RuntimeFolder.of(real).path().resolve("twins")),
                        "t");
        Map<String, String> variables = new HashMap<>(real.environment());
        variables.remove(DemoNode.VARIABLE);
        variables.put("XDG_DATA_HOME", data.toString());
        variables.put("XDG_RUNTIME_DIR", runtime.toString());
        Home home = new Home(variables);
        Path kernels = DataFolder.of(real).resolve("kernels");
        try {
            if (Files.exists(kernels)) {
                Files.createSymbolicLink(
                        DataFolder.createPrivate(DataFolder.of(home)).resolve("kernels"), kernels);
            }
        } catch (IOException e) {
            FileTrees.deleteQuietly(runtime);
            throw e;
        }
        node =
                new LocalNode(
                        home,
                        new Launcher(home).withParent(ProcessHandle.current().pid()),
                        StartQueue.unlimited(),
                        null);
    }

    /** Returns the node. */
    public LocalNode node() {
        return node;
    }

    /** Stops a VM by force after a time, unless the thread is interrupted before. */
    public void stopAfter(StoredVm vm, Duration delay) {
        try {
            Thread.sleep(delay);
            node.stop(vm.id(), StopOptions.FORCE);
        } catch (InterruptedException | CommandException e) {
            Log.debug(TemporaryNode.class, "the stop of a temporary VM", e);
        }
    }

    /** Waits for the runners, which still write to the node's folders after their VMs' end. */
    @Override
    public void close() {
        for (ProcessHandle runner :
                ProcessHandle.current().children().filter(this::isOwnRunner).toList()) {
            runner.onExit().completeOnTimeout(runner, EXIT_SECONDS, TimeUnit.SECONDS).join();
            runner.destroyForcibly();
        }
        FileTrees.deleteQuietly(runtime);
    }

    private boolean isOwnRunner(ProcessHandle process) {
        return runtime.toString().equals(ProcessText.environment(process).get("XDG_RUNTIME_DIR"))
                && QueztlProgram.isRunner(process);
    }
}
