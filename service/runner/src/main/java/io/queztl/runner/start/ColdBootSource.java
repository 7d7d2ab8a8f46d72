package io.queztl.runner.start;

import io.queztl.runner.boot.Preboot;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Path;

/** Builds a VM that boots from its kernel or firmware. This source has every VM. */
public final class ColdBootSource implements VmSource {
    @Override
    public BuiltVm open(StartContext context) throws IOException {
        VmFactory factory = context.factory();
        BootCache cache = factory.bootCache();
        VmConfig config = factory.bootConfig();
        Path kernel = config.kernel();
        if (kernel != null) {
            factory.accelerator().instruments().kernel(kernel);
        }
        context.prepared(config);
        context.reserveName();
        return Preboot.supports(context.home(), context.spec())
                ? factory.boot(config, cache)
                : factory.build(config, null);
    }
}
