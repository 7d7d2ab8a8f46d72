package io.queztl.runner.control;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.control.RelayedRequest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.Privileges;
import io.queztl.devices.net.MacAddress;
import io.queztl.linux.Broker;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Changes the description of a running VM. The next start takes its rules from that, so a confined
 * runner only proposes it, and the broker's helper writes what the clients' requests justify.
 */
public final class Descriptions {
    private static final String WRITTEN = "written";
    private static final int MAX_BYTES = 16 << 20;

    private static final MacAddress ANY_MAC = MacAddress.random();

    private Descriptions() {}

    /**
     * Replaces the description.
     *
     * @throws CommandException if it is not written
     */
    static void write(VmLock lock, VmSpec spec, Home home) {
        String text = VmSpecJson.write(spec, home);
        if (!(Privileges.confinedBy() instanceof Broker broker)) {
            lock.writeDescription(text);
            return;
        }
        String answer;
        try {
            answer = broker.describe(lock.vm().description(), text);
        } catch (IOException | LinuxException e) {
            answer = Reasons.of(e);
        }
        if (!answer.equals(WRITTEN)) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot change VM '%s': %s."
                            .formatted(
                                    lock.vm().title(),
                                    answer.isEmpty() ? "its helper process has failed" : answer));
        }
    }

    /** The helper's part; returns its answer to the runner. */
    public static String writeProposal(Home home, long runner, Path file, InputStream in) {
        try {
            String text = new String(in.readNBytes(MAX_BYTES), StandardCharsets.UTF_8);
            VmSpec proposed = VmSpecJson.read(text, "the new description", home);
            List<Operation<?>> requests = RelayedRequest.granted(RuntimeFolder.of(home), runner);
            if (!isJustified(VmSpecJson.read(file, home), proposed, requests, home)) {
                return "the change is not the one that was requested";
            }
            DurableFiles.write(file, VmSpecJson.write(proposed, home) + "\n");
            return WRITTEN;
        } catch (IOException | ControlException | CommandException e) {
            return Reasons.of(e);
        }
    }

    /** Whether a proposal has the same guest, and only devices that are stored or requested. */
    static boolean isJustified(
            VmSpec stored, VmSpec proposed, List<Operation<?>> requests, Home home) {
        Path sockets = RuntimeFolder.of(home).path();
        List<DeviceConfig> allowed = new ArrayList<>(stored.devices());
        for (Operation<?> request : requests) {
            for (Supplier<VmSpec> outcome : outcomes(stored, request, sockets)) {
                try {
                    // As the proposal is, in the form that a file has.
                    String text = VmSpecJson.write(outcome.get(), home);
                    allowed.addAll(VmSpecJson.read(text, "the request", home).devices());
                } catch (CommandException | VmException | IllegalArgumentException e) {
                    // The request cannot have this outcome.
                }
            }
        }
        allowed.replaceAll(Descriptions::withoutMac);
        return proposed.devices().stream().map(Descriptions::withoutMac).allMatch(allowed::contains)
                && proposed.equals(
                        stored.toBuilder()
                                .cpus(proposed.cpus())
                                .memoryBytes(proposed.memoryBytes())
                                .maximum(proposed.maximum())
                                .limits(proposed.limits())
                                .slots(proposed.slots())
                                .devices(proposed.devices())
                                .mounts(proposed.mounts())
                                .build());
    }

    /** The spec after a request, and after one that has failed is taken back. */
    private static List<Supplier<VmSpec>> outcomes(
            VmSpec stored, Operation<?> request, Path sockets) {
        return switch (request) {
            case Operation.DiskAttach disk ->
                    List.of(() -> stored.withDevice(disk.disk(), disk.mount()));
            case Operation.InterfaceAttach card ->
                    List.of(() -> stored.withDevice(card(card, sockets), null));
            case Operation.NetworkConnect connect ->
                    List.of(() -> stored.withNetwork(membership(connect)));
            case Operation.NetworkDisconnect disconnect ->
                    List.of(() -> stored.withoutNetwork(disconnect.network()));
            case Operation.Publish publish -> withAndWithout(stored, publish.ports());
            case Operation.Unpublish unpublish -> withAndWithout(stored, unpublish.ports());
            default -> List.of();
        };
    }

    private static List<Supplier<VmSpec>> withAndWithout(VmSpec stored, List<String> ports) {
        return List.of(
                () ->
                        stored.toBuilder()
                                .devices(
                                        PublishedPorts.with(
                                                stored.devices(), PublishedPorts.parse(ports)))
                                .build(),
                () ->
                        stored.toBuilder()
                                .devices(
                                        PublishedPorts.without(
                                                stored.devices(), PublishedPorts.parse(ports)))
                                .build());
    }

    /** Returns the interface that a request asks for. */
    static NetConfig card(Operation.InterfaceAttach request, Path sockets) {
        return NetConfig.parseAny(request.net(), sockets.resolve("switches"));
    }

    /** Returns the membership that a request asks for. */
    static Membership membership(Operation.NetworkConnect request) {
        return new Membership(
                request.network(),
                request.aliases(),
                request.address(),
                request.links(),
                request.settings());
    }

    /** The runner chooses the address of a new interface. */
    private static DeviceConfig withoutMac(DeviceConfig device) {
        return device instanceof NetConfig card ? card.of(ANY_MAC) : device;
    }
}
