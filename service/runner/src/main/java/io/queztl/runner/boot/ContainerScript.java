package io.queztl.runner.boot;

import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.DnsSettings;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShellText;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Translates a {@link ContainerSetup} into lines for the guest's shell, which has the functions of
 * the script {@code root-names}. A line that fails ends the run.
 */
final class ContainerScript {
    /** Mounts a tmpfs (options, path) and keeps the mounts beneath its path visible. */
    private static final String TMPFS_BELOW =
            """
            tmpfs_below() (
            at=$(realpath "$2") old=/dev/.queztl-covered
            inner=$(cut -d ' ' -f 2 /proc/mounts | sed 's/\\\\040/ /g' | while read -r point; do
            case $point in "$at"/*) echo "${point#"$at"}" ;; esac; done)
            [ -n "$inner" ] || exec mount -t tmpfs -o "$1" tmpfs "$2"
            mkdir -p $old && mount --rbind "$at" $old && mount -t tmpfs -o "$1" tmpfs "$at" || exit
            echo "$inner" | while read -r point; do
            if [ -d "$old$point" ]; then mkdir -p "$at$point"
            elif [ ! -e "$at$point" ]; then mkdir -p "$at${point%/*}" && : >"$at$point"; fi &&
            mount --bind "$old$point" "$at$point" || exit
            done && umount -l $old
            )
            """;

    /** Finds the disk with the archives: DISK. */
    private static final String FIND =
            """
            for each in /sys/block/vd*; do
            [ "$(cat "$each/serial")" != %s ] || DISK=/dev/${each##*/}
            done
            """
                    .formatted(PendingFiles.SERIAL);

    /** Arguments: patterns of the lines to remove, and the lines to add. */
    private static final String RESOLV_CONF =
            """
            if is_own /etc/resolv.conf; then
                text=
                [ ! -f /etc/resolv.conf ] || while read -r line; do
                    case $line in %s) ;; *) text="$text$line
            " ;; esac
                done </etc/resolv.conf
                rm -f /etc/resolv.conf
                printf %%s "$text"%s >/etc/resolv.conf || refuse --dns
            fi
            """;

    /** Withholds what the root disk has beyond a number of blocks, less the inode tables there. */
    private static final String DISK_LIMIT =
            """
            read -r sectors </sys/block/vda/size
            [ $((sectors / 8)) -le %1$d ] ||
            echo $(((sectors / 8 - %1$d) * 63 / 64)) >/sys/fs/ext4/vda/reserved_clusters
            """;

    /** Waits for {@code GuestEndpoints}, and maps the host name to the first IPv6 address. */
    private static final String ENDPOINTS =
            """
            mkfifo /dev/.queztl/configured
            { echo asks >/dev/ttyS1; read -r -t 120 address failed || failed='the settings of its networks'; } <>/dev/.queztl/configured
            rm /dev/.queztl/configured
            [ -z "$failed" ] || refuse "$failed"
            [ "$address" = - ] || ! is_own /etc/hosts || add_host "$address\t$(hostname)" 2>/dev/null
            """;

    private final StringBuilder script = new StringBuilder();

    private ContainerScript() {}

    /** Returns the lines that limit the root disk, which a guest runs before it is cached. */
    static String diskLimit(VmSpec.Maximum maximum) {
        return maximum.elastic() instanceof VmSpec.Elastic elastic && elastic.diskBytes() > 0
                ? DISK_LIMIT.formatted(elastic.diskBytes() >> 12)
                : "";
    }

    /**
     * Returns the lines.
     *
     * @param volumes the folders that the image declares as writable
     * @param devices the VM's devices
     */
    static String of(
            Home home,
            ContainerSetup setup,
            List<String> volumes,
            List<DeviceConfig> devices,
            VmSpec.Maximum maximum) {
        ContainerScript lines = new ContainerScript();
        VmSpec.Elastic elastic = maximum.elastic();

        if (setup.process() instanceof ProcessSettings process
                && process.pidsLimit() instanceof Long limit) {
            lines.add(
                    "--pids-limit " + limit,
                    "echo %s >/sys/fs/cgroup/container/pids.max",
                    limit.toString());
        }
        lines.unpack(setup.archives());
        lines.script.append(hasEndpointSettings(home, devices) ? ENDPOINTS : "");
        for (ContainerSetup.Sysctl sysctl : setup.sysctls()) {
            String path = "/proc/sys/" + sysctl.name().replace('.', '/');
            lines.add("--sysctl " + sysctl.text(), "echo %s >%s", sysctl.value(), path);
        }
        for (ContainerSetup.Host host : setup.hostEntries()) {
            String address = host.address() == null ? gateway(home, devices) : host.address();
            lines.add("--add-host " + host.text(), "add_host %s", address + "\t" + host.name());
        }
        if (DnsSettings.withHostOptions(setup.dns(), hostResolvConf(devices))
                instanceof DnsSettings dns) {
            lines.resolvConf(dns, devices);
        }
        if (setup.shmSize() != null) {
            lines.add(
                    "--shm-size " + setup.shared(),
                    "mount -o %s /dev/shm",
                    "remount,size=" + setup.shmSize());
        }
        // By default a tmpfs gets half of the memory that the guest has now.
        lines.mount(
                setup.tmpfsMounts(),
                elastic != null && elastic.onDemand() ? ",size=" + maximum.memoryBytes() / 2 : "",
                devices);
        if (setup.relay() != null) {
            setup.relay().sockets().forEach(socket -> lines.mountPoint(socket.path()));
        }
        if (setup.readOnly()) {
            lines.readOnlyRoot(volumes);
        }
        return lines.script.toString();
    }

    private static boolean hasEndpointSettings(Home home, List<DeviceConfig> devices) {
        for (DeviceConfig device : devices) {
            if (device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user) {
                for (Membership each : user.networks()) {
                    if (each.settings() != null
                            || NetworkStore.of(home).find(each.network())
                                            instanceof NetworkInfo network
                                    && network.ipv6() != null) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    /** Empty unless the guest asks the host's name servers. */
    private static String hostResolvConf(List<DeviceConfig> devices) {
        for (DeviceConfig device : devices) {
            if (device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink) {
                try (InputStream in = new FileInputStream("/etc/resolv.conf")) {
                    return new String(in.readNBytes(1 << 16), StandardCharsets.ISO_8859_1);
                } catch (IOException e) {
                    return "";
                }
            }
        }
        return "";
    }

    private void unpack(List<ContainerSetup.Archive> archives) {
        script.append(archives.isEmpty() ? "" : FIND);
        for (ContainerSetup.Archive archive : archives) {
            String what = "files for " + archive.path();
            add(what, "mkdir -p %s", archive.path());
            add(
                    what,
                    "dd if=$DISK bs=%d skip=%d count=%d 2>/dev/null | tar -x --numeric-owner -f - -C %%s"
                            .formatted(PendingFiles.BLOCK, archive.start(), archive.length()),
                    archive.path());
            add(what, "$home/agent -a %%s %d <$DISK".formatted(archive.start()), archive.path());
        }
    }

    /** The gateway address of the first user-mode interface; empty if there is none. */
    private static String gateway(Home home, List<DeviceConfig> devices) {
        for (DeviceConfig device : devices) {
            if (device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user) {
                NetworkInfo network =
                        user.networks().isEmpty()
                                ? null
                                : NetworkStore.of(home).find(user.networks().getFirst().network());
                return network == null ? user.options().gateway() : network.gateway();
            }
        }
        return "";
    }

    /** In a named network the gateway stays the first server, since only it knows the other VMs. */
    private void resolvConf(DnsSettings dns, List<DeviceConfig> devices) {
        List<String> replaced = new ArrayList<>(List.of("''"));
        StringBuilder lines = new StringBuilder();
        if (!dns.servers().isEmpty() && !DnsSettings.usesGateway(devices)) {
            replaced.add("nameserver*");
        }
        dns.servers().forEach(server -> lines.append("nameserver ").append(server).append('\n'));
        if (!dns.search().isEmpty()) {
            replaced.add("search*|domain*");
            if (!dns.search().equals(List.of("."))) {
                lines.append("search ").append(String.join(" ", dns.search())).append('\n');
            }
        }
        if (!dns.options().isEmpty()) {
            replaced.add("options*");
            lines.append("options ").append(String.join(" ", dns.options())).append('\n');
        }
        script.append(
                RESOLV_CONF.formatted(
                        String.join("|", replaced), ShellText.quoted(lines.toString())));
    }

    private void mount(List<ContainerSetup.Tmpfs> mounts, String size, List<DeviceConfig> devices) {
        boolean mayCover =
                mounts.size() > 1
                        || !mounts.isEmpty()
                                && devices.stream().anyMatch(ContainerScript::isMounted);
        script.append(mayCover ? TMPFS_BELOW : "");
        String mount = mayCover ? "tmpfs_below %s %s" : "mount -t tmpfs -o %s tmpfs %s";
        for (ContainerSetup.Tmpfs tmpfs : mounts) {
            String more = tmpfs.options().isEmpty() ? "" : "," + tmpfs.options();
            add("--tmpfs " + tmpfs.text(), "mkdir -p %s", tmpfs.path());
            add(
                    "--tmpfs " + tmpfs.text(),
                    mount,
                    "nosuid,nodev,noexec,mode=1777" + size + more,
                    tmpfs.path());
        }
    }

    /** Creates the file over which the relay mounts a socket. */
    private void mountPoint(String path) {
        add(
                "a socket at " + path,
                "[ -e %1$s ] || { mkdir -p %2$s && touch %1$s; }",
                path,
                path.substring(0, path.lastIndexOf('/') + 1));
    }

    private static boolean isMounted(DeviceConfig device) {
        return device instanceof ShareConfig
                || device instanceof DiskConfig disk && DiskVolumes.isVolume(disk);
    }

    private void readOnlyRoot(List<String> volumes) {
        for (String volume : volumes) {
            add("--read-only", "mkdir -p %s", volume);
            add("--read-only", "mount --rbind %s %s", volume, volume);
        }
        // This mount only: the volumes are on the same disk.
        add("--read-only", "mount -o remount,bind,ro /");
    }

    /** Adds a line with quoted arguments; {@code option} is named if it fails. */
    private void add(String option, String line, String... arguments) {
        Object[] quoted = List.of(arguments).stream().map(ShellText::quoted).toArray();
        script.append(line.formatted(quoted))
                .append(" || refuse ")
                .append(ShellText.quoted(option))
                .append('\n');
    }
}
