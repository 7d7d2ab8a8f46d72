package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.ShellText;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the command of an image finds around it, as {@code docker run} sets it up.
 *
 * @param readOnly the command cannot write to its disk, but to volumes and {@code folders}
 * @param folders empty folders in the guest's memory: {@code PATH[:OPTIONS]}
 * @param shared most that {@code /dev/shm} holds, such as {@code 256m}; null for half of the memory
 * @param hosts lines for {@code /etc/hosts}: {@code NAME:ADDRESS}; see {@link HostGateway}
 * @param settings of the guest's kernel: {@code NAME=VALUE}
 * @param archives on the disk of {@link PendingFiles}, which are unpacked first
 * @param process limits, groups and capabilities of its programs; null for none
 * @param dns its name servers; null for those of its network
 */
public record ContainerSetup(
        boolean readOnly,
        List<String> folders,
        @Nullable String shared,
        List<String> hosts,
        List<String> settings,
        List<PendingFiles.Archive> archives,
        @Nullable ProcessSettings process,
        @Nullable DnsSettings dns) {
    /** Nothing but what the image has. */
    public static final ContainerSetup NONE =
            new ContainerSetup(false, List.of(), null, List.of(), List.of());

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

    private static final Pattern TMPFS = Pattern.compile("(/[^:]*)(?::([A-Za-z0-9=,%_]*))?");
    private static final Pattern SIZE = Pattern.compile("([0-9]{1,15}[kmgt]?)i?b?");
    private static final Pattern HOST =
            Pattern.compile(
                    "([A-Za-z0-9_.-]+)[:=](?:(%s|%s)|\\[?([0-9a-fA-F]*[:.][0-9a-fA-F:.]+)]?)"
                            .formatted(HostGateway.WORD, HostGateway.CLOSED));
    private static final Pattern SYSCTL = Pattern.compile("([a-z][A-Za-z0-9_./-]*)=(.+)");

    /** Without archives, process settings and name servers. */
    public ContainerSetup(
            boolean readOnly,
            List<String> folders,
            @Nullable String shared,
            List<String> hosts,
            List<String> settings) {
        this(readOnly, folders, shared, hosts, settings, List.of(), null, null);
    }

    /**
     * Checks how they are written.
     *
     * @throws CommandException if one is written differently
     */
    public ContainerSetup {
        folders = List.copyOf(folders);
        hosts = List.copyOf(hosts);
        settings = List.copyOf(settings);
        archives = List.copyOf(archives);
        process = process == null || process.isEmpty() ? null : process;
        dns = dns == null || dns.isEmpty() ? null : dns;
        settings.forEach(ContainerSetup::setting);
        hosts.forEach(ContainerSetup::host);
        if (shared != null) {
            size(shared);
        }
        folders.forEach(ContainerSetup::folder);
    }

    /** The same with archives that are unpacked first. */
    public ContainerSetup unpacking(List<PendingFiles.Archive> files) {
        return new ContainerSetup(readOnly, folders, shared, hosts, settings, files, process, dns);
    }

    /** The same with these settings for its programs. */
    public ContainerSetup with(ProcessSettings other) {
        return new ContainerSetup(readOnly, folders, shared, hosts, settings, archives, other, dns);
    }

    /** The same with these name servers. */
    public ContainerSetup with(DnsSettings other) {
        return new ContainerSetup(
                readOnly, folders, shared, hosts, settings, archives, process, other);
    }

    /** Whether the guest is to find the host by a name. */
    boolean namesHost() {
        return hosts.stream().anyMatch(text -> HostGateway.WORD.equals(host(text).group(2)));
    }

    private static Matcher setting(String text) {
        return matched(SYSCTL, text, "--sysctl takes NAME=VALUE, not '%s'.");
    }

    private static Matcher host(String text) {
        return matched(
                HOST,
                text,
                "--add-host takes NAME:ADDRESS, or NAME:host-gateway for this host, not '%s'.");
    }

    private static Matcher size(String text) {
        return matched(
                SIZE,
                text.toLowerCase(Locale.ROOT),
                "--shm-size takes a size such as 256m, not '%s'.");
    }

    private static Matcher folder(String text) {
        return matched(TMPFS, text, "--tmpfs takes /PATH or /PATH:size=64m, not '%s'.");
    }

    /**
     * Lines for the guest's shell, which has the functions of its script {@code root-names}; one
     * that fails ends the run.
     *
     * @param volumes folders that the image wants to be written to
     * @param devices those of the VM
     */
    public String script(List<String> volumes, List<DeviceConfig> devices) {
        StringBuilder script = new StringBuilder(archives.isEmpty() ? "" : FIND);
        for (PendingFiles.Archive archive : archives) {
            String what = "files for " + archive.path();
            add(script, what, "mkdir -p %s", archive.path());
            add(
                    script,
                    what,
                    "dd if=$DISK bs=%d skip=%d count=%d 2>/dev/null | tar -x --numeric-owner -f - -C %%s"
                            .formatted(PendingFiles.BLOCK, archive.start(), archive.length()),
                    archive.path());
            add(
                    script,
                    what,
                    "$home/agent -a %%s %d <$DISK".formatted(archive.start()),
                    archive.path());
        }
        for (String text : settings) {
            Matcher m = setting(text);
            String path = "/proc/sys/" + m.group(1).replace('.', '/');
            add(script, "--sysctl " + text, "echo %s >%s", m.group(2), path);
        }
        for (String text : hosts) {
            Matcher m = host(text);
            String address = m.group(2) == null ? m.group(3) : HostGateway.address(devices);
            add(script, "--add-host " + text, "add_host %s", address + " " + m.group(1));
        }
        if (dns != null) {
            script.append(dns.script(devices));
        }
        if (shared != null) {
            String option = "remount,size=" + size(shared).group(1);
            add(script, "--shm-size " + shared, "mount -o %s /dev/shm", option);
        }
        boolean mayCover =
                folders.size() > 1
                        || !folders.isEmpty()
                                && devices.stream().anyMatch(ShareConfig.class::isInstance);
        script.append(mayCover ? TMPFS_BELOW : "");
        String mount = mayCover ? "tmpfs_below %s %s" : "mount -t tmpfs -o %s tmpfs %s";
        for (String text : folders) {
            Matcher m = folder(text);
            String more = m.group(2) == null || m.group(2).isEmpty() ? "" : "," + m.group(2);
            String options = "nosuid,nodev,noexec,mode=1777" + more;
            add(script, "--tmpfs " + text, "mkdir -p %s", m.group(1));
            add(script, "--tmpfs " + text, mount, options, m.group(1));
        }
        if (readOnly) {
            for (String volume : volumes) {
                add(script, "--read-only", "mkdir -p %s", volume);
                add(script, "--read-only", "mount --rbind %s %s", volume, volume);
            }
            // This mount only: the volumes are on the same disk.
            add(script, "--read-only", "mount -o remount,bind,ro /");
        }
        return script.toString();
    }

    private static void add(StringBuilder script, String option, String line, String... words) {
        Object[] quoted = List.of(words).stream().map(ShellText::quoted).toArray();
        script.append(line.formatted(quoted))
                .append(" || refuse ")
                .append(ShellText.quoted(option))
                .append('\n');
    }

    private static Matcher matched(Pattern pattern, String text, String otherwise) {
        Matcher m = pattern.matcher(text);
        if (!m.matches()) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, otherwise.formatted(text));
        }
        return m;
    }
}
