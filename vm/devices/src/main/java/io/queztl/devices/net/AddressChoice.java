package io.queztl.devices.net;

import java.io.IOException;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the address of a new member, which is also the name of its socket.
 *
 * @param requested null for the first that is free
 * @param available the addresses among which a free one is chosen
 */
record AddressChoice(NamedNetwork network, @Nullable String requested, IntPredicate available)
        implements SwitchFolder.Naming {
    @Override
    public String choose(Predicate<String> taken) throws IOException {
        if (requested == null) {
            return free(taken);
        }
        if (!network.isMember(Subnet.address(requested))) {
            throw new IOException(
                    "the address %s is not available to VMs in %s"
                            .formatted(requested, network.subnet()));
        }
        if (taken.test(requested)) {
            throw new IOException("the address " + requested + " is in use by another VM");
        }
        return requested;
    }

    private String free(Predicate<String> taken) throws IOException {
        Subnet subnet = network.subnet();
        for (int address = subnet.base() + 1; subnet.hosts(address); address++) {
            if (network.isMember(address)
                    && available.test(address)
                    && !taken.test(Subnet.text(address))) {
                return Subnet.text(address);
            }
        }
        throw new IOException(
                "all its addresses are in use; stop a member, or use another network");
    }
}
