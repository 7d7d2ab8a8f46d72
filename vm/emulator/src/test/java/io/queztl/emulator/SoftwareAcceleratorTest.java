package io.queztl.emulator;

import io.queztl.machine.cpu.Accelerator;
import io.queztl.testkit.cpu.AcceleratorContract;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/** The software CPU keeps the contract in each of its modes. */
@ParameterizedClass
@EnumSource
class SoftwareAcceleratorTest extends AcceleratorContract {
    private final ExecutionMode mode;

    SoftwareAcceleratorTest(ExecutionMode mode) {
        this.mode = mode;
    }

    @Override
    protected Accelerator accelerator() {
        return new SoftwareAccelerator(mode);
    }
}
