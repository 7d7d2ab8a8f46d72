package io.queztl.cluster.scheduler;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.store.snapshot.HostAccess;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Finds what ties a new VM to the host on which it was requested. */
public final class HostTies {
    private HostTies() {}

    /**
     * Names the first thing that the user most likely expects of this host, such as a folder, a
     * socket or the host's own services; null if there is none. Published ports belong to the
     * cluster. Named networks and TAP interfaces are left to the caller, who knows whether they
     * span it.
     */
    public static @Nullable String first(VmSpec spec) {
        String file = firstFile(spec);
        if (file != null) {
            return file;
        }
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof NetConfig tap && tap.link() instanceof NetConfig.TapLink) {
                if (tap.capture() != null) {
                    return "the file " + tap.capture();
                }
                continue;
            }
            if (!(device instanceof NetConfig net
                    && net.link() instanceof NetConfig.UserLink link)) {
                devices.add(device);
                continue;
            }
            NetConfig.Link alone = new NetConfig.UserLink(link.options().withForwards(List.of()));
            devices.add(new NetConfig(alone, net.mac(), net.mtu(), net.capture()));
        }
        if (spec.guest() instanceof Guest.Image image && image.publishAll()) {
            return "the ports of --publish-all";
        }
        return HostAccess.first(spec.toBuilder().devices(devices).build());
    }

    /** Names the first file of this host that the VM uses, which no other node has; else null. */
    public static @Nullable String firstFile(VmSpec spec) {
        for (DeviceConfig device : spec.devices()) {
            if (device instanceof ShareConfig share) {
                return "the folder " + share.folder();
            }
            if (device instanceof DiskConfig disk && !disk.format().remote()) {
                return "the disk " + disk.location();
            }
        }
        return switch (spec.guest()) {
            case Guest.Kernel own when own.kernel() != null -> "the kernel " + own.kernel();
            case Guest.Kernel own when own.initrd() != null -> "the initrd " + own.initrd();
            case Guest.Image image when image.persist() != null -> persistentDisk(image.persist());
            case Guest.Debian debian when debian.persist() != null ->
                    persistentDisk(debian.persist());
            case Guest.Distro distro when distro.persist() != null ->
                    persistentDisk(distro.persist());
            case Guest.Firmware firmware when firmware.variables() != null ->
                    "the file " + firmware.variables();
            case Guest.Saved saved -> "the snapshot " + saved.snapshot();
            default -> null;
        };
    }

    private static String persistentDisk(String name) {
        return "the persistent disk '%s'".formatted(name);
    }
}
