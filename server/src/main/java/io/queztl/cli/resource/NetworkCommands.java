package io.queztl.cli.resource;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.ListOptions;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.Subnet;
import io.queztl.node.NetworkUse;
import io.queztl.runner.ExitStatus;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.vm.VmFile;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl network} and the commands below it: networks between VMs. */
@Command(
        name = "network",
        description = {
            "Networks in which VMs have addresses and find each other by name.",
            "'queztl run --network NAME' has a VM be in one."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class NetworkCommands extends CommandGroup {
    private NetworkCommands() {}

    /** With the commands below it. */
    public static CommandLine line(HostIo io) {
        return new CommandLine(new NetworkCommands())
                .addSubcommand(new Create(io))
                .addSubcommand(new Ls(io))
                .addSubcommand(new Inspect(io))
                .addSubcommand(new Connect(io))
                .addSubcommand(new Disconnect())
                .addSubcommand(new Rm(io))
                .addSubcommand(new Prune(io));
    }

    private static NetworkStore store() {
        return NetworkStore.of(Home.current());
    }

    /** Makes a network. */
    @Command(
            name = "create",
            description = "Makes a network, and prints its name.",
            mixinStandardHelpOptions = true)
    static final class Create implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", description = "what it is to be called")
        private String name = "";

        @Option(
                names = "--subnet",
                paramLabel = "ADDRESS/BITS",
                description = "its addresses (default: 256 that no other network has)")
        private @Nullable String subnet;

        @Option(
                names = "--gateway",
                paramLabel = "ADDRESS",
                description = "that of the way out (default: the first)")
        private @Nullable String gateway;

        @Option(names = "--internal", description = "the VMs reach each other, and nothing outside")
        private boolean internal;

        @Option(
                names = "--label",
                paramLabel = "NAME=VALUE",
                description = "something to remember of it; may be given several times")
        private Map<String, String> labels = new LinkedHashMap<>();

        Create(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            NetworkRequest wanted = new NetworkRequest(name, subnet, gateway, internal, labels);
            io.lines().println(store().create(wanted).name());
            return ExitStatus.OK;
        }
    }

    /** Lists networks. */
    @Command(name = "ls", description = "Lists networks.", mixinStandardHelpOptions = true)
    static final class Ls implements Callable<Integer> {
        private static final String FORMAT = "%-24s %-20s %-8s%n";

        private final HostIo io;

        @Mixin private ListOptions form = new ListOptions();

        Ls(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            List<NetworkInfo> all = store().list();
            Map<String, String> damaged = store().damaged();
            if (form.quiet) {
                all.forEach(network -> out.println(network.name()));
                damaged.keySet().forEach(out::println);
            } else if (form.json) {
                List<Object> lines = new ArrayList<>(all.stream().map(VmFile::members).toList());
                damaged.forEach(
                        (name, reason) -> lines.add(Map.of("name", name, "damaged", reason)));
                out.println(Json.write(lines));
            } else {
                out.printf(FORMAT, "NAME", "ADDRESSES", "OUTSIDE");
                for (NetworkInfo each : all) {
                    out.printf(FORMAT, each.name(), each.subnet(), each.internal() ? "no" : "yes");
                }
                damaged.forEach((name, reason) -> out.printf(FORMAT, name, "damaged", reason));
            }
            return ExitStatus.OK;
        }
    }

    /** Says all that is known. */
    @Command(
            name = "inspect",
            description = "Says all that is known of networks and the VMs in them, in JSON.",
            mixinStandardHelpOptions = true)
    static final class Inspect implements Callable<Integer> {
        private final HostIo io;

        @Parameters(
                paramLabel = "NAME",
                arity = "1..*",
                description = "as 'queztl network ls' says")
        private List<String> names = List.of();

        private static Map<String, Object> of(NetworkMember member) {
            return Map.of("address", Subnet.text(member.address()), "names", member.names());
        }

        Inspect(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            List<Map<String, @Nullable Object>> all = new ArrayList<>();
            for (String name : names) {
                NetworkInfo network = store().get(name);
                Map<String, @Nullable Object> known = VmFile.members(network);
                known.put("members", store().members(network).stream().map(Inspect::of).toList());
                all.add(known);
            }
            io.lines().println(Json.write(all));
            return ExitStatus.OK;
        }
    }

    /** Brings a VM into a network. */
    @Command(
            name = "connect",
            description = {
                "Brings a VM into a network, also one that runs: the other VMs find it there by name.",
                "Prints its address in the network, if it runs."
            },
            mixinStandardHelpOptions = true)
    static final class Connect implements Callable<Integer> {
        private final HostIo io;

        @Parameters(
                index = "0",
                paramLabel = "NETWORK",
                description = "as 'queztl network ls' says")
        private String network = "";

        @Parameters(index = "1", paramLabel = "VM", description = "as 'queztl ps -a' says")
        private String vm = "";

        @Option(
                names = "--alias",
                paramLabel = "NAME",
                description = "another name for the VM there; may be given several times")
        private List<String> aliases = new ArrayList<>();

        @Option(
                names = "--ip",
                paramLabel = "ADDRESS",
                description = "its address there (default: one that no other VM has)")
        private @Nullable String address;

        Connect(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            Membership wanted = new Membership(store().get(network).name(), aliases, address);
            String there = NetworkUse.of(Home.current()).connect(vm, wanted);
            if (there != null) {
                io.lines().println(there);
            }
            return ExitStatus.OK;
        }
    }

    /** Takes a VM out of a network. */
    @Command(
            name = "disconnect",
            description = "Takes a VM out of a network, also one that runs.",
            mixinStandardHelpOptions = true)
    static final class Disconnect implements Callable<Integer> {
        @Parameters(
                index = "0",
                paramLabel = "NETWORK",
                description = "as 'queztl network ls' says")
        private String network = "";

        @Parameters(index = "1", paramLabel = "VM", description = "as 'queztl ps -a' says")
        private String vm = "";

        @Override
        public Integer call() throws IOException {
            // It may have been deleted meanwhile.
            NetworkInfo found = store().find(network);
            String name = found == null ? network : found.name();
            NetworkUse.of(Home.current()).disconnect(vm, name);
            return ExitStatus.OK;
        }
    }

    /** Deletes networks. */
    @Command(
            name = "rm",
            description = "Deletes networks that no VM is in now.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final HostIo io;

        @Parameters(
                paramLabel = "NAME",
                arity = "1..*",
                description = "as 'queztl network ls' says")
        private List<String> names = List.of();

        Rm(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return EachName.run(
                    io,
                    names,
                    name -> {
                        if (store().removeDamaged(name)) {
                            io.lines().println(name);
                            return;
                        }
                        NetworkInfo network = store().get(name);
                        store().remove(network);
                        io.lines().println(network.name());
                    });
        }
    }

    /** Deletes all that nobody uses. */
    @Command(
            name = "prune",
            description =
                    "Deletes all networks that no VM is in now, and no VM that is kept names.",
            mixinStandardHelpOptions = true)
    static final class Prune implements Callable<Integer> {
        private final HostIo io;

        @Option(
                names = {"-f", "--force"},
                description = "for scripts of Docker's: nobody is asked anyway")
        private boolean force;

        Prune(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            Set<String> named = NetworkUse.of(Home.current()).named();
            for (NetworkInfo network : store().list()) {
                if (!named.contains(network.name()) && store().members(network).isEmpty()) {
                    store().remove(network);
                    io.lines().println(network.name());
                }
            }
            return ExitStatus.OK;
        }
    }
}
