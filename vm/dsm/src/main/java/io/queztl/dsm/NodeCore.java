package io.queztl.dsm;

import io.queztl.dsm.memory.MemoryTransfer;
import io.queztl.dsm.memory.SharedMemory;
import io.queztl.dsm.transport.Calls;
import io.queztl.dsm.transport.FrameType;
import io.queztl.dsm.transport.Mesh;
import io.queztl.dsm.transport.Wire;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.node.OtherNodes;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;
import io.queztl.machine.time.VmClock;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/** What every node of a distributed VM has: its connections, and its part of the memory. */
final class NodeCore implements OtherNodes {
    final Mesh mesh;
    final Calls calls;
    final SharedMemory memory;
    final MemoryTransfer transfer;

    NodeCore(
            NodePlan plan,
            int self,
            Map<Integer, Wire> wires,
            GuestMemory ram,
            VmClock clock,
            Calls.Service service) {
        mesh = new Mesh(self, plan.names(), wires, clock);
        mesh.jitter(TimeUnit.MICROSECONDS.toNanos(plan.jitterMicros()));
        calls = new Calls(mesh, service);
        memory = new SharedMemory(ram, mesh);
        transfer = new MemoryTransfer(ram, memory, mesh);
    }

    byte[] call(int node, Request request, int number, byte[] argument) throws IOException {
        return calls.call(node, request.word(number), argument);
    }

    /** As {@link #call}, for interfaces that report a lost node by {@link VmException}. */
    byte[] require(int node, Request request, int number, byte[] argument) {
        try {
            return call(node, request, number, argument);
        } catch (IOException e) {
            throw new VmException(VmException.Code.HOST, e.getMessage() + ".", e);
        }
    }

    /** Returns when this node has handled all that the others have sent it so far. */
    void drain() {
        for (int node = 0; node < mesh.nodes(); node++) {
            if (node != mesh.self()) {
                require(node, Request.PING, 0, Request.NOTHING);
            }
        }
    }

    @Override
    public int self() {
        return mesh.self();
    }

    @Override
    public PageAccess attach(TlbOwner vcpu) {
        return memory.attach(vcpu);
    }

    @Override
    public void interrupt(int node, long message) {
        mesh.send(node, FrameType.INTERRUPT, 0, message, MemorySegment.NULL);
    }

    @Override
    public void onInterrupt(LongConsumer receiver) {
        mesh.on(FrameType.INTERRUPT, (_, frame) -> receiver.accept(frame.word()));
    }
}
