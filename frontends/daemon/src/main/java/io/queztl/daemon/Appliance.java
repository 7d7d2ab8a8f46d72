package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.access.TokenInfo;
import io.queztl.api.appliance.ApplianceStatus;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeName;
import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.DurableFiles;
import io.queztl.node.appliance.Seed;
import io.queztl.node.appliance.SeedKey;
import io.queztl.node.appliance.SeededCluster;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the daemon of an appliance does besides: it applies the seed, and writes the status for the
 * consoles.
 */
final class Appliance {
    private static final Duration PAUSE = Duration.ofSeconds(2);

    private final Path root;
    private final Home home;
    private final Access access;
    private final NodeLog log;
    private final KvmStatus kvm;
    private volatile String state = "starting";
    private volatile Seed seed = Seed.EMPTY;
    private String written = "";

    private Appliance(Path root, Home home, Access access, NodeLog log) {
        this.root = root;
        this.home = home;
        this.access = access;
        this.log = log;
        kvm = new KvmStatus(home);
    }

    /** Returns null unless {@code QUEZTL_APPLIANCE} names the root of an appliance's files. */
    static @Nullable Appliance of(Home home, Access access, NodeLog log) {
        String root = home.environment().getOrDefault("QUEZTL_APPLIANCE", "");
        return root.isEmpty() ? null : new Appliance(Path.of(root), home, access, log);
    }

    Path socket() {
        return root.resolve("run/queztl-appliance/system");
    }

    Home home() {
        return home;
    }

    String state() {
        return state;
    }

    String name() throws IOException {
        return NodeName.orHostName(seed.get(SeedKey.NAME));
    }

    /** Starts the work, once the daemon listens. It ends with the process. */
    void start(ClusterService cluster, InetSocketAddress listener, String fingerprint) {
        Path file = root.resolve("var/lib/queztl-appliance/seed.conf");
        Path marks = DataFolder.of(home).resolve("seeded");
        try {
            seed = Files.exists(file) ? Seed.read(file) : Seed.EMPTY;
            adoptToken(DataFolder.createPrivate(marks));
        } catch (IOException | CommandException e) {
            log.warn("cannot apply the seed: " + e.getMessage());
        }
        SeededCluster seeded = new SeededCluster(home, seed, marks, log);
        Thread.ofPlatform()
                .daemon()
                .name("queztl-appliance")
                .start(() ->
                        ServiceLoop.run(
                                "reporting the appliance's state",
                                log,
                                () -> {
                                    List<String> hosts = hosts(listener.getAddress());
                                    state =
                                            hosts.isEmpty()
                                                    ? "no network address; check the cable and DHCP, or give one in a seed."
                                                    : advance(seeded, cluster, hosts.getFirst());
                                    report(hosts, listener.getPort(), fingerprint);
                                    Thread.sleep(PAUSE);
                                    return true;
                                }));
    }

    /** Only once, or a node that leaves its cluster would accept a token that was revoked there. */
    private void adoptToken(Path marks) throws IOException {
        if (seed.get(SeedKey.ADMIN_TOKEN_SHA256) instanceof String hash
                && !Files.exists(marks.resolve("token-" + hash))) {
            access.store()
                    .adopt(
                            hash,
                            new TokenInfo(
                                    LoginCode.freeName(access.store(), "seed"),
                                    Role.ADMIN,
                                    Instant.now().truncatedTo(ChronoUnit.SECONDS),
                                    null,
                                    false));
            DurableFiles.write(marks.resolve("token-" + hash), "");
        }
    }

    /** Returns the addresses at which a listener is reached, those of IPv4 first. */
    private static List<String> hosts(InetAddress listener) throws IOException {
        Stream<InetAddress> all =
                listener.isAnyLocalAddress()
                        ? Stream.ofNullable(NetworkInterface.getByName("br0"))
                                .flatMap(NetworkInterface::inetAddresses)
                        : Stream.of(listener);
        return all.filter(each -> !each.isLinkLocalAddress())
                .sorted(Comparator.comparing(each -> each.getAddress().length))
                .map(each -> each.getHostAddress().replaceFirst("%.*", ""))
                .toList();
    }

    private String advance(SeededCluster seeded, ClusterService cluster, String host)
            throws InterruptedException {
        try {
            if (seeded.advance(name(), host) instanceof String obstacle) {
                return "joining the cluster: " + obstacle;
            }
            return cluster.status() instanceof ClusterStatus status && !status.quorum()
                    ? "the cluster has no quorum; start more of its nodes."
                    : ApplianceStatus.READY;
        } catch (IOException | CommandException e) {
            return "joining the cluster: " + e.getMessage();
        }
    }

    private void report(List<String> hosts, int port, String fingerprint) throws IOException {
        StringBuilder text = new StringBuilder();
        BiConsumer<String, String> line =
                (label, value) ->
                        text.append(
                                "%-13s %s\n"
                                        .formatted(label + ":", value.replaceAll("\\p{Cc}", " ")));
        hosts.forEach(host ->
                line.accept(
                        "Address",
                        "https://%s:%d/"
                                .formatted(host.contains(":") ? "[" + host + "]" : host, port)));
        line.accept("Fingerprint", fingerprint);
        // A member without a quorum may not know its cluster's tokens.
        if ((state.equals(ApplianceStatus.READY) || !MemberFile.exists(home))
                && access.loginCode().offer() instanceof Secret code) {
            line.accept("Login code", code.reveal());
        }
        line.accept("KVM", kvm.text());
        line.accept("State", state);
        if (!written.contentEquals(text)) {
            DurableFiles.writeUnsynced(root.resolve("run/queztl/status"), text.toString());
            written = text.toString();
            log.accept("the appliance's state: " + state);
        }
    }
}
