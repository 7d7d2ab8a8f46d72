package io.queztl.guests.debian;

import io.queztl.guests.Resource;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;

/**
 * Adapts a fresh Debian system to a VM: removes traces of the build host, sets up the console and
 * network, and disables services that would only slow down each boot. Nothing is specific to one
 * VM: keys and names are set at first boot.
 */
final class DebianTree {
    /** The default host name. */
    private static final String HOST_NAME = "debian";

    private static final String LOGIN = "etc/login.defs";
    private static final int MAX_SETTINGS_BYTES = 1 << 20;
    private static final String UNITS = "etc/systemd/system/";

    /** Files that are specific to the build host or the build process. */
    private static final List<String> FOREIGN =
            List.of(
                    "etc/apt/apt.conf.d/99mmdebstrap",
                    "etc/dpkg/dpkg.cfg.d/99mmdebstrap",
                    "etc/ssh/ssh_host_ecdsa_key",
                    "etc/ssh/ssh_host_ecdsa_key.pub",
                    "etc/ssh/ssh_host_ed25519_key",
                    "etc/ssh/ssh_host_ed25519_key.pub",
                    "etc/ssh/ssh_host_rsa_key",
                    "etc/ssh/ssh_host_rsa_key.pub",
                    "etc/apt/sources.list.d/0000main.list",
                    "etc/apt/sources.list.d/0000main.sources",
                    "var/lib/dbus/machine-id");

    /** Enabled units that are useless in a disposable guest. */
    private static final List<String> EXCLUDED =
            List.of(
                    "timers.target.wants/apt-daily.timer",
                    "timers.target.wants/apt-daily-upgrade.timer",
                    "timers.target.wants/dpkg-db-backup.timer",
                    "timers.target.wants/e2scrub_all.timer",
                    "timers.target.wants/fstrim.timer",
                    "multi-user.target.wants/e2scrub_reap.service",
                    "getty.target.wants/getty@tty1.service");

    private final FileTree tree;

    private DebianTree(FileTree tree) {
        this.tree = tree;
    }

    /**
     * Adapts the tree.
     *
     * @param root the UUID of the root file system
     * @param now seconds since 1970
     * @param agent the agent's binary
     */
    static void adapt(FileTree tree, DebianSources sources, UUID root, long now, byte[] agent)
            throws IOException {
        new DebianTree(tree).adapt(sources, root, now, agent);
    }

    private void adapt(DebianSources sources, UUID root, long now, byte[] agent)
            throws IOException {
        FOREIGN.forEach(this::remove);
        for (String unit : EXCLUDED) {
            remove(UNITS + unit);
        }
        text("etc/hostname", HOST_NAME + "\n");
        text(
                "etc/hosts",
                """
                127.0.0.1 localhost
                127.0.1.1 %s
                ::1 localhost ip6-localhost ip6-loopback
                ff02::1 ip6-allnodes
                ff02::2 ip6-allrouters
                """
                        .formatted(HOST_NAME));
        text("etc/fstab", "UUID=%s / ext4 errors=remount-ro 0 1\n".formatted(root));
        // Empty, not missing: systemd then generates an id at first boot without prompting.
        text("etc/machine-id", "");
        text("etc/resolv.conf", "");
        text("etc/apt/sources.list", String.join("\n", sources.lines()) + "\n");
        if (!sources.guestProxies().isEmpty()) {
            text("etc/apt/apt.conf.d/90proxy", String.join("\n", sources.guestProxies()) + "\n");
        }
        // Marks /etc and /var as up to date with /usr; otherwise systemd updates them at first
        // boot.
        for (String folder : new String[] {"etc", "var"}) {
            text(folder + "/.updated", "TIMESTAMP_NSEC=%d000000000\n".formatted(now));
            FileNode node = tree.find(folder + "/.updated", false);
            if (node != null) {
                node.changed(now, 1);
            }
        }
        text("etc/default/locale", "LANG=C.UTF-8\n");
        setLoginTimeout();
        add("etc/systemd/system.conf.d/queztl.conf", "system.conf");
        add("etc/network/interfaces.d/queztl", "interfaces");
        add("etc/profile.d/queztl-terminal.sh", "terminal.sh");
        add("etc/udev/rules.d/80-queztl.rules", "devices.rules");
        add(UNITS + "serial-getty@.service.d/queztl.conf", "autologin.conf");
        add(UNITS + "getty@tty1.service.d/queztl.conf", "screen-login.conf");
        add(UNITS + "queztl-agent.service", "agent.service");
        tree.file("usr/local/lib/queztl/agent", 0755, agent);
        add(UNITS + "queztl-ssh-host-key.service", "ssh-host-key.service");
        tree.add(
                UNITS + "multi-user.target.wants/queztl-ssh-host-key.service",
                new FileNode(FileNode.Kind.SYMBOLIC_LINK, 0777)
                        .pointingTo("/" + UNITS + "queztl-ssh-host-key.service"));
    }

    /**
     * On a busy host, the software CPU may need more than login's default minute to reach the
     * shell.
     */
    private void setLoginTimeout() throws IOException {
        byte[] settings = tree.contents(LOGIN, MAX_SETTINGS_BYTES);
        if (settings != null) {
            String text = new String(settings, StandardCharsets.UTF_8);
            text(LOGIN, text.replaceAll("(?m)^LOGIN_TIMEOUT\\b.*", "LOGIN_TIMEOUT 600"));
        }
    }

    private void add(String path, String resource) throws IOException {
        tree.file(path, 0644, resource(resource));
    }

    private void text(String path, String text) throws IOException {
        tree.file(path, 0644, text.getBytes(StandardCharsets.UTF_8));
    }

    private void remove(String path) {
        FileNode folder = tree.root();
        String[] names = path.split("/");
        for (int i = 0; i < names.length - 1; i++) {
            FileNode next = folder.child(names[i]);
            if (next == null) {
                return;
            }
            folder = next;
        }
        folder.children().remove(names[names.length - 1]);
    }

    static byte[] resource(String name) throws IOException {
        return Resource.read(DebianTree.class, name);
    }
}
