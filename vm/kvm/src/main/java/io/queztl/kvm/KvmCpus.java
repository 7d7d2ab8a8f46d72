package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.SpareCpu;
import io.queztl.machine.cpu.TimeStampCounter;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.memory.BarMapper;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** A VM of KVM's: its vCPUs, their local APICs, and what it knows of guest memory. */
final class KvmCpus implements VmCpus {
    /**
     * Where Intel's older CPUs keep page tables and a task state segment for real mode, four pages
     * in all: below the largest ROM, where a machine has nothing.
     */
    private static final long PAGE_TABLES = 0xfeff_c000L, TASK_STATE = 0xfeff_d000L;

    /** One bank, the fewest that KVM has, and IA32_MCG_CTL. */
    private static final long MACHINE_CHECKS = 0x101;

    private static final int DISABLE_COUNTERS = 1;
    private static final long LOOK_NANOS = 20_000;

    private final VmParameters parameters;
    private final Cpuid cpuid;
    private final Handles handles;
    private final MemorySlots slots;
    private final GuestTime time;
    private final Routes routes;
    private final KvmApics apics;
    private final Fallback fallback;
    private final Doorbells doorbells;
    private final List<KvmVcpu> vcpus = new ArrayList<>();

    /** Guest memory gets another shape, or its rings are read, and no vCPU may be inside. */
    private volatile boolean changesMemory;

    /**
     * Makes all of it.
     *
     * @param handles closed with it, or by the caller if this fails
     * @param spare runs instructions that KVM does not know; null if there is none
     * @param wantsRings whether written pages are to be noted in {@link DirtyRings}, if KVM can
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    KvmCpus(
            DeviceFile kvm,
            Cpuid cpuid,
            VmParameters parameters,
            Handles handles,
            @Nullable SpareCpu spare,
            boolean wantsRings) {
        fallback = new Fallback(spare, parameters);
        this.parameters = parameters;
        this.cpuid = cpuid;
        this.handles = handles;
        DeviceFile vm = handles.make(Request.CREATE_VM, kvm, 0);
        prepare(kvm, vm);
        int ringBytes = wantsRings ? Request.CHECK_EXTENSION.on(kvm, Capability.DIRTY_LOG_RING) : 0;
        DirtyRings rings =
                ringBytes == 0
                        ? null
                        : new DirtyRings(vm, ringBytes, parameters.memory().ramBytes());
        slots = new MemorySlots(vm, parameters.memory(), rings);
        doorbells = new Doorbells(vm, parameters.mmio());
        List<DeviceFile> files = new ArrayList<>();
        for (int n = 0; n < parameters.cpus(); n++) {
            files.add(handles.make(Request.CREATE_VCPU, vm, n));
        }
        time = new GuestTime(vm, files, parameters.timers().clock());
        routes = new Routes(vm);
        apics = new KvmApics(vm, routes, time, parameters.timers().clock());
        int bytes = Request.GET_VCPU_MMAP_SIZE.on(kvm, 0);
        int shared = Request.CHECK_EXTENSION.on(kvm, Capability.SYNC_REGS);
        for (int n = 0; n < files.size(); n++) {
            RunPage page = new RunPage(files.get(n), bytes, shared, handles.arena);
            if (rings != null) {
                rings.add(files.get(n), handles.arena);
            }
            vcpus.add(vcpu(n, files.get(n), page));
        }
        apics.attach(vcpus);
        parameters.memory().mappingWatcher(this::remapped);
        parameters.memory().plugWatcher(slots::plugUpTo);
    }

    private static void prepare(DeviceFile kvm, DeviceFile vm) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment address = local.allocate(JAVA_LONG);
            address.set(JAVA_LONG, 0, PAGE_TABLES);
            Request.SET_IDENTITY_MAP_ADDR.on(vm, address);
        }
        Request.SET_TSS_ADDR.on(vm, TASK_STATE);
        Capability.enable(vm, Capability.SPLIT_IRQCHIP, Routes.PINS);
        // No CPU model has any, and a guest that relied on them could go nowhere else.
        if ((Request.CHECK_EXTENSION.on(kvm, Capability.PMU_CAPABILITY) & DISABLE_COUNTERS) != 0) {
            Capability.enable(vm, Capability.PMU_CAPABILITY, DISABLE_COUNTERS);
        }
        // Else programs, unlike kernels, would get a fault for an instruction KVM does not know.
        if (Request.CHECK_EXTENSION.on(kvm, Capability.EXIT_ON_EMULATION_FAILURE) != 0) {
            Capability.enable(vm, Capability.EXIT_ON_EMULATION_FAILURE, 1);
        }
    }

    private KvmVcpu vcpu(int index, DeviceFile file, RunPage page) {
        KvmVcpu vcpu = new KvmVcpu(index, file, page, this);
        vcpu.cpuid(
                cpuid.withWideVectors(
                        parameters.cpuModel().cpuid(index, parameters.cpus(), time.hertz())));
        try (Arena local = Arena.ofConfined()) {
            MemorySegment banks = local.allocate(JAVA_LONG);
            banks.set(JAVA_LONG, 0, MACHINE_CHECKS);
            Request.X86_SETUP_MCE.on(file, banks);
        }
        ModelSpecific.powerOn(file, parameters.cpuModel().identity(), cpuid.microcode());
        time.counter(file, new TimeStampCounter(0, 0, time.hertz()));
        return vcpu;
    }

    VmParameters parameters() {
        return parameters;
    }

    Cpuid cpuid() {
        return cpuid;
    }

    /** What runs instructions that KVM does not know. */
    Fallback fallback() {
        return fallback;
    }

    Doorbells doorbells() {
        return doorbells;
    }

    GuestTime time() {
        return time;
    }

    @Override
    public List<KvmVcpu> vcpus() {
        return vcpus;
    }

    @Override
    public KvmApics apics() {
        return apics;
    }

    // ---- memory

    @Override
    public BarMapper barMapper() {
        return slots;
    }

    private void remapped(long guestPhysical, long bytes) {
        whileOutside(() -> slots.remapped(guestPhysical, bytes));
    }

    private synchronized void whileOutside(Runnable change) {
        changesMemory = true;
        try {
            for (KvmVcpu vcpu : vcpus) {
                while (vcpu.leaves()) {
                    LockSupport.parkNanos(LOOK_NANOS);
                }
            }
            change.run();
        } finally {
            changesMemory = false;
        }
    }

    /** Whether vCPUs must stay outside of the guest; see {@link #awaitMemory}. */
    boolean changesMemory() {
        return changesMemory;
    }

    /** Returns when they need not any more. */
    void awaitMemory() {
        while (changesMemory) {
            LockSupport.parkNanos(LOOK_NANOS);
        }
    }

    @Override
    public void watchWrites(boolean on) {
        // What is written in between shows twice: here, and in KVM's log.
        slots.log(on);
        fallback.watchWrites(on);
    }

    @Override
    public void gatherWrites() {
        if (slots.hasRings()) {
            // Intel's CPUs keep the latest pages to themselves until the guest is left.
            whileOutside(slots::gather);
        } else {
            slots.gather();
        }
        fallback.gatherWrites();
    }

    /** A vCPU cannot continue until its dirty ring is drained. */
    void ringIsFull() {
        slots.gather();
    }

    @Override
    public Map<String, Map<String, Number>> statistics() {
        Map<String, Number> exits = new LinkedHashMap<>();
        vcpus.forEach(vcpu -> vcpu.exits().addTo(exits));
        Map<String, Map<String, Number>> all = new LinkedHashMap<>();
        all.put("exits", exits);
        Map<String, Number> interrupts = new LinkedHashMap<>();
        interrupts.put("descriptors", routes.descriptors());
        interrupts.put("assigned", routes.connections());
        all.put("interrupts", interrupts);
        all.put("softwareCpu", Map.of("instructions", fallback.instructions()));
        return all;
    }

    @Override
    public void close() {
        time.end();
        routes.close();
        handles.close();
    }
}
