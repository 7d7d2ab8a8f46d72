package io.queztl.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.ShareConfig;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StandbyExampleTest {
    @Test
    void exampleForTheStandbyRunner_hasOnlyImageAndUser(@TempDir Path folder) {
        Home home = new Home(Map.of("HOME", folder.toString()));
        ImageOverrides changes =
                new ImageOverrides(Map.of("KEY", Optional.of("secret-1")), null, "70", "secret-2");
        Guest.Linux linux = new Guest.Linux(null, false, false, false);
        Guest image = Guest.Image.of("postgres", List.of("secret-3"), changes, linux);
        VmDefinition vm =
                VmDefinition.of(
                        VmSpec.builder(image)
                                .name("secret-4")
                                .userNetwork()
                                .publish(45678, 80)
                                .device(new ShareConfig(Path.of("/secret-5"), "secret-6", true))
                                .mounts(Map.of("secret-6", "/secret-7"))
                                .build());
        LaunchRequest request = new LaunchRequest(vm, null, folder, null, false, null);

        assertThat(text(request, home)).contains("secret-1", "secret-2", "secret-3");
        assertThat(text(Launcher.example(request), home))
                .contains("postgres", "\"70\"")
                .doesNotContain("secret-", "45678");
    }

    private static String text(LaunchRequest request, Home home) {
        return new String(LaunchJson.write(request, home), StandardCharsets.UTF_8);
    }
}
