package io.queztl.docker.container;

import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import java.util.Set;

/**
 * The devices of {@code --device}. Those without hardware behind them come from the guest's kernel.
 */
record ContainerDevices(JsonObject host) {
    private static final Set<String> ALWAYS =
            Set.of(
                    "/dev/null",
                    "/dev/zero",
                    "/dev/full",
                    "/dev/random",
                    "/dev/urandom",
                    "/dev/kmsg");
    private static final Set<String> WITH_DRIVERS =
            Set.of("/dev/net/tun", "/dev/fuse", "/dev/loop-control");

    /**
     * Whether the guest needs the drivers of a privileged container: for a device, or for the
     * firewall rules and interfaces that CAP_NET_ADMIN is added for.
     *
     * @throws DockerException if a device is the host's
     */
    boolean needDrivers() throws DockerException {
        boolean needed =
                host.flag("Privileged")
                        || host.textOrTexts("CapAdd").stream()
                                .anyMatch(name -> name.matches("(?i)(cap_)?net_admin|all"));
        for (JsonObject device : host.objects("Devices")) {
            String path = device.text("PathOnHost");
            String inside = device.text("PathInContainer");
            if (!ALWAYS.contains(path) && !WITH_DRIVERS.contains(path)
                    || !inside.isEmpty() && !inside.equals(path)) {
                throw new DockerException(
                        DockerException.NOT_IMPLEMENTED,
                        "--device %s (HostConfig.Devices) is not supported: a container is a VM, and has only the devices of its own kernel, such as /dev/net/tun and /dev/fuse, under their usual names; leave the option out, and share files with --volume."
                                .formatted(path));
            }
            needed |= WITH_DRIVERS.contains(path);
        }
        return needed;
    }
}
