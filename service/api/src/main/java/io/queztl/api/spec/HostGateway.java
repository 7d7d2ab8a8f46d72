package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.List;

/**
 * The target of {@code --add-host NAME:host-gateway}, as in Docker: the gateway of the guest's
 * first user-mode interface, which forwards to the host's loopback address.
 */
public final class HostGateway {
    /** The keyword in place of an address. */
    static final String WORD = "host-gateway";

    /** The keyword for that gateway without access to the host; single ports are opened later. */
    public static final String CLOSED = "gateway";

    private HostGateway() {}

    /**
     * Makes the gateway forward to the host, if the guest has a name for it.
     *
     * @throws CommandException if the VM has no user-mode interface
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
                "--add-host NAME:host-gateway needs a user-mode interface; add --net user.");
    }
}
