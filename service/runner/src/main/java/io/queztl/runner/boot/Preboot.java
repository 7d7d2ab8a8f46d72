package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.ByteText;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;

/**
 * Decides which guests are pre-booted: they boot without anything that is specific to the run, and
 * receive that from their agent afterwards. Only such guests can be cached or wait in a pool.
 */
public final class Preboot {
    /** In characters, of up to three bytes each; Linux limits one argument to 128 KiB. */
    private static final int MAX_COMMAND = 40_000;

    private Preboot() {}

    /** Whether a VM's guest can be pre-booted. */
    public static boolean supports(Home home, VmSpec spec) {
        if (spec.guest() instanceof Guest.Distro) {
            return true; // it has no other way to receive its settings
        }
        return isPlainMachine(spec)
                && switch (spec.guest()) {
                    case Guest.Stock stock ->
                            !stock.linux().verbose()
                                    && probesLater(spec)
                                    && (stock.exec() == null || fitsArgument(stock.exec()));
                    case Guest.Image image ->
                            !image.linux().verbose() && !image.init() && probesLater(spec);
                    case Guest.Debian debian ->
                            !debian.linux().verbose()
                                    && usesQueztlInit(debian)
                                    && GuestKernel.custom(home, debian.linux()) == null
                                    && probesLater(spec);
                    default -> false;
                };
    }

    /**
     * Whether a pre-booted guest is cached before it has seen any device, so that one cache entry
     * serves VMs with any devices. The stock guest without devices is cached later.
     */
    public static boolean isBare(VmSpec spec) {
        return spec.guest() instanceof Guest.Image
                || spec.guest() instanceof Guest.Stock && !spec.devices().isEmpty();
    }

    /** Whether the machine has no option that rules out a cached guest of any kind. */
    static boolean isPlainMachine(VmSpec spec) {
        return spec.inspection().isNone()
                && (spec.maximum().isNone()
                        || spec.maximum().elastic() != null
                        || spec.maximum().hasSlots())
                && !spec.isScaled();
    }

    /** Whether Debian boots with Queztl's initramfs instead of the one on its disk. */
    static boolean usesQueztlInit(Guest.Debian debian) {
        return debian.persist() == null && debian.linux().append() == null;
    }

    /** Whether the guest probes none of the VM's devices before the handoff. */
    static boolean probesLater(VmSpec spec) {
        for (DeviceConfig device : spec.devices()) {
            boolean later =
                    switch (device) {
                        case AgentConfig _, DiskConfig _, ShareConfig _ -> true;
                        // The driver reads MAC and MTU when it is loaded, so a cached Debian or
                        // distribution would have those of another VM.
                        case NetConfig net ->
                                net.link() instanceof NetConfig.UserLink
                                        && net.mac() == null
                                        && net.mtu() == 0;
                        default -> false;
                    };
            if (!later) {
                return false;
            }
        }
        return true;
    }

    private static boolean fitsArgument(String command) {
        return command.length() <= MAX_COMMAND
                && command.indexOf('\0') < 0
                && !ByteText.hasBytes(command);
    }
}
