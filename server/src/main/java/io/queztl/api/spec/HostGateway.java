package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.List;

/**
 * The host as a guest finds it by {@code --add-host NAME:host-gateway}, as in Docker: the gateway
 * of its first interface of user mode, which leads to what listens on the host's loopback address.
 */
public final class HostGateway {
    /** In the place of an address. */
    static final String WORD = "host-gateway";

    /** The same gateway, which leads to the host as far as that is told later. */
    public static final String CLOSED = "gateway";

    private HostGateway() {}

    /**
     * Has the gateway lead to the host, if the guest is to find it by a name.
     *
     * @throws CommandException if there is no such interface
     */
    static List<DeviceConfig> open(Guest guest, List<DeviceConfig> devices) {
        if (!(guest instanceof Guest.Image image) || !image.surroundings().namesHost()) {
            return devices;
        }
        List<DeviceConfig> all = new ArrayList<>(devices);
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i) instanceof NetConfig net && net.link() instanceof NetConfig.UserLink) {
                all.set(i, net.leadingToHost());
                return all;
            }
        }
        throw new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "--add-host NAME:host-gateway needs an interface of user mode; add --net user.");
    }
}
