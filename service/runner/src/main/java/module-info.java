import io.queztl.machine.cpu.AcceleratorProvider;
import org.jspecify.annotations.NullMarked;

/** The process of one VM. */
@NullMarked
module io.queztl.runner {
    requires io.queztl.linux;
    requires io.queztl.images;
    requires io.queztl.machine;
    requires io.queztl.emulator;
    requires io.queztl.gpu;
    requires io.queztl.devices;
    requires io.queztl.vmm;
    requires io.queztl.dsm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;

    // Accelerators that not every host has.
    uses AcceleratorProvider;

    exports io.queztl.runner;
    exports io.queztl.runner.confine;
    exports io.queztl.runner.cpu;
    exports io.queztl.runner.pool;

    // Records that are sent as JSON.
    exports io.queztl.runner.migration to
            io.queztl.base;
    exports io.queztl.runner.nodes to
            io.queztl.base;

    // States that are saved with a machine.
    opens io.queztl.runner.agent to
            io.queztl.vmm;
    opens io.queztl.runner.console to
            io.queztl.vmm;
}
