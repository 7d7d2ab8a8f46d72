package io.queztl.store.snapshot;

import io.queztl.api.spec.VmSpec;
import io.queztl.devices.net.MacAddress;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/**
 * What a fork needs of its own to run beside its parent: host ports, MAC addresses, a host name and
 * a machine id. The agent sets the last three in the guest.
 */
public final class CloneIdentity {
    /**
     * Needs only a shell for most steps, since an image may have nothing else. Each step may fail
     * without affecting the others. The guest runs it again after each reboot.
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

    private CloneIdentity() {}

    /** Returns the devices of a new fork of a VM whose interfaces have their MAC addresses. */
    static List<DeviceConfig> devices(VmSpec spec) {
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof DisplayConfig display) {
                devices.add(display.anyPort());
            } else if (!(device instanceof NetConfig net)) {
                devices.add(device);
            } else if (net.link() instanceof NetConfig.UserLink user) {
                // A user-mode network is private, so the addresses cannot clash. On a named network
                // the other VMs see a translated address.
                devices.add(
                        net.forwarding(
                                        user.options().forwards().stream()
                                                .map(RestoredPorts::anyHostPort)
                                                .toList())
                                .in(user.networks().stream().map(Membership::anywhere).toList()));
            } else {
                devices.add(net.of(MacAddress.random()));
            }
        }
        return devices;
    }

    /** Returns the host name of a fork. */
    static String hostName(String vm) {
        return vm.replaceAll("[^A-Za-z0-9-]", "-");
    }

    /**
     * Returns the shell script that gives a resumed guest its new identity.
     *
     * @param saved the VM that was saved
     * @param devices those of the new VM, in the same order
     */
    static String script(String vm, VmSpec saved, List<DeviceConfig> devices) {
        StringBuilder addresses = new StringBuilder();
        for (int i = 0; i < devices.size(); i++) {
            if (saved.devices().get(i) instanceof NetConfig before
                    && devices.get(i) instanceof NetConfig after
                    && !Objects.equals(before.mac(), after.mac())) {
                addresses.append("    %s) new=%s ;;\n".formatted(before.mac(), after.mac()));
            }
        }
        String machineId = UUID.randomUUID().toString().replace("-", "");
        return SCRIPT.formatted(hostName(vm), machineId, addresses);
    }
}
