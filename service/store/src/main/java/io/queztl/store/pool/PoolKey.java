package io.queztl.store.pool;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Matches VMs to pools. A pool's key is a text that covers everything that its workers fix before
 * they receive a request.
 */
public final class PoolKey {
    /** In characters, of which each may take three bytes. */
    private static final int LONGEST = 40_000;

    /** In a standby runner's example: the image is not there yet. */
    public static final String EXPECTED_IMAGE = "localhost/queztl-expected";

    private PoolKey() {}

    /**
     * The VM that {@code queztl run IMAGE} creates, and that a pool keeps ready.
     *
     * @param shares its shared host folders
     * @param mounts their mount points, by tag
     */
    public static VmSpec vm(
            String image,
            int cpus,
            long memoryBytes,
            List<ShareConfig> shares,
            Map<String, String> mounts) {
        Guest.Linux linux = new Guest.Linux(null, false, false, false);
        // Some images have no command of their own. A deleted image must not be pulled again
        // implicitly.
        return VmSpec.of(
                        Guest.Image.of(image, List.of("true"), ImageOverrides.NONE, linux)
                                .pulled(Guest.Pull.NEVER),
                        cpus,
                        memoryBytes,
                        false,
                        false)
                .sharing(shares.stream().map(PoolKey::absolute).toList(), mounts);
    }

    /** The description of a pool without VMs; its workers run this VM to warm up. */
    public static VmSpec anyVm() {
        return VmSpec.builder(new Guest.Stock("true", new Guest.Linux(null, false, false, false)))
                .build();
    }

    /** Pool workers have another working directory. */
    private static ShareConfig absolute(ShareConfig share) {
        Path path = share.folder().toAbsolutePath();
        try {
            Path name = path.getFileName();
            path =
                    share.isFile() && name != null
                            ? path.resolveSibling(".").toRealPath().resolve(name)
                            : path.toRealPath();
        } catch (IOException e) {
            // Opening the share reports the error.
        }
        return share.at(path);
    }

    /**
     * Normalizes devices for comparison with a pool's: published ports concern only the host, the
     * guest joins named networks later, and every pooled VM has an agent.
     */
    private static List<DeviceConfig> pooled(List<DeviceConfig> devices) {
        List<DeviceConfig> all = new ArrayList<>();
        for (DeviceConfig device : devices) {
            switch (device) {
                case AgentConfig _ -> {}
                case NetConfig net -> all.add(net.forwarding(List.of()).in(List.of()));
                case ShareConfig share -> all.add(absolute(share));
                default -> all.add(device);
            }
        }
        return all;
    }

    /**
     * Returns the key of the pools with pre-booted VMs that can run this VM. It covers everything
     * that the guest has seen by the time it is ready. Null if no such pool can run it.
     */
    public static @Nullable String kind(Home home, VmSpec spec) {
        if (!(spec.guest() instanceof Guest.Image image)
                || !spec.devices(DiskConfig.class).isEmpty()) {
            return null;
        }
        List<ShareConfig> shares = spec.devices(ShareConfig.class);
        VmSpec plain = vm(image.image(), spec.cpus(), spec.memoryBytes(), shares, spec.mounts());
        boolean fits =
                image.pull() != Guest.Pull.ALWAYS
                        && !image.init()
                        && !ProcessSettings.of(image).privileged()
                        && image.persist() == null
                        && image.surroundings().archives().isEmpty()
                        // Shared files appear as owned by the image's user.
                        && (shares.isEmpty() || image.changes().user() == null)
                        && isShort(image)
                        && plain.guest() instanceof Guest.Image other
                        && image.linux().equals(other.linux())
                        && spec.cpuModel().equals(plain.cpuModel())
                        && pooled(spec.devices()).equals(plain.devices())
                        && spec.inspection().isNone()
                        && (spec.maximum().isNone() || spec.maximum().elastic() != null)
                        && !spec.isScaled()
                        && !spec.restarts();
        if (!fits) {
            return null;
        }
        List<String> parts = context(home);
        parts.add(ImageReference.parse(image.image()).toString());
        parts.add(spec.cpus() + " " + spec.memoryBytes() + " " + spec.accelerator());
        if (!spec.maximum().isNone()) {
            parts.add("elastic"); // no pool has such VMs
        }
        for (ShareConfig share : plain.devices(ShareConfig.class)) {
            parts.add(share + " " + spec.mounts().get(share.tag()));
        }
        return String.join("\n", parts);
    }

    /** The folders and the program that a worker uses. */
    private static List<String> context(Home home) {
        List<String> parts = new ArrayList<>();
        for (String name : List.of("HOME", "XDG_CACHE_HOME", "XDG_DATA_HOME", "QUEZTL_ACCEL")) {
            parts.add(home.environment().getOrDefault(name, ""));
        }
        for (String name :
                List.of(
                        "CEPH_CONF",
                        "CEPH_ARGS",
                        "CEPH_KEYRING",
                        "QUEZTL_CONFINE",
                        "QUEZTL_CONFINE_ALLOW")) {
            if (home.environment().get(name) instanceof String value) {
                // Not the value itself, which may hold a key.
                parts.add(name + " " + value.hashCode());
            }
        }
        parts.add(System.getProperty("java.home", ""));
        parts.add(QueztlProgram.withoutDaemon(System.getProperty("jdk.module.path", "")));
        parts.add(System.getProperty("java.class.path", ""));
        return parts;
    }

    /** Returns the key of the pool of workers without a VM. */
    public static String any(Home home) {
        return String.join("\n", context(home));
    }

    /** Returns the keys of all pools that can run a VM, best first. */
    public static List<String> kinds(Home home, VmSpec spec) {
        List<String> all = new ArrayList<>();
        String own = kind(home, spec);
        if (own != null) {
            all.add(own);
        }
        if (isAnywhere(spec)) {
            all.add(any(home));
        }
        return all;
    }

    /** Whether the VM is independent of the working directory. */
    public static boolean isAnywhere(VmSpec spec) {
        boolean guest =
                switch (spec.guest()) {
                    case Guest.Saved _, Guest.Image _ -> true;
                    case Guest.Stock stock -> stock.linux().kernel() == null;
                    default -> false;
                };
        return guest
                && spec.inspection().isNone()
                && spec.devices().stream().allMatch(PoolKey::isAnywhere);
    }

    /** Whether a worker in any working directory can create a device. */
    public static boolean isAnywhere(DeviceConfig device) {
        return switch (device) {
            case AgentConfig _ -> true;
            case NetConfig net -> net.link() instanceof NetConfig.UserLink;
            case ShareConfig share -> share.folder().isAbsolute();
            default -> false;
        };
    }

    /** Whether the command can be sent to the agent. */
    private static boolean isShort(Guest.Image image) {
        StringBuilder all = new StringBuilder(String.join(" ", image.command()));
        // The first call of a record's toString takes a new JVM a tenth of a second.
        ContainerSetup setup = image.surroundings();
        ProcessSettings process = ProcessSettings.of(image);
        all.append(setup.folders())
                .append(setup.hosts())
                .append(setup.settings())
                .append(setup.dns())
                .append(setup.relay());
        all.append(process.ulimits())
                .append(process.groups())
                .append(image.changes().workingFolder());
        image.changes().environment().forEach((name, value) -> all.append(name).append(value));
        return all.length() <= LONGEST
                && all.indexOf("\0") < 0
                && !ByteText.hasBytes(all.toString());
    }
}
