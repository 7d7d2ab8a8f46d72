package io.queztl.runner.boot;

import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.ShellText;
import io.queztl.guests.debian.FirstBootArchive;
import io.queztl.guests.oci.ContainerStart;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.runner.agent.GuestAgent;
import io.queztl.vmm.boot.BootException;
import io.queztl.vmm.boot.LoadedLinux;
import io.queztl.vmm.config.DeviceConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What may have changed since a guest first booted. A reset brings back the memory of that boot,
 * and these are written over its settings ({@code docs/inside/state.md}).
 *
 * @param mounts the mount points, as in {@link VmSpec}
 * @param cpus how many vCPUs are to be online
 */
public record RebootSettings(
        List<DeviceConfig> devices, Map<String, String> mounts, int cpus, CgroupLimits limits) {
    /**
     * Amends a boot.
     *
     * @param spec what this process has started, restored or received
     * @throws BootException if the kernel has no room for the settings
     */
    public void applyTo(LoadedLinux linux, @Nullable GuestAgent agent, VmSpec spec) {
        if (!spec.maximum().hasSlots() && (cpus < spec.mostCpus() || spec.maximum().cpus() != 0)) {
            linux.commandLine(
                    linux.commandLine().replaceFirst(" maxcpus=[0-9]+$", "") + " maxcpus=" + cpus);
        }
        Guest guest = spec.guest() instanceof Guest.Saved saved ? saved.origin() : spec.guest();
        try {
            amendScripts(linux, agent, guest);
        } catch (IOException e) {
            throw new UncheckedIOException(e); // the archives are in memory
        }
    }

    /** A pre-booted guest receives its settings from the agent, others from their initramfs. */
    private void amendScripts(LoadedLinux linux, @Nullable GuestAgent agent, Guest guest)
            throws IOException {
        String shares = GuestDevices.shares(devices, mounts);
        if (agent != null && agent.earlyInput() instanceof byte[] first) {
            agent.amendEarlyInput(
                    guest instanceof Guest.Debian
                            ? FirstBootArchive.withShares(first, shares)
                            : amended(first, shares));
        } else if (guest instanceof Guest.Debian) {
            linux.append(FirstBootArchive.sharesArchive(shares));
        } else if (linux.file(StockInitramfs.SETTINGS) instanceof byte[] first) {
            linux.append(StockInitramfs.settingsArchive(amended(first, shares)));
        }
    }

    private byte[] amended(byte[] shellCode, String shares) {
        return ByteText.bytes(
                ContainerStart.withLimits(ByteText.of(shellCode), limits)
                        + "SHARES=%s DHCP=%s ADDRESSES=%s\n"
                                .formatted(
                                        ShellText.quoted(shares),
                                        ShellText.quoted(GuestDevices.dhcp(devices)),
                                        ShellText.quoted(GuestDevices.addresses(devices))));
    }
}
