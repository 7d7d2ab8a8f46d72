package io.queztl.e2e.guests;

import static io.queztl.e2e.guests.DistroMirror.PUBLISHER;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.DebianVm;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.limits.Ports;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Guests of {@code --distro}, on the disks of {@code testing/e2e/suites/cloud-image.sh}. */
@Timeout(2400)
class DistroBootTest extends DistroFixture {
    private static final String IDENTITY =
            "cat /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub /sys/class/dmi/id/product_uuid | cut -c 1-80";

    /** cloud-init prints this in each boot, before the guest is cached. */
    private static final String BOOTED = "running 'init-local'";

    private final Map<String, Integer> ports = new HashMap<>();
    private String distro = "";

    private void publish(String name, String layout) throws Exception {
        assumeThat(System.getProperty("user.name")).as("mmdebstrap as root").isEqualTo("root");
        distro = name;
        mirror().publish(
                        name,
                        Path.of(SuiteGuest.build("cloud-image", layout).value("image")),
                        PUBLISHER);
    }

    private String[] run(String... options) {
        return Stream.concat(
                        Stream.of("run", "--distro", distro, "--net", "user,restrict"),
                        Stream.of(options))
                .toArray(String[]::new);
    }

    /** Starts a VM with a key and a port of its own, and waits for cloud-init. */
    private void start(String vm, String... options) throws Exception {
        String key = folder + "/" + vm + ".key";
        Tool.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key);
        ports.put(vm, Ports.reserve());
        List<String> all = new ArrayList<>(List.of(options));
        all.addAll(
                List.of(
                        "-d",
                        "--name",
                        vm,
                        "--ssh-key",
                        key + ".pub",
                        "-p",
                        ports.get(vm) + ":22"));
        own.done(run(all.toArray(String[]::new)));
        awaitCloudInit(vm);
    }

    private void awaitCloudInit(String vm) throws Exception {
        assertThat(sh(vm, "until cat /run/cloud-init/result.json; do sleep 1; done"))
                .contains("\"errors\": []");
    }

    private String sh(String vm, String line) throws Exception {
        return own.done("exec", vm, "sh", "-c", line);
    }

    /** Fails if the VM's host key has changed since the first call. */
    private String ssh(String vm, String user, String line) throws Exception {
        return Tool.run(
                "ssh",
                "-Fnone",
                "-oLogLevel=ERROR",
                "-oBatchMode=yes",
                "-oIdentityAgent=none",
                "-oStrictHostKeyChecking=accept-new",
                "-oUserKnownHostsFile=" + folder.resolve("hosts"),
                "-i" + folder.resolve(vm + ".key"),
                "-p" + ports.get(vm),
                user + "@127.0.0.1",
                line);
    }

    private List<Path> cachedDisks() throws IOException {
        try (Stream<Path> entries = Files.list(folder.resolve("cache/queztl/warm"))) {
            return entries.map(entry -> entry.resolve("machine/disk0.qcow2"))
                    .filter(Files::exists)
                    .toList();
        }
    }

    private void assertResizes(String vm) throws Exception {
        String total = "grep MemTotal /proc/meminfo | tr -dc 0-9";
        own.done("update", vm, "--cpus=3", "--memory=1300M");
        assertThat(sh(vm, "nproc")).isEqualTo("3\n");
        long kibibytes = Long.parseLong(sh(vm, total));
        assertThat(kibibytes >> 10).isBetween(1150L, 1300L);
        own.done("update", vm, "--cpus=1", "--memory=1200M");
        assertThat(sh(vm, "nproc; " + total)).isEqualTo("1\n" + (kibibytes - (100 << 10)));
    }

    private void shutDown(String vm) throws Exception {
        own.done("shutdown", vm);
        assertThat(own.done("wait", vm)).isEqualTo("0\n");
    }

    @ParameterizedTest
    @LongTest
    @CsvSource({
        "ubuntu:22.04, jammy, ubuntu, sudo",
        "ubuntu:24.04, noble, ubuntu, sudo",
        "alpine, alpine, alpine, doas"
    })
    void firstStart_boots_andLaterOnesAreWarmAndShareNothing(
            String name, String layout, String user, String sudo) throws Exception {
        publish(name, layout);
        start("first");
        assertThat(own.done("logs", "first")).contains(BOOTED);
        assertThat(
                        ssh(
                                "first",
                                user,
                                "touch private; hostname; df -BG --output=size / | tail -1; "
                                        + sudo
                                        + " id -u"))
                .matches(user + "\n *20G\n0\n");
        List<String> identity = sh("first", IDENTITY).lines().toList();
        await("the cached guest").until(() -> !cachedDisks().isEmpty());
        shutDown("first");

        start("warm", "--hostname", "box");
        assertThat(own.done("logs", "warm")).doesNotContain(BOOTED);
        assertThat(ssh("warm", user, "hostname; ls; cat .ssh/authorized_keys"))
                .isEqualTo("box\n" + Files.readString(folder.resolve("warm.key.pub")));
        List<String> other = sh("warm", IDENTITY).lines().toList();
        assertThat(other).hasSize(3).doesNotContainAnyElementsOf(identity);
        assertThat(own.done("inspect", "warm")).contains(other.getLast());
        assertResizes("warm");
        shutDown("warm");

        Path console = folder.resolve("console");
        Process foreground =
                own.builder(run("--on-reboot", "restart")) // as in the background
                        .redirectErrorStream(true)
                        .redirectOutput(console.toFile())
                        .start();
        await("the prompt").until(() -> Files.readString(console, ISO_8859_1).contains("$ "));
        foreground
                .getOutputStream()
                .write("echo I am $(id -un); %s /sbin/poweroff\n".formatted(sudo).getBytes(UTF_8));
        foreground.getOutputStream().flush();
        assertThat(foreground.waitFor()).isZero();
        assertThat(console).content(ISO_8859_1).contains("I am " + user).doesNotContain(BOOTED);
        assertThat(mirror().downloads).hasSize(1);
    }

    @Test
    void currentCloudInit_behavesTheSame_andPrintsNoOldHostKeys() throws Exception {
        firstStart_boots_andLaterOnesAreWarmAndShareNothing(
                "debian:13", "trixie", "debian", "sudo");
        assertThat(own.done("logs", "warm")).doesNotContain("SHA256:");
    }

    @Test
    @LongTest
    void warmVm_migratesForksAndBootsAgain_withoutTheCache() throws Exception {
        publish("debian:12", "debian");
        for (String vm : List.of("first", "warm")) {
            Path shared = Files.createDirectory(folder.resolve(vm));
            start(
                    vm,
                    "--user",
                    "me",
                    "--hostname",
                    vm,
                    "-v",
                    shared + ":/out",
                    "--run",
                    "hostname >>/out/ran");
            await("the cached guest").until(() -> !cachedDisks().isEmpty());
        }
        own.done("rm", "-f", "first");
        assertThat(own.done("logs", "warm")).doesNotContain(BOOTED);
        ssh("warm", "me", "echo kept >file");
        assertThat(own.done("prune", "-f", "distros")).isEmpty();
        own.done("distro", "rm", distro);
        own.done("prune", "-f", "warm");

        own.done("migrate", "warm");
        String fork = own.done("fork", "warm").strip();
        assertThat(sh(fork, "cat /home/me/file; hostname")).isEqualTo("kept\n" + fork + "\n");
        for (String vm : List.of(fork, "warm")) {
            own.done("stop", vm);
            own.done("start", vm);
            awaitCloudInit(vm);
            assertThat(sh(vm, "hostname; ls /dev/vd?")).isEqualTo(vm + "\n/dev/vda\n/dev/vdb\n");
        }
        assertThat(ssh("warm", "me", "cat file /out/ran")).isEqualTo("kept\nwarm\n");
        assertThat(mirror().downloads).hasSize(1);
    }

    @Test
    @LongTest
    void damagedCachedGuest_boots_andAWarmOneReboots() throws Exception {
        publish("alpine", "alpine");
        start("first", "--on-reboot", "restart");
        await("the cached guest").until(() -> !cachedDisks().isEmpty());
        own.done("rm", "-f", "first");
        start("warm", "--on-reboot", "restart");
        assertThat(own.done("logs", "warm")).doesNotContain(BOOTED);
        ssh("warm", "alpine", "true");
        own.done("exec", "-d", "warm", "reboot");
        await("the second boot").until(() -> own.done("logs", "warm").contains("OpenRC"));
        awaitCloudInit("warm");
        ssh("warm", "alpine", "true");
        own.done("rm", "-f", "warm");

        Path disk = cachedDisks().getFirst();
        Files.delete(disk);
        Files.writeString(disk, "damage");
        start("again", "--on-reboot", "restart");
        assertThat(own.done("logs", "again")).contains(BOOTED);
    }

    @Test
    @LongTest
    void userDataOnAPersistentDisk_leavesTheAgentAndTheLogin() throws Exception {
        publish("debian:12", "debian");
        Path data =
                Files.writeString(
                        folder.resolve("data"),
                        "#cloud-config\nusers: [{name: other, shell: /bin/bash}]\nbootcmd: [touch /run/mine]\n");
        own.done(
                run(
                        "-d",
                        "--name",
                        "vm",
                        "--persist",
                        "work",
                        "--console",
                        "virtio",
                        "--user-data",
                        data.toString()));
        awaitCloudInit("vm");
        sh("vm", "test -e /run/mine");
        await("the prompt").until(() -> own.done("logs", "vm").contains("other@debian:~$"));
        assertThat(DebianVm.disk(folder, "work")).exists();
        SystemdAgent.check(script -> own.run("exec", "vm", "sh", "-c", script));
        sh("vm", "systemctl is-active queztl-login@hvc0");
    }
}
