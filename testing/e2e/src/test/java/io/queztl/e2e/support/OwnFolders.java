package io.queztl.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.node.LocalNode;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs {@code queztl} as a user does whose VMs and snapshots are in one folder. */
public record OwnFolders(Path folder, List<String> launcher) {
    /** With the launcher of the checkout. */
    public OwnFolders(Path folder) {
        this(folder, Queztl.command());
    }

    /**
     * Runs a command without input. One that starts no process runs in this JVM, unless the test is
     * marked {@link ThroughLauncher}.
     */
    public Queztl.Result run(String... arguments) throws Exception {
        Queztl.Result result = InProcessCommands.run(this, arguments);
        if (result == null) {
            return Tool.result(builder(arguments));
        }
        result.note(List.of(folder + ": queztl", String.join(" ", arguments)));
        return result;
    }

    /** The command, for whoever has other streams for it. */
    public ProcessBuilder builder(String... arguments) {
        ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(launcher));
        builder.command().addAll(List.of(arguments));
        builder.environment().put("XDG_RUNTIME_DIR", folder.toString());
        builder.environment().put("XDG_DATA_HOME", folder.toString());
        return builder;
    }

    /** Output of a command that must do well. */
    public String done(String... arguments) throws Exception {
        Queztl.Result result = run(arguments);
        assertThat(result.status()).as(result.toString()).isZero();
        return result.out();
    }

    /** Has a command say one sentence with these words, and no. */
    public void refused(int status, String words, String... arguments) throws Exception {
        Queztl.Result result = run(arguments);
        assertThat(result.err()).startsWith("queztl: ").contains(words).hasLineCount(1);
        assertThat(result.status()).as(result.err()).isEqualTo(status);
    }

    /** Returns the process id of a running persistent VM. */
    public long pid(String vm) throws IOException {
        Path run = folder.resolve("queztl/vms/names").resolve(vm).resolve("run.json");
        return Long.parseLong(
                Files.readString(run).replaceFirst("(?s).*\"pid\"\\D+(\\d+).*", "$1"));
    }

    /** Where a snapshot is. */
    public Path snapshot(String name) {
        return folder.resolve("queztl/snapshots").resolve(name);
    }

    /** Deletes a snapshot. */
    public void remove(String name) {
        SnapshotStore.of(new Home(Map.of("XDG_DATA_HOME", folder.toString()))).remove(name);
    }

    /** Ends all VMs there, and then what still runs, so that the folder can be deleted. */
    public void stopAll() throws Exception {
        if (InProcessCommands.homeOf(this) instanceof Home home) {
            // This saves a JVM for each command. Other launchers may have other users or folders.
            Node node = new LocalNode(home);
            for (VmInfo vm : node.list(false)) {
                try {
                    node.stop(vm.key(), StopOptions.FORCE);
                } catch (CommandException e) {
                    // It has ended by itself, or is killed below.
                }
            }
        } else {
            for (String name : done("ps", "-q").lines().toList()) {
                run("stop", "--force", name);
            }
        }
        endProcesses(folder);
    }

    /**
     * Ends whatever has its sockets in a folder, and waits for it: a daemon that a command has
     * started would stay for minutes, and a VM that a killed daemon was starting is in no list yet.
     * A runner's helper, which has the folder as an argument, may outlive the runner.
     */
    public static void endProcesses(Path runtimeFolder) {
        String name = "XDG_RUNTIME_DIR";
        String value = runtimeFolder.toString();
        List<ProcessHandle> all =
                ProcessHandle.allProcesses()
                        .filter(each ->
                                value.equals(ProcessText.environment(each).get(name))
                                        || ProcessText.commandLine(each)
                                                .contains(name + "=" + value))
                        .toList();
        all.forEach(ProcessHandle::destroyForcibly);
        all.forEach(each -> each.onExit().join());
    }
}
