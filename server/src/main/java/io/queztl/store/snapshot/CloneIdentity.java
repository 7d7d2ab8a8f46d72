package io.queztl.store.snapshot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.PortForward;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.VsockConfig;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * What a copy of a running VM has of its own, so that it can run beside the others: ports of the
 * host, and what the guest is told by its agent, its name and addresses.
 *
 * @param devices those of the copy
 * @param script for the guest's shell
 */
public record CloneIdentity(List<DeviceConfig> devices, String script) {
    /**
     * Works without any program but the shell as far as it goes: images may have nothing else. Each
     * step may fail without the others. The guest does it each time that it boots.
     */
    private static final String SCRIPT =
            """
            name='%s'
            echo "$name" >/proc/sys/kernel/hostname
            [ ! -s /etc/hostname ] || echo "$name" >/etc/hostname
            if [ -f /dev/.queztl/names ]; then
                . /dev/.queztl/names
                add_name "$name"
            elif [ -s /etc/hosts ]; then
                while read -r line; do
                    [ "$line" != "127.0.1.1 $name" ] || known=1
                done </etc/hosts
                [ "$known" ] || echo "127.0.1.1 $name" >>/etc/hosts
            fi
            [ ! -s /etc/machine-id ] || echo %s >/etc/machine-id
            for link in /sys/class/net/*; do
                read -r old <"$link/address" || continue
                case $old in
            %s    *) continue ;;
                esac
                for ip in ip /dev/.queztl/busybox\\ ip; do
                    $ip link set dev "${link##*/}" address "$new" && break
                done
            done
            """;

    /** Copies the list. */
    public CloneIdentity {
        devices = List.copyOf(devices);
    }

    /**
     * That of a new copy.
     *
     * @param spec the VM, its interfaces with their addresses
     * @param name of the copy
     */
    static CloneIdentity of(VmSpec spec, String name) {
        List<DeviceConfig> devices = new ArrayList<>();
        StringBuilder addresses = new StringBuilder();
        for (DeviceConfig device : spec.devices()) {
            if (!(device instanceof NetConfig net)) {
                devices.add(device);
            } else if (net.link() instanceof NetConfig.UserLink user) {
                // A network of its own, where nobody else can have the address; on a named one the
                // others see another one.
                devices.add(
                        net.forwarding(
                                        user.options().forwards().stream()
                                                .map(CloneIdentity::anyPort)
                                                .toList())
                                .in(user.networks().stream().map(Membership::anywhere).toList()));
            } else {
                MacAddress own = MacAddress.random();
                devices.add(net.of(own));
                addresses.append("    %s) new=%s ;;\n".formatted(net.mac(), own));
            }
        }
        String machine = UUID.randomUUID().toString().replace("-", "");
        String host = name.replaceAll("[^A-Za-z0-9-]", "-");
        return new CloneIdentity(devices, SCRIPT.formatted(host, machine, addresses));
    }

    private static PortForward anyPort(PortForward forward) {
        InetSocketAddress any = new InetSocketAddress(forward.host().getAddress(), 0);
        return new PortForward(forward.udp(), any, forward.guestPort());
    }

    /** What only one VM can have, as a part of a sentence; null if there may be copies. */
    public static @Nullable String only(VmSpec spec) {
        boolean told = !spec.devices(AgentConfig.class).isEmpty();
        for (DeviceConfig device : spec.devices()) {
            String only =
                    switch (device) {
                        case PortConfig port -> "the socket %s of a port".formatted(port.socket());
                        case VsockConfig vsock ->
                                "the socket %s of --vsock".formatted(vsock.socket());
                        case NetConfig net -> only(net, told);
                        default -> null;
                    };
            if (only != null) {
                return only;
            }
        }
        return spec.guest() instanceof Guest.Firmware firmware && firmware.variables() != null
                ? "the file %s with UEFI variables".formatted(firmware.variables())
                : null;
    }

    private static @Nullable String only(NetConfig net, boolean told) {
        if (net.capture() != null) {
            return "the file %s with its frames".formatted(net.capture());
        }
        return switch (net.link()) {
            case NetConfig.UserLink _ -> null;
            case NetConfig.PasstLink passt -> "the socket %s of passt".formatted(passt.socket());
            case NetConfig.TapLink tap when !tap.name().isEmpty() -> "the TAP " + tap.name();
            case NetConfig.TapLink _, NetConfig.SwitchLink _ ->
                    told
                            ? null
                            : "an address on its network, which no agent can change in the guest";
        };
    }
}
