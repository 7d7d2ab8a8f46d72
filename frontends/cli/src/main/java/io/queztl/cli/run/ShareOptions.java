package io.queztl.cli.run;

import io.queztl.api.spec.Volume;
import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VmException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} that share folders. */
final class ShareOptions {
    @Option(
            names = "--share",
            paramLabel = "FOLDER:TAG[:ro|:rw]",
            description =
                    "share a host folder with the guest, read-only unless ':rw' is given;"
                            + " the stock guest mounts it at /mnt/TAG; append ',9p' or ',virtiofs'"
                            + " to choose the device")
    private List<String> shares = new ArrayList<>();

    @Option(
            names = "--volume",
            paramLabel = "FOLDER:/PATH[:ro]",
            description =
                    "mount a host folder, a file or a named volume at a path in the guest, writable unless"
                            + " ':ro' is given; also '-v FOLDER:/PATH'")
    private List<String> volumeTexts = new ArrayList<>();

    @Option(
            names = "--mount",
            paramLabel = "type=bind,source=FOLDER,target=/PATH[,readonly]",
            description = "like --volume, in Docker's long syntax")
    private List<String> mountTexts = new ArrayList<>();

    private @Nullable List<Volume> volumes;

    /** For picocli. */
    ShareOptions() {}

    /** Returns the requested devices. */
    List<DeviceConfig> configs(SpecResolver resolver) {
        List<DeviceConfig> configs = new ArrayList<>();
        Set<String> tags = new HashSet<>();
        for (String share : shares) {
            ShareConfig config = ShareConfig.parse(share);
            if (!tags.add(config.tag())) {
                throw new VmException(
                        VmException.Code.CONFIGURATION,
                        "--share: two folders have the tag '%s'; choose another for one of them."
                                .formatted(config.tag()));
            }
            configs.add(config);
        }
        configs.addAll(Volume.devices(volumes(resolver)));
        return configs;
    }

    /** Returns the volumes, which are parsed once. */
    private List<Volume> volumes(SpecResolver resolver) {
        List<Volume> parsed = volumes;
        if (parsed == null) {
            List<String> all = new ArrayList<>(volumeTexts);
            mountTexts.forEach(mount -> all.add(resolver.mount(mount)));
            parsed = resolver.volumes(all);
            volumes = parsed;
        }
        return parsed;
    }

    /** Whether any of these options is given. */
    boolean hasVolumes() {
        return !volumeTexts.isEmpty() || !mountTexts.isEmpty();
    }

    /** Returns the mount points of the volumes, by tag. */
    Map<String, String> mounts(SpecResolver resolver) {
        return Volume.paths(volumes(resolver));
    }
}
