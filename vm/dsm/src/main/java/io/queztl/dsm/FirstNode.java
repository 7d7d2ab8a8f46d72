package io.queztl.dsm;

import io.queztl.dsm.transport.Wire;
import io.queztl.linux.HostFile;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.Topology;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.node.Distribution;
import io.queztl.machine.node.NodeActivity;
import io.queztl.machine.time.VmClock;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** The vCPUs of all nodes, as the machine on the first node sees them. It has the devices. */
final class FirstNode implements VmCpus, Distribution {
    private final VmParameters machine;
    private final NodeCore core;
    private final VmCpus own;
    private final List<Vcpu> vcpus = new ArrayList<>();
    private final LocalApics apics;

    FirstNode(
            NodePlan plan,
            Map<Integer, Wire> wires,
            Accelerator accelerator,
            VmParameters machine) {
        this.machine = machine;
        Topology topology = machine.topology();
        core =
                new NodeCore(
                        plan,
                        0,
                        wires,
                        machine.memory(),
                        (VmClock) machine.timers().clock(),
                        this::serve);
        try {
            own = accelerator.create(machine.with(core));
        } catch (RuntimeException e) {
            core.mesh.close();
            throw e;
        }
        vcpus.addAll(own.vcpus());
        for (int index = vcpus.size(); index < topology.cpus(); index++) {
            vcpus.add(new RemoteVcpu(core, topology.nodeOf(index), index));
        }
        apics = new AllApics(own.apics(), core, topology);
        core.mesh.start();
    }

    private byte[] serve(int from, long word, byte[] argument) throws IOException {
        int number = Request.number(word);
        Request request = Request.of(word);
        if (request == Request.DEVICE) {
            return RemoteBus.serve(machine, number, argument);
        }
        if (request == Request.CRASHED && vcpus.get(number) instanceof RemoteVcpu vcpu) {
            vcpu.crashed(new String(argument, StandardCharsets.UTF_8));
        } else if (request != Request.PING) {
            throw new IOException("unexpected request " + request);
        }
        return Request.NOTHING;
    }

    @Override
    public void start(Consumer<String> lost) throws IOException {
        core.mesh.onEnd(lost);
        core.transfer.scatter();
        for (int node = 1; node < machine.nodes(); node++) {
            core.call(node, Request.PING, 0, Request.NOTHING);
        }
        machine.memory().distribute(core.memory);
    }

    @Override
    public void copyMemory(HostFile file) throws IOException {
        core.transfer.beginCopy(file);
        try {
            core.transfer.sendShare();
            for (int node = 1; node < machine.nodes(); node++) {
                core.call(node, Request.SEND_MEMORY, 0, Request.NOTHING);
            }
        } catch (IllegalStateException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            core.transfer.endCopy();
        }
    }

    @Override
    public List<NodeActivity> activity(long nanos) throws IOException {
        List<NodeActivity> all = new ArrayList<>(List.of(core.memory.activity(nanos)));
        int millis = (int) TimeUnit.NANOSECONDS.toMillis(nanos);
        for (int node = 1; node < machine.nodes(); node++) {
            all.add(
                    Request.decode(
                            NodeActivity.class,
                            core.call(node, Request.ACTIVITY, millis, Request.NOTHING)));
        }
        return all;
    }

    @Override
    public Distribution distribution() {
        return this;
    }

    @Override
    public List<Vcpu> vcpus() {
        return vcpus;
    }

    @Override
    public LocalApics apics() {
        return apics;
    }

    @Override
    public void watchWrites(boolean on) {
        throw noMigration();
    }

    @Override
    public void gatherWrites() {
        throw noMigration();
    }

    private static UnsupportedOperationException noMigration() {
        return new UnsupportedOperationException("a distributed VM cannot migrate");
    }

    @Override
    public boolean readableWhileRunning() {
        return own.readableWhileRunning();
    }

    /** Those of the first node. */
    @Override
    public Map<String, Map<String, Number>> statistics() {
        return own.statistics();
    }

    @Override
    public void close() {
        core.mesh.close();
        own.close();
    }
}
