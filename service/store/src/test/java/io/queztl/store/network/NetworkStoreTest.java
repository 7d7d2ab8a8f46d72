package io.queztl.store.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.resource.Ipv6Settings;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.devices.net.Subnet;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NetworkStoreTest {
    @TempDir Path home = Path.of("");

    private NetworkStore store() {
        return NetworkStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())));
    }

    private static NetworkRequest request(
            String name, @Nullable String subnet, @Nullable String gateway) {
        return new NetworkRequest(name, subnet, gateway, true, Map.of("a", "b"));
    }

    private NetworkInfo dual(String name, @Nullable String subnet, @Nullable String gateway) {
        return store().create(
                        new NetworkRequest(
                                name,
                                null,
                                null,
                                false,
                                Map.of(),
                                null,
                                new Ipv6Settings(subnet, gateway, null)));
    }

    @Test
    void ipv6Subnet_isChecked_completed_andStored() {
        dual("my lab", "FD00:0:0:1::5/64", null);
        assertThat(store().get("my lab").ipv6())
                .isEqualTo(new Ipv6Settings("fd00:0:0:1::/64", "fd00:0:0:1::1", null));
        assertThat(String.valueOf(dual("any", null, null).ipv6()))
                .containsPattern("subnet=fd[0-9a-f:]+::/64");
        assertThatThrownBy(() -> dual("x", "fd00::/48", null))
                .hasMessageContaining("overlaps network 'my lab'");
        assertThatThrownBy(() -> dual("x ", null, null))
                .hasMessageContaining("invalid network name");
        assertThatThrownBy(() -> dual("x", "fd01::/64", "fd02::1"))
                .hasMessageContaining("must be within");
        for (String wrong :
                List.of(
                        "fd01::",
                        "fd01::/127",
                        "fd01:::/64",
                        "::/64",
                        "fe80::/64",
                        "ff02::/64",
                        "::ffff:1:2/112")) {
            assertThatThrownBy(() -> dual("x", wrong, null))
                    .hasMessageStartingWith("invalid IPv6 settings");
        }
    }

    @Test
    void addressPool_isKeptInLabels_andMustBeWithinTheSubnet() {
        AddressPool pool = new AddressPool("10.1.0.8/30", Map.of("printer", "10.1.0.9"));
        Map<String, String> labels = pool.addedTo(Map.of("a", "b"));
        store().create(new NetworkRequest("lab", "10.1.0.0/24", null, false, labels));
        assertThat(AddressPool.of(store().get("lab").labels())).isEqualTo(pool);
        assertThat(AddressPool.otherLabels(labels)).containsOnlyKeys("a");
        Subnet subnet = Subnet.parse("10.1.0.0/24");
        assertThat(
                        IntStream.range(subnet.base(), subnet.broadcast())
                                .filter(pool.within(subnet))
                                .mapToObj(Subnet::text))
                .containsExactly("10.1.0.8", "10.1.0.10", "10.1.0.11");
        assertThatThrownBy(() ->
                        store().create(
                                        new NetworkRequest(
                                                "other", "10.2.0.0/24", null, false, labels)))
                .hasMessageContaining("within the subnet 10.2.0.0/24");
    }

    @Test
    void network_isKept_andFoundByNameAndIdAndItsBeginning() {
        assertThat(store().list()).isEmpty();
        NetworkInfo made = store().create(request("lab", "172.20.0.9/16", "172.20.7.1"));
        assertThat(made.subnet()).isEqualTo("172.20.0.0/16");
        assertThat(made.gateway()).isEqualTo("172.20.7.1");
        for (String word : List.of("lab", made.id(), made.id().substring(0, 12))) {
            assertThat(store().get(word)).as(word).isEqualTo(made);
        }
        assertThat(store().find("la")).isNull();
        assertThat(store().find("../lab")).isNull();
        store().remove(made);
        assertThat(store().list()).isEmpty();
        assertThatThrownBy(() -> store().get("lab")).hasMessageContaining("no network 'lab'");
    }

    @Test
    void networks_haveAddressesOfTheirOwn() {
        NetworkInfo first = store().create(NetworkRequest.named("a"));
        NetworkInfo second = store().create(NetworkRequest.named("b"));
        assertThat(first.subnet()).startsWith("10.89.").endsWith(".0/24");
        assertThat(first.gateway()).isEqualTo(first.subnet().replace(".0/24", ".1"));
        assertThat(second.subnet()).isNotEqualTo(first.subnet());
        assertThatThrownBy(() -> store().create(request("c", "10.0.0.0/8", null)))
                .hasMessageContaining("subnet 10.0.0.0/8 overlaps network 'a'");
        for (String own : List.of("10.0.2.0/24", "10.0.2.0/23", "10.0.2.128/25")) {
            assertThatThrownBy(() -> store().create(request("c", own, null)))
                    .hasMessageContaining("each VM has 10.0.2.0/24 for itself");
        }
        assertThat(store().list()).containsExactly(first, second);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    user | 10.1.0.0/24    |            | is reserved
                    a/b  | 10.1.0.0/24    |            | invalid network name
                    a    | 10.1.0.0       |            | not an IPv4 subnet
                    a    | 10.1.0.256/24  |            | not an IPv4 address
                    a    | fd00::/64      |            | not an IPv4 subnet
                    a    | 10.1.0.0/31    |            | 8 to 30 bits
                    a    | 10.1.0.0/24    | 10.1.1.1   | is not a host address of 10.1.0.0/24
                    a    | 10.1.0.0/24    | 10.1.0.255 | is not a host address of 10.1.0.0/24
                    """)
    void invalidRequest_isRefused(
            String name, String subnet, @Nullable String gateway, String answer) {
        assertThatThrownBy(() -> store().create(request(name, subnet, gateway)))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining(answer)
                .hasMessageEndingWith(".");
        assertThat(store().list()).isEmpty();
    }

    @Test
    void damagedFile_isReported() throws Exception {
        store().create(NetworkRequest.named("a"));
        Files.writeString(home.resolve("queztl/networks/a.json"), "{}");
        assertThat(store().damaged().get("a")).contains("a.json");
        assertThatThrownBy(() -> store().get("a")).hasMessageContaining("a.json");
    }
}
