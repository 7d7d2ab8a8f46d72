package io.queztl.e2e.appliance;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.PreviousRelease;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.node.appliance.UpdateFile;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import io.queztl.testkit.TestCeph;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The images of {@code ./dev appliance} in emulated machines. The system property {@code
 * queztl.test.appliance} names a folder that keeps the images for the next run.
 */
@LongTest
class ApplianceImageTest {
    private static final int POWER_CUTS = 10;

    /** Writes a file of random bytes, unless it exists. */
    private static final String KEEPER =
            "[ -f /d/f ] || head -c 4000000 /dev/urandom >/d/f; sync; touch /tmp/ready; sleep 100000";

    @TempDir static Path built = Path.of("");
    @TempDir Path folder = Path.of("");

    private final List<Machine> machines = new ArrayList<>();

    private OwnFolders host() {
        return new OwnFolders(folder);
    }

    private static Path builds() {
        return Path.of(System.getProperty("queztl.test.appliance", built.toString()));
    }

    private static void build(Path checkout, Path output, String... options) throws Exception {
        ProcessBuilder build =
                new ProcessBuilder(checkout + "/dev", "appliance", "--output=" + output);
        build.command().addAll(List.of(options));
        build.environment().put("XDG_DATA_HOME", builds().toString());
        Tool.run(build);
    }

    /** Returns a file of a build. Version 3 has a daemon that does not start, and a short trial. */
    private static Path image(int version, String file) throws Exception {
        Path output = builds().resolve("" + version);
        if (!Files.exists(output.resolve("queztl.update"))) {
            List<String> options = new ArrayList<>(List.of("--version=" + version));
            if (version == 3) {
                options.add("--add=" + Launcher.ROOT + "/testing/e2e/fixtures/broken-appliance");
            }
            build(Launcher.ROOT, output, options.toArray(String[]::new));
        }
        return output.resolve(file);
    }

    /** Returns a file that a checkout builds with its default version, and with the same key. */
    private static Path image(Callable<Path> checkout, String name, String file) throws Exception {
        Path output = builds().resolve(name);
        if (!Files.exists(output.resolve("queztl.update"))) {
            Path root = checkout.call();
            Path cache = Path.of("target/appliance/cache");
            if (!root.equals(Launcher.ROOT) && !Files.exists(root.resolve(cache))) {
                // Debian is installed only once.
                Files.createDirectories(root.resolve("target/appliance"));
                Files.createSymbolicLink(
                        root.resolve(cache), Files.createDirectories(Launcher.ROOT.resolve(cache)));
            }
            build(root, output);
        }
        return output.resolve(file);
    }

    private static String update(int version) throws Exception {
        return image(version, "queztl.update").toString();
    }

    private Machine machine() throws Exception {
        if (machines.isEmpty()) {
            host().done("network", "create", "lab", "--subnet", "10.77.0.0/24");
        }
        machines.add(new Machine(host(), 11 + machines.size()));
        return machines.getLast();
    }

    private Machine seeded() throws Exception {
        Machine machine = machine().with(image(1, "queztl.img"));
        machine.start(machine.disk, machine.seed(""));
        machine.awaitReady();
        machine.addRemote(Machine.TOKEN);
        return machine;
    }

    @AfterEach
    void switchOff() throws Exception {
        for (Machine machine : machines) {
            machine.cutPower();
        }
        host().stopAll();
    }

    @Test
    void inQemuWithoutASeed_theCodeLogsIn_andABridgedGuestRunsUnderKvm() throws Exception {
        Machine machine = machine().with(image(1, "queztl.img"));
        machine.startInQemu();
        machine.awaitReady();
        machine.await("Address: +https://10.0.2.15:7440/");
        machine.addRemote(machine.await("Login code: +(\\S{19})"));
        machine.done("run", "-d", "--name=a", "-m", "128M", "--net", "tap,bridge=br0");
        assertThat(machine.done("ps", "--json"))
                .containsPattern("\"accelerator\": ?\"kvm\"")
                .containsPattern("\"confinement\": ?\"on");
        assertThat(machine.done("exec", "a", "sh", "-c", "udhcpc -q -n -t 20 -i eth0 2>&1"))
                .contains("lease of 10.0.2.16");
        assertThat(
                        Tool.result(
                                        new ProcessBuilder(
                                                "ssh-keyscan",
                                                "-T",
                                                "30",
                                                "-t",
                                                "ed25519",
                                                "-p",
                                                "" + machine.sshPort,
                                                "127.0.0.1"))
                                .out())
                .isEmpty();
        machine.done("appliance", "poweroff");
        machine.awaitOff();
    }

    @Test
    void applianceOfThePreviousRelease_bootsAndKeepsTodaysUpdate_fromItsOwnCommandLine()
            throws Exception {
        Path previous = image(PreviousRelease::checkout, "previous", "queztl.img");
        UpdateFile update = UpdateFile.of(image(() -> Launcher.ROOT, "today", "queztl.update"));
        Machine machine = machine().with(previous);
        machine.start(machine.disk, machine.seed(""));
        machine.awaitReady();
        UpdateFile installed = UpdateFile.of(previous.resolveSibling("queztl.update"));
        machine.await(Pattern.quote("Queztl " + installed.name() + " on m11"));
        machine.addRemote(Machine.TOKEN);

        OwnFolders released = new OwnFolders(folder, PreviousRelease.launcher().command(List.of()));
        assertThat(released.done(machine.remote("appliance", "update", update.path().toString())))
                .isEqualTo("m11 runs version " + update.name() + "\n");

        assertThat(update.name()).matches("\\d+\\.\\d+\\.\\d+.*-\\d{8}\\.\\d{6}");
        machine.await(Pattern.quote("Queztl " + update.name() + " on m11"));
        assertThat(machine.done("appliance", "status"))
                .containsPattern("m11 +\\Q%s\\E +- +ready".formatted(update.name()));
        assertThat(machine.ssh("cat /etc/os-release"))
                .contains("PRETTY_NAME=\"Queztl " + update.name());
        assertThat(machine.ssh("ls /boot/EFI/Linux").lines())
                .as("entries without a counter of tries")
                .containsExactlyInAnyOrder(
                        "queztl_" + installed.version() + ".efi",
                        "queztl_" + update.version() + ".efi");
        assertThat(machine.ssh("bootctl list --no-pager | grep -m 1 title:"))
                .contains(update.name(), "(default)");
        refused(machine, "not newer", installed.path().toString());

        // Queztl discards what the second serial port prints, so its driver is asked.
        assertThat(machine.ssh("stty -F /dev/ttyS1 speed; grep ^1: /proc/tty/driver/serial"))
                .containsPattern("(?s)115200.*16550A.* tx:\\d{3,} ");
        assertThat(machine.ssh("systemctl show -P NRestarts queztl-console; systemctl -q --failed"))
                .isEqualTo("0\n");
        int shown = machine.screens();
        machine.type("");
        machine.await("(?s)(?>.*?State:){%d}".formatted(shown + 1));
    }

    @Test
    void installer_erasesOnlyTheDiskThatIsNamed() throws Exception {
        Machine machine = machine();
        Path stick = Files.copy(image(1, "queztl-installer.img"), folder.resolve("stick"));
        Path other = machine().disk;
        Tool.run("mke2fs", "-q", "-L", "precious", other.toString());
        Tool.run("cp", "--sparse=always", other.toString(), other + ".before");
        // The stick's first partition is for the seed.
        Tool.run(
                "mcopy",
                "-i",
                stick + "@@1M",
                machine.seedFile("install = /dev/vdc").toString(),
                "::");
        machine.start(stick, other, machine.disk);
        assertThat(machine.await("Queztl is installed|(?s)has failed.*try again"))
                .contains("is installed");
        machine.awaitOff();

        // With the stick left in, it asks first.
        machine.start(stick, other, machine.disk);
        machine.await("(?s)has Queztl already.*precious.*Type the name");
        machine.type("vdb");
        machine.await("/dev/vdb will be lost");
        machine.type("no");
        machine.await("(?s)will be lost.*Type the name");
        machine.type("vdc");
        machine.await("/dev/vdc will be lost");
        machine.type("erase");
        machine.awaitOff();

        // The installer's seed stays in force.
        machine.start(machine.disk, other, machine.seed("\naddress = 10.77.0.300/24"));
        machine.await("queztl.conf.txt, line 2: invalid 'address'");
        machine.awaitReady();
        machine.addRemote(Machine.TOKEN);
        assertThat(machine.done("appliance", "status")).containsPattern("m11 +1 +- +ready");
        machine.pressPowerButton();
        assertThat(Tool.run("qemu-img", "compare", other.toString(), other + ".before"))
                .contains("identical");
    }

    @Test
    void seedsOnIsoAndExfat_chooseTheCard_andLeadAnImageToItsDiskInCeph() throws Exception {
        Machine machine = machine().with(image(1, "queztl.img")).withUselessCard();
        String card = "interface = 06:00:5E:00:00:11\n";
        Path iso = folder.resolve("iso");
        Tool.run(
                "genisoimage",
                "-quiet",
                "-J",
                "-V",
                "QUEZTL_SEED",
                "-o",
                iso.toString(),
                machine.seedFile(card).toString());
        Path exfat = folder.resolve("exfat");
        Tool.run(
                "sh",
                "-c",
                "truncate -s 16M \"$0\" && mkfs.exfat -L Queztl-Seed \"$0\"",
                exfat.toString());
        machine.start(machine.disk, iso, exfat);
        machine.await("/dev/vdc has no file queztl.conf");
        machine.awaitReady();
        machine.addRemote(Machine.TOKEN);
        assertThat(machine.ssh("LD_PRELOAD=libucp.so.0 LD_BIND_NOW=1 /bin/true")).isEmpty();

        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        try (TestCeph ceph = TestCeph.start(folder.resolve("ceph"))) {
            List<String> ports =
                    Pattern.compile("127\\.0\\.0\\.1:(\\d+)")
                            .matcher(
                                    ceph.run("ceph", "mon", "dump")
                                            + ceph.run("ceph", "osd", "dump")
                                            + " 127.0.0.1:"
                                            + registry.getAddress().getPort())
                            .results()
                            .map(each -> each.group(1))
                            .distinct()
                            .toList();
            String user = "client." + TestCeph.USER;
            Path seed =
                    machine.seedFile(
                            card
                                    + "ceph-monitors = 127.0.0.1:%s\nceph-user = %s\nceph-key = %s"
                                            .formatted(
                                                    ports.getFirst(),
                                                    user,
                                                    ceph.run("ceph", "auth", "get-key", user)));
            // Only a kernel writes to exFAT.
            machine.ssh(
                    "mount /dev/vdc /mnt && echo %s | base64 -d >/mnt/queztl.conf && umount /mnt"
                            .formatted(
                                    Base64.getEncoder().encodeToString(Files.readAllBytes(seed))));
            machine.pressPowerButton();
            machine.start(machine.disk, exfat);
            machine.awaitReady();
            machine.forward(ports);
            ceph.run("rbd", "create", "--size=1M", "vms/disk");
            machine.done(
                    "run",
                    "-d",
                    "--name=a",
                    "-m",
                    "128M",
                    "-p",
                    "0.0.0.0:80:80",
                    "--disk=rbd:vms/disk",
                    "127.0.0.1:%s/web:1".formatted(ports.getLast()),
                    "sh",
                    "-c",
                    "echo stored | dd of=/dev/vdb conv=fsync");
            assertThat(machine.done("wait", "a")).isEqualTo("0\n");
            assertThat(ceph.run("rbd", "export", "vms/disk", "-").trim()).isEqualTo("stored");
        } finally {
            registry.stop(0);
        }
    }

    @Test
    void twoSeeds_formACluster_whoseVmMigrates_andOutlivesAnUpdate() throws Exception {
        String update = update(2);
        String cluster =
                "cluster-peers = 10.77.0.11, 10.77.0.12\ncluster-secret = the-secret-of-this-tests-cluster";
        Machine first = machine().with(image(1, "queztl.img"));
        Machine second = machine().with(image(1, "queztl.img"));
        first.start(first.disk, first.seed(cluster));
        second.start(
                second.disk,
                second.seed(cluster + "\naddress = 10.77.0.12/24\ngateway = 10.77.0.1"));
        List<String> ids = new ArrayList<>();
        for (Machine each : machines) {
            each.awaitReady();
            checkSystem(each);
            ids.add(each.fingerprint());
            ids.addAll(
                    each.ssh(
                                    "cat /etc/machine-id /sys/class/net/br0/address /var/lib/queztl/data/queztl/daemon/token; findmnt -no UUID /var; ssh-keygen -yf /var/lib/queztl-appliance/ssh-host-key | cut -d' ' -f2")
                            .lines()
                            .toList());
        }
        assertThat(ids).hasSize(12).doesNotHaveDuplicates();

        first.addRemote(Machine.TOKEN);
        first.done("cluster", "label", "m12", "rack=2");
        first.done("run", "-d", "--name=a", "--node=m11", "-m", "128M", "--net", "tap,bridge=br0");
        String[] bootId = {"exec", "a", "cat", "/proc/sys/kernel/random/boot_id"};
        String boot = first.done(bootId);
        assertThat(first.done("ps", "--json")).containsPattern("\"accelerator\": ?\"software\"");
        assertThat(first.done("migrate", "a", "m12")).contains("m12");

        assertThat(first.done("appliance", "update", update))
                .isEqualTo("m12 runs version 2\nm11 runs version 2\n");
        assertThat(first.done(bootId)).isEqualTo(boot);
        assertThat(first.done("cluster", "status")).contains("rack=2").doesNotContain("drained");
    }

    private static void checkSystem(Machine machine) throws Exception {
        System.out.print(machine.ssh("free -m"));
        assertThat(machine.ssh("ss -Hlnt").lines())
                .isNotEmpty()
                .allMatch(line -> line.matches(".*:(22|7440|74[5-9][0-9]) .*"));
        assertThat(machine.ssh("ss -Hlnu").lines())
                .allMatch(line -> line.matches(".*:(68|546) .*"));
        assertThat(
                        machine.ssh(
                                "systemctl -q --failed; find / -xdev -type f -perm /6000; cut -d: -f2 /etc/shadow | grep '^[^*!]'; ps -C java -o user= | sort -u"))
                .isEqualTo("queztl\n");
        assertThat(Integer.parseInt(machine.ssh("df -BM --output=size /var | tr -dc 0-9")))
                .isGreaterThan(7000);
        for (String path : List.of("/v1/vms", "/metrics", "/v1/rpc")) {
            assertThat(
                            Tool.run(
                                    "curl",
                                    "-sik",
                                    "--noproxy",
                                    "*",
                                    "-m",
                                    "300",
                                    "https://" + machine.address() + path))
                    .startsWith("HTTP/1.1 401");
        }
    }

    private static String keep(Machine machine) throws Exception {
        machine.done("volume", "create", "--disk", "--size", "64M", "data");
        machine.done("run", "-d", "--name=keeper", "-m", "128M", "-v", "data:/d", "--exec", KEEPER);
        return kept(machine);
    }

    private static String kept(Machine machine) throws Exception {
        return machine.done(
                "exec",
                "keeper",
                "timeout",
                "300",
                "sh",
                "-c",
                "until [ -e /tmp/ready ]; do sleep 1; done; md5sum /d/f");
    }

    private void refused(Machine machine, String message, String update) throws Exception {
        Queztl.Result result =
                host().run(machine.remote("appliance", "update", "--restart-vms", update));
        assertThat(result.err()).contains(message);
        assertThat(result.status()).isEqualTo(12);
    }

    @Test
    void foreignUpdate_isRefused_aBrokenOneRolledBack_andThePowerButtonStopsGuests()
            throws Exception {
        String broken = update(3);
        Machine machine = seeded();
        String sum = keep(machine);
        Tool.run(
                "sh",
                "-ec",
                """
                cd "$1"
                openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key
                { head -n 2 "$0"; head -n 2 "$0" | openssl dgst -sha256 -sign key | base64 -w 0; echo; tail -n +4 "$0"; } >foreign
                head -c 3000000 "$0" >short
                """,
                broken,
                folder.toString());
        refused(machine, "signature is wrong", folder + "/foreign");
        refused(machine, "damaged or incomplete", folder + "/short");
        refused(machine, "version 3 did not become ready, so 1 runs again", broken);
        assertThat(machine.done("appliance", "status")).contains("3 has failed");
        assertThat(machine.done("appliance", "log")).contains("queztl-trial.service: Failed");
        assertThat(kept(machine)).isEqualTo(sum);

        assertThat(machine.dataFeatures()).contains("needs_recovery");
        machine.pressPowerButton();
        assertThat(machine.dataFeatures()).doesNotContain("needs_recovery");
        machine.start(machine.disk);
        machine.awaitReady();
        assertThat(machine.done("ps", "-a", "--json")).contains("host shut down");

        assertThat(machine.done("appliance", "df", "-v")).contains("keeper");
        assertThat(machine.done("appliance", "doctor")).containsPattern("ok +confinement");
    }

    @Test
    @Soak
    void powerCutsDuringAnUpdate_loseNothing() throws Exception {
        Random random = new Random(Seeds.seed("ApplianceImageTest"));
        String update = update(2);
        Machine machine = seeded();
        String sum = keep(machine);
        machine.done("stop", "--force", "keeper");
        String look =
                "cd /var/lib/queztl/data/queztl && sync && find volumes tokens daemon -type f | sort | xargs md5sum";
        String files = machine.ssh(look);
        Path said = folder.resolve("update.log");
        machine.cutPower();
        machine.startWithVolatileCache();
        Duration boot = machine.awaitReady();
        // The first cuts come last in an update, and so show how long the earlier steps take.
        List<String> steps = List.of("receiving", "writing", "rebooting");
        long[] lengths = {0, 0, boot.toMillis()};
        int later = 4;
        for (int cut = 0; cut < POWER_CUTS; cut++) {
            int step = cut < 3 ? 2 : cut < 8 ? 1 : 0;
            Process client =
                    host().builder(machine.remote("appliance", "update", update))
                            .redirectErrorStream(true)
                            .redirectOutput(said.toFile())
                            .start();
            Texts.await(client, said, steps.getFirst());
            for (int earlier = 0; earlier < step; earlier++) {
                long start = System.nanoTime();
                Texts.await(client, said, steps.get(earlier + 1));
                lengths[earlier] = Duration.ofNanos(System.nanoTime() - start).toMillis();
            }
            long millis = random.nextLong(lengths[step] + 1);
            Thread.sleep(millis);
            machine.cutPower();
            client.destroyForcibly();
            machine.startWithVolatileCache();
            machine.awaitReady();
            assertThat(machine.ssh("systemctl is-system-running --wait")).isEqualTo("running\n");
            assertThat(machine.ssh(look)).isEqualTo(files);
            String status = machine.done("appliance", "status").lines().toList().getLast();
            System.out.printf(
                    "cut after %d of %d ms of %s: %s%n",
                    millis, lengths[step], steps.get(step), status);
            if (status.matches("m11 +%s .*".formatted(UpdateFile.of(Path.of(update)).version()))) {
                update = update(later++);
            }
        }
        // Random cuts seldom hit a rename, which leaves an empty entry and a file from fsck.
        String version = UpdateFile.of(Path.of(update)).version();
        machine.ssh(
                "cd /boot && : >EFI/Linux/queztl_%s+1-0.efi && fallocate -l $(($(df -B1 --output=avail . | tail -n 1) - 1000000)) FSCK0099.REC"
                        .formatted(version));
        assertThat(machine.done("appliance", "update", update)).contains("m11 runs version");
        machine.cutPower();
        machine.startWithVolatileCache();
        machine.awaitReady();
        assertThat(machine.done("appliance", "status"))
                .containsPattern("m11 +%s +- +ready".formatted(version));
        assertThat(machine.ssh("ls /boot")).doesNotContainIgnoringCase("FSCK");
        refused(machine, "not newer", update(1));
        machine.done("start", "keeper");
        assertThat(kept(machine)).isEqualTo(sum);
    }
}
