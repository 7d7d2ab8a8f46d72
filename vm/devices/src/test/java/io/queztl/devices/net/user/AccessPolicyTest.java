package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.IpAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AccessPolicyTest {
    @Test
    void policy_followsItsOptions() {
        NetworkAddresses addresses = NetworkAddresses.of(Cidr.parse("10.0.2.0/24"));
        IpAddress outside = IpAddress.parse("192.0.2.1");
        IpAddress metadata = IpAddress.parse("169.254.169.254");
        AccessPolicy plain = policy(UserNetworkOptions.DEFAULT);
        assertThat(plain.mayReach(outside)).isTrue();
        assertThat(plain.mayReach(metadata)).isFalse();
        assertThat(plain.target(addresses.gateway(), 80)).isNull();
        AccessPolicy denied = policy(TestGuest.options("user,deny=192.0.0.0/16,host-access"));
        assertThat(denied.mayReach(outside)).isFalse();
        assertThat(denied.target(addresses.gateway(), 80))
                .isEqualTo(new InetSocketAddress("127.0.0.1", 80));
        AccessPolicy restricted = policy(TestGuest.options("user,restrict,allow=169.254.169.254"));
        assertThat(restricted.mayReach(outside)).isFalse();
        assertThat(restricted.mayReach(metadata)).isTrue();
    }

    @Test
    void hostsLoopback_isAtTheGateway() {
        InetSocketAddress service = new InetSocketAddress("127.0.0.1", 80);
        for (UserNetworkOptions options :
                List.of(
                        TestGuest.options("user,host-access=loopback"),
                        UserNetworkOptions.DEFAULT.withHostLoopback())) {
            assertThat(policy(options).target(TestGuest.GATEWAY, 80)).isEqualTo(service);
            assertThat(options.hostAccess()).isFalse();
            assertThat(options.gateway()).isEqualTo("10.0.2.2");
        }
        AccessPolicy some = policy(UserNetworkOptions.DEFAULT);
        some.hostPorts(Map.of(81, 8080));
        assertThat(some.target(TestGuest.GATEWAY, 81))
                .isEqualTo(new InetSocketAddress("127.0.0.1", 8080));
        assertThat(some.target(TestGuest.GATEWAY, 8080)).isNull();
        assertThatThrownBy(() -> TestGuest.options("user,host-access=all"))
                .isInstanceOf(IllegalArgumentException.class);
    }

    private static AccessPolicy policy(UserNetworkOptions options) {
        return new AccessPolicy(
                options,
                NetworkAddresses.of(Cidr.parse("10.0.2.0/24")),
                new Endpoints(),
                new Destinations(options.destinations(), List::of));
    }

    @Test
    void guestWithPlacesToGoTo_goesNowhereElse() {
        AccessPolicy policy =
                policy(
                        UserNetworkOptions.DEFAULT.withDestinations(
                                List.of("0.0.0.0/0:443", "10.0.2.2:5432", "127.0.0.2:1")));
        IpAddress outside = IpAddress.parse("192.0.2.1");
        assertThat(policy.target(outside, 443)).isNotNull();
        assertThat(policy.target(outside, 80)).isNull();
        // What a block has by the way is still forbidden; what was named itself is meant.
        assertThat(policy.target(IpAddress.parse("169.254.169.254"), 443)).isNull();
        assertThat(policy.target(TestGuest.GATEWAY, 443)).isNull();
        assertThat(policy.target(TestGuest.GATEWAY, 5432))
                .isEqualTo(new InetSocketAddress("127.0.0.1", 5432));
        assertThat(policy.target(IpAddress.parse("127.0.0.2"), 1)).isNotNull();
    }
}
