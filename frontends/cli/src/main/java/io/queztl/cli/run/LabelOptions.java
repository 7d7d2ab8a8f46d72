package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Option;

/** The option that labels a VM, or the members of a group. */
final class LabelOptions {
    @Option(
            names = "--label",
            paramLabel = "NAME[=VALUE]",
            description = "set a label of a persistent VM, for 'ps --filter'; repeatable")
    private List<String> labels = new ArrayList<>();

    /** For picocli. */
    LabelOptions() {}

    /** Returns a VM that also has the labels of the options. */
    VmDefinition addLabels(VmDefinition vm) {
        Map<String, String> all = new HashMap<>(vm.labels());
        for (String label : labels) {
            String[] parts = label.split("=", 2);
            if (parts[0].isEmpty()) {
                throw CommandException.usage(
                        "--label takes NAME=VALUE or NAME, not '%s'.".formatted(label));
            }
            all.put(parts[0], parts.length == 1 ? "" : parts[1]);
        }
        return vm.withLabels(all);
    }
}
