package io.queztl.store.pool;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which runs can take a VM of which pool. */
class PoolTest {
    private static final Home HOME = new Home(Map.of());
    private static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);
    private static final VmSpec POOL = pool("alpine", 1, 512 << 20);

    private static VmSpec pool(String image, int cpus, long memoryBytes) {
        return PoolKey.vm(image, cpus, memoryBytes, List.of(), Map.of());
    }

    private static VmSpec run(ImageOverrides changes, String... command) {
        Guest.Image image = Guest.Image.of("alpine:latest", List.of(command), changes, LINUX);
        return VmSpec.of(image, 1, 512 << 20, true, true);
    }

    private static ImageOverrides changes(String name, String value, String folder) {
        return new ImageOverrides(
                Map.of(name, Optional.of(value)), folder.isEmpty() ? null : folder, "app", null);
    }

    @Test
    void whatTheGuestHasNotSeen_makesNoDifference() {
        String kind = Objects.requireNonNull(PoolKey.kind(HOME, POOL));
        VmSpec run = run(changes("A", "b", "/tmp"), "sh", "-c", "exit");
        assertThat(PoolKey.kind(HOME, run)).isEqualTo(kind);
        List<DeviceConfig> devices = new ArrayList<>(run.devices());
        PublishedPorts.publish(devices, PublishedPorts.parse(List.of("8080:80")));
        devices.replaceAll(
                each -> ((NetConfig) each).in(List.of(new Membership("lab", List.of("x"), null))));
        devices.add(new AgentConfig());
        assertThat(PoolKey.kind(HOME, run.with("x", run.guest(), devices))).isEqualTo(kind);
        assertThat(
                        PoolKey.kind(
                                HOME,
                                run(ImageOverrides.NONE)
                                        .named("x")
                                        .with(new Limits(5, 0, 0, 0, 0))))
                .isEqualTo(kind);
    }

    @Test
    void anotherGuest_isOfAnotherPool() {
        assertThat(
                        List.of(
                                pool("alpine", 1, 512 << 20),
                                pool("alpine:3.20", 1, 512 << 20),
                                pool("alpine", 2, 512 << 20),
                                pool("alpine", 1, 256 << 20)))
                .extracting(spec -> PoolKey.kind(HOME, spec))
                .doesNotContainNull()
                .doesNotHaveDuplicates();
    }

    /** Folders are mounted before the command is known: a run must want the same ones. */
    @Test
    void folders_areThoseOfThePool() {
        ShareConfig here = new ShareConfig(Path.of(""), "x", true);
        Map<String, String> mounts = Map.of("x", "/src");
        VmSpec pool = PoolKey.vm("alpine", 1, 512 << 20, List.of(here), mounts);
        String kind = Objects.requireNonNull(PoolKey.kind(HOME, pool));
        VmSpec run = run(changes("A", "b", "/src"), "make");
        VmSpec own = run(new ImageOverrides(Map.of(), null, null, null), "make");
        assertThat(PoolKey.kind(HOME, own.sharing(List.of(here), mounts))).isEqualTo(kind);
        assertThat(PoolKey.kind(HOME, own)).isNotNull().isNotEqualTo(kind);
        assertThat(PoolKey.kind(HOME, own.sharing(List.of(here), Map.of("x", "/other"))))
                .isNotNull()
                .isNotEqualTo(kind);
        // Its files would be another user's.
        assertThat(PoolKey.kind(HOME, run.sharing(List.of(here), mounts))).isNull();
    }

    @Test
    void whatNoAgentCanBeTold_isForNoPool() {
        assertThat(PoolKey.kind(HOME, run(ImageOverrides.NONE, "echo", "a\udc80"))).isNull();
        assertThat(PoolKey.kind(HOME, run(ImageOverrides.NONE, "echo", "x".repeat(50_000))))
                .isNull();
        assertThat(PoolKey.kind(HOME, run(changes("A", "x".repeat(50_000), ""), "echo"))).isNull();
        assertThat(PoolKey.kind(HOME, POOL.with(null, POOL.guest(), List.of()))).isNull();
        assertThat(PoolKey.kind(HOME, POOL.booting(new Guest.Stock("true", LINUX)))).isNull();
        Guest.Linux cold = new Guest.Linux(null, false, false, true);
        assertThat(
                        PoolKey.kind(
                                HOME,
                                POOL.booting(
                                        Guest.Image.of(
                                                "alpine", List.of(), ImageOverrides.NONE, cold))))
                .isNull();
    }
}
