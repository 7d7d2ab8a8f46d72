package io.queztl.store.network;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.PrivateFolder;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The user's named networks, one file each: {@code $XDG_DATA_HOME/queztl/networks/NAME.json}. They
 * need no process; VMs find each other in the runtime folder.
 */
public final class NetworkStore {
    /** Values of {@code --network} that have another meaning. */
    private static final Set<String> RESERVED =
            Set.of(
                    "user",
                    "tap",
                    "passt",
                    "switch",
                    "none",
                    "bridge",
                    "default",
                    "host",
                    "container");

    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");
    private static final String SUFFIX = ".json";
    private static final String LOCK = ".lock";
    private static final int ID_BYTES = 32;
    private static final int SHORT_ID = 12;

    /** A gateway, a member, and the network and broadcast addresses. */
    private static final int MOST_BITS = 30;

    private static final int LEAST_BITS = 8;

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
        checkName(request.name());
        return locked(
                "cannot save the network",
                () -> {
                    Path file = file(request.name());
                    if (Files.exists(file)) {
                        throw new CommandException(
                                ErrorCode.CONFLICT,
                                "network '%s' already exists; choose another name."
                                        .formatted(request.name()));
                    }
                    Subnet subnet = subnet(request.subnet());
                    byte[] id = new byte[ID_BYTES];
                    new SecureRandom().nextBytes(id);
                    NetworkInfo network =
                            new NetworkInfo(
                                    HexFormat.of().formatHex(id),
                                    request.name(),
                                    Instant.now(),
                                    subnet.toString(),
                                    Subnet.text(gateway(subnet, request.gateway())),
                                    request.internal(),
                                    request.labels());
                    VmFile.checkSize(network, "the labels of the network");
                    VmFile.write(file, network);
                    return network;
                });
    }

    /** Whether a network can have this name. */
    public static boolean isName(String nameOrId) {
        return NAME.matcher(nameOrId).matches() && !RESERVED.contains(nameOrId);
    }

    private static void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw usage(
                    "invalid network name '%s'; use at most 63 letters, digits, '.', '_' and '-', starting with a letter or digit."
                            .formatted(name));
        }
        if (RESERVED.contains(name)) {
            throw usage("network name '%s' is reserved; choose another name.".formatted(name));
        }
    }

    private Subnet subnet(@Nullable String requested) {
        List<NetworkInfo> all = list();
        List<Subnet> used = all.stream().map(each -> Subnet.parse(each.subnet())).toList();
        if (requested == null) {
            Subnet free = FreeSubnets.next(used);
            if (free == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "no free subnet is left; specify a subnet, or delete unused networks with 'queztl network prune'.");
            }
            return free;
        }
        Subnet subnet = parsed(() -> Subnet.parse(requested), "subnet");
        if (subnet.bits() < LEAST_BITS || subnet.bits() > MOST_BITS) {
            throw usage(
                    "invalid subnet '%s': the prefix must have %d to %d bits."
                            .formatted(requested, LEAST_BITS, MOST_BITS));
        }
        for (int i = 0; i < used.size(); i++) {
            if (subnet.overlaps(used.get(i))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "subnet %s overlaps network '%s' (%s); choose another subnet."
                                .formatted(subnet, all.get(i).name(), used.get(i)));
            }
        }
        return subnet;
    }

    private static int gateway(Subnet subnet, @Nullable String requested) {
        if (requested == null) {
            return subnet.base() + 1;
        }
        int gateway = parsed(() -> Subnet.address(requested), "gateway");
        if (!subnet.hosts(gateway)) {
            throw usage(
                    "invalid gateway: %s is not a host address of %s."
                            .formatted(requested, subnet));
        }
        return gateway;
    }

    private interface Reading<T> {
        T read();
    }

    private static <T> T parsed(Reading<T> reading, String setting) {
        try {
            return reading.read();
        } catch (IllegalArgumentException e) {
            throw usage("invalid %s: %s.".formatted(setting, e.getMessage()));
        }
    }

    /** All networks by name, without the damaged ones. */
    public List<NetworkInfo> list() {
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
                all.put(name, name + SUFFIX + " cannot be read: " + CacheFolder.reason(e));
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
                            CacheFolder.delete(file(name));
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
                            .formatted(name, file(name), CacheFolder.reason(e), name),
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
        NetworkInfo named = NAME.matcher(nameOrId).matches() ? read(nameOrId) : null;
        if (named != null || !nameOrId.matches("[0-9a-f]{4,64}")) {
            return named;
        }
        List<NetworkInfo> found =
                list().stream().filter(each -> each.id().startsWith(nameOrId)).toList();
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
     * @throws CommandException if a VM is in it
     */
    public void remove(NetworkInfo network) {
        List<NetworkMember> members = members(network);
        if (!members.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "network '%s' is in use by %s; stop these VMs, or use 'queztl network disconnect'."
                            .formatted(
                                    network.name(),
                                    members.stream()
                                            .map(NetworkStore::title)
                                            .collect(Collectors.joining(", "))));
        }
        locked(
                "cannot delete network '%s'".formatted(network.name()),
                () -> DurableFiles.delete(file(network.name())));
    }

    private static String title(NetworkMember member) {
        return member.names().isEmpty() ? Subnet.text(member.address()) : member.names().getFirst();
    }

    /** Queries the running VMs in a network; membership is recorded nowhere else. */
    public List<NetworkMember> members(NetworkInfo network) {
        try {
            return RollCall.of(folder(network));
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
        List<Subnet> others =
                list().stream()
                        .filter(each -> !each.id().equals(network.id()))
                        .map(each -> Subnet.parse(each.subnet()))
                        .toList();
        return new NamedNetwork(
                network.name(),
                folder(network),
                Subnet.parse(network.subnet()),
                Subnet.address(network.gateway()),
                network.internal(),
                others);
    }

    /**
     * The folder with its members' sockets. The id is shortened, since socket paths are limited.
     */
    private Path folder(NetworkInfo network) {
        return RuntimeFolder.of(home)
                .path()
                .resolve("networks")
                .resolve(network.id().substring(0, SHORT_ID));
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
