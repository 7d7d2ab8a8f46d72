package io.queztl.runner.migration;

import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.vmm.config.ShareConfig;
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

    /** Adds the firmware's files and the shared folders. */
    void add(VmSpec machine) {
        Guest guest = TargetSpec.booted(machine);
        if (guest instanceof Guest.Firmware firmware) {
            if (TargetSpec.hasOwnRom(firmware)) {
                files.add(firmware.firmware());
            }
            if (firmware.variables() != null) {
                files.add(firmware.variables().toString());
            }
        }
        for (ShareConfig share : machine.devices(ShareConfig.class)) {
            shares.add(
                    new RunnerDescription.Share(
                            share.tag(), share.folder().toString(), share.writable()));
        }
    }
}
