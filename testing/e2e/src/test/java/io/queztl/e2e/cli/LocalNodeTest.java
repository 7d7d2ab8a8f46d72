package io.queztl.e2e.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervision;
import io.queztl.node.Supervisor;
import io.queztl.store.vm.Restarts;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** {@link NodeContract} for two local nodes with different Homes in this JVM. */
class LocalNodeTest extends NodeContract {
    private final List<LocalNode> nodes = new ArrayList<>();

    @BeforeEach
    void createNodes() throws IOException {
        for (String name : List.of("a", "b")) {
            String own = Files.createDirectory(folder.resolve(name)).toString();
            Map<String, String> environment = new HashMap<>(System.getenv());
            environment.put("XDG_RUNTIME_DIR", own);
            environment.put("XDG_DATA_HOME", own);
            Home home = new Home(environment);
            nodes.add(
                    new LocalNode(
                            home, new Launcher(home), StartQueue.unlimited(), Supervision.NONE));
        }
    }

    @AfterEach
    void endVms() {
        OwnFolders.endProcesses(folder.resolve("a"));
        OwnFolders.endProcesses(folder.resolve("b"));
    }

    @Test
    void supervisor_restartsAFailingVmUntilItIsStopped() throws Exception {
        LocalNode node = nodes.getFirst();
        OwnFolders cli = new OwnFolders(folder.resolve("a"));
        VmDefinition failing =
                tiny(TinyKernel.TRIPLE_FAULT, "a").withRestart(Restart.parse("on-failure"));
        String id = node.create(failing).key();
        assertThat(cli.done("update", "a", "-m", "48M"))
                .isEqualTo("cpus  1 of 1\nmem   48M of 48M\n");
        node.start("a", line -> {});
        List<String> errors = new CopyOnWriteArrayList<>();
        Supervisor supervisor = new Supervisor(node, (vm, error) -> errors.add(error));
        Thread thread = Thread.ofVirtual().start(() -> supervisor.run(false));
        try {
            assertThat(node.awaitRun(node.store().get(id), 1).status()).isEqualTo(5);
        } finally {
            // The restart that is under way, if any, is the last one.
            thread.interrupt();
            thread.join();
        }
        node.stop("a", StopOptions.FORCE);
        assertThat(errors).isEmpty();
        assertThat(Restarts.pending(node.store().get(id))).isFalse();
        cli.refused(11, "not running", "stop", "a");
    }

    @Override
    public Node node() {
        return nodes.getFirst();
    }

    @Override
    public Node otherNode() {
        return nodes.getLast();
    }
}
