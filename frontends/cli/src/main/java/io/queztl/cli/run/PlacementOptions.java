package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that choose the VM's node in a cluster. */
final class PlacementOptions {
    @Option(
            names = "--node",
            paramLabel = "NODE",
            description =
                    "with -d: run the VM on this node (default: the least busy one, or this"
                            + " one if the VM uses its files)")
    private @Nullable String node;

    @Option(
            names = "--local",
            description =
                    "run the VM on this node without recording it in the cluster; needs no quorum")
    private boolean local;

    @Mixin private RuleOptions rules = new RuleOptions();

    /** For picocli. */
    PlacementOptions() {}

    /** Returns a VM whose placement also has the rules of the options. */
    VmDefinition addRules(VmDefinition vm) {
        return rules.addRules(vm);
    }

    /**
     * Returns the value for {@link VmDefinition#node}.
     *
     * @param detached whether the command starts a VM in the background
     */
    @Nullable String node(boolean detached) {
        if (node != null && local) {
            throw CommandException.usage("--node and --local contradict each other; give one.");
        }
        if (node != null && !detached) {
            throw CommandException.usage(
                    "--node needs -d: a foreground VM runs where it is started, and a description names no node.");
        }
        return local ? VmDefinition.LOCAL : node;
    }
}
