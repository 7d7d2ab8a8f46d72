package io.queztl.runner.boot;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShellText;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.Subnet;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.ContainerStart;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.console.StdioMode;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An image's command, for the agent of a guest that is waiting at its entrypoint. The setup that
 * the boot scripts would have done for this run is done by a shell, which then executes the
 * command.
 */
public final class DeferredEntrypoint {
    /** The tools of the guest's scripts, since an image may have none. */
    private static final String TOOLS = "/dev/.queztl/bin";

    private static final String SHELL = TOOLS + "/sh";

    /** The shell's script; its arguments are the command's variables and arguments. */
    private static final String SETUP =
            """
            PATH=%s
            . /dev/.queztl/names
            refuse() {
                echo "queztl: the guest's kernel refuses $1." >&2
                echo "failed=126 queztl: the guest's kernel refuses $1." >/dev/ttyS1
                exit 126
            }
            %%s
            echo prepared >/dev/ttyS1
            exec env -i "$@"
            """
                    .formatted(TOOLS);

    /** Mounts shares, and fails as the boot does. The shell has the variables of the command. */
    private static final String SHARES =
            """
            BUSYBOX= SHARES=%s missing=
            . /dev/.queztl/shares </dev/null >/dev/ttyS0 2>&1
            [ -z "$missing" ] || {
                echo "queztl: cannot start the guest without its shared folders."
                stty onlcr
                echo 0 >/proc/sys/kernel/printk
                poweroff -f
            } <>/dev/ttyS0 >&0
            """;

    /** Moves a program that was started with pipes to the guest's console, which is a terminal. */
    private static final String CONSOLE =
            """
            exec </dev/ttyS0 >/dev/ttyS0 2>&1
            stty echo onlcr rows %d cols %d
            """;

    /** Renews the DHCP lease, which the guest obtained before it joined this run's networks. */
    private static final String ADDRESS =
            """
            udhcpc -q -n -f -t 5 -T 2 -i eth0 -s /dev/.queztl/dhcp </dev/null >/dev/null 2>&1
            """;

    /**
     * What the DHCP script would write; the agent sets the address. Arguments: it and the gateway.
     */
    private static final String DEFAULT_NETWORK =
            """
            echo %s >/dev/.queztl/address-eth0
            if is_own /etc/resolv.conf && [ -f /etc/resolv.conf ]; then
                read -r line </etc/resolv.conf
                { case $line in search*) echo "$line" ;; esac; echo nameserver %s; } >/etc/resolv.conf
            fi
            """;

    private final Guest.Image image;
    private final VmSpec spec;
    private final boolean detached;

    /** The size of the guest's console, if that is the command's terminal. */
    private final Terminal.@Nullable Size terminal;

    /** The size of the terminal that the agent creates and carries, if there is one. */
    private final Terminal.@Nullable Size carried;

    /** The guest's address, if that is in the default network. */
    private final @Nullable Integer address;

    /**
     * Describes the command of a run.
     *
     * @param address the one that the VM has got in its first named network; null without any
     */
    public DeferredEntrypoint(
            Guest.Image image, VmSpec spec, StdioMode stdio, @Nullable Integer address) {
        this.address =
                address != null
                                && spec.networks().getFirst().network().equals(Membership.DEFAULT)
                                && spec.networks().getFirst().settings() == null
                        ? address
                        : null;
        this.image = image;
        this.spec = spec;
        detached = stdio.detached();
        Terminal.Size size = stdio.io().size();
        Terminal.Size requested = size == null && spec.tty() ? HostIo.DEFAULT_SIZE : size;
        terminal = stdio.piped() ? null : requested;
        carried = stdio.piped() ? requested : null;
    }

    /**
     * Returns the program for the agent to run.
     *
     * @param shares the lines of a {@code ShareScript} for what the guest has yet to mount
     * @param mac for the interface, which has that of the cached guest; null without one
     */
    public GuestProgram program(Home home, String shares, @Nullable MacAddress mac)
            throws IOException {
        ImageStore.Image pulled = ImageGuest.stored(home, image);
        Account account = account(home, pulled);
        ImageConfig config = image.changes().applyTo(pulled.config());
        List<String> argv = ImageGuest.argv(image, config, pulled);
        String hostName = image.hostName();
        List<String> variables =
                ContainerStart.variables(
                        config,
                        account,
                        hostName == null ? ImageGuest.HOST_NAME : hostName,
                        streams());
        boolean reads = carried != null || terminal == null && spec.interactive();
        String setup = setup(home, config, shares);
        String settings = image.surroundings().commandSettings(CgroupLimits.of(spec), detached);
        if (mac != null) {
            settings += "e" + mac.value() + ",";
        }
        if (address != null) {
            settings +=
                    "a"
                            + Integer.toUnsignedString(address)
                            + ":"
                            + Subnet.parse(NetworkInfo.DEFAULT.subnet()).bits()
                            + ":"
                            + Integer.toUnsignedString(
                                    Subnet.address(NetworkInfo.DEFAULT.gateway()))
                            + ",";
        }
        if (setup.isEmpty() && agentSetsNames()) {
            settings +=
                    "h"
                            + hostName
                            + ":"
                            + (address == null
                                    ? "127.0.0.1"
                                    : Subnet.text(address) + ":" + NetworkInfo.DEFAULT.gateway())
                            + ",";
        }
        if (setup.isEmpty()) {
            return new GuestProgram(
                    argv,
                    variables,
                    config.workingFolder(),
                    account.numbers(),
                    carried,
                    reads,
                    settings);
        }
        List<String> all = new ArrayList<>(List.of(SHELL, "-c", SETUP.formatted(setup)));
        all.add("sh");
        all.addAll(variables);
        all.addAll(
                List.of("/dev/.queztl/agent", "-t", "-u", account.numbers(), "-s", settings, "--"));
        all.addAll(argv);
        return new GuestProgram(all, variables, "", "", carried, reads);
    }

    private Account account(Home home, ImageStore.Image pulled) throws IOException {
        String user = image.changes().user();
        if (user == null) {
            return pulled.account();
        }
        return Account.find(user, pulled.diskConfig());
    }

    private ContainerStart.Streams streams() {
        if (carried != null) {
            return ContainerStart.Streams.TERMINAL;
        }
        return terminal == null ? ContainerStart.Streams.PIPES : ContainerStart.Streams.CONSOLE;
    }

    /** Whether a shell sets the guest up first, and reports {@code prepared} on the status port. */
    public static boolean hasSetup(GuestProgram program) {
        return program.argv().getFirst().equals(SHELL);
    }

    /**
     * Whether the host name is a container's short id, its address is known, and no share hides a
     * file for them.
     */
    private boolean agentSetsNames() {
        return image.hostName() instanceof String name
                && name.matches("[0-9a-f]{12}")
                && (address != null || spec.devices(NetConfig.class).isEmpty())
                && spec.devices(ShareConfig.class).isEmpty();
    }

    /** Returns the script to run before the command; empty if the command can start at once. */
    private String setup(Home home, ImageConfig config, String shares) {
        String containerSetup =
                ContainerScript.of(
                        home,
                        image.surroundings(),
                        config.volumes(),
                        spec.devices(),
                        spec.maximum());
        if (agentSetsNames()
                && terminal == null
                && shares.isEmpty()
                && containerSetup.isEmpty()
                && image.changes().workingFolder() == null) {
            return "";
        }
        StringBuilder script = new StringBuilder();
        if (terminal != null) {
            script.append(CONSOLE.formatted(terminal.rows(), terminal.columns()));
        }
        if (!shares.isEmpty()) {
            script.append(SHARES.formatted(ShellText.quoted(shares)));
        }
        boolean joins = !spec.networks().isEmpty();
        if (joins) {
            script.append(
                    address == null
                            ? ADDRESS
                            : DEFAULT_NETWORK.formatted(
                                    Subnet.text(address), NetworkInfo.DEFAULT.gateway()));
        }
        String hostName = image.hostName();
        if (joins || hostName != null) {
            String name = hostName == null ? ImageGuest.HOST_NAME : hostName;
            script.append("set_name ").append(ShellText.quoted(name)).append('\n');
        }

        if (!script.isEmpty()
                || !containerSetup.isEmpty()
                || image.changes().workingFolder() != null) {
            String folder = ShellText.quoted(config.workingFolder());
            script.append("[ -d %1$s ] || mkdir -p %1$s\n".formatted(folder))
                    .append(containerSetup)
                    .append(
                            "cd %1$s 2>/dev/null || refuse 'the working folder '%1$s\n"
                                    .formatted(folder));
        }
        return script.toString();
    }
}
