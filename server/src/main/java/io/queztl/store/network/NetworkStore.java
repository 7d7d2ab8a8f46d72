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
import io.queztl.devices.host.PrivateFolder;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.NetworkMember;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.linux.DurableFiles;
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
 * The user's named networks, a file each: {@code $XDG_DATA_HOME/queztl/networks/NAME.json}. They
 * need no process; VMs find each other in the runtime folder.
 */
public final class NetworkStore {
    /** What {@code --network} means by these is something else. */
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

    /** A gateway, a member, and the two addresses that nobody has. */
    private static final int MOST_BITS = 30;

    private static final int LEAST_BITS = 8;

    private final Home home;
    private final Path root;

    private NetworkStore(Home home) {
        this.home = home;
        root = DataFolder.of(home).resolve("networks");
    }

    /** The one of the user of this environment. */
    public static NetworkStore of(Home home) {
        return new NetworkStore(home);
    }

    /**
     * Makes a network.
     *
     * @throws CommandException if it makes no sense, its name is taken, or its addresses are those
     *     of another one
     */
    public NetworkInfo create(NetworkRequest wanted) {
        checkName(wanted.name());
        return locked(
                "the network cannot be kept",
                () -> {
                    Path file = file(wanted.name());
                    if (Files.exists(file)) {
                        throw new CommandException(
                                ErrorCode.CONFLICT,
                                "there is a network '%s' already; choose another name."
                                        .formatted(wanted.name()));
                    }
                    Subnet subnet = subnet(wanted.subnet());
                    byte[] id = new byte[ID_BYTES];
                    new SecureRandom().nextBytes(id);
                    NetworkInfo network =
                            new NetworkInfo(
                                    HexFormat.of().formatHex(id),
                                    wanted.name(),
                                    Instant.now(),
                                    subnet.toString(),
                                    Subnet.text(gateway(subnet, wanted.gateway())),
                                    wanted.internal(),
                                    wanted.labels());
                    VmFile.checkSize(network, "the labels of the network");
                    VmFile.write(file, network);
                    return network;
                });
    }

    /**
     * Whether a word can be the name of a network, and nothing else that a VM can be connected to.
     */
    public static boolean isName(String word) {
        return NAME.matcher(word).matches() && !RESERVED.contains(word);
    }

    private static void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw usage(
                    "'%s' is no name for a network: letters, digits, '.', '_' and '-', at most 63, a letter or digit first."
                            .formatted(name));
        }
        if (RESERVED.contains(name)) {
            throw usage(
                    "'%s' means something else for '--network'; choose another name for the network."
                            .formatted(name));
        }
    }

    private Subnet subnet(@Nullable String wanted) {
        List<NetworkInfo> all = list();
        List<Subnet> used = all.stream().map(each -> Subnet.parse(each.subnet())).toList();
        if (wanted == null) {
            Subnet free = FreeSubnets.next(used);
            if (free == null) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "no addresses are left for another network; name some with --subnet, or delete networks with 'queztl network prune'.");
            }
            return free;
        }
        Subnet subnet = parsed(() -> Subnet.parse(wanted), "--subnet");
        if (subnet.bits() < LEAST_BITS || subnet.bits() > MOST_BITS) {
            throw usage(
                    "--subnet: a network has %d to %d bits, not those of '%s'."
                            .formatted(LEAST_BITS, MOST_BITS, wanted));
        }
        for (int i = 0; i < used.size(); i++) {
            if (subnet.overlaps(used.get(i))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the network '%s' has addresses of %s already (%s); choose others."
                                .formatted(all.get(i).name(), subnet, used.get(i)));
            }
        }
        return subnet;
    }

    private static int gateway(Subnet subnet, @Nullable String wanted) {
        if (wanted == null) {
            return subnet.base() + 1;
        }
        int gateway = parsed(() -> Subnet.address(wanted), "--gateway");
        if (!subnet.hosts(gateway)) {
            throw usage("--gateway: %s is no address of %s.".formatted(wanted, subnet));
        }
        return gateway;
    }

    private interface Reading<T> {
        T read();
    }

    private static <T> T parsed(Reading<T> reading, String option) {
        try {
            return reading.read();
        } catch (IllegalArgumentException e) {
            throw usage("%s: %s.".formatted(option, e.getMessage()));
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
                        "the network '%s' cannot be deleted".formatted(name),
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
            throw DataFolder.refused(root, "the networks cannot be listed", e);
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
                    "the network '%s' is damaged: %s cannot be read: %s; delete it with 'queztl network rm %s'."
                            .formatted(name, file(name), CacheFolder.reason(e), name),
                    e);
        }
    }

    /**
     * The network that somebody means.
     *
     * @param word its name, its id, or a beginning of that which no other has
     * @return null if there is none
     */
    public @Nullable NetworkInfo find(String word) {
        NetworkInfo named = NAME.matcher(word).matches() ? read(word) : null;
        if (named != null || !word.matches("[0-9a-f]{4,64}")) {
            return named;
        }
        List<NetworkInfo> found =
                list().stream().filter(each -> each.id().startsWith(word)).toList();
        return found.size() == 1 ? found.getFirst() : null;
    }

    /**
     * The same.
     *
     * @throws CommandException if there is none
     */
    public NetworkInfo get(String word) {
        NetworkInfo network = find(word);
        if (network == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no network '%s'; 'queztl network ls' lists those that there are."
                            .formatted(word));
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
                    "the network '%s' has VMs in it: %s; stop them, or take them out with 'queztl network disconnect'."
                            .formatted(
                                    network.name(),
                                    members.stream()
                                            .map(NetworkStore::title)
                                            .collect(Collectors.joining(", "))));
        }
        locked(
                "the network '%s' cannot be deleted".formatted(network.name()),
                () -> DurableFiles.delete(file(network.name())));
    }

    private static String title(NetworkMember member) {
        return member.names().isEmpty() ? Subnet.text(member.address()) : member.names().getFirst();
    }

    /** The VMs that are in a network now, as they say themselves: nobody else knows. */
    public List<NetworkMember> members(NetworkInfo network) {
        try {
            return RollCall.of(folder(network));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the VMs of the network '%s' cannot be asked: %s."
                            .formatted(network.name(), e.getMessage()),
                    e);
        }
    }

    /** What a VM has to know of a network to be in it. */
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

    /** Where its VMs meet; the path of a socket may not be long. */
    private Path folder(NetworkInfo network) {
        return RuntimeFolder.of(home)
                .path()
                .resolve("networks")
                .resolve(network.id().substring(0, SHORT_ID));
    }

    private Path file(String name) {
        return root.resolve(name + SUFFIX);
    }

    private <T> T locked(String otherwise, PrivateFolder.Work<T> work) {
        try {
            DataFolder.createPrivate(root);
            return PrivateFolder.open(root, LOCK).locked(work);
        } catch (IOException e) {
            throw DataFolder.refused(root, otherwise, e);
        }
    }
}
