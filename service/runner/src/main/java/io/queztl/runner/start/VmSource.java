package io.queztl.runner.start;

import io.queztl.base.CommandException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * One way to obtain the VM of a run. The runner tries its sources in order, and runs every {@link
 * BuiltVm} in the same way.
 */
public interface VmSource {
    /**
     * Builds the requested VM and reserves its name. The vCPUs are not running when this returns.
     *
     * @return null if this source does not have the VM, so that the next one is tried
     * @throws CommandException if the VM cannot be built from any source
     */
    @Nullable BuiltVm open(StartContext context) throws IOException, InterruptedException;
}
