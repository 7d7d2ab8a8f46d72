package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.ConsoleConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PanicConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VfioConfig;
import io.queztl.vmm.config.VsockConfig;
import io.queztl.vmm.config.WatchdogConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class VmSpecJsonTest {
    private static final Home HOME = new Home(System.getenv());

    private static final String KEY =
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKvH0q8C9o1Jw5hXQX2G0b5o8Q1Q2Q3Q4Q5Q6Q7Q8Q9Q me";

    private static final Guest.Linux LINUX =
            new Guest.Linux("nosmp \"x\"", true, true, true, "own");
    private static final Guest.Linux PLAIN = new Guest.Linux(null, false, false, false);
    private static final CloudInit NOTHING =
            new CloudInit(new FirstBoot(List.of(), null), null, List.of(), null);

    private static final DebugOptions NONE =
            new DebugOptions(
                    false,
                    null,
                    DebugOptions.Check.NONE,
                    false,
                    false,
                    new DebugOptions.Counters(null, null, null, null, Path.of("queztl-regions")));

    @TempDir private Path folder = Path.of("");

    /** With a variable that the image loses, and one that is no UTF-8. */
    private static ImageOverrides changes() {
        Map<String, Optional<String>> variables = new LinkedHashMap<>();
        variables.put("Z", Optional.of("1"));
        variables.put("PATH", Optional.empty());
        variables.put("A", Optional.of("\udce9 é \n"));
        return new ImageOverrides(variables, "/src", "me:1", "");
    }

    static Stream<Guest> guests() {
        return Stream.of(
                new Guest.Stock("uname -a", LINUX),
                new Guest.Kernel(Path.of("a kernel"), null, "true", PLAIN),
                new Guest.Image(
                        "alpine:3.20",
                        Guest.Pull.NEVER,
                        "web",
                        false,
                        List.of("ls", "-la"),
                        changes(),
                        new ContainerSetup(
                                true,
                                List.of("/tmp:size=64m"),
                                "1g",
                                List.of("db:10.0.0.1"),
                                List.of("net.core.somaxconn=1024")),
                        "box",
                        true,
                        LINUX),
                new Guest.Debian(new FirstBoot(List.of(KEY), "box"), "kept", PLAIN),
                new Guest.Distro("ubuntu:22.04", Guest.Pull.NEVER, "kept", NOTHING, PLAIN),
                new Guest.Disk(
                        new CloudInit(
                                new FirstBoot(List.of(KEY), null), "me", List.of("true"), null),
                        LINUX),
                new Guest.Firmware("ovmf", Path.of("vars"), true, NOTHING),
                new Guest.Saved(Path.of("/s/web-1"), new Guest.Stock("true", PLAIN), true, null));
    }

    private static List<DeviceConfig> devices() {
        NetConfig user =
                NetConfig.parse("user,dns=[fd00::1]:53,dns=9.9.9.9,ipv6=off", () -> Path.of("/w"));
        assertThat(user).isNotNull();
        return List.of(
                new DiskConfig("a,b", ImageFormat.QCOW2, true, "s", true, true, true),
                user,
                new NetConfig(
                        new NetConfig.UserLink(
                                UserNetworkOptions.DEFAULT.withForwards(
                                        PublishedPorts.parse(List.of("[::1]:80:8080/udp", "22")))),
                        MacAddress.parse("06:00:5e:12:34:56"),
                        9000,
                        Path.of("x.pcapng")),
                NetConfig.named("lab,alias=www,ip=10.1.2.3"),
                new NetConfig(new NetConfig.TapLink("tap0", "br0", 2), null, 0, null),
                new NetConfig(new NetConfig.PasstLink(Path.of("/s")), null, 0, null),
                new NetConfig(new NetConfig.SwitchLink(Path.of("/w")), null, 0, null),
                new ConsoleConfig(),
                new PortConfig("org.example", Path.of("/p")),
                new ShareConfig(Path.of("/src"), "src", true, 7, 8),
                new AgentConfig(),
                new VsockConfig(0xffff_fffeL, Path.of("/v")),
                new GpuConfig(GpuConfig.Backend.HOST, 1L << 31, 50),
                new DisplayConfig(DisplayConfig.Viewer.VNC, 800, 600, 5900),
                new BalloonConfig(1L << 40),
                new WatchdogConfig(WatchdogConfig.Action.POWEROFF),
                new PanicConfig());
    }

    /** It cannot be in one VM with a balloon. */
    private static final DeviceConfig ASSIGNED = new VfioConfig("0A:1f.7");

    private static VmSpec spec(Guest guest, List<DeviceConfig> devices) {
        return new VmSpec(
                "web",
                guest,
                1,
                1L << 33,
                "max",
                AcceleratorChoice.KVM,
                devices,
                guest.ours() && !devices.isEmpty() ? Map.of("src", "/src") : Map.of(),
                Long.MAX_VALUE,
                true,
                true,
                true,
                new DebugOptions(
                        true,
                        0,
                        DebugOptions.Check.ALL,
                        true,
                        true,
                        new DebugOptions.Counters(
                                "json", "-", Path.of("map"), "all", Path.of("regions"))),
                new Limits(150, 1 << 20, 1000, 5 << 20, 512),
                new VmSpec.Maximum(guest instanceof Guest.Firmware ? 1 : 8, 1L << 33),
                null,
                null,
                null);
    }

    private static VmSpec read(String text) {
        return VmSpecJson.read(text, "x.json", HOME);
    }

    private static VmSpec readMembers(String members) {
        return read("{\"version\": 1, " + members + "}");
    }

    @ParameterizedTest
    @MethodSource("guests")
    void whatIsWritten_isReadAsItWas(Guest guest) {
        for (VmSpec spec :
                List.of(
                        spec(guest, devices()),
                        new VmSpec(
                                null,
                                guest,
                                64,
                                1 << 21,
                                "m",
                                AcceleratorChoice.SOFTWARE,
                                List.of(ASSIGNED),
                                Map.of(),
                                null,
                                false,
                                false,
                                false,
                                NONE))) {
            assertThat(read(VmSpecJson.write(spec, HOME))).isEqualTo(spec);
        }
    }

    @Test
    void assignedDevice_withABalloonOrTwice_isRefused() {
        String first = "\"devices\": [{\"kind\": \"vfio\", \"address\": \"0A:1f.7\"}, ";
        assertThatThrownBy(() -> readMembers(first + "{\"kind\": \"balloon\", \"target\": 0}]"))
                .hasMessageContaining("leave --balloon out");
        assertThatThrownBy(() ->
                        readMembers(first + "{\"kind\": \"vfio\", \"address\": \"0000:0a:1f.7\"}]"))
                .hasMessageContaining("0000:0a:1f.7 twice");
        assertThatThrownBy(
                        () -> readMembers(first + "{\"kind\": \"vfio\", \"address\": \"../x\"}]"))
                .hasMessageContaining("takes a PCI address");
    }

    @Test
    void examples_haveEveryKind() {
        assertThat(guests().map(Object::getClass))
                .containsAll(List.of(Guest.class.getPermittedSubclasses()));
        assertThat(Stream.concat(devices().stream(), Stream.of(ASSIGNED)).map(Object::getClass))
                .containsAll(List.of(DeviceConfig.class.getPermittedSubclasses()));
        assertThat(
                        devices().stream()
                                .filter(NetConfig.class::isInstance)
                                .<Class<?>>map(net -> ((NetConfig) net).link().getClass()))
                .contains(NetConfig.Link.class.getPermittedSubclasses());
    }

    /** Others write it, too: the names are a promise. */
    @Test
    void littleIsEnough() {
        assertThat(read("{\"version\": 1}"))
                .isEqualTo(
                        new VmSpec(
                                null,
                                new Guest.Stock(null, PLAIN),
                                1,
                                512 << 20,
                                "max",
                                AcceleratorChoice.AUTO,
                                List.of(),
                                Map.of(),
                                null,
                                false,
                                false,
                                false,
                                NONE));
        VmSpec spec =
                read(
                        """
                        {"version": 1,
                         "guest": {"kind": "image", "image": "nginx", "publishAll": true},
                         "devices": [
                           {"kind": "disk", "location": "a.raw", "format": "raw"},
                           {"kind": "net", "link": {"kind": "user", "options": {"restricted": true}}},
                           {"kind": "watchdog", "action": "reset"}]}
                        """);
        assertThat(spec.guest())
                .isEqualTo(
                        new Guest.Image(
                                "nginx",
                                Guest.Pull.MISSING,
                                null,
                                false,
                                List.of(),
                                new ImageOverrides(Map.of(), null, null, null),
                                new ContainerSetup(false, List.of(), null, List.of(), List.of()),
                                null,
                                true,
                                PLAIN));
        assertThat(spec.devices())
                .containsExactly(
                        DiskConfig.parse("a.raw,format=raw"),
                        NetConfig.parse("user,restrict", () -> Path.of("/w")),
                        new WatchdogConfig(WatchdogConfig.Action.RESET));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                " | invalid JSON",
                "{\"cpus\": | invalid JSON",
                "[] | must be a JSON object",
                "{\"version\": 2, \"new\": 1} | it has version 2, and this Queztl reads version 1",
                "{\"cpus\": 2} | 'version' must be 1",
                "{\"version\": \"1\"} | 'version' must be 1",
            })
    void otherTexts_areRefused(String text, String reason) {
        isRefused(() -> read(text == null ? "" : text), reason);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "\"cpu\": 1 | unknown field 'cpu'",
                "\"cpus\": \"2\" | 'cpus' must be a whole number",
                "\"cpus\": 4294967297 | 'cpus' must be a whole number",
                "\"memoryBytes\": 1.5 | 'memoryBytes' must be a whole",
                "\"tty\": 1 | 'tty' must be true or false",
                "\"guest\": \"alpine\" | 'guest' must be an object",
                "\"guest\": {\"kind\": \"vmlinuz\"} | 'guest.kind' must be one of 'st",
                "\"guest\": {\"kind\": \"image\"} | 'guest.image' must be a string",
                "\"guest\": {\"kind\": \"stock\", \"exec\": [1]} | 'guest.exec' must be a string",
                "\"guest\": {\"kind\": \"image\", \"image\": \"a\", \"command\": [1]} | 'guest.command' must be an array of strings",
                "\"guest\": {\"kind\": \"debian\", \"firstBoot\": {\"hostName\": \"a b\"}} | not 'a b'",
                "\"devices\": [null] | 'devices[0]' must be an object",
                "\"devices\": {} | 'devices' must be an array",
                "\"devices\": [{\"kind\": \"disk\", \"location\": \"a\"}] | 'devices[0].format' must be one of 'raw', 'qcow2', 'nbd'",
                "\"devices\": [{\"kind\": \"vsock\", \"cid\": 1, \"socket\": \"a\"}] | not 1; choose another cid",
                "\"devices\": [{\"kind\": \"net\", \"link\": {\"kind\": \"user\", \"options\": {\"subnet\": \"x\"}}}] | 'x'",
                "\"devices\": [{\"kind\": \"net\", \"mac\": \"x\"}] | 'devices[0].link' must be an object",
                "\"devices\": [{\"kind\": \"net\", \"mac\": \"x\", \"link\": {\"kind\": \"tap\"}}] | 'devices[0].mac' cannot be 'x'",
                "\"inspection\": {\"gdb\": 65536} | not 65536",
                "\"mounts\": {\"a\": 1} | 'mounts.a' must be a string",
                "\"inspection\": {\"kind\": \"x\"} | unknown field 'inspection.kind'",
                "\"kind\": \"vm\" | unknown field 'kind'",
                "\"mounts\": {\"src\": \"/src\"} | 'mounts' names 'src', but no shared folder has that tag",
                "\"guest\": {\"kind\": \"image\", \"image\": \"a\", \"init\": true, \"command\": [\"ls\"]} | leave 'command'",
            })
    void whatIsWrong_isSaidInOneSentence(String members, String reason) {
        isRefused(() -> readMembers(members), reason);
    }

    @ParameterizedTest
    @CsvSource({
        "stock, src, src, must be a path below the guest's root",
        "stock, src, /.., must be a path below the guest's root",
        "disk, src, /src, need a guest with Queztl's init",
        "stock, b, /src, two shared folders have the tag 'b'",
    })
    void mountsThatCannotBe_areRefused(String guest, String tag, String path, String reason) {
        isRefused(
                () ->
                        readMembers(
                                """
                                "guest": {"kind": "%s"}, "mounts": {"src": "%s"}, "devices": [
                                  {"kind": "share", "folder": ".", "tag": "%s"},
                                  {"kind": "share", "folder": ".", "tag": "b"}]\
                                """
                                        .formatted(guest, path, tag)),
                reason);
    }

    private static void isRefused(ThrowingCallable reading, String reason) {
        assertThatExceptionOfType(CommandException.class)
                .isThrownBy(reading)
                .matches(e -> e.code() == ErrorCode.INVALID_ARGUMENT)
                .withMessageContaining(reason)
                .withMessageMatching("[^\n]*[^.]\\.");
    }

    @Test
    void fileThatCannotBeRead_isRefused() throws Exception {
        Path file = folder.resolve("spec.json");
        assertThatExceptionOfType(CommandException.class)
                .isThrownBy(() -> VmSpecJson.read(file, HOME))
                .withMessageContaining("no such file");
        Files.write(file, new byte[] {'"', (byte) 0xff, '"'});
        assertThatExceptionOfType(CommandException.class)
                .isThrownBy(() -> VmSpecJson.read(file, HOME))
                .withMessageStartingWith(
                        "%s is not a valid VM description: it is not valid UTF-8 at byte", file);
        Files.writeString(
                file, VmSpecJson.write(spec(new Guest.Stock(null, PLAIN), List.of()), HOME));
        assertThat(VmSpecJson.read(file, HOME).name()).isEqualTo("web");
    }
}
