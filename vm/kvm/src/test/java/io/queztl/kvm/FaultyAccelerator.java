package io.queztl.kvm;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.ControlRegisters;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.TimeStampCounter;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VcpuExit;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.cpu.XsaveLayout;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.time.Timers;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The software CPU with one fault that a host's KVM might have. */
record FaultyAccelerator(Fault fault) implements Accelerator {
    /** A fault, and the step of the self-test that is to find it. */
    enum Fault {
        /** As a KVM that interprets kernels: SYSCALL keeps the program's selector. */
        UNPRIVILEGED_SYSTEM_CALL(SelfTest.Step.SYSTEM_CALL),
        /** KVM writes to the hypercall, as it does for the other vendor's. */
        REWRITTEN_HYPERCALL(SelfTest.Step.HYPERCALL),
        FAILED_ENTRY(SelfTest.Step.SYSTEM_CALL),
        REFUSED_STATE(SelfTest.Step.SYSTEM_CALL),
        NARROW_ADDRESSES(SelfTest.Step.HIGHEST_ADDRESS),
        LOST_KICK(SelfTest.Step.KICK),
        DEAD_SECOND_CPU(SelfTest.Step.SECOND_CPU),
        DEAD_TIMER(SelfTest.Step.TSC_DEADLINE),
        LOST_MSI(SelfTest.Step.MSI),
        LOST_VECTORS(SelfTest.Step.RESTORE),
        /** As on QEMU's emulated SVM, which does not intercept the instruction. */
        MISSED_XSETBV(SelfTest.Step.XSETBV),
        LOST_EFER(SelfTest.Step.RESTORE),
        REWOUND_TSC(SelfTest.Step.RESTORE);

        final SelfTest.Step step;

        Fault(SelfTest.Step step) {
            this.step = step;
        }
    }

    @Override
    public String name() {
        return "faulty";
    }

    @Override
    public List<CpuModel> cpuModels() {
        CpuModel max = new SoftwareAccelerator().cpuModels().getLast();
        return List.of(
                fault == Fault.NARROW_ADDRESSES
                        ? max.with(max.identity().withPhysicalBits(CpuModel.PHYSICAL_BITS + 1))
                        : max);
    }

    @Override
    public VmCpus create(VmParameters p) {
        Accelerator real = new SoftwareAccelerator(ExecutionMode.INTERPRETER);
        VmCpus cpus =
                real.create(
                        new VmParameters(
                                p.memory(),
                                p.mmio(),
                                p.ports(),
                                timers(p.timers()),
                                p.cpus(),
                                real.cpuModels().getLast()));
        List<Vcpu> vcpus = cpus.vcpus().stream().map(vcpu -> faulty(vcpu, p.memory())).toList();
        LocalApics apics =
                fault == Fault.LOST_MSI
                        ? replacing(LocalApics.class, cpus.apics(), "deliver", _ -> true)
                        : cpus.apics();
        return replacing(
                VmCpus.class,
                replacing(VmCpus.class, cpus, "vcpus", _ -> vcpus),
                "apics",
                _ -> apics);
    }

    private Timers timers(Timers real) {
        return fault == Fault.DEAD_TIMER
                ? replacing(Timers.class, real, "timer", _ -> real.timer(() -> {}))
                : real;
    }

    private Vcpu faulty(Vcpu real, GuestMemory memory) {
        Thread tester = Thread.currentThread();
        return switch (fault) {
            case LOST_KICK ->
                    replacing(
                            Vcpu.class,
                            real,
                            "kick",
                            _ -> {
                                if (Thread.currentThread() != tester) {
                                    real.kick();
                                }
                                return null;
                            });
            case FAILED_ENTRY ->
                    replacing(Vcpu.class, real, "run", _ -> new VcpuExit.Failure("reason 0x7"));
            case MISSED_XSETBV ->
                    replacing(Vcpu.class, real, "state", _ -> damaged(real.state(), memory));
            case DEAD_SECOND_CPU ->
                    real.index() == 0
                            ? real
                            : replacing(Vcpu.class, real, "run", _ -> new VcpuExit.Halted());
            default ->
                    replacing(
                            Vcpu.class,
                            real,
                            "restore",
                            arguments -> {
                                real.restore(damaged((CpuState) arguments[0], memory));
                                return null;
                            });
        };
    }

    private CpuState damaged(CpuState s, GuestMemory memory) {
        TreeMap<Integer, Long> msrs = new TreeMap<>(s.msrs());
        ControlRegisters c = s.control();
        TimeStampCounter tsc = s.tsc();
        Bytes xsave = s.xsave();
        switch (fault) {
            case UNPRIVILEGED_SYSTEM_CALL -> msrs.merge(0xc000_0081, 0x20L << 32, Long::sum);
            case REWRITTEN_HYPERCALL -> {
                if (s.rip() >= ProbeGuest.READ_ONLY) {
                    // mov byte [rip], 0x0f
                    memory.write(
                            ProbeGuest.CODE,
                            HexFormat.of().parseHex("c605000000000f" + "31c0" + ProbeGuest.REPORT));
                }
            }
            case REFUSED_STATE -> throw new IllegalArgumentException("reason 0x7");
            case LOST_VECTORS -> {
                byte[] image = new byte[xsave.buffer().limit()];
                xsave.buffer().get(0, image, 0, XsaveLayout.EXTENDED);
                xsave = Bytes.of(image);
            }
            case MISSED_XSETBV ->
                    c =
                            new ControlRegisters(
                                    c.cr0(), c.cr2(), c.cr3(), c.cr4(), c.cr8(), c.efer(), 1);
            case LOST_EFER ->
                    c =
                            new ControlRegisters(
                                    c.cr0(),
                                    c.cr2(),
                                    c.cr3(),
                                    c.cr4(),
                                    c.cr8(),
                                    c.efer() & ~(1 << 21),
                                    c.xcr0());
            case REWOUND_TSC ->
                    tsc =
                            new TimeStampCounter(
                                    -60 * tsc.hertz() + tsc.value(), tsc.clock(), tsc.hertz());
            default -> {}
        }
        return new CpuState(
                s.cpuid(),
                s.general(),
                s.rip(),
                s.rflags(),
                s.segments(),
                c,
                s.debug(),
                tsc,
                msrs,
                xsave,
                s.events());
    }

    /** Returns an object that forwards all methods but one. */
    private static <T> T replacing(
            Class<T> type, T real, String name, Function<Object[], @Nullable Object> replacement) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, arguments) -> {
                            try {
                                return method.getName().equals(name)
                                        ? replacement.apply(arguments)
                                        : method.invoke(real, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        }));
    }
}
