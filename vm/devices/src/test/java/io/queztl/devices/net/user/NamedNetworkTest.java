package io.queztl.devices.net.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.devices.net.Cidr;
import io.queztl.devices.net.Endpoint;
import io.queztl.devices.net.Endpoints;
import io.queztl.devices.net.ExtraAddresses;
import io.queztl.devices.net.InternetChecksum;
import io.queztl.devices.net.IpAddress;
import io.queztl.devices.net.Ipv6Subnet;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.RollCall;
import io.queztl.devices.net.Subnet;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Guests of a named network, played with frames. */
@Timeout(120)
class NamedNetworkTest {
    private static final int UDP = 17;

    @TempDir Path temporary = Path.of("");
    private final List<TestGuest> guests = new ArrayList<>();

    private NamedNetwork network(String name, String subnet) {
        Subnet block = Subnet.parse(subnet);
        return new NamedNetwork(
                name,
                temporary.resolve("networks").resolve(name),
                block,
                block.base() + 1,
                false,
                List.of());
    }

    private NamedNetwork lab() {
        return network("lab", "10.89.7.0/24");
    }

    private TestGuest guest(@Nullable Endpoint home) throws IOException {
        Path none = Path.of("/nonexistent/file");
        UserNetwork network =
                new UserNetwork(
                        UserNetworkOptions.DEFAULT,
                        home,
                        new Endpoints(),
                        UserNetworkLimits.DEFAULT,
                        none,
                        none);
        TestGuest guest = new TestGuest(network, 1);
        guests.add(guest);
        return guest;
    }

    private TestGuest join(@Nullable String address, String... names) throws Exception {
        TestGuest guest = guest(Endpoint.join(lab(), address, List.of(names)));
        awaitMembers();
        return guest;
    }

    /** Until each knows all others. */
    private void awaitMembers() {
        for (TestGuest each : guests) {
            for (TestGuest other : guests) {
                int address = address(other).v4();
                await("a route")
                        .until(() ->
                                each == other
                                        || each.network.networks().getFirst().reaches(address));
            }
        }
    }

    @Test
    void members_areLimitedByTheSubnet() throws Exception {
        NamedNetwork network = network("large", "10.89.8.0/25");
        List<Endpoint> members = new ArrayList<>();
        try {
            for (int i = 0; i < 70; i++) {
                members.add(Endpoint.join(network, null, List.of()));
            }
            int first = members.getFirst().self().address();
            await("a route").until(() -> members.getLast().reaches(first));
            assertThatThrownBy(() ->
                            Endpoint.join(
                                    network, null, List.of(), _ -> false, ExtraAddresses.NONE))
                    .hasMessageContaining("all its addresses are in use");
        } finally {
            members.forEach(Endpoint::close);
        }
    }

    private static IpAddress address(TestGuest guest) {
        return IpAddress.v4(guest.network.networks().getFirst().self().address());
    }

    @AfterEach
    void close() {
        guests.forEach(TestGuest::close);
    }

    private static byte[] text(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /** What comes to a guest at a port, from whom and to whom. */
    private static String heard(TestGuest guest, int port) throws InterruptedException {
        TestGuest.Ip got = guest.awaitIp(UDP, p -> p.u16(2) == port);
        byte[] text = new byte[got.data().limit() - 8];
        got.data().get(8, text);
        return "%s to %s: %s"
                .formatted(
                        got.source(),
                        got.destination(),
                        new String(text, StandardCharsets.US_ASCII));
    }

    /** Says something to its gateway, which then knows where it is. */
    private static void sayHello(TestGuest guest, IpAddress from) {
        guest.udp(from, 9, IpAddress.parse("10.89.7.1"), 9, new byte[4]);
    }

    private static List<String> members(NamedNetwork network) throws IOException {
        return RollCall.of(network.folder()).stream()
                .map(each -> Subnet.text(each.address()) + " " + String.join(",", each.names()))
                .toList();
    }

    @Test
    void members_haveAddressesOfTheirOwn_andReachEachOther() throws Exception {
        TestGuest web = join(null, "Web");
        TestGuest db = join(null, "db", "sql");
        TestGuest other = join("10.89.7.40", "other");
        assertThat(members(lab()))
                .containsExactly("10.89.7.2 web", "10.89.7.3 db,sql", "10.89.7.40 other");
        // Who has said nothing yet is asked where it is.
        web.udp(address(web), 1000, address(db), 2000, text("hello"));
        ByteBuffer question = db.await(frame -> frame.getShort(24) == 0x0806);
        assertThat(IpAddress.v4(question, 50)).isEqualTo(address(db));
        sayHello(db, address(db));
        web.udp(address(web), 1000, address(db), 2000, text("again"));
        assertThat(heard(db, 2000)).isEqualTo("10.89.7.2 to 10.89.7.3: again");
        // All hear what is for all.
        other.udp(address(other), 1, IpAddress.parse("10.89.7.255"), 5, text("all"));
        assertThat(heard(db, 5)).isEqualTo("10.89.7.40 to 10.89.7.255: all");
        assertThat(heard(web, 5)).isEqualTo("10.89.7.40 to 10.89.7.255: all");
    }

    @Test
    void twentyMembers_reachEachOther() throws Exception {
        for (int i = 0; i < 20; i++) {
            TestGuest guest = guest(Endpoint.join(lab(), null, List.of("vm" + i)));
            sayHello(guest, address(guest));
        }
        awaitMembers();
        assertThat(guests.stream().map(NamedNetworkTest::address).distinct()).hasSize(20);
        for (TestGuest from : guests) {
            for (TestGuest to : guests) {
                if (from != to) {
                    from.udp(address(from), 1, address(to), 5, text("hello"));
                    assertThat(heard(to, 5))
                            .isEqualTo("%s to %s: hello".formatted(address(from), address(to)));
                }
            }
        }
    }

    @Test
    void guest_cannotSpeakForAnother_norGiveOutAddresses() throws Exception {
        TestGuest victim = join(null, "victim");
        TestGuest friend = join(null, "friend");
        TestGuest enemy = join(null, "enemy");
        sayHello(victim, address(victim));
        for (String from : List.of("10.89.7.1", "10.89.7.3", "8.8.8.8", "0.0.0.0")) {
            enemy.udp(IpAddress.parse(from), 53, address(victim), 5, text("false"));
        }
        enemy.udp(address(enemy), 67, address(victim), 68, text("an address"));
        enemy.udp(address(enemy), 1, address(victim), 5, text("true"));
        assertThat(victim.awaitIp(UDP).source()).isEqualTo(address(enemy));
        friend.udp(address(friend), 1, address(victim), 5, text("true"));
        assertThat(heard(victim, 5)).isEqualTo("10.89.7.3 to 10.89.7.2: true");
        assertThat(enemy.network.networks().getFirst().dropped()).isEqualTo(5);
    }

    @Test
    void framesThatMakeNoSense_harmNobody() throws Exception {
        TestGuest victim = join(null, "victim");
        TestGuest enemy = join(null, "enemy");
        sayHello(victim, address(victim));
        assertThat(victim.awaitIp(1).source()).as("its gateway's answer").hasToString("10.89.7.1");
        Random random = new Random(Seeds.seed("NamedNetworkTest"));
        for (int n = 0; n < (Seeds.all() ? 200_000 : 2_000); n++) {
            int[] protocols = {1, 6, UDP, random.nextInt(256)};
            int protocol = protocols[random.nextInt(protocols.length)];
            ByteBuffer frame =
                    enemy.ip(address(enemy), address(victim), protocol, random.nextInt(80));
            for (int changes = random.nextInt(4); changes > 0; changes--) {
                // Any of the headers, that of VirtIO, too.
                frame.put(random.nextInt(frame.limit()), (byte) random.nextInt());
            }
            frame.limit(
                    random.nextInt(8) == 0
                            ? 26 + random.nextInt(frame.limit() - 25)
                            : frame.limit());
            enemy.network.send(frame);
            enemy.network.flush(0);
        }
        enemy.udp(address(enemy), 1, address(victim), 5, text("the last"));
        while (true) {
            ByteBuffer frame = victim.await(each -> each.getShort(24) == 0x0800);
            assertThat(IpAddress.v4(frame, 38)).as("the sender").isEqualTo(address(enemy));
            byte[] end = new byte[8];
            frame.get(Math.max(0, frame.limit() - 8), end, 0, Math.min(8, frame.limit()));
            if (new String(end, StandardCharsets.US_ASCII).equals("the last")) {
                return;
            }
        }
    }

    @Test
    void whoLeavesOrDies_givesBackAddressAndNames() throws Exception {
        TestGuest web = join(null, "web");
        TestGuest db = join(null, "db");
        Endpoint there = web.network.networks().getFirst();
        assertThat(there.lookUp("db.lab")).containsExactly(address(db).v4());
        guests.remove(db);
        db.close();
        await("the end of the name").until(() -> there.lookUp("db").isEmpty());
        assertThatThrownBy(() -> Endpoint.join(lab(), "10.89.7.2", List.of()))
                .hasMessage(
                        "cannot join network 'lab': the address 10.89.7.2 is in use by another VM");
        Path dead = lab().folder().resolve("10.89.7.3.port");
        ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        server.bind(UnixDomainSocketAddress.of(dead)).close();
        assertThat(Files.exists(dead)).isTrue();
        assertThat(address(join(null, "next"))).hasToString("10.89.7.3");
    }

    private NamedNetwork dual(String block) {
        NamedNetwork lab = lab();
        Cidr cidr = Cidr.parse(block);
        return new NamedNetwork(
                lab.name(),
                lab.folder(),
                lab.subnet(),
                lab.gateway(),
                false,
                List.of(),
                new Ipv6Subnet(cidr, cidr.address(1), cidr));
    }

    private TestGuest joinDual(
            String block, String name, @Nullable String fixed, String... linkLocal)
            throws Exception {
        ExtraAddresses extra =
                new ExtraAddresses(
                        true,
                        fixed == null ? null : IpAddress.parse(fixed),
                        Stream.of(linkLocal).map(IpAddress::parse).toList());
        TestGuest guest =
                guest(Endpoint.join(dual(block), null, List.of(name), any -> true, extra));
        awaitMembers();
        sayHello(guest, address(guest));
        return guest;
    }

    private static Endpoint endpoint(TestGuest guest) {
        return guest.network.networks().getFirst();
    }

    private static IpAddress ipv6(TestGuest guest) {
        return endpoint(guest).self().extra().getFirst();
    }

    @Test
    void ipv6Addresses_followIpv4_andAvoidFixedOnes() throws Exception {
        assertThat(ipv6(joinDual("fd00:7::/64", "a", "fd00:7::3")).text()).isEqualTo("fd00:7::3");
        assertThat(ipv6(joinDual("fd00:7::/64", "b", null)).text()).isEqualTo("fd00:7::100");
        assertThat(ipv6(joinDual("fd00:7::/64", "c", null)).text()).isEqualTo("fd00:7::4");
        assertThatThrownBy(() -> joinDual("fd00:7::/64", "d", "fd00:7::4"))
                .hasMessageEndingWith("fd00:7::4 is in use by another VM");
        assertThatThrownBy(() -> joinDual("fd00:7::/64", "d", "fd00:8::4"))
                .hasMessageEndingWith("not in its IPv6 subnet");
        assertThat(members(lab())).containsExactly("10.89.7.2 a", "10.89.7.3 b", "10.89.7.4 c");
    }

    @Test
    void smallIpv6Subnet_isUsedUp() throws Exception {
        joinDual("fd00:7::/126", "a", "fd00:7::3");
        assertThat(ipv6(joinDual("fd00:7::/126", "b", null)).text()).isEqualTo("fd00:7::2");
        assertThatThrownBy(() -> joinDual("fd00:7::/126", "c", null))
                .hasMessageEndingWith("all its IPv6 addresses are in use");
    }

    @Test
    void extraAddresses_carryPackets_onlyFromTheirOwner() throws Exception {
        TestGuest web = joinDual("fd00:7::/64", "web", null, "169.254.8.8");
        TestGuest db = joinDual("fd00:7::/64", "db", null);
        TestGuest plain = guest(Endpoint.join(dual("fd00:7::/64"), null, List.of("plain")));
        awaitMembers();
        assertThat(endpoint(db).lookUpIpv6("web")).containsExactly(ipv6(web));
        assertThat(endpoint(db).nameOf(ipv6(web))).isEqualTo("web.lab");
        assertThat(endpoint(plain).lookUpIpv6("web")).isEmpty();

        plain.udp(ipv6(db), 1, ipv6(web), 5, text("forged"));
        ByteBuffer inner = plain.ip(ipv6(db), ipv6(web), UDP, 8);
        int bytes = inner.limit() - TestGuest.payload(ipv6(web)) + 40;
        ByteBuffer wrapped = plain.ip(address(plain), address(web), 253, bytes);
        wrapped.put(TestGuest.payload(address(web)), inner, inner.limit() - bytes, bytes);
        plain.send(wrapped);
        await("a dropped packet").until(() -> endpoint(web).dropped() != 0);
        assertThat(endpoint(plain).dropped()).isOne();

        db.udp(ipv6(db), 1, ipv6(web), 5, text("six"));
        assertThat(heard(web, 5)).isEqualTo("fd00:7:0:0:0:0:0:3 to fd00:7:0:0:0:0:0:2: six");
        IpAddress linkLocal = IpAddress.parse("169.254.8.8");
        db.udp(address(db), 1, linkLocal, 6, text("near"));
        assertThat(heard(web, 6)).isEqualTo("10.89.7.3 to 169.254.8.8: near");
        web.udp(linkLocal, 6, address(db), 1, text("back"));
        assertThat(heard(db, 1)).isEqualTo("169.254.8.8 to 10.89.7.3: back");
    }

    @Test
    void ipv6Packets_followAMigration() throws Exception {
        TestGuest web = joinDual("fd00:7::/64", "web", "fd00:7::99");
        TestGuest db = joinDual("fd00:7::/64", "db", null);
        Endpoint source = endpoint(web);
        Endpoint standby = Endpoint.standby(dual("fd00:7::/64"), source.state());
        TestGuest target = guest(standby);
        sayHello(target, address(target));
        await("a route").until(() -> standby.reaches(ipv6(db)));
        source.hold();
        db.udp(ipv6(db), 1, ipv6(web), 5, text("held"));
        source.handOver();
        standby.activate(source.state());
        assertThat(heard(target, 5)).isEqualTo("fd00:7:0:0:0:0:0:3 to fd00:7:0:0:0:0:0:99: held");
        source.awaitClosed();
        db.udp(ipv6(db), 1, ipv6(web), 6, text("later"));
        assertThat(heard(target, 6)).endsWith("later");
    }

    @Test
    void addresses_haveTheirUsualShortForm() {
        for (String text :
                List.of(
                        "::",
                        "::1",
                        "fd00::",
                        "fd00:0:1::2",
                        "1:0:0:2::3",
                        "1::2:0:0:3:4",
                        "1:0:2:3:4:5:6:7")) {
            assertThat(IpAddress.parse(text).text()).isEqualTo(text);
        }
    }

    @Test
    void guestWithAnotherAddress_isReachedAsWell() throws Exception {
        TestGuest web = join(null, "web");
        TestGuest late = guest(null);
        assertThat(late.network.networks()).isEmpty();
        Endpoint endpoint = Endpoint.join(lab(), null, List.of("late"));
        late.network.connect(endpoint);
        awaitMembers();
        assertThat(endpoint.lookUp("late")).containsExactly(TestGuest.ADDRESS.v4());
        sayHello(web, address(web));
        sayHello(late, TestGuest.ADDRESS);
        // The guest's end checks the checksums.
        late.udp(TestGuest.ADDRESS, 1, address(web), 5, text("odd"));
        assertThat(heard(web, 5)).isEqualTo("10.89.7.3 to 10.89.7.2: odd");
        web.udp(address(web), 5, address(late), 1, text("answer"));
        assertThat(heard(late, 1)).isEqualTo("10.89.7.2 to 10.0.2.15: answer");
        late.udp(TestGuest.ADDRESS, 1, address(late), 2, text("itself"));
        assertThat(heard(late, 2)).isEqualTo("10.89.7.3 to 10.0.2.15: itself");
        late.network.disconnect(endpoint);
        assertThat(members(lab())).containsExactly("10.89.7.2 web");
    }

    @Test
    void guestOfNoNetwork_getsAnAddressOfItsFirst() throws Exception {
        TestGuest web = join(null, "web");
        TestGuest late = guest(null);
        late.network.join(Endpoint.join(lab(), null, List.of("late")));
        awaitMembers();
        byte[] discover = UserNetworkTest.dhcp(1, 0);
        late.udp(IpAddress.ANY_V4, 68, IpAddress.BROADCAST_V4, 67, discover);
        ByteBuffer offer = late.awaitIp(UDP).data();
        assertThat(IpAddress.v4(offer, 8 + 16)).isEqualTo(address(late)).hasToString("10.89.7.3");
        sayHello(web, address(web));
        sayHello(late, address(late));
        late.udp(address(late), 1, address(web), 5, text("even"));
        assertThat(heard(web, 5)).isEqualTo("10.89.7.3 to 10.89.7.2: even");
        web.udp(address(web), 5, address(late), 1, text("answer"));
        assertThat(heard(late, 1)).isEqualTo("10.89.7.2 to 10.89.7.3: answer");
        // The one before is nobody's.
        late.udp(TestGuest.ADDRESS, 1, address(web), 5, text("old"));
        late.udp(address(late), 1, address(web), 5, text("new"));
        assertThat(heard(web, 5)).endsWith("new");
    }

    /**
     * The other end is ahead of a guest from a snapshot, and would take its next words for more of
     * what it has heard.
     */
    @Test
    void connectionOfBefore_isResetAndDoesNotReachTheOthers() throws Exception {
        TestGuest web = join(null, "web");
        TestGuest db = join(null, "db");
        sayHello(web, address(web));
        sayHello(db, address(db));
        segment(web, db, 0x02, 100);
        assertThat(heardFlags(db)).isEqualTo(0x02);
        UserNetworkState saved = web.network.state();
        assertThat(saved.connections()).hasSize(1);
        web.network.restore(saved);
        assertThat(web.network.state()).isEqualTo(saved);
        segment(db, web, 0x10, 900);
        await("a dropped segment").until(() -> web.network.networks().getFirst().dropped() != 0);
        web.network.receiverReady();
        // It is asked for the number that it expects, and tells that to nobody else.
        assertThat(heardFlags(web)).isEqualTo(0x02);
        segment(web, db, 0x10, 700);
        TestGuest.Ip reset = web.awaitIp(6);
        assertThat(reset.data().getShort(12) & 0x3f).isEqualTo(0x04);
        assertThat(reset.data().getInt(4)).isEqualTo(701);
        segment(web, db, 0x18, 800);
        assertThat(web.awaitIp(6).data().getInt(4)).isEqualTo(801);
        // Now it can answer the other by itself, and begin anew.
        segment(db, web, 0x10, 900);
        assertThat(heardFlags(web)).isEqualTo(0x10);
        segment(web, db, 0x02, 5000);
        assertThat(heardFlags(db)).isEqualTo(0x02);
        segment(web, db, 0x10, 5001);
        assertThat(heardFlags(db)).isEqualTo(0x10);
        segment(web, db, 0x11, 5001);
        assertThat(heardFlags(db)).isEqualTo(0x11);
        assertThat(web.network.state().connections()).isEmpty();
    }

    private static int heardFlags(TestGuest guest) throws InterruptedException {
        return guest.awaitIp(6).data().getShort(12) & 0x3f;
    }

    /** Sends a segment of TCP of the connection between port 9 of one and port 9 of the other. */
    private static void segment(TestGuest from, TestGuest to, int flags, int sequence) {
        ByteBuffer frame = from.ip(address(from), address(to), 6, 20);
        int at = TestGuest.payload(address(to));
        frame.putInt(at, 9 << 16 | 9);
        frame.putInt(at + 4, sequence);
        frame.putInt(at + 8, sequence + 1);
        frame.putShort(at + 12, (short) (5 << 12 | flags));
        frame.putShort(at + 14, (short) 1000);
        long sum = PseudoHeader.sum(address(from), address(to), 6, 20);
        frame.putShort(
                at + 16, (short) InternetChecksum.finish(InternetChecksum.add(sum, frame, at, 20)));
        from.send(frame);
    }

    @Test
    void names_areAnswered_backwardsToo() throws Exception {
        TestGuest web = join(null, "web");
        TestGuest db = join(null, "db");
        assertThat(ask(web, "DB", DnsMessage.A)).isEqualTo("1 answers, 0a590703");
        assertThat(ask(web, "db.lab", DnsMessage.A)).isEqualTo("1 answers, 0a590703");
        assertThat(ask(web, "db", DnsMessage.AAAA)).isEqualTo("0 answers, ");
        assertThat(ask(db, "3.7.89.10.in-addr.arpa", DnsMessage.POINTER))
                .isEqualTo("1 answers, 026462036c616200");
        assertThat(ask(db, "9.7.89.10.in-addr.arpa", DnsMessage.POINTER)).isEqualTo("0 answers, ");
    }

    /** Asks the gateway; returns the data of the first answer. */
    private static String ask(TestGuest guest, String name, int type) throws InterruptedException {
        byte[] question = DnsMessage.names(List.of(name), 255);
        ByteBuffer query = ByteBuffer.allocate(12 + question.length + 4);
        query.putShort(0, (short) 7).putShort(2, (short) 0x0100).putShort(4, (short) 1);
        query.put(12, question).putInt(12 + question.length, type << 16 | 1);
        guest.udp(address(guest), 4000, IpAddress.parse("10.89.7.1"), 53, query.array());
        ByteBuffer answer = guest.awaitIp(UDP, p -> p.u16(2) == 4000).data();
        int at = 8 + query.limit() + 12;
        byte[] data = new byte[Math.max(0, answer.limit() - at)];
        answer.get(Math.min(at, answer.limit()), data);
        return answer.getShort(8 + 6) + " answers, " + HexFormat.of().formatHex(data);
    }

    @Test
    void address_isThatOfDhcp_andOfASnapshot() throws Exception {
        TestGuest web = join("10.89.7.9", "web");
        assertThat(web.network.state().address()).isZero();
        web.network.restore(
                new UserNetworkState(
                        TestGuest.MAC, TestGuest.MAC, Subnet.address("10.89.7.77"), null, null));
        assertThat(web.network.state().address()).isEqualTo(Subnet.address("10.89.7.77"));
        TestGuest db = join(null, "db");
        db.udp(address(db), 1, address(web), 5, text("moved"));
        assertThat(heard(web, 5)).isEqualTo("10.89.7.2 to 10.89.7.77: moved");
    }
}
