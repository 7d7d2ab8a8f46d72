package io.queztl.runner.start;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.PortForward;
import io.queztl.devices.virtio.net.VirtioNet;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.boot.DeferredEntrypoint;
import io.queztl.runner.boot.ImageGuest;
import io.queztl.vmm.builder.VmNetworks;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Takes over a pool worker's VM, whose guest is paused at the entrypoint of its image. */
public final class StandbySource implements VmSource {
    private final @Nullable BuiltVm standby;

    /**
     * Creates the source.
     *
     * @param standby from {@link EntrypointBoot#standby}; null outside a pool
     */
    public StandbySource(@Nullable BuiltVm standby) {
        this.standby = standby;
    }

    @Override
    public @Nullable BuiltVm open(StartContext context) throws IOException {
        if (standby == null) {
            return null;
        }
        context.reserveName();
        return adopt(standby, context, "", null);
    }

    /**
     * Gives a generic VM that is waiting at its entrypoint the networks, ports and command of this
     * run. The VM is closed if that fails.
     *
     * @param shares the lines of a {@code ShareScript} for what the guest has yet to mount
     * @param saveTo where to cache the guest before it receives the command, or null
     */
    static BuiltVm adopt(
            BuiltVm generic, StartContext context, String shares, @Nullable BootCache saveTo)
            throws IOException {
        VmSpec spec = context.spec();
        Guest.Image image = (Guest.Image) spec.guest();
        try {
            Integer address = generic.vm().networks().join(context.networks(), spec.networks());
            VmConfig config = connect(generic, context, image);
            List<VirtioNet> cards = generic.vm().devices(VirtioNet.class);
            List<MacAddress> lasting = context.identity().macs();
            if (!cards.isEmpty() && !lasting.isEmpty()) {
                cards.getFirst().adoptMac(lasting.getFirst());
            }
            MacAddress mac = cards.isEmpty() ? null : cards.getFirst().mac();
            GuestProgram command =
                    new DeferredEntrypoint(image, spec, context.stdio(), address)
                            .program(context.home(), shares, mac);
            return generic.awaiting(config, new GuestHandoff(null, command, saveTo));
        } catch (IOException | RuntimeException e) {
            generic.vm().close();
            throw e;
        }
    }

    /** Publishes the requested ports, and returns the machine with them and its networks. */
    private static VmConfig connect(BuiltVm generic, StartContext context, Guest.Image image) {
        VmSpec spec = context.spec();
        VmNetworks networks = generic.vm().networks();
        List<Membership> memberships = spec.networks();

        List<DeviceConfig> devices = new ArrayList<>(generic.config().devices());
        devices.replaceAll(each -> each instanceof NetConfig net ? net.in(memberships) : each);
        PublishedPorts.publish(devices, PublishedPorts.of(spec.devices()));
        if (image.publishAll()) {
            PublishedPorts.publishAll(
                    devices, ImageGuest.stored(context.home(), image).config().ports());
        }
        List<PortForward> ports = PublishedPorts.of(devices);
        if (!ports.isEmpty()) {
            networks.forward(ports);
        }
        return generic.config().withDevices(devices);
    }
}
