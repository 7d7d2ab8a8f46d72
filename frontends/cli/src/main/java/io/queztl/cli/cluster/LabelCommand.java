package io.queztl.cli.cluster;

import io.queztl.api.spec.NodeLabels;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster label}. */
@Command(
        name = "label",
        description = {
            "Sets, removes or lists the labels of a node.",
            "'queztl run -d --node-label' keeps a VM to the nodes with a label."
        },
        mixinStandardHelpOptions = true)
final class LabelCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            index = "0",
            paramLabel = "NODE",
            description = "'queztl cluster status' lists the nodes")
    private String node = "";

    @Parameters(index = "1..*", paramLabel = "KEY[=VALUE]", description = "labels to set")
    private List<String> set = new ArrayList<>();

    @Option(names = "--rm", paramLabel = "KEY", description = "remove this label")
    private List<String> remove = new ArrayList<>();

    LabelCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        Map<String, String> parsed = NodeLabels.parse(set);
        Map<String, String> labels = ClusterCommands.ofMember(home).label(node, parsed, remove);
        if (set.isEmpty() && remove.isEmpty()) {
            new TreeMap<>(labels)
                    .forEach((key, value) -> io.lines().println(NodeLabels.text(key, value)));
        }
        return ExitStatus.OK;
    }
}
