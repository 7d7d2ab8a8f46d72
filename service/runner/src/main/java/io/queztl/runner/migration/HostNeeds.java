package io.queztl.runner.migration;

import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.RelaySettings;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.util.ArrayList;
import java.util.List;

/** The lists of a {@link RunnerDescription} while they are being collected. */
record HostNeeds(
        List<String> obstacles,
        List<String> ties,
        List<String> disks,
        List<String> files,
        List<RunnerDescription.Share> shares,
        List<String> streamed) {
    HostNeeds() {
        this(
                new ArrayList<>(),
                new ArrayList<>(),
                new ArrayList<>(),
                new ArrayList<>(),
                new ArrayList<>(),
                new ArrayList<>());
    }

    /** Adds what the guest and the devices other than disks need. */
    void add(Guest guest, List<DeviceConfig> devices) {
        if (RelaySettings.of(guest) instanceof RelaySettings relay) {
            obstacles.add(relay.tie());
        }
        if (guest instanceof Guest.Firmware firmware) {
            if (TargetSpec.hasOwnRom(firmware)) {
                files.add(firmware.firmware());
            }
            if (firmware.variables() != null) {
                files.add(firmware.variables().toString());
            }
        }
        for (DeviceConfig device : devices) {
            switch (device) {
                case ShareConfig share ->
                        shares.add(
                                new RunnerDescription.Share(
                                        share.tag(), share.folder().toString(), share.writable()));
                case PortConfig port -> obstacles.add("the socket " + port.socket());
                case VsockConfig vsock -> obstacles.add("the socket " + vsock.socket());
                case VfioConfig assigned -> obstacles.add(assigned.describe());
                case NetConfig net -> add(net);
                case DiskConfig _,
                        AgentConfig _,
                        ConsoleConfig _,
                        BalloonConfig _,
                        GpuConfig _,
                        DisplayConfig _,
                        WatchdogConfig _,
                        PanicConfig _ -> {}
            }
        }
    }

    private void add(NetConfig net) {
        if (net.capture() != null) {
            obstacles.add("the packet capture " + net.capture());
        }
        switch (net.link()) {
            case NetConfig.PasstLink passt -> obstacles.add("the socket " + passt.socket());
            case NetConfig.SwitchLink port ->
                    obstacles.add("the switch " + port.folder().getFileName());
            case NetConfig.TapLink tap -> {
                if (tap.bridge() == null) {
                    obstacles.add("a TAP device without a bridge");
                }
            }
            case NetConfig.UserLink _ -> {}
        }
    }
}
