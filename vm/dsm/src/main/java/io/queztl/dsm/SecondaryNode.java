package io.queztl.dsm;

import io.queztl.dsm.transport.Wire;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.irq.LocalApicsState;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.time.TimerThread;
import io.queztl.machine.time.VmClock;
import io.queztl.vmm.vcpu.VcpuListener;
import io.queztl.vmm.vcpu.VcpuThread;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A node of a distributed VM other than the first: some vCPUs and a share of the memory, without
 * devices. It does what the first node asks. Its clock runs while any of its vCPUs does.
 */
public final class SecondaryNode implements VcpuListener {
    private final VmClock clock;
    private final NodeCore core;
    private final VmCpus cpus;
    private final List<VcpuThread> threads;
    private final BitSet running = new BitSet(); // guarded by this

    /**
     * Builds the node. It lasts as long as its process.
     *
     * @param wires by node
     */
    public SecondaryNode(NodePlan plan, int self, Map<Integer, Wire> wires, Accelerator software) {
        clock = new VmClock(plan.slowdown(self));
        clock.standAt(0);
        GuestMemory memory = new GuestMemory(plan.memoryBytes());
        core = new NodeCore(plan, self, wires, memory, clock, this::serve);
        memory.distribute(core.memory);
        cpus =
                software.create(
                        new VmParameters(
                                memory,
                                RemoteBus.of(core, false),
                                RemoteBus.of(core, true),
                                new TimerThread(clock),
                                plan.cpus(),
                                software.cpuModel(plan.cpuModel()),
                                plan.topology().nodes(),
                                core));
        threads = cpus.vcpus().stream().map(vcpu -> new VcpuThread(vcpu, this)).toList();
    }

    /** Serves the VM until it has ended. */
    public void run() throws InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        core.mesh.onEnd(_ -> ended.countDown());
        threads.forEach(VcpuThread::start);
        core.mesh.start();
        ended.await();
        threads.forEach(VcpuThread::finish);
        // The first node is to learn the reason before the others report this node as failed.
        TimeUnit.MILLISECONDS.sleep(300);
        core.mesh.close();
    }

    private byte[] serve(int from, long word, byte[] argument)
            throws IOException, InterruptedException {
        int number = Request.number(word);
        int slot = number - threads.getFirst().index();
        switch (Request.of(word)) {
            case PING -> {}
            case RUN -> resume(slot);
            case PAUSE -> pause(slot);
            case GET_CPU -> {
                return Request.encode(cpus.vcpus().get(slot).state());
            }
            case SET_CPU ->
                    cpus.vcpus().get(slot).restore(Request.decode(CpuState.class, argument));
            case GET_APICS -> {
                core.drain();
                return Request.encode(cpus.apics().state());
            }
            case SET_APICS -> cpus.apics().restore(Request.decode(LocalApicsState.class, argument));
            case SEND_MEMORY -> core.transfer.sendShare();
            case ACTIVITY -> {
                return Request.encode(core.memory.activity(TimeUnit.MILLISECONDS.toNanos(number)));
            }
            case DEVICE, CRASHED -> throw new IOException("that request is for the first node");
        }
        return Request.NOTHING;
    }

    private synchronized void resume(int slot) {
        VcpuThread thread = threads.get(slot);
        running.set(slot);
        clock.resume();
        thread.resume();
    }

    private void pause(int slot) {
        threads.get(slot).pause().join();
        synchronized (this) {
            running.clear(slot);
            if (running.isEmpty()) {
                clock.pause();
            }
        }
    }

    @Override
    public void tripleFault(int vcpu, String reason) {
        core.require(0, Request.CRASHED, vcpu, reason.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public void failed(int vcpu, String reason) {
        core.mesh.fail(
                "vCPU %d on node '%s' has failed: %s".formatted(vcpu, core.mesh.name(), reason));
    }

    @Override
    public void debugged(int vcpu, @Nullable Watchpoint touched) {
        failed(vcpu, "it has stopped for a debugger");
    }
}
