import io.queztl.api.DaemonService;
import org.jspecify.annotations.NullMarked;

/** The command line. */
@NullMarked
module io.queztl.cli {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.gpu;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires io.queztl.node;
    requires io.queztl.runner;
    requires info.picocli;
    requires org.apache.commons.compress;

    // Only the command "daemon" has a provider on its module path.
    uses DaemonService;

    opens io.queztl.cli to
            info.picocli;
    opens io.queztl.cli.access to
            info.picocli;
    opens io.queztl.cli.appliance to
            info.picocli;
    opens io.queztl.cli.backup to
            info.picocli;
    opens io.queztl.cli.cluster to
            info.picocli;
    opens io.queztl.cli.common to
            info.picocli;
    opens io.queztl.cli.completion to
            info.picocli;
    opens io.queztl.cli.group to
            info.picocli;
    opens io.queztl.cli.help to
            info.picocli;
    opens io.queztl.cli.image to
            info.picocli;
    opens io.queztl.cli.migration to
            info.picocli;
    opens io.queztl.cli.resource to
            info.picocli;
    opens io.queztl.cli.run to
            info.picocli;
    opens io.queztl.cli.snapshot to
            info.picocli;
    opens io.queztl.cli.space to
            info.picocli;
    opens io.queztl.cli.vm to
            info.picocli;
}
