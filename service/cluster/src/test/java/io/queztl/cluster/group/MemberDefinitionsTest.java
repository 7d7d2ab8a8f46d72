package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.cluster.state.Group;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.network.Reservation;
import io.queztl.vmm.config.Membership;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class MemberDefinitionsTest {
    private static final Guest.Image IMAGE =
            Guest.Image.of(
                    "nginx",
                    List.of(),
                    ImageOverrides.NONE,
                    new Guest.Linux(null, false, false, false));

    private static Group group(int... guestPorts) {
        List<Reservation.Port> ports =
                Arrays.stream(guestPorts)
                        .mapToObj(port ->
                                new Reservation.Port(null, "0.0.0.0", 8000 + port, port, false))
                        .toList();
        return Group.of(
                "web",
                "id",
                GroupPolicy.DEFAULT,
                new Reservation(Map.of(), ports),
                new Group.Revision(1, "", "", "", "a"));
    }

    private static HealthCheckSpec check(String line, long interval) {
        return new HealthCheckSpec(List.of("CMD-SHELL", line), List.of(), "", interval, 0, 0, 0, 0);
    }

    @Test
    void health_isTheUsers_thenTheImages_thenThePorts() {
        HealthCheckSpec ofImage = check("image", 7_000_000);
        assertThat(MemberDefinitions.health(check("user", 0), ofImage, group(80)))
                .matches(spec -> spec.test().contains("user") && spec.interval() == 7_000_000);
        assertThat(MemberDefinitions.health(null, ofImage, group(80)).test()).contains("image");
        assertThat(
                        MemberDefinitions.health(HealthCheckSpec.DISABLED, ofImage, group(80, 443))
                                .test())
                .contains(":(0050|01BB) 0+:0000 0A ");
        assertThat(MemberDefinitions.health(null, HealthCheckSpec.DISABLED, group()).test())
                .endsWith("true");
    }

    @Test
    void portsAndFixedAddresses_stayWithTheGroup() {
        VmDefinition typed =
                VmDefinition.of(
                        VmSpec.builder(IMAGE)
                                .network(new Membership("shop", List.of(), "10.1.0.5"))
                                .publish(8080, 80)
                                .build());
        MemberDefinitions.check(typed);
        VmSpec shared = MemberDefinitions.shared(typed).spec();
        assertThat(PublishedPorts.of(shared.devices())).isEmpty();
        assertThat(shared.networks()).containsExactly(new Membership("shop", List.of(), null));
    }

    @Test
    void whatTiesAVmToOneHostOrName_isRefused() {
        VmDefinition plain = VmDefinition.of(VmSpec.builder(IMAGE).build());
        for (VmDefinition vm :
                List.of(
                        plain.named("one"),
                        plain.withNode("a"),
                        plain.withAutoRemove(true),
                        plain.withPlacement(PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON)),
                        VmDefinition.of(
                                VmSpec.builder(IMAGE)
                                        .disk(Path.of("/disk"), ImageFormat.RAW, true)
                                        .build()),
                        VmDefinition.of(VmSpec.builder(IMAGE).tap("tap0", null, 1).build()))) {
            assertThatThrownBy(() -> MemberDefinitions.check(vm))
                    .hasMessageStartingWith("the members of a group cannot have");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "Web",
                "web-",
                "a.b",
                "../x",
                "a2345678901234567890123456789012345678901"
            })
    void invalidName_isRefused(String name) {
        assertThatThrownBy(() -> MemberDefinitions.checkName(name))
                .hasMessageStartingWith("invalid group name");
    }
}
