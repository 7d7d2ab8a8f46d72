package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.e2e.support.DebianVm;
import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A cloud image in qcow2, made like Debian's own by {@code testing/e2e/suites/cloud-image.sh}:
 * booted by its own kernel and by its own loader, set up by cloud-init, reached by ssh. The image
 * stays as it is.
 */
@Timeout(2400)
@LongTest
class CloudImageTest {
    private static final int MINUTES = 15;

    @TempDir Path folder = Path.of("");

    private static String image() throws Exception {
        assumeThat(System.getProperty("user.name")).as("mmdebstrap as root").isEqualTo("root");
        return SuiteGuest.build("cloud-image").value("image");
    }

    private DebianVm start(String name, String... more) throws Exception {
        List<String> line = new ArrayList<>(List.of("-m", "1G"));
        line.addAll(List.of("--disk", image() + ",format=qcow2,snapshot"));
        line.addAll(List.of("--user", "me", "--ssh-key", folder.resolve("key.pub").toString()));
        line.addAll(List.of(more));
        return new DebianVm(name, folder, line.toArray(String[]::new));
    }

    @Test
    void ownKernel_isSetUpByCloudInit() throws Exception {
        try (DebianVm vm =
                start(
                        "own",
                        "--boot",
                        "disk",
                        "--hostname",
                        "box",
                        "--run",
                        "echo ran as $(id -un) >/run/first-boot")) {
            Queztl.Result state =
                    vm.ssh(
                            "me",
                            "cloud-init status --wait; id -un; hostname; sudo -n id -un;"
                                    + " cat /run/first-boot; findmnt -n -o SOURCE /;"
                                    + " grep -c console=ttyS0 /proc/cmdline",
                            MINUTES);
            assertThat(state.out().lines())
                    .as(state.err() + vm.printed())
                    .containsSubsequence(
                            "status: done", "me", "box", "root", "ran as root", "/dev/vda1", "1");
            vm.pressPowerButton();
            assertThat(vm.end(MINUTES)).as(vm.printed()).isZero();
        }
        assertThat(Queztl.run("image", "check", "--format", "qcow2", image()).status()).isZero();
    }

    /** cloud-init ties netplan to the address that the card had at the first boot. */
    @Test
    void keptDisk_hasItsNetworkAtEachBoot() throws Exception {
        Path disk = Files.copy(Path.of(image()), folder.resolve("kept.qcow2"));
        for (String boot : List.of("first", "second")) {
            try (DebianVm vm =
                    new DebianVm(
                            boot,
                            folder,
                            "--boot",
                            "disk",
                            "-m",
                            "1G",
                            "--disk",
                            disk + ",format=qcow2",
                            "--user",
                            "me",
                            "--ssh-key",
                            folder.resolve("key.pub").toString(),
                            "--hostname",
                            "box")) {
                Queztl.Result state =
                        vm.ssh("me", "getent -s files hosts box; sudo -n id -un", MINUTES);
                assertThat(state.out())
                        .as(boot + state.err() + vm.printed())
                        .startsWith("127.0.1.1 ")
                        .endsWith("root\n");
                vm.pressPowerButton();
                assertThat(vm.end(MINUTES)).as(vm.printed()).isZero();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"seabios", "ovmf"})
    void ownLoader_bootsByFirmware(String firmware) throws Exception {
        GrubDisk.require();
        boolean efi = firmware.equals("ovmf");
        try (DebianVm vm = start(firmware, "--firmware", firmware)) {
            vm.await("GRUB on " + (efi ? "efi" : "pc"), MINUTES);
            Queztl.Result state =
                    vm.ssh("me", "test -d /sys/firmware/efi; echo $?; sudo -n id -un", MINUTES);
            assertThat(state.out())
                    .as(state.err() + vm.printed())
                    .isEqualTo((efi ? 0 : 1) + "\nroot\n");
            vm.pressPowerButton();
            assertThat(vm.end(MINUTES)).as(vm.printed()).isZero();
        }
    }
}
