package io.queztl.vmm.builder;

import io.queztl.devices.legacy.OutputBuffer;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.devices.virtio.console.PortSocket;
import io.queztl.devices.virtio.console.QemuAgent;
import io.queztl.devices.virtio.console.VirtioConsole;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Makes the VirtIO terminal and the device that all named ports belong to. */
final class ConsoleDevices {
    /** The port that the guest's agent looks for. */
    private static final String AGENT = "io.queztl.agent";

    private static final String QEMU_AGENT = "qemu-agent";

    private final Board board;
    private final PciSlots slots;
    private final Map<String, Path> ports = new LinkedHashMap<>();

    ConsoleDevices(Board board, PciSlots slots) {
        this.board = board;
        this.slots = slots;
    }

    /** Adds the terminal, which prints to {@code out}. */
    void addTerminal(OutputStream out) {
        if (board.peripherals.console() != null) {
            throw new VmException(
                    VmException.Code.CONFIGURATION, "a VM can have only one VirtIO console.");
        }
        OutputBuffer output = board.closer.add(new OutputBuffer("hvc0", out));
        ConsolePort port = ConsolePort.console();
        output.onDrained(port::outputReady);
        port.open(output::offer);
        board.peripherals.outputs().add(output);
        board.peripherals.console(port);
        plug(new VirtioConsole("console", board.memory, List.of(port)));
    }

    /**
     * Adds the port of the guest's agent, and for a guest that firmware boots that of
     * qemu-guest-agent.
     *
     * @param saved what the machine is restored from, or null
     */
    void addAgent(@Nullable SavedMachine saved) {
        if (board.peripherals.agent() != null) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a VM can have only one agent; request it once.");
        }
        ConsolePort port = ConsolePort.named(AGENT);
        board.peripherals.agent(port);
        addAgentPorts(List.of(port), saved);
    }

    /** Adds the port of qemu-guest-agent alone, if the machine is to have it and has no agent. */
    void addQemuAgent(@Nullable SavedMachine saved) {
        if (board.peripherals.agent() == null && board.config.hasHotplug()) {
            addAgentPorts(List.of(), saved);
        }
    }

    private void addAgentPorts(List<ConsolePort> ours, @Nullable SavedMachine saved) {
        boolean wanted =
                board.config.firmware() != null
                        && board.config.devices(PortConfig.class).stream()
                                .noneMatch(own -> own.name().equals(QemuAgent.PORT));
        QemuAgent other = wanted && board.keeps(QEMU_AGENT, saved, true) ? new QemuAgent() : null;
        List<ConsolePort> all = new ArrayList<>(ours);
        if (other != null) {
            all.add(other.port());
        }
        if (!all.isEmpty()) {
            plug(new VirtioConsole("agent", board.memory, all));
        }
        if (other != null) {
            board.peripherals.qemuAgent(board.parts.add(QEMU_AGENT, other));
        }
    }

    private void plug(VirtioConsole device) {
        slots.add(device, VirtioConsole.PCI_CLASS);
    }

    /** Notes a port for {@link #addPorts}. */
    void note(PortConfig port) {
        boolean twice = ports.put(port.name(), port.socket()) != null;
        if (twice || ports.size() > VirtioConsole.MAX_PORT_COUNT) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "a VM can have at most %d ports, with unique names; remove one '%s'."
                            .formatted(VirtioConsole.MAX_PORT_COUNT, port.name()));
        }
    }

    /**
     * Adds the device with all ports, if there are any.
     *
     * @throws VmException if a socket cannot be had
     */
    void addPorts() {
        if (ports.isEmpty()) {
            return;
        }
        List<ConsolePort> list = ports.keySet().stream().map(ConsolePort::named).toList();
        plug(new VirtioConsole("ports", board.memory, list));
        int next = 0;
        for (Path path : ports.values()) {
            ConsolePort port = list.get(next++);
            try {
                board.atStart.add(board.closer.add(new PortSocket(port, path))::start);
            } catch (IOException e) {
                throw new VmException(
                        VmException.Code.HOST,
                        "port %s cannot listen on the socket %s: %s."
                                .formatted(port.name(), path, Reasons.of(e)),
                        e);
            }
        }
    }
}
