package io.queztl.vmm.builder;

import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.irq.LocalApicState;
import io.queztl.vmm.vcpu.VcpuThread;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Describes what the vCPUs of a VM are doing, for a developer who looks into a lock-up. */
final class VcpuReport {
    private static final long PATIENCE_SECONDS = 30;
    private static final int FRAMES = 12;

    /** Bytes of code around RIP. */
    private static final int BEFORE = 16, BEHIND = 32;

    private static final int VECTORS = 256;

    private final VirtualMachine vm;
    private final Board board;
    private final List<String> lines = new CopyOnWriteArrayList<>();

    private VcpuReport(VirtualMachine vm, Board board) {
        this.vm = vm;
        this.board = board;
    }

    /** See {@link VirtualMachine#describeVcpus}. */
    static List<String> of(VirtualMachine vm, Board board) throws InterruptedException {
        return new VcpuReport(vm, board).collect();
    }

    private List<String> collect() throws InterruptedException {
        // First, because the pause takes the threads out of whatever they are in.
        vm.vcpus().forEach(this::addStack);
        FutureTask<Boolean> states = new FutureTask<>(this::addStates);
        Thread.ofPlatform().daemon().name("queztl-lockup-state").start(states);
        try {
            boolean _ = states.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            lines.add("the vCPUs have not stopped within %d s".formatted(PATIENCE_SECONDS));
        } catch (ExecutionException e) {
            lines.add("the state of the vCPUs cannot be read: " + e.getCause());
        } finally {
            states.cancel(true);
        }
        return List.copyOf(lines);
    }

    private void addStack(VcpuThread vcpu) {
        lines.add(
                Arrays.stream(vcpu.stack())
                        .limit(FRAMES)
                        .map(each ->
                                "%s(%s:%d)"
                                        .formatted(
                                                each.getMethodName(),
                                                each.getFileName(),
                                                each.getLineNumber()))
                        .collect(
                                Collectors.joining(
                                        " < ", "cpu%d thread: ".formatted(vcpu.index()), "")));
    }

    /** Reads on the vCPUs' threads, which end before the machine is closed. */
    private boolean addStates() throws InterruptedException, ExecutionException {
        try (VirtualMachine.Hold _ = vm.hold()) {
            List<VcpuThread> vcpus = vm.vcpus();
            List<LocalApicState> apics =
                    vcpus.getFirst().call(_ -> board.apics.state().localApics()).get();
            for (int n = 0; n < vcpus.size(); n++) {
                LocalApicState apic = apics.get(n);
                lines.addAll(vcpus.get(n).call(vcpu -> describe(vcpu, apic)).get());
            }
        }
        return true;
    }

    private List<String> describe(Vcpu vcpu, LocalApicState apic) {
        CpuState state = vcpu.state();
        int index = vcpu.index();
        String timer =
                apic.timerArmed()
                        ? "in %d ns".formatted(apic.timerDeadline() - board.clock.nanos())
                        : "off";
        // A program's registers and code may hold secrets, and the lines go into bug reports.
        boolean user = (state.segments().cs().selector() & 3) == 3;
        long linear = state.segments().cs().base() + state.rip();
        return List.of(
                user
                        ? "cpu%d in user mode at %x".formatted(index, state.rip())
                        : InstructionTrace.line(vcpu),
                "cpu%d code: %s".formatted(index, user ? "not shown" : code(vcpu, linear)),
                "cpu%d %s".formatted(index, state.events()),
                "cpu%d APIC: pending %s, in service %s, TPR %x, SVR %x, ICR %x, timer %s"
                        .formatted(
                                index,
                                vectors(apic.irr()),
                                vectors(apic.isr()),
                                apic.taskPriority(),
                                apic.spurious(),
                                apic.command(),
                                timer));
    }

    /** In the form of Linux's messages, which its scripts/decodecode reads. */
    private String code(Vcpu vcpu, long linear) {
        List<String> bytes = new ArrayList<>();
        for (int at = -BEFORE; at < BEHIND; at++) {
            long physical = vcpu.translate(linear + at);
            String text =
                    physical >= 0 && board.memory.isRam(physical, 1)
                            ? "%02x".formatted(board.memory.read8(physical) & 0xff)
                            : "??";
            bytes.add(at == 0 ? "<" + text + ">" : text);
        }
        return String.join(" ", bytes);
    }

    private static List<String> vectors(List<Integer> words) {
        return IntStream.range(0, VECTORS)
                .filter(vector -> (words.get(vector / Integer.SIZE) >>> vector & 1) != 0)
                .mapToObj(Integer::toHexString)
                .toList();
    }
}
