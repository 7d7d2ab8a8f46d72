package io.queztl.devices.power;

import io.queztl.devices.power.AcpiHotplugState.Module;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamRegion;
import io.queztl.machine.state.Snapshottable;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * The slots for vCPUs and memory modules that the host fills while the guest runs ({@code
 * docs/inside/hot-plug.md}). The guest's ACPI methods read {@link #SLOT_BYTES} registers for each:
 * first those of {@link #MODULES} memory slots, then those of the vCPUs.
 *
 * <pre>
 * 0  the value of _STA; a write ejects the vCPU that the host has asked for
 * 1  the value to notify the device of, or 0; a read clears it
 * 8  the module's address    16  its last address    24  its size
 * </pre>
 *
 * <p>Any thread may call. The {@link Machine} is called with this object's lock held.
 */
public final class AcpiHotplug implements BusDevice, Snapshottable<AcpiHotplugState> {
    /** Number of memory slots. */
    public static final int MODULES = 32;

    /** Bytes of registers for each slot. */
    public static final int SLOT_BYTES = 32;

    private static final int STATUS = 0, NOTIFICATION = 1, FIRST = 8, LAST = 16, SIZE = 24;
    private static final int PRESENT = 0x0f;
    private static final int DEVICE_CHECK = 1, EJECT_REQUEST = 3;

    /** Linux plugs aligned blocks. They can be large if it has booted with RAM up to 64 GiB. */
    private static final long BLOCK = 128L << 20, LARGE_BLOCK = 2L << 30, LARGE_RAM = 64L << 30;

    /** The rest of the machine. */
    public interface Machine {
        /** Raises the event whose method reads the notifications. */
        void signal();

        /** Puts a vCPU that does not run into its state after INIT. */
        void initialize(int cpu);

        /** Lets only the first vCPUs run. */
        void run(int cpus);

        /**
         * At a reset: returns how much memory the guest boots with.
         *
         * @param first what it had at the power-on
         */
        long bootBytes(long plugged, long first);

        /** After a reset, with the memory of the power-on: describes another size to the guest. */
        void describe(int cpus);
    }

    private final GuestMemory memory;
    private final int maxCpus;
    private final Machine machine;

    // guarded by this
    private int cpus;
    private boolean ejecting;
    private List<Module> modules = List.of();
    private final SortedSet<Integer> changed = new TreeSet<>();

    /** Creates the slots of a guest that boots with {@link GuestMemory#bootBytes}. */
    public AcpiHotplug(GuestMemory memory, int cpus, int maxCpus, Machine machine) {
        this.memory = memory;
        this.cpus = cpus;
        this.maxCpus = maxCpus;
        this.machine = machine;
    }

    /** Returns the size of the registers. */
    public static int window(int maxCpus) {
        return (MODULES + maxCpus) * SLOT_BYTES;
    }

    // ---- the host's side

    /** How many vCPUs are plugged. */
    public synchronized int cpus() {
        return cpus;
    }

    /** Plugs vCPUs until there are that many. */
    public synchronized void plugCpus(int count) {
        ejecting = false;
        while (cpus < Math.min(count, maxCpus)) {
            machine.initialize(cpus);
            changed.add(MODULES + cpus++);
        }
        machine.run(cpus);
        machine.signal();
    }

    /** Asks the guest to give up the last vCPU. Returns false if it has not done so in time. */
    public synchronized boolean ejectCpu(long millis) throws InterruptedException {
        int before = cpus;
        ejecting = cpus > 1;
        changed.add(MODULES + cpus - 1);
        machine.signal();
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        while (ejecting && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return cpus < before;
    }

    /** The RAM that the guest has booted with, and that of all modules. */
    public synchronized long memoryBytes() {
        return memory.bootBytes() + modules.stream().mapToLong(Module::bytes).sum();
    }

    /** The most that {@link #plugMemory} can reach. */
    public synchronized long maxMemoryBytes() {
        return memoryBytes() + room().stream().mapToLong(Module::bytes).sum();
    }

    /** Plugs whole blocks of memory until the guest has that much, or the maximum. */
    public synchronized void plugMemory(long bytes) {
        List<Module> all = new ArrayList<>(modules);
        long missing = roundUp(bytes - memoryBytes());
        for (Module free : room()) {
            if (missing > 0) {
                changed.add(all.size());
                all.add(new Module(free.address(), Math.min(free.bytes(), missing)));
                missing -= free.bytes();
            }
        }
        modules = List.copyOf(all);
        memory.plugUpTo(end());
        machine.signal();
    }

    /** Returns the largest modules that can follow, one for each region of RAM. */
    private List<Module> room() {
        long next = roundUp(end());
        List<Module> free = new ArrayList<>();
        for (RamRegion region : memory.regions()) {
            long start = Math.max(next, region.guestPhysical());
            long end = (region.guestPhysical() + region.bytes()) & -block();
            if (start < end && modules.size() + free.size() < MODULES) {
                free.add(new Module(start, end - start));
            }
        }
        return free;
    }

    /** The address at which the plugged memory ends. */
    private long end() {
        return modules.isEmpty()
                ? memory.bootEnd()
                : modules.getLast().address() + modules.getLast().bytes();
    }

    private long block() {
        return memory.bootEnd() < LARGE_RAM ? BLOCK : LARGE_BLOCK;
    }

    private long roundUp(long bytes) {
        return (bytes + block() - 1) & -block();
    }

    // ---- the guest's side

    @Override
    public synchronized long read(long offset, int size) {
        int slot = (int) (offset / SLOT_BYTES);
        int register = (int) (offset % SLOT_BYTES);
        boolean present = slot < MODULES ? slot < modules.size() : slot - MODULES < cpus;
        if (register == STATUS) {
            return present ? PRESENT : 0;
        }
        if (register == NOTIFICATION) {
            boolean leaves = ejecting && slot == MODULES + cpus - 1;
            return !changed.remove(slot) ? 0 : leaves ? EJECT_REQUEST : DEVICE_CHECK;
        }
        if (!present || slot >= MODULES) {
            return 0;
        }
        Module module = modules.get(slot);
        long value =
                switch (register & -Long.BYTES) {
                    case FIRST -> module.address();
                    case LAST -> module.address() + module.bytes() - 1;
                    case SIZE -> module.bytes();
                    default -> 0;
                };
        return value >>> (register % Long.BYTES * 8);
    }

    @Override
    public synchronized void write(long offset, int size, long value) {
        if (ejecting && offset == (long) (MODULES + cpus - 1) * SLOT_BYTES + STATUS) {
            ejecting = false;
            machine.run(--cpus);
            notifyAll();
        }
    }

    // ---- saved, restored and reset

    @Override
    public synchronized AcpiHotplugState state() {
        return new AcpiHotplugState(
                cpus, ejecting, memory.bootBytes(), modules, List.copyOf(changed));
    }

    @Override
    public synchronized void restore(AcpiHotplugState state) {
        if (state.cpus() < (state.ejecting() ? 2 : 1) || state.cpus() > maxCpus) {
            throw new IllegalArgumentException(state.cpus() + " vCPUs are plugged");
        }
        long bytes = state.bootBytes();
        for (Module module : state.modules()) {
            if (module.bytes() <= 0 || !memory.isRam(module.address(), module.bytes())) {
                throw new IllegalArgumentException("a memory module is outside of RAM");
            }
            bytes += module.bytes();
        }
        if (state.bootBytes() <= 0
                || state.bootBytes() > memory.ramBytes()
                || state.modules().size() > MODULES
                || bytes > memory.ramBytes()) {
            throw new IllegalArgumentException("more memory is plugged than the machine has");
        }
        cpus = state.cpus();
        ejecting = state.ejecting();
        memory.bootBytes(state.bootBytes());
        modules = List.copyOf(state.modules());
        memory.plugUpTo(end());
        changed.clear();
        changed.addAll(state.changed());
        machine.run(cpus);
    }

    /** The guest boots with its present size, and so has nothing to bring online. */
    @Override
    public synchronized void reset(AcpiHotplugState powerOn) {
        long bytes = machine.bootBytes(memoryBytes(), powerOn.bootBytes());
        restore(new AcpiHotplugState(cpus, false, bytes, List.of(), List.of()));
        machine.describe(cpus);
        notifyAll();
    }
}
