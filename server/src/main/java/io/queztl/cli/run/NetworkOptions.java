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
                    "a network interface; may be given several times: the guest's eth0, eth1 and"
                            + " so on; IMAGE has '--net user' unless told otherwise, by '--net none'"
                            + " too")
    private List<String> nets = new ArrayList<>();

    @Option(
            names = {"-p", "--publish"},
            paramLabel = PortForward.SYNTAX,
            description =
                    "a port of the host, of 127.0.0.1 unless told otherwise, that leads to one of"
                            + " the guest, or a range to a range; without HOSTPORT any free one,"
                            + " which is printed; adds '--net user' if there is no --net")
    private List<String> ports = new ArrayList<>();

    @Option(
            names = {"-P", "--publish-all"},
            description = "the same with each port that IMAGE names, on any free port of the host")
    private boolean publishAll;

    @Option(
            names = {"--network-alias", "--net-alias"},
            paramLabel = "NAME",
            description =
                    "a name by which the other VMs of NETWORK find this one, beside its own; may be"
                            + " given several times")
    private List<String> aliases = new ArrayList<>();

    @Option(
            names = "--ip",
            paramLabel = "ADDRESS",
            description = "its address in NETWORK (default: one that no other VM has)")
    private @Nullable String address;

    @Option(
            names = "--allow",
            paramLabel = "HOST[:PORT]",
            description =
                    "where the guest may go by its networks in user mode, and nowhere else: a name"
                            + " such as example.org:443 or *.example.org, an address, or a block of"
                            + " them; may be given several times")
    private List<String> places = new ArrayList<>();

    private boolean byDefault;

    /** Adds an interface of user mode unless there is another one, or {@code none}. */
    void connectByDefault() {
        byDefault = true;
    }

    /** The interfaces asked for. */
    List<NetConfig> configs(SpecResolver resolver) {
        List<NetConfig> configs = new ArrayList<>();
        boolean connected = byDefault || !ports.isEmpty() || !places.isEmpty();
        for (String net : nets.isEmpty() && connected ? List.of("user") : nets) {
            NetConfig config = resolver.network(kind(net));
            if (config != null) {
                configs.add(places.isEmpty() ? config : config.reaching(places));
            }
        }
        PublishedPorts.publish(configs, PublishedPorts.parse(ports));
        if (!aliases.isEmpty() || address != null) {
            placeInNetwork(configs);
        }
        return configs;
    }

    /** What Docker has as options of their own belongs to the first network with a name. */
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
                "--network-alias and --ip are for a network with a name; say --network NAME, too.");
    }

    /** Docker's words for what there is here. */
    private static String kind(String net) {
        return switch (net) {
            case "bridge", "default" -> "user";
            case "host" ->
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--net: a guest has a network of its own, not the host's; -p PORT:PORT"
                                    + " brings a port of it to the host, '--net user,host-access'"
                                    + " lets it reach the host's.");
            default -> net;
        };
    }

    /** Whether the ports that IMAGE names are to be published. */
    boolean publishesAll() {
        return publishAll;
    }
}
