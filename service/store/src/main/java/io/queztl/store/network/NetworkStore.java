package io.queztl.store.network;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Ipv6Subnet;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.PrivateFolder;
import io.queztl.linux.Reasons;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The user's named networks, one file each: {@code $XDG_DATA_HOME/queztl/networks/NAME.json}. They
 * need no process; VMs find each other in the runtime folder. On a member of a cluster, the
 * networks of its {@link NetworkPlan} are listed too, unless a local one has the same name.
 */
public final class NetworkStore {
    private static final Pattern NAME = NetworkSettings.NAME;
    private static final String SUFFIX = ".json";
    private static final String LOCK = ".lock";

    private final Home home;
    private final Path root;

    private NetworkStore(Home home) {
        this.home = home;
        root = DataFolder.of(home).resolve("networks");
    }

    /** The store in the data folder of {@code home}. */
    public static NetworkStore of(Home home) {
        return new NetworkStore(home);
    }

    /**
     * Creates a network.
     *
     * @throws CommandException if the request is invalid, or its name or subnet is in use
     */
    public NetworkInfo create(NetworkRequest request) {
        NetworkSettings.checkName(request.name());
        return locked(
                "cannot save the network",
                () -> {
                    Path file = file(request.name());
                    if (Files.exists(file)) {
                        throw NetworkSettings.exists(request.name());
                    }
                    NetworkInfo network = NetworkSettings.of(request, list(), false, searchStart());
                    VmFile.write(file, network);
                    return network;
                });
    }

    /** A member's network may become the cluster's, so members begin at different subnets. */
    private int searchStart() {
        return MemberFile.withoutKey(home) instanceof MemberFile member
                ? member.name().hashCode() * 37
                : 0;
    }

    /** Whether a network can have this name. */
    public static boolean isName(String nameOrId) {
        return NAME.matcher(nameOrId).matches() && !NetworkSettings.RESERVED.contains(nameOrId);
    }

    /**
     * Returns this node's copy of its cluster's networks; null if there is none. If the node has
     * left, they become local networks.
     *
     * @throws CommandException if the copy is damaged
     */
    public @Nullable NetworkPlan plan() {
        try {
            NetworkPlan plan = NetworkPlan.read(home);
            if (plan == null || MemberFile.exists(home)) {
                return plan;
            }
            makeLocal(plan);
            return null;
        } catch (IOException e) {
            throw DataFolder.refused(
                    NetworkPlan.file(home), "cannot read the cluster's networks", e);
        }
    }

    /** Keeps the networks of a cluster that this node has left as local ones, for its VMs. */
    public void makeLocal(NetworkPlan plan) throws IOException {
        for (NetworkInfo each : plan.networks()) {
            if (each.bridge() == null && Files.notExists(file(each.name()))) {
                VmFile.write(file(each.name()), each.spanningCluster(false));
            }
        }
        DurableFiles.delete(NetworkPlan.file(home));
    }

    /** Undoes {@link #makeLocal} for a node that has joined the same cluster again. */
    public void removeLocalCopies(NetworkPlan plan) throws IOException {
        for (NetworkInfo local : listLocal()) {
            if (plan.networks().stream().anyMatch(each -> each.id().equals(local.id()))) {
                DurableFiles.delete(file(local.name()));
            }
        }
    }

    private List<NetworkInfo> ofCluster() {
        NetworkPlan plan = plan();
        return plan == null ? List.of() : plan.networks();
    }

    /** All networks by name, without the damaged ones. */
    public List<NetworkInfo> list() {
        SortedMap<String, NetworkInfo> all = new TreeMap<>();
        for (NetworkInfo each : ofCluster()) {
            all.put(each.name(), each);
        }
        for (NetworkInfo each : listLocal()) {
            all.put(each.name(), each);
        }
        return new ArrayList<>(all.values());
    }

    /** The networks of this node alone by name, without the damaged ones. */
    public List<NetworkInfo> listLocal() {
        List<NetworkInfo> all = new ArrayList<>();
        for (String name : names()) {
            try {
                all.add(parse(name));
            } catch (IOException e) {
                // Deleted meanwhile, or one of damaged().
            }
        }
        return all;
    }

    /** What is wrong with each network that cannot be used, by name. */
    public SortedMap<String, String> damaged() {
        SortedMap<String, String> all = new TreeMap<>();
        for (String name : names()) {
            try {
                parse(name);
            } catch (NoSuchFileException e) {
                // Deleted meanwhile.
            } catch (IOException e) {
                all.put(name, name + SUFFIX + " cannot be read: " + Reasons.of(e));
            }
        }
        return all;
    }

    /** Deletes the network of this name if it is damaged; returns whether it was. */
    public boolean removeDamaged(String name) {
        return damaged().containsKey(name)
                && locked(
                        "cannot delete network '%s'".formatted(name),
                        () -> {
                            if (!damaged().containsKey(name)) {
                                return false;
                            }
                            FileTrees.deleteQuietly(file(name));
                            DurableFiles.syncFolder(root);
                            return Files.notExists(file(name));
                        });
    }

    private List<String> names() {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(root)) {
            return files.map(file -> String.valueOf(file.getFileName()))
                    .filter(name -> name.endsWith(SUFFIX))
                    .map(name -> name.substring(0, name.length() - SUFFIX.length()))
                    .filter(NAME.asMatchPredicate())
                    .sorted()
                    .toList();
        } catch (IOException e) {
            throw DataFolder.refused(root, "cannot list the networks", e);
        }
    }

    private NetworkInfo parse(String name) throws IOException {
        NetworkInfo network = VmFile.read(file(name), NetworkInfo.class);
        try {
            if (network.ipv6() instanceof Ipv6Settings ipv6) {
                Ipv6Subnet _ = ipv6.parse();
            }
            if (network.name().equals(name)
                    && network.id().matches("[0-9a-f]{64}")
                    && Subnet.parse(network.subnet()).hosts(Subnet.address(network.gateway()))) {
                return network;
            }
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
        throw new IOException("its name, id or gateway is wrong");
    }

    private @Nullable NetworkInfo read(String name) {
        try {
            return parse(name);
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "network '%s' is damaged: %s cannot be read: %s; delete it with 'queztl network rm %s'."
                            .formatted(name, file(name), Reasons.of(e), name),
                    e);
        }
    }

    /**
     * Finds a network.
     *
     * @param nameOrId its name, its id, or a unique prefix of its id
     * @return null if there is none
     */
    public @Nullable NetworkInfo find(String nameOrId) {
        if (nameOrId.equals(NetworkInfo.DEFAULT.name())
                || nameOrId.length() >= 12 && NetworkInfo.DEFAULT.id().startsWith(nameOrId)) {
            return NetworkInfo.DEFAULT;
        }
        NetworkInfo named = NAME.matcher(nameOrId).matches() ? read(nameOrId) : null;
        if (named != null) {
            return named;
        }
        boolean id = nameOrId.matches("[0-9a-f]{4,64}");
        List<NetworkInfo> found = new ArrayList<>();
        for (NetworkInfo each : list()) {
            if (each.name().equals(nameOrId)) {
                return each;
            }
            if (id && each.id().startsWith(nameOrId)) {
                found.add(each);
            }
        }
        return found.size() == 1 ? found.getFirst() : null;
    }

    /**
     * Returns a network that must exist.
     *
     * @throws CommandException if there is none
     */
    public NetworkInfo get(String nameOrId) {
        NetworkInfo network = find(nameOrId);
        if (network == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no network '%s'; 'queztl network ls' lists the networks."
                            .formatted(nameOrId));
        }
        return network;
    }

    /**
     * Deletes a network.
     *
     * @throws CommandException if a VM is in it, or it is the cluster's
     */
    public void remove(NetworkInfo network) {
        if (network.id().equals(NetworkInfo.DEFAULT.id())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "network '%s' is the default network of containers, and cannot be deleted."
                            .formatted(network.name()));
        }
        if (network.spansCluster()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "network '%s' belongs to the cluster; delete it with 'queztl network rm'."
                            .formatted(network.name()));
        }
        checkUnused(network, members(network).stream().map(NetworkStore::title).toList());
        locked(
                "cannot delete network '%s'".formatted(network.name()),
                () -> DurableFiles.delete(file(network.name())));
        FileTrees.deleteQuietly(NetworkFolders.of(home).folder(network));
    }

    /**
     * Refuses to delete a network that VMs are in.
     *
     * @throws CommandException unless there are none
     */
    public static void checkUnused(NetworkInfo network, List<String> vms) {
        if (!vms.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "network '%s' is in use by %s; delete these VMs, or use 'queztl network disconnect'."
                            .formatted(network.name(), String.join(", ", vms)));
        }
    }

    private static String title(NetworkMember member) {
        return member.names().isEmpty() ? Subnet.text(member.address()) : member.names().getFirst();
    }

    /** Queries this node's running VMs in a network; membership is recorded nowhere else. */
    public List<NetworkMember> members(NetworkInfo network) {
        try {
            return RollCall.of(NetworkFolders.of(home).folder(network));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot query the VMs of network '%s': %s."
                            .formatted(network.name(), e.getMessage()),
                    e);
        }
    }

    /** The settings that a VM needs to join a network. */
    public NamedNetwork place(NetworkInfo network) {
        List<Cidr> others = new ArrayList<>();
        for (NetworkInfo each : list()) {
            if (!each.id().equals(network.id())) {
                others.add(Cidr.parse(each.subnet()));
                if (each.ipv6() instanceof Ipv6Settings ipv6) {
                    others.add(ipv6.parse().block());
                }
            }
        }
        return NetworkFolders.of(home).place(network, others);
    }

    private Path file(String name) {
        return root.resolve(name + SUFFIX);
    }

    private <T> T locked(String failure, PrivateFolder.Work<T> work) {
        try {
            DataFolder.createPrivate(root);
            return PrivateFolder.open(root, LOCK).locked(work);
        } catch (IOException e) {
            throw DataFolder.refused(root, failure, e);
        }
    }
}
