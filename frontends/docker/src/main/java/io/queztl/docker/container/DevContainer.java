package io.queztl.docker.container;

import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import java.util.ArrayList;
import java.util.List;

/**
 * The containers of Dev Containers tools. Their command runs as root, but the developer works as a
 * user whom the tool has given the ids of the host's user. So the bound workspace must have those
 * ids, not the command's.
 */
final class DevContainer {
    /** The CLI and the editors find their containers by this label. */
    static final String LABEL = "devcontainer.local_folder";

    private DevContainer() {}

    /** Returns a spec whose bind mounts show the host user's files with these ids. */
    static VmSpec withBindsOf(int user, int group, VmSpec spec) {
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : spec.devices()) {
            devices.add(
                    device instanceof ShareConfig share
                                    && VolumePaths.nameAround(share.folder()) == null
                            ? share.ownedBy(user, group)
                            : device);
        }
        return spec.with(spec.name(), spec.guest(), devices);
    }
}
