package io.queztl.docker.container;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.image.StoredImages;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.vmm.config.ShareConfig;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reconstructs the content of {@code container.json} for a VM that has none: one from the command
 * line, REST or the library, a fork, or a restored VM.
 */
final class DerivedRequest {
    private DerivedRequest() {}

    /** What a Docker client would have sent to create this VM. */
    static JsonObject of(StoredVm vm, VmSpec spec, Guest.Image image, Home home) {
        VmMetadata metadata = vm.metadata();
        Map<String, @Nullable Object> about = new LinkedHashMap<>();
        about.put("Image", image.image());
        about.put("Config", config(vm, spec, image, metadata.labels()));
        about.put("HostConfig", ContainerResources.of(spec));
        List<Map<String, Object>> mounts = new ArrayList<>();
        for (ShareConfig share : spec.devices(ShareConfig.class)) {
            String target = spec.mounts().getOrDefault(share.tag(), "/mnt/" + share.tag());
            mounts.add(MountPoint.ofShare(share, target, metadata.folder(), home).stored());
        }
        about.put("Mounts", mounts);
        return new JsonObject(about);
    }

    private static Map<String, @Nullable Object> config(
            StoredVm vm, VmSpec spec, Guest.Image image, Map<String, String> labels) {
        ImageOverrides changes = image.changes();
        List<String> variables = new ArrayList<>();
        changes.environment()
                .forEach((name, value) -> value.ifPresent(v -> variables.add(name + "=" + v)));
        Map<String, @Nullable Object> config = new LinkedHashMap<>();
        config.put("Image", image.image());
        config.put("Cmd", image.command());
        config.put("Env", variables);
        config.put("Tty", spec.tty());
        config.put("OpenStdin", spec.interactive());
        config.put("Labels", labels);
        config.put("Hostname", image.hostName());
        ProcessSettings process = image.surroundings().process();
        config.put("StopSignal", process == null ? null : process.stopSignal());
        config.put("User", changes.user());
        config.put("WorkingDir", changes.workingFolder());
        JsonObject ofImage = StoredImages.configOf(vm.folder());
        for (String name : List.of("StopSignal", "User", "WorkingDir")) {
            if (config.get(name) == null && ofImage.members().get(name) instanceof String value) {
                config.put(name, value);
            }
        }
        return config;
    }
}
