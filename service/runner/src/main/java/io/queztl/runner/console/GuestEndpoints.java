package io.queztl.runner.console;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.legacy.Serial;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.Ipv6Subnet;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.EndpointSettings;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;

/**
 * Sets a container's IPv6 addresses, link-local addresses and interface sysctls, through the second
 * serial port. An interface is named by its IPv4 address. The guest's end is the script {@code
 * orders}.
 *
 * <pre>
 * guest: asks                              before its command, if it expects any
 * host:  addresses IPV4 ADDRESS/BITS...    replaces those of the last time
 * host:  sysctl IPV4 FOLDER NAME VALUE
 * host:  done
 * guest: configured [WHAT FAILED]
 * </pre>
 */
public final class GuestEndpoints {
    private static final long ROOM_MILLIS = 1000;

    private final VirtualMachine machine;
    private final StatusPort port;
    private CompletableFuture<Void> sent = CompletableFuture.completedFuture(null);

    /** Creates the channel to a guest. */
    public GuestEndpoints(VirtualMachine machine, StatusPort port) {
        this.machine = machine;
        this.port = port;
    }

    /** Whether a VM's guest takes these requests. */
    public static boolean areSupported(VmSpec spec) {
        for (NetConfig card : spec.devices(NetConfig.class)) {
            if (card.link() instanceof NetConfig.UserLink link && !link.options().ipv6()) {
                return false;
            }
        }
        Guest guest = spec.guest() instanceof Guest.Saved saved ? saved.origin() : spec.guest();
        return guest instanceof Guest.Image image && !image.init();
    }

    /** Answers the guest when it asks. One from a snapshot is sent its new addresses at once. */
    public void serve(VmSpec spec, boolean restored) {
        if (restored && hasAddresses()) {
            Future<Boolean> _ = send(List.of());
        }
        port.whenAsking(() -> {
            Future<Boolean> _ = send(spec.networks());
        });
    }

    /** Whether the guest has any address to set. */
    public boolean hasAddresses() {
        for (Endpoint each : machine.networks().all()) {
            if (!each.self().extra().isEmpty()) {
                return true;
            }
        }
        return false;
    }

    /**
     * Sends all addresses, and the sysctls of some networks.
     *
     * @return whether the guest has applied them; never completes if it does not listen
     */
    public synchronized Future<Boolean> send(List<Membership> networks) {
        StringBuilder lines = new StringBuilder();
        for (UserNetwork card : machine.networks().interfaces()) {
            lines.append("addresses ").append(card.guestAddress());
            for (Endpoint endpoint : card.networks()) {
                for (IpAddress address : endpoint.self().extra()) {
                    lines.append(' ')
                            .append(address.text())
                            .append('/')
                            .append(bits(endpoint, address));
                }
            }
            lines.append('\n');
        }
        for (Membership each : networks) {
            if (each.settings() instanceof EndpointSettings settings
                    && machine.networks().interfaceOf(each.network()) instanceof UserNetwork card) {
                for (String words : settings.sysctlWords()) {
                    lines.append("sysctl %s %s\n".formatted(card.guestAddress(), words));
                }
            }
        }
        byte[] bytes = lines.append("done\n").toString().getBytes(US_ASCII);
        Future<Boolean> result = port.expectConfigured();
        port.whenListening(() -> queue(bytes));
        return result;
    }

    private synchronized void queue(byte[] bytes) {
        sent = sent.thenRunAsync(() -> write(bytes), Thread::startVirtualThread);
    }

    private void write(byte[] bytes) {
        Serial serial = machine.second();
        try {
            for (int at = 0; at < bytes.length && !machine.ended(); ) {
                if (serial.awaitRoom(ROOM_MILLIS)) {
                    at += serial.receive(bytes, at, bytes.length - at);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static int bits(Endpoint endpoint, IpAddress address) {
        if (!address.isLinkLocal() && endpoint.network().ipv6() instanceof Ipv6Subnet subnet) {
            return subnet.block().bits();
        }
        return address.isV4() ? 16 : 64;
    }
}
