package io.queztl.cluster.member;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeName;
import io.queztl.api.rpc.RpcClient;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.Failpoints;
import io.queztl.base.tls.Identity;
import io.queztl.cluster.peer.TlsPeers;
import io.queztl.cluster.raft.AddressBook;
import io.queztl.cluster.raft.Replication;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.replica.LedgerFile;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.linux.DurableFiles;
import io.queztl.store.cluster.Clearance;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.Removals;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Writes the files that make a node a member, and deletes them. {@link MemberFile} is last. */
final class NodeSetup {
    private static final NodeAddress LOOPBACK =
            new NodeAddress("127.0.0.1", NodeAddress.DEFAULT_PORT);

    private final Home home;
    private final LedgerFormat format;
    private final Path folder;

    /** The key of a join that may have been admitted, so that it can be repeated. */
    private final Path joining;

    NodeSetup(Home home, LedgerFormat format) {
        this.home = home;
        this.format = format;
        folder = MemberFile.folder(home);
        joining = folder.resolve("joining.key");
    }

    /** Founds a cluster. */
    void init(@Nullable String givenName, @Nullable NodeAddress givenAddress) throws IOException {
        String name = NodeName.orHostName(givenName);
        NodeAddress address = Objects.requireNonNullElse(givenAddress, LOOPBACK);
        occupy(address).close();
        Identity key = Identity.generate();
        ClusterState state = ClusterState.EMPTY;
        Member self = new Member(name, address, key.fingerprint(), false);
        state = new MemberChange.AddMember(self).apply(state);
        state = new MemberChange.SetVersion(name, format.supported()).apply(state);
        write(UUID.randomUUID().toString(), self, key, Ledger.founded(state, name));
    }

    /** Has a member admit this node, and stores the state that it sends. */
    void join(
            JoinToken token,
            @Nullable String givenName,
            @Nullable NodeAddress givenAddress,
            Duration timeout)
            throws IOException, InterruptedException {
        String name = NodeName.orHostName(givenName);
        NodeAddress address = Objects.requireNonNullElse(givenAddress, LOOPBACK);
        requireSameReach(token.address(), address);
        // The member connects to this socket, to check the address.
        try (ServerSocket _ = occupy(address)) {
            boolean repeated = Files.exists(joining);
            Identity key = repeated ? key(Secret.of(Files.readString(joining)), joining) : newKey();
            Member self = new Member(name, address, key.fingerprint(), false);
            try (RpcClient client =
                    TlsPeers.client(
                            home, key, "the cluster", token.address(), token.fingerprint())) {
                String cluster;
                try {
                    cluster =
                            client.proxy(Admission.class, timeout)
                                    .join(token.secret(), self, format.supported());
                } catch (CommandException e) {
                    if (!repeated
                            && (e.code() != ErrorCode.UNAVAILABLE || RpcClient.wasNotSent(e))) {
                        FileTrees.deleteQuietly(folder);
                    }
                    throw explained(e, token);
                }
                Failpoints.reach(home, "join-admitted");
                Ledger ledger =
                        client.proxy(Replication.class, timeout).follow(0, Duration.ZERO).ledger();
                write(cluster, self, key, Objects.requireNonNull(ledger));
            }
        }
    }

    private static CommandException explained(CommandException failure, JoinToken token) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof CertificateException) {
                return new CommandException(
                        ErrorCode.CONFLICT,
                        "cannot verify that the node at %s issued this token: %s; if the cluster has changed, create a new token."
                                .formatted(token.address(), cause.getMessage()),
                        failure);
            }
        }
        return failure;
    }

    /** Decodes the key that a file holds. */
    static Identity key(Secret text, Path file) throws IOException {
        try {
            return Identity.decode(text);
        } catch (IllegalArgumentException e) {
            throw new IOException("the key in %s is damaged".formatted(file), e);
        }
    }

    private Identity newKey() throws IOException {
        Identity key = Identity.generate();
        DataFolder.createPrivate(folder);
        DurableFiles.write(joining, key.encode().reveal());
        return key;
    }

    private static void requireSameReach(NodeAddress cluster, NodeAddress own) {
        boolean local = resolve(cluster).isLoopbackAddress();
        if (local && !resolve(own).isLoopbackAddress()) {
            throw CommandException.usage(
                    "the cluster listens on loopback (%s), so only nodes on loopback of its host can join; create it with 'queztl cluster init --address HOST'."
                            .formatted(cluster));
        }
        if (!local && resolve(own).isLoopbackAddress()) {
            throw CommandException.usage(
                    "the cluster at %s cannot reach a node that listens on loopback; add --address with an address of this host."
                            .formatted(cluster));
        }
    }

    private static InetAddress resolve(NodeAddress address) {
        InetAddress resolved = address.rpc().getAddress();
        if (resolved == null) {
            throw CommandException.usage(
                    "cannot resolve the host name '%s'; check it, or use an IP address."
                            .formatted(address.host()));
        }
        if (resolved.isAnyLocalAddress() || resolved.isMulticastAddress()) {
            throw CommandException.usage(
                    "other nodes cannot connect to %s; give --address one address of this host."
                            .formatted(address.host()));
        }
        return resolved;
    }

    /** Checks that the node's ports are free, and returns a socket on the first. */
    private static ServerSocket occupy(NodeAddress address) throws IOException {
        resolve(address);
        ServerSocket first = listen(address.rpc());
        try {
            listen(address.raft()).close();
            listen(address.link()).close();
            return first;
        } catch (CommandException e) {
            first.close();
            throw e;
        }
    }

    private static ServerSocket listen(InetSocketAddress address) throws IOException {
        ServerSocket socket = new ServerSocket();
        try {
            socket.setReuseAddress(true);
            socket.bind(address);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot listen on %s port %d: %s; choose a free address of this host with --address."
                            .formatted(address.getHostString(), address.getPort(), e.getMessage()),
                    e);
        }
    }

    private void write(String cluster, Member self, Identity key, Ledger ledger)
            throws IOException {
        // Logs of an earlier membership may be left if the daemon was killed while it left.
        FileTrees.deleteQuietly(folder.resolve("raft"));
        AddressBook.delete(folder);
        FileTrees.deleteQuietly(Clearance.folder(home));
        introduceVms();
        new LedgerFile(DataFolder.createPrivate(folder), format).save(ledger);
        new MemberFile(MemberFile.VERSION, cluster, self.name(), self.address(), key.encode())
                .write(home);
        DurableFiles.delete(joining);
    }

    /**
     * VMs with --ha are from an earlier membership, and may have run elsewhere since. So they get a
     * record, but only a user starts them.
     */
    private void introduceVms() throws IOException {
        VmStore vms = VmStore.of(home);
        for (StoredVm vm : vms.unsorted()) {
            try {
                if (StoredDefinition.placement(vm).failsOver()) {
                    vms.change(vm, metadata -> metadata.wanted(false));
                    vm.newcomer(true);
                }
            } catch (CommandException e) {
                vm.warn(
                        NodeSetup.class,
                        "cannot introduce it to the cluster",
                        e,
                        "it does not start; repair or remove it");
            }
        }
    }

    /**
     * Checks and stores new addresses of members, which the next {@link RunningMember} uses.
     *
     * @param addresses by name
     */
    void readdress(MemberFile file, Map<String, NodeAddress> addresses) throws IOException {
        ClusterState state = new LedgerFile(folder, format).read().state();
        AddressBook old = AddressBook.read(folder, file.name(), file.address());
        Map<String, NodeAddress> all = new TreeMap<>();
        state.members().forEach((name, member) -> all.put(name, old.locate(member).address()));
        addresses.forEach((name, address) -> {
            resolve(address);
            all.put(state.member(name).name(), address);
        });
        all.forEach((name, address) ->
                all.forEach((other, second) -> {
                    if (!name.equals(other)
                            && address.host().equalsIgnoreCase(second.host())
                            && Math.abs(address.port() - second.port()) < NodeAddress.PORTS) {
                        throw CommandException.usage(
                                "nodes '%s' and '%s' would share ports at %s; each uses %d from its own."
                                        .formatted(name, other, address.host(), NodeAddress.PORTS));
                    }
                }));
        NodeAddress own = addresses.getOrDefault(file.name(), file.address());
        if (!own.host().equals(file.address().host())
                || Math.abs(own.port() - file.address().port()) >= NodeAddress.PORTS) {
            occupy(own).close();
        }
        old.write(state, all);
        // The file's time says since when the node is a member.
        FileTime joined = Files.getLastModifiedTime(MemberFile.path(home));
        new MemberFile(file.version(), file.cluster(), file.name(), own, file.key()).write(home);
        Files.setLastModifiedTime(MemberFile.path(home), joined);
    }

    /** Deletes all of the node's cluster files. */
    void deleteAll() {
        FileTrees.deleteQuietly(folder);
        FileTrees.deleteQuietly(Clearance.folder(home));
        Removals removals = VmStore.of(home).removals();
        removals.list().forEach(removals::forget);
    }
}
