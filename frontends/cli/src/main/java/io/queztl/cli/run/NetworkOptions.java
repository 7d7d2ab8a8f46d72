package io.queztl.cli.run;

import io.queztl.api.spec.PublishedPorts;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.net.user.PortForward;
import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} about networks. */
final class NetworkOptions {
    @Option(
            names = {"--net", "--network"},
            paramLabel = NetConfig.SYNTAX,
            description =
                    "a network interface; repeatable (eth0, eth1 and so on); an IMAGE or a whole system"
                            + " defaults to '--net user', and '--net none' removes that")
    private List<String> nets = new ArrayList<>();

    @Option(
            names = {"-p", "--publish"},
            paramLabel = PortForward.SYNTAX,
            description =
                    "forward a host port (on 127.0.0.1 by default) or a range to the"
                            + " guest; without HOSTPORT a free one is chosen and printed; adds"
                            + " '--net user' if there is no --net")
    private List<String> ports = new ArrayList<>();

    @Option(
            names = {"-P", "--publish-all"},
            description = "publish each port that IMAGE exposes on a free host port")
    private boolean publishAll;

    @Option(
            names = {"--network-alias", "--net-alias"},
            paramLabel = "NAME",
            description = "another name by which the VMs of NETWORK reach this one; repeatable")
    private List<String> aliases = new ArrayList<>();

    @Option(
            names = "--ip",
            paramLabel = "ADDRESS",
            description = "the VM's address in NETWORK (default: a free one)")
    private @Nullable String address;

    @Option(
            names = "--allow",
            paramLabel = "HOST[:PORT]",
            description =
                    "restrict the guest's user-mode networks to this destination: a name"
                            + " such as example.org:443 or *.example.org, an address, or a CIDR"
                            + " block; repeatable")
    private List<String> destinations = new ArrayList<>();

    private boolean byDefault;

    /** Adds a user-mode interface unless there is another one, or {@code none}. */
    void connectByDefault() {
        byDefault = true;
    }

    /** Returns the requested interfaces. */
    List<NetConfig> configs(SpecResolver resolver) {
        List<NetConfig> configs = new ArrayList<>();
        boolean connected = byDefault || !ports.isEmpty() || !destinations.isEmpty();
        for (String net : nets.isEmpty() && connected ? List.of("user") : nets) {
            NetConfig config = resolver.network(kind(net));
            if (config != null) {
                configs.add(destinations.isEmpty() ? config : config.reaching(destinations));
            }
        }
        PublishedPorts.publish(configs, PublishedPorts.parse(ports));
        if (!aliases.isEmpty() || address != null) {
            placeInNetwork(configs);
        }
        return configs;
    }

    /** Applies {@code --network-alias} and {@code --ip} to the first named network. */
    private void placeInNetwork(List<NetConfig> configs) {
        for (int i = 0; i < configs.size(); i++) {
            if (configs.get(i).link() instanceof NetConfig.UserLink user
                    && !user.networks().isEmpty()) {
                Membership first = user.networks().getFirst();
                List<String> names = new ArrayList<>(first.aliases());
                names.addAll(aliases);
                String there = address == null ? first.address() : address;
                configs.set(
                        i,
                        configs.get(i).in(List.of(new Membership(first.network(), names, there))));
                return;
            }
        }
        throw new CommandException(
                ErrorCode.INVALID_ARGUMENT,
                "--network-alias and --ip need a named network; add --network NAME.");
    }

    /** Translates Docker's network modes. */
    private static String kind(String net) {
        return switch (net) {
            case "bridge", "default" -> "user";
            case "host" ->
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--net: a guest cannot share the host's network; -p PORT:PORT"
                                    + " publishes a guest port, and '--net user,host-access' lets the guest"
                                    + " reach the host.");
            default -> net;
        };
    }

    /** Whether the ports that the image exposes are published. */
    boolean publishesAll() {
        return publishAll;
    }
}
