package io.queztl.e2e;

import io.queztl.api.Node;
import io.queztl.base.files.Home;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervision;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** {@link NodeContract} for two local nodes with different Homes in this JVM. */
class LocalNodeTest extends NodeContract {
    private final List<Node> nodes = new ArrayList<>();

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

    @Override
    Node node() {
        return nodes.getFirst();
    }

    @Override
    Node otherNode() {
        return nodes.getLast();
    }
}
