import io.queztl.api.DaemonService;
import io.queztl.machine.cpu.AcceleratorProvider;
import org.jspecify.annotations.NullMarked;

/** The command line, and later the API, of Queztl. */
@NullMarked
module io.queztl.server {
    requires transitive org.jspecify; // RecordJson looks at it, too
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.machine;
    requires io.queztl.emulator;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires info.picocli;
    requires org.apache.commons.compress;
    requires org.tukaani.xz;
    requires aircompressor.v3;
    requires tools.jackson.core;
    requires java.management;
    requires java.net.http;
    requires jdk.unsupported;

    // Accelerators that not every host has.
    uses AcceleratorProvider;

    // The daemon is only there when it is asked for.
    uses DaemonService;

    exports io.queztl.api;
    exports io.queztl.api.control;
    exports io.queztl.api.resource;
    exports io.queztl.api.spec;
    exports io.queztl.base;
    exports io.queztl.base.files;
    exports io.queztl.base.json;
    exports io.queztl.base.process;
    exports io.queztl.base.tar;
    exports io.queztl.cli;
    exports io.queztl.cli.common;
    exports io.queztl.cli.help;
    exports io.queztl.cli.image;
    exports io.queztl.cli.resource;
    exports io.queztl.cli.run;
    exports io.queztl.cli.snapshot;
    exports io.queztl.cli.vm;
    exports io.queztl.guests.debian;
    exports io.queztl.guests.kernel;
    exports io.queztl.guests.oci;
    exports io.queztl.guests.registry;
    exports io.queztl.guests.stock;
    exports io.queztl.node;
    exports io.queztl.runner;
    exports io.queztl.runner.agent;
    exports io.queztl.runner.boot;
    exports io.queztl.runner.console;
    exports io.queztl.runner.control;
    exports io.queztl.runner.cpu;
    exports io.queztl.runner.pool;
    exports io.queztl.runner.start;
    exports io.queztl.store.network;
    exports io.queztl.store.pool;
    exports io.queztl.store.snapshot;
    exports io.queztl.store.vm;
    exports io.queztl.store.volume;

    opens io.queztl.cli to
            info.picocli;
    opens io.queztl.cli.common to
            info.picocli;
    opens io.queztl.cli.help to
            info.picocli;
    opens io.queztl.cli.image to
            info.picocli;
    opens io.queztl.cli.resource to
            info.picocli;
    opens io.queztl.cli.run to
            info.picocli;
    opens io.queztl.cli.snapshot to
            info.picocli;
    opens io.queztl.cli.vm to
            info.picocli;
    // States that are saved with a machine.
    opens io.queztl.runner.agent to
            io.queztl.vmm;
    opens io.queztl.runner.console to
            io.queztl.vmm;
    opens io.queztl.store.snapshot to
            io.queztl.vmm;
}
