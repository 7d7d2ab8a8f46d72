package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The environment of an image's command, as {@code docker run} sets it up.
 *
 * @param readOnly the root file system is read-only, except for volumes and {@code folders}
 * @param folders tmpfs mounts: {@code PATH[:OPTIONS]}
 * @param shared the size of {@code /dev/shm}, such as {@code 256m}; null for half of the memory
 * @param hosts entries of {@code /etc/hosts}: {@code NAME:ADDRESS}; see {@link HostGateway}
 * @param settings sysctls of the guest's kernel: {@code NAME=VALUE}
 * @param archives files that are unpacked before the command starts
 * @param process limits, groups and capabilities of its programs; null for none
 * @param dns its name servers; null for those of its network
 * @param relay the sockets and ports that it shares; null for none
 */
public record ContainerSetup(
        boolean readOnly,
        List<String> folders,
        @Nullable String shared,
        List<String> hosts,
        List<String> settings,
        List<Archive> archives,
        @Nullable ProcessSettings process,
        @Nullable DnsSettings dns,
        @Nullable RelaySettings relay) {
    /** No changes to the image. */
    public static final ContainerSetup NONE =
            new ContainerSetup(false, List.of(), null, List.of(), List.of());

    /**
     * A tar archive on the disk with the files that were copied into a stopped VM.
     *
     * @param path the folder where it is unpacked
     * @param start in blocks of 64 KiB
     * @param length in such blocks
     */
    public record Archive(String path, long start, long length) {}

    /** A kernel setting; {@code text} is what the user wrote. */
    public record Sysctl(String text, String name, String value) {}

    /** A line of {@code /etc/hosts}; a null address stands for the {@link HostGateway}. */
    public record Host(String text, String name, @Nullable String address) {}

    /** A tmpfs and its mount options, which may be empty. */
    public record Tmpfs(String text, String path, String options) {}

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

    /** Without shared sockets and ports. */
    public ContainerSetup(
            boolean readOnly,
            List<String> folders,
            @Nullable String shared,
            List<String> hosts,
            List<String> settings,
            List<Archive> archives,
            @Nullable ProcessSettings process,
            @Nullable DnsSettings dns) {
        this(readOnly, folders, shared, hosts, settings, archives, process, dns, null);
    }

    /**
     * Checks the syntax.
     *
     * @throws CommandException if it is wrong
     */
    public ContainerSetup {
        folders = List.copyOf(folders);
        hosts = List.copyOf(hosts);
        settings = List.copyOf(settings);
        archives = List.copyOf(archives);
        process = process == null || process.isEmpty() ? null : process;
        dns = dns == null || dns.isEmpty() ? null : dns;
        relay = relay == null || relay.isEmpty() ? null : relay;
        settings.forEach(ContainerSetup::setting);
        hosts.forEach(ContainerSetup::host);
        if (shared != null) {
            size(shared);
        }
        folders.forEach(ContainerSetup::folder);
    }

    /** Returns a copy with archives to unpack. */
    public ContainerSetup unpacking(List<Archive> files) {
        return new ContainerSetup(
                readOnly, folders, shared, hosts, settings, files, process, dns, relay);
    }

    /** Returns a copy with other process settings. */
    public ContainerSetup with(ProcessSettings other) {
        return new ContainerSetup(
                readOnly, folders, shared, hosts, settings, archives, other, dns, relay);
    }

    /** Returns a copy with other DNS settings. */
    public ContainerSetup with(DnsSettings other) {
        return new ContainerSetup(
                readOnly, folders, shared, hosts, settings, archives, process, other, relay);
    }

    /** Returns a copy with other shared sockets and ports. */
    public ContainerSetup with(RelaySettings other) {
        return new ContainerSetup(
                readOnly, folders, shared, hosts, settings, archives, process, dns, other);
    }

    /**
     * Encodes the agent's settings for the command.
     *
     * @param reportStart see {@link ProcessSettings#encodedForCommand}
     */
    public String commandSettings(CgroupLimits limits, boolean reportStart) {
        String own =
                (process == null ? ProcessSettings.NONE : process)
                        .encodedForCommand(reportStart)
                        .concat(limits.encoded());
        return relay == null ? own : own.concat(relay.encoded());
    }

    /** Whether an entry of {@code /etc/hosts} names the host. */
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

    /** The parts of {@link #settings}. */
    public List<Sysctl> sysctls() {
        List<Sysctl> all = new ArrayList<>();
        for (String text : settings) {
            Matcher m = setting(text);
            all.add(new Sysctl(text, m.group(1), m.group(2)));
        }
        return all;
    }

    /** The parts of {@link #hosts}. */
    public List<Host> hostEntries() {
        List<Host> all = new ArrayList<>();
        for (String text : hosts) {
            Matcher m = host(text);
            all.add(new Host(text, m.group(1), m.group(3)));
        }
        return all;
    }

    /** The parts of {@link #folders}. */
    public List<Tmpfs> tmpfsMounts() {
        List<Tmpfs> all = new ArrayList<>();
        for (String text : folders) {
            Matcher m = folder(text);
            all.add(new Tmpfs(text, m.group(1), m.group(2) == null ? "" : m.group(2)));
        }
        return all;
    }

    /** {@link #shared} as the option {@code size} of tmpfs takes it. */
    public @Nullable String shmSize() {
        return shared == null ? null : size(shared).group(1);
    }

    private static Matcher matched(Pattern pattern, String text, String otherwise) {
        Matcher m = pattern.matcher(text);
        if (!m.matches()) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, otherwise.formatted(text));
        }
        return m;
    }
}
