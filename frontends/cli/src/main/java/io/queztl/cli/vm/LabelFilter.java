package io.queztl.cli.vm;

import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import picocli.CommandLine.Option;

/** The option that selects VMs by their labels. */
final class LabelFilter {
    private static final String PREFIX = "label=";

    @Option(
            names = {"-f", "--filter"},
            paramLabel = "label=NAME[=VALUE]",
            description = "list only the VMs with this label; repeatable")
    private List<String> filters = new ArrayList<>();

    /** For picocli. */
    LabelFilter() {}

    /**
     * Returns the test for the VMs that have all the labels.
     *
     * @throws CommandException if a filter is of another kind
     */
    Predicate<VmInfo> predicate() {
        Predicate<VmInfo> all = _ -> true;
        for (String filter : filters) {
            if (!filter.matches("(?s)" + PREFIX + "[^=].*")) {
                throw CommandException.usage(
                        "--filter takes label=NAME[=VALUE], not '%s'; 'queztl ps -q' prints names only, and --json all details."
                                .formatted(filter));
            }
            String[] label = filter.substring(PREFIX.length()).split("=", 2);
            all =
                    all.and(vm ->
                            vm.labels() != null
                                    && vm.labels().get(label[0]) instanceof String value
                                    && (label.length == 1 || label[1].equals(value)));
        }
        return all;
    }
}
