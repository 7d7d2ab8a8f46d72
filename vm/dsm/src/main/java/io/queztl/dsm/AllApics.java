package io.queztl.dsm;

import io.queztl.machine.cpu.Topology;
import io.queztl.machine.irq.ExternalInterrupts;
import io.queztl.machine.irq.LocalApicState;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.irq.LocalApicsState;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;

/** The local APICs of all nodes. The first node's own forward messages; this adds the state. */
final class AllApics implements LocalApics {
    private final LocalApics own;
    private final NodeCore core;
    private final Topology topology;

    AllApics(LocalApics own, NodeCore core, Topology topology) {
        this.own = own;
        this.core = core;
        this.topology = topology;
    }

    @Override
    public boolean deliver(long address, int data) {
        return own.deliver(address, data);
    }

    @Override
    public void external(ExternalInterrupts controller) {
        own.external(controller);
    }

    @Override
    public void externalChanged() {
        own.externalChanged();
    }

    @Override
    public void onEndOfInterrupt(IntConsumer listener) {
        own.onEndOfInterrupt(listener);
    }

    @Override
    public void nmi() {
        own.nmi();
    }

    /** Each node first receives the interrupts that are on their way to it. */
    @Override
    public LocalApicsState state() {
        core.drain();
        List<LocalApicState> all = new ArrayList<>(own.state().localApics());
        for (int node = 1; node < topology.nodes(); node++) {
            all.addAll(
                    Request.decode(
                                    LocalApicsState.class,
                                    core.require(node, Request.GET_APICS, 0, Request.NOTHING))
                            .localApics());
        }
        return new LocalApicsState(all);
    }

    @Override
    public void restore(LocalApicsState state) {
        own.restore(part(state, 0));
        for (int node = 1; node < topology.nodes(); node++) {
            core.require(node, Request.SET_APICS, 0, Request.encode(part(state, node)));
        }
    }

    private LocalApicsState part(LocalApicsState state, int node) {
        int count = topology.cpusPerNode();
        return new LocalApicsState(state.localApics().subList(node * count, (node + 1) * count));
    }
}
