package io.queztl.e2e.cluster;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.base.files.Home;
import io.queztl.e2e.cli.NodeContract;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;

/**
 * {@link NodeContract} for a member whose VMs are all on another one. The contract's kernels are
 * files, which tie a VM to the node where it is requested; so the second node creates the VMs, and
 * the first makes every other call.
 */
@LongTest
class ClusterNodeContractTest extends NodeContract {
    private static TestCluster cluster;

    private final Instant begun = Instant.now();
    private Node node;
    private Node stranger;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = TestCluster.start(2);
    }

    @AfterAll
    static void removeCluster() {
        cluster.close();
    }

    @BeforeEach
    void createNodes() throws IOException {
        Node first = Nodes.of(cluster.home(1));
        Node second = Nodes.of(cluster.home(2));
        InvocationHandler handler =
                (_, method, arguments) -> {
                    Node target = first;
                    if (arguments[0] instanceof VmDefinition vm) {
                        target = second;
                        arguments[0] = vm.withNode("node2");
                    } else if (arguments[0] instanceof Instant) {
                        arguments[0] = begun; // the journals have the events of earlier tests
                    }
                    try {
                        return method.invoke(target, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                };
        node =
                (Node)
                        Proxy.newProxyInstance(
                                Node.class.getClassLoader(), new Class<?>[] {Node.class}, handler);

        String own = Files.createDirectory(folder.resolve("other")).toString();
        Map<String, String> environment = new HashMap<>(System.getenv());
        environment.put("XDG_RUNTIME_DIR", own);
        environment.put("XDG_DATA_HOME", own);
        stranger = new LocalNode(new Home(environment));
    }

    @AfterEach
    void removeVms() throws Exception {
        OwnFolders.endProcesses(folder.resolve("other"));
        for (VmInfo vm : node.list(true)) {
            node.remove(vm.key(), true);
        }
    }

    @Override
    public Node node() {
        return node;
    }

    @Override
    public Node otherNode() {
        return stranger;
    }
}
