package io.queztl.emulator.cpu;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.instrumentation.Instrumentation;
import io.queztl.emulator.interpret.CodeCache;
import io.queztl.emulator.machinecode.CodePageMap;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.cpu.Topology;
import io.queztl.machine.memory.GuestMemory;
import org.jspecify.annotations.Nullable;

/** What the vCPUs of one VM have in common. */
public final class Shared {
    /** Guest RAM. */
    public final GuestMemory memory;

    /** Devices in guest-physical space. */
    public final Bus mmio;

    /** Decoded blocks. */
    public final CodeCache codeCache;

    /** Stops the other vCPUs while one does what must be seen as atomic. */
    public final ExclusiveSection exclusive = new ExclusiveSection();

    /** True if memory accesses must keep x86-TSO explicitly: see {@link #keepsOrder}. */
    public final boolean smp;

    /** See {@link GuestMemory#hasUnseenWrites}. */
    public final boolean unseenWrites;

    /** How guest code is run. */
    public final ExecutionMode mode;

    /** All vCPUs of the VM, on any node. */
    public final Topology topology;

    /** What can be seen of all of it. */
    public final Instrumentation sight;

    /** Guest code as machine code of the host, or null. */
    public final @Nullable HostCode hostCode;

    /** Tells that machine code which pages have decoded code; null without it. */
    public final @Nullable CodePageMap codePages;

    /** Makes the shared part for {@code vcpus} vCPUs. */
    public Shared(GuestMemory memory, Bus mmio, int vcpus) {
        this(memory, mmio, vcpus, ExecutionMode.byDefault());
    }

    /** Makes the shared part for {@code vcpus} vCPUs that run in a given mode. */
    public Shared(GuestMemory memory, Bus mmio, int vcpus, ExecutionMode mode) {
        this(memory, mmio, new Topology(vcpus, 1), mode, new Instrumentation(), true);
    }

    /**
     * As the other constructors.
     *
     * @param sight what the VM was asked to show
     * @param exactFlags a fault finds all flags as they were, also those that the code behind it
     *     replaces unread
     */
    public Shared(
            GuestMemory memory,
            Bus mmio,
            Topology topology,
            ExecutionMode mode,
            Instrumentation sight,
            boolean exactFlags) {
        this(
                memory,
                mmio,
                topology,
                mode,
                sight,
                mode.usesHostCode() ? HostCode.ifPossible(exactFlags) : null);
        codeCache.watchMemory();
    }

    private Shared(
            GuestMemory memory,
            Bus mmio,
            Topology topology,
            ExecutionMode mode,
            Instrumentation sight,
            @Nullable HostCode hostCode) {
        this.sight = sight;
        this.mode = mode;
        this.memory = memory;
        this.mmio = mmio;
        this.unseenWrites = memory.hasUnseenWrites();
        this.topology = topology;
        this.smp = keepsOrder(topology.cpus(), System.getProperty("os.arch", ""));
        this.hostCode = hostCode;
        this.codePages = hostCode == null ? null : new CodePageMap(memory);
        this.codeCache = new CodeCache(this);
    }

    /**
     * Whether accesses need fences and atomic instructions: with several vCPUs, and on any host
     * that is not x86. There, even one vCPU shares memory with the threads of its devices, and a
     * guest's drivers order their VirtIO rings by x86-TSO alone.
     */
    static boolean keepsOrder(int vcpus, String hostArchitecture) {
        return vcpus > 1 || !hostArchitecture.equals("amd64");
    }

    /**
     * For a vCPU that runs single instructions beside those of another accelerator: it keeps no
     * code, so memory, which tells one accelerator of changes, stays with the other.
     */
    public static Shared forSingleInstructions(GuestMemory memory, Bus mmio, int vcpus) {
        return new Shared(
                memory,
                mmio,
                new Topology(vcpus, 1),
                ExecutionMode.INTERPRETER,
                new Instrumentation(),
                null);
    }
}
