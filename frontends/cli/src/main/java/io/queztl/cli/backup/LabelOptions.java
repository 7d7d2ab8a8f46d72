package io.queztl.cli.backup;

import io.queztl.api.backup.VmSelection;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that choose VMs by something other than their names. */
final class LabelOptions {
    @Option(
            names = "--label",
            paramLabel = "KEY[=VALUE]",
            description = "the VMs that have this label, and all others that are given")
    private List<String> labels = new ArrayList<>();

    @Option(
            names = "--project",
            paramLabel = "NAME",
            description = "the containers of a Compose project")
    private @Nullable String project;

    @Option(names = "--all", description = "all VMs, and in a cluster its configuration")
    boolean all;

    List<String> labels() {
        List<String> given = new ArrayList<>(labels);
        if (project != null) {
            given.add(VmSelection.PROJECT + "=" + project);
        }
        return given;
    }

    boolean isEmpty() {
        return !all && labels().isEmpty();
    }

    VmSelection with(List<String> vms, boolean cluster) {
        return new VmSelection(vms, labels(), all, cluster);
    }
}
