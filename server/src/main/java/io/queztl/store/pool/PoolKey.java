package io.queztl.store.pool;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.QueztlProgram;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Which VMs can come from which pool: a text for each kind of pool, with all that its processes
 * have seen before they know what is wanted.
 */
public final class PoolKey {
    /** In characters, of which each may take three bytes. */
    private static final int LONGEST = 40_000;

    private PoolKey() {}

    /**
     * The VM that {@code queztl run IMAGE} makes, and a pool keeps ready.
     *
     * @param shares folders of the host for it
     * @param mounts where they are, by tag
     */
    public static VmSpec vm(
            String image,
            int cpus,
            long memoryBytes,
            List<ShareConfig> shares,
            Map<String, String> mounts) {
        Guest.Linux linux = new Guest.Linux(null, false, false, false);
        // Some images have no command of their own. What is deleted is not to come back by itself.
        return VmSpec.of(
                        Guest.Image.of(image, List.of("true"), ImageOverrides.NONE, linux)
                                .pulled(Guest.Pull.NEVER),
                        cpus,
                        memoryBytes,
                        false,
                        false)
                .sharing(shares.stream().map(PoolKey::absolute).toList(), mounts);
    }

    /** What stands for a pool of processes without a VM; they run such ones to be ready. */
    public static VmSpec anyVm() {
        return new VmSpec(
                null,
                new Guest.Stock("true", new Guest.Linux(null, false, false, false)),
                1,
                VmConfig.DEFAULT_MEMORY,
                VmConfig.DEFAULT_CPU_MODEL,
                AcceleratorChoice.SOFTWARE,
                List.of(),
                Map.of(),
                null,
                false,
                false,
                false,
                DebugOptions.NONE);
    }

    /** The processes of a pool are in another folder. */
    private static ShareConfig absolute(ShareConfig share) {
        Path path = share.folder().toAbsolutePath();
        try {
            Path name = path.getFileName();
            path =
                    share.isFile() && name != null
                            ? path.resolveSibling(".").toRealPath().resolve(name)
                            : path.toRealPath();
        } catch (IOException e) {
            // Whoever opens it says what is wrong.
        }
        return share.at(path);
    }

    /**
     * Devices as a pool has them: ports are the host's matter, the guest asks for an address of a
     * named network later, and each VM has an agent there.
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
     * What a VM must have in common with those of a pool: all that its guest has seen when it is
     * ready. Null for one that no pool can have.
     */
    public static @Nullable String kind(VmSpec spec) {
        if (!(spec.guest() instanceof Guest.Image image)) {
            return null;
        }
        List<ShareConfig> shares = spec.devices(ShareConfig.class);
        VmSpec plain = vm(image.image(), spec.cpus(), spec.memoryBytes(), shares, spec.mounts());
        boolean fits =
                image.pull() != Guest.Pull.ALWAYS
                        && !image.init()
                        && image.persist() == null
                        && image.surroundings().archives().isEmpty()
                        // The folders' files are those of the image's user.
                        && (shares.isEmpty() || image.changes().user() == null)
                        && isShort(image)
                        && plain.guest() instanceof Guest.Image other
                        && image.linux().equals(other.linux())
                        && spec.cpuModel().equals(plain.cpuModel())
                        && spec.accelerator() == plain.accelerator()
                        && pooled(spec.devices()).equals(plain.devices())
                        && spec.inspection().isNone()
                        && spec.maximum().equals(VmSpec.Maximum.NONE)
                        && !spec.restarts();
        if (!fits) {
            return null;
        }
        List<String> words = surroundings();
        words.add(ImageReference.parse(image.image()).toString());
        words.add(spec.cpus() + " " + spec.memoryBytes());
        for (ShareConfig share : plain.devices(ShareConfig.class)) {
            words.add(share + " " + spec.mounts().get(share.tag()));
        }
        return String.join("\n", words);
    }

    /** Where a process finds what it needs, and keeps what it is told to. */
    private static List<String> surroundings() {
        List<String> words = new ArrayList<>();
        for (String name : List.of("HOME", "XDG_CACHE_HOME", "XDG_DATA_HOME")) {
            words.add(Home.current().environment().getOrDefault(name, ""));
        }
        words.add(System.getProperty("java.home", ""));
        words.add(QueztlProgram.withoutDaemon(System.getProperty("jdk.module.path", "")));
        words.add(System.getProperty("java.class.path", ""));
        return words;
    }

    /** In place of a {@link #kind} for processes without a VM. */
    public static String any() {
        return String.join("\n", surroundings());
    }

    /** All pools that a VM can come from, the best first. */
    public static List<String> kinds(VmSpec spec) {
        List<String> all = new ArrayList<>();
        String own = kind(spec);
        if (own != null) {
            all.add(own);
        }
        if (isAnywhere(spec)) {
            all.add(any());
        }
        return all;
    }

    /** Whether a process in another folder can run it as well. */
    private static boolean isAnywhere(VmSpec spec) {
        boolean guest =
                switch (spec.guest()) {
                    case Guest.Saved _, Guest.Image _ -> true;
                    case Guest.Stock stock -> stock.linux().kernel() == null;
                    default -> false;
                };
        return guest
                && spec.inspection().isNone()
                && spec.devices().stream()
                        .allMatch(device ->
                                switch (device) {
                                    case AgentConfig _ -> true;
                                    case NetConfig net -> net.link() instanceof NetConfig.UserLink;
                                    case ShareConfig share -> share.folder().isAbsolute();
                                    default -> false;
                                });
    }

    /** Whether an agent can be told the command. */
    private static boolean isShort(Guest.Image image) {
        StringBuilder all = new StringBuilder(String.join(" ", image.command()));
        all.append(image.surroundings()).append(image.changes().workingFolder());
        image.changes().environment().forEach((name, value) -> all.append(name).append(value));
        return all.length() <= LONGEST
                && all.indexOf("\0") < 0
                && !ByteText.hasBytes(all.toString());
    }
}
