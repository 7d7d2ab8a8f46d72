package io.queztl.node;

import io.queztl.api.VmUpdate;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.vmm.builder.HostMemory;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import java.util.Objects;

/** Gives a description another size, unless its next start would refuse that. */
final class Resizing {
    /** With less, the stock kernel and its initramfs cannot be loaded. */
    private static final long LEAST_FOR_STOCK_KERNEL = 72L << 20;

    private Resizing() {}

    /** Returns the resized description. A maximum that the update does not set grows as needed. */
    static VmSpec apply(VmSpec spec, VmUpdate change) {
        long cpus = Objects.requireNonNullElse(change.cpus(), (long) spec.cpus());
        long memory = Objects.requireNonNullElse(change.memoryBytes(), spec.memoryBytes());
        // A VM that comes from a snapshot has its slots; the next boot has new ones.
        VmSpec.Maximum old = spec.maximum().hasSlots() ? VmSpec.Maximum.NONE : spec.maximum();
        long maxCpus =
                Objects.requireNonNullElse(
                        change.maxCpus(), old.cpus() == 0 ? 0 : Math.max(old.cpus(), cpus));
        long maxMemory =
                Objects.requireNonNullElse(
                        change.maxMemoryBytes(),
                        old.memoryBytes() == 0 ? 0 : Math.max(old.memoryBytes(), memory));
        VmConfig.checkSize(cpus, memory);
        VmConfig.checkSize(maxCpus == 0 ? cpus : maxCpus, maxMemory == 0 ? memory : maxMemory);
        VmSpec resized =
                spec.toBuilder()
                        .cpus((int) cpus)
                        .memoryBytes(memory)
                        .maximum(new VmSpec.Maximum((int) maxCpus, maxMemory, old.elastic()))
                        .build()
                        .resized(
                                change.cpus() == null ? null : (Integer) (int) cpus,
                                change.memoryBytes());
        if (change.memoryBytes() != null) {
            requireBootable(spec, memory);
        }
        if ((change.memoryBytes() != null || change.maxMemoryBytes() != null)
                && spec.members() == 1) {
            long needed = old.elastic() == null ? resized.mostMemory() : memory;
            HostMemory.require(needed, needed);
        }
        return resized;
    }

    /** Refuses too little memory for a guest whose kernel is known. */
    static void requireBootable(VmSpec spec, long memory) {
        Guest.Linux linux =
                switch (spec.guest()) {
                    case Guest.Stock stock -> stock.linux();
                    case Guest.Image image -> image.linux();
                    case Guest.Debian debian -> debian.linux();
                    case Guest.Distro distro -> distro.linux();
                    default -> null;
                };
        if (linux != null && linux.kernel() == null && memory < LEAST_FOR_STOCK_KERNEL) {
            throw CommandException.usage(
                    "%s of memory is too little for this guest; give it at least %s with --memory."
                            .formatted(
                                    MemorySize.format(memory),
                                    MemorySize.format(LEAST_FOR_STOCK_KERNEL)));
        }
    }
}
