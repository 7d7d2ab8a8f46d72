package io.queztl.runner.start;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShellText;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.Subnet;
import io.queztl.devices.net.user.UserNetwork;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.store.snapshot.SavedContainer;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Gives a guest that resumes another container's saved state its log, host name and addresses. */
public final class ContainerCopy {
    /** The root is made writable only in a namespace that the container's programs do not see. */
    private static final String ON_READ_ONLY_ROOT =
            "unshare -m sh -c 'mount -o remount,bind,rw /; '%s\n";

    private static final String FURTHER_INTERFACE =
            """
            ip -4 addr flush dev eth%1$d
            ip addr add %2$s/%3$d dev eth%1$d
            ip route replace default via %4$s dev eth%1$d metric %1$d
            """;

    private static final String SEARCH =
            """
            if is_own /etc/resolv.conf && [ -f /etc/resolv.conf ]; then
                text=%s
                while IFS= read -r line; do
                    case $line in search*) ;; *) text="$text$line
            " ;; esac
                done </etc/resolv.conf
                printf %%s "$text" >/etc/resolv.conf
            fi
            """;

    private final Path folder;
    private final HostIo io;

    private ContainerCopy(Path folder, HostIo io) {
        this.folder = folder;
        this.io = io;
    }

    /**
     * Has the agent of a restored machine set the guest up before it admits clients.
     *
     * @return null if the VM is no such copy
     */
    public static @Nullable ContainerCopy prepare(StartContext context, BuiltVm built)
            throws IOException {
        if (!(context.spec().guest() instanceof Guest.Saved saved
                && saved.origin() instanceof Guest.Image image
                && context.lock() instanceof VmLock lock
                && built.agent() instanceof GuestAgent agent
                && SavedContainer.isIn(saved.snapshot()))) {
            return null;
        }
        SavedContainer source = SavedContainer.read(saved.snapshot());
        if (lock.vm().id().equals(source.container())) {
            return null;
        }
        List<UserNetwork> cards = built.vm().networks().interfaces();
        agent.setupScript(
                script(
                        context.spec(),
                        image,
                        source,
                        cards,
                        macs(lock.vm(), context.home()),
                        SavedContainer.isFetched(saved.snapshot())));
        return new ContainerCopy(saved.snapshot(), context.stdio().io());
    }

    /** Writes the saved log; to be called before the vCPUs start. */
    public void replayOutput() throws IOException {
        SavedContainer.replayOutput(folder, io.out(), io.errors());
    }

    /** Those that the container was created with, or else ones that belong to its id. */
    private static List<MacAddress> macs(StoredVm vm, Home home) throws IOException {
        List<MacAddress> macs = new ArrayList<>();
        for (NetConfig card : StoredDefinition.read(vm, home).spec().devices(NetConfig.class)) {
            macs.add(Objects.requireNonNullElse(card.mac(), MacAddress.of(vm.id() + macs.size())));
        }
        return macs;
    }

    private static String script(
            VmSpec spec,
            Guest.Image image,
            SavedContainer source,
            List<UserNetwork> cards,
            List<MacAddress> macs,
            boolean ofOtherHost) {
        StringBuilder script = new StringBuilder("PATH=/dev/.queztl/bin\n");
        String settings = macs.isEmpty() ? "" : "e" + macs.getFirst().value() + ",";
        for (int i = 1; i < macs.size(); i++) {
            script.append("ip link set dev eth" + i + " address " + macs.get(i) + "\n");
        }
        String gateway = UserNetworkOptions.DEFAULT.gateway();
        List<NetConfig> configs = spec.devices(NetConfig.class);
        for (int i = 0; i < cards.size(); i++) {
            if (!(configs.get(i).link() instanceof NetConfig.UserLink link)
                    || link.networks().isEmpty()) {
                continue;
            }
            NamedNetwork network = cards.get(i).networks().getFirst().network();
            int address = cards.get(i).guestAddress().v4();
            int bits = network.subnet().bits();
            script.append("echo " + Subnet.text(address) + " >/dev/.queztl/address-eth" + i + "\n");
            if (i > 0) {
                script.append(
                        FURTHER_INTERFACE.formatted(
                                i, Subnet.text(address), bits, Subnet.text(network.gateway())));
            } else {
                gateway = Subnet.text(network.gateway());
                settings +=
                        "a"
                                + Integer.toUnsignedString(address)
                                + ":"
                                + bits
                                + ":"
                                + Integer.toUnsignedString(network.gateway())
                                + ",";
            }
        }
        String names = names(image, source, gateway) + (ofOtherHost ? search(image, cards) : "");
        // The agent needs one process for what takes 'ip' five.
        String last =
                settings.isEmpty()
                        ? ""
                        : "exec /dev/.queztl/agent -t -s "
                                + settings
                                + " -- /dev/.queztl/bin/true\n";
        return script
                + (image.surroundings().readOnly()
                        ? ON_READ_ONLY_ROOT.formatted(ShellText.quoted(names))
                        : names)
                + last;
    }

    /** Replaces the search domains of the host that has made the snapshot. */
    private static String search(Guest.Image image, List<UserNetwork> cards) {
        if (cards.isEmpty()
                || (image.surroundings().dns() instanceof DnsSettings dns
                        && !dns.search().isEmpty())) {
            return "";
        }
        List<String> domains = cards.getFirst().searchDomains();
        return SEARCH.formatted(
                ShellText.quoted(
                        domains.isEmpty() ? "" : "search " + String.join(" ", domains) + "\n"));
    }

    /** The saved name still resolves, because running programs have read it. */
    private static String names(Guest.Image image, SavedContainer source, String gateway) {
        StringBuilder lines = new StringBuilder(". /dev/.queztl/names\n");
        lines.append(
                "set_name "
                        + ShellText.quoted(
                                Objects.requireNonNullElse(image.hostName(), source.hostName()))
                        + "\n");
        if (image.hostName() != null && !source.hostName().equals(image.hostName())) {
            lines.append("own=127.0.0.1; read -r own </dev/.queztl/address-eth0\n");
            lines.append(
                    "! is_own /etc/hosts || add_host \"$own\t\""
                            + ShellText.quoted(source.hostName())
                            + "\n");
        }
        for (ContainerSetup.Host host : image.surroundings().hostEntries()) {
            lines.append(
                    "add_host "
                            + ShellText.quoted(
                                    Objects.requireNonNullElse(host.address(), gateway)
                                            + "\t"
                                            + host.name())
                            + "\n");
        }
        return lines.toString();
    }
}
