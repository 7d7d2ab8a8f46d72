package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.GrubDisk;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.KvmBed;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code queztl run} without options takes KVM where it works, and shows the host's CPU. */
@Timeout(3600)
@Tag("nested-kvm")
class KvmByDefaultTest {
    /** A laptop's address width, and two flaws that a guest has to mitigate. */
    private static final String INTEL = "vendor=intel,phys-bits=39,-mds_no,-ssb_no";

    /** The KVM of Linux 6.1 does not offer automatic IBRS to its guests. */
    private static final String AMD = "-amd_ssb_no,-srso_no,-autoibrs";

    /** KVM protects its guests from iTLB multihit, so they rightly differ from the host in that. */
    private static final String COMPARE =
            """
            cpu='cd /sys/devices/system/cpu/vulnerabilities; grep . * | grep -v ^itlb_multihit:
                grep -E -m 3 "^(vendor_id|cpu family|model)[[:space:]]*:" /proc/cpuinfo
                grep -m 1 -o "[0-9]* bits physical" /proc/cpuinfo; nproc'
            part host; sh -c "$cpu"
            part guest; queztl run -c 2 --stats --exec "$cpu" 2>stats
            part stats; cat stats
            """;

    /** Both vCPUs contend for the kernel's spin locks. */
    private static final String CONTEND =
            "for n in 1 2 3 4; do (for i in $(seq 20); do /bin/true; done) & done; wait; echo done";

    @TempDir private Path job = Path.of("");
    @TempDir private Path folder = Path.of("");

    private static void assertAgreeUnderKvm(Map<String, String> parts) {
        assertThat(parts.get("stats"))
                .as("the run that printed %s", parts.get("guest"))
                .startsWith("exits\n");
        assertThat(parts.get("guest")).contains("spectre_v2:").isEqualTo(parts.get("host"));
    }

    @Test
    void intelHost_guestRunsUnderKvm_andSeesTheHostsFlaws() throws Exception {
        Map<String, String> parts = KvmHost.onQueztl(job, INTEL).run(COMPARE);
        assertAgreeUnderKvm(parts);
        assertThat(parts.get("guest")).contains("GenuineIntel", "39 bits", "mds:Mitigation");
    }

    @Test
    @LongTest
    void amdHost_guestAgrees_andSurvivesTheWrongHypercall() throws Exception {
        // Without the feature VMMCALL, Linux takes Intel's instruction.
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .run(
                                COMPARE
                                        + "part mirrored; queztl run -c 2 --append clearcpuid=271 --exec '%s'\n"
                                                .formatted(CONTEND));
        // This CPU denies neither flaw, but the host's Linux 6.1 does not know that its family can
        // have them.
        for (String flaw : List.of("spec_rstack_overflow", "tsa")) {
            assertThat(parts.get("guest")).containsPattern(flaw + ":(Vulnerable|Mitigation)");
            parts.replaceAll((_, text) -> text.replaceAll("(?m)^" + flaw + ":.*\n", ""));
        }
        assertAgreeUnderKvm(parts);
        assertThat(parts.get("guest")).contains("AuthenticAMD");
        assertThat(parts.get("mirrored")).isEqualTo("done\n");
    }

    @Test
    @LongTest
    void qemuHost_guestAgrees_andSurvivesTheWrongHypercall() throws Exception {
        Map<String, String> parts =
                KvmHost.onQemu(job, "phys-bits=39")
                        .run(
                                COMPARE
                                        + "part mirrored; queztl run -c 2 --append clearcpuid=271 --exec '%s'\n"
                                                .formatted(CONTEND));
        assertAgreeUnderKvm(parts);
        assertThat(parts.get("mirrored")).isEqualTo("done\n");
    }

    /** QEMU's CPU only has Intel's name: its hypercall is still AMD's. */
    @Test
    @LongTest
    void hostWithAnotherVendorsHypercall_failsTheSelfTest() throws Exception {
        assertThat(
                        KvmHost.onQemu(job, "vendor=GenuineIntel")
                                .run("part doctor; queztl doctor; true")
                                .get("doctor"))
                .contains("self-test has failed at a hypercall", "VMs run on the software CPU");
    }

    @Test
    @LongTest
    void intelGuest_movesToTheSoftwareCpu_andBack() throws Exception {
        Map<String, String> parts =
                KvmHost.onQueztl(job, INTEL)
                        .with(programOf32Bits(), "calls")
                        .run(
                                """
                                work() { queztl exec $1 sh -c '/calls; grep -m 1 vendor_id /proc/cpuinfo; dmesg | grep -E "MSR|Oops|BUG"'; }
                                queztl run -d -c 2 --agent --name first --exec 'sleep 9999'
                                queztl cp calls first:/calls
                                part first; work first; queztl ps --no-trunc
                                queztl snapshot first one; queztl stop --force first
                                part second; queztl restore -d --accel software --name second one; work second; queztl inspect second
                                queztl snapshot second two; queztl stop --force second
                                part third; queztl restore -d --accel auto --name third two; work third; queztl ps
                                queztl stop --force third
                                """);
        for (String name : List.of("first", "second", "third")) {
            assertThat(parts.get(name))
                    .contains("32 bits\n", "GenuineIntel")
                    .doesNotContain("MSR", "Oops", "BUG");
        }
        assertThat(parts.get("first")).contains("kvm (it has passed its self-test");
        assertThat(parts.get("second")).containsPattern("\"accelerator\" *: *\"software\"");
        assertThat(parts.get("third")).contains(" kvm ");
    }

    private Path programOf32Bits() throws Exception {
        Path source =
                Files.writeString(
                        folder.resolve("calls.c"),
                        "#include <stdio.h>\nint main(void) { return puts(\"32 bits\") < 0; }\n");
        Tool.run(
                "gcc",
                "-m32",
                "-static",
                "-o",
                folder.resolve("calls").toString(),
                source.toString());
        return folder.resolve("calls");
    }

    @Test
    @LongTest
    void namedModelOnAnAmdHost_movesToTheSoftwareCpu_andBack() throws Exception {
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .with(programOf32Bits(), "calls")
                        .run(
                                """
                                work() { queztl exec $1 sh -c '/calls; grep -m 1 vendor_id /proc/cpuinfo; dmesg | grep -E "MSR|Oops|BUG"'; }
                                queztl run -d -c 2 --cpu x86-64-v3 --agent --name first --exec 'sleep 9999'
                                queztl cp calls first:/calls
                                part first; work first; queztl ps
                                queztl snapshot first one; queztl stop --force first
                                part second; queztl restore -d --accel software --name second one; work second
                                queztl snapshot second two; queztl stop --force second
                                part third; queztl restore -d --accel auto --name third two; work third; queztl ps
                                queztl stop --force third
                                """);
        for (String name : List.of("first", "second", "third")) {
            assertThat(parts.get(name))
                    .contains("32 bits\n", "GenuineIntel")
                    .doesNotContain("MSR", "Oops", "BUG");
        }
        assertThat(parts.get("first")).contains(" kvm ");
        assertThat(parts.get("third")).contains(" kvm ");
    }

    @Test
    @LongTest
    void firmware_findsItsDisk_with39AddressBits() throws Exception {
        GrubDisk.require();
        Map<String, String> parts =
                KvmHost.onQueztl(job, INTEL)
                        .with(GrubDisk.disc(folder), "disc.iso")
                        .with(Path.of("/usr/share/seabios/bios-256k.bin"), "bios.bin")
                        .with(Path.of("/usr/share/ovmf/OVMF.fd"), "ovmf.fd")
                        .run(
                                """
                                for firmware in bios.bin ovmf.fd; do
                                    part $firmware; queztl run --stats --firmware ./$firmware --cdrom disc.iso; echo
                                done
                                """);
        assertThat(parts.get("bios.bin")).contains(GrubDisk.MARKER + "bios", "softwareCpu");
        assertThat(parts.get("ovmf.fd")).contains(GrubDisk.MARKER + "uefi", "softwareCpu");
    }

    /**
     * The guest takes new parts as a rule of udev would, and puts its files into the highest RAM.
     */
    @Test
    @LongTest
    void wholeSystem_isResized_andRebootsWithThatSize() throws Exception {
        GrubDisk.require();
        String init =
                """
                #!/busybox sh
                /busybox mkdir /bin /tmp
                /busybox --install -s /bin
                mount -t sysfs sys /sys
                mount -t tmpfs tmp /tmp
                for module in /modules/*; do insmod $module; done
                cd /sys/devices/system
                echo "booted with $(cat cpu/online), $(ls -d memory/memory* | wc -l) blocks"
                until [ -e cpu/cpu2 ]; do sleep 1; done
                for block in 9 8 7 6 5 4 3 2; do echo online_movable >memory/memory$block/state; done
                dd if=/dev/urandom bs=1M count=2 | tee /tmp/file | md5sum >/sum
                md5sum </tmp/file | cmp - /sum && echo "written"
                for cpu in 1 2; do echo 1 >cpu/cpu$cpu/online; done
                echo "grown to $(cat cpu/online)"
                while [ -e cpu/cpu2 ]; do sleep 1; done
                sleep 5
                reboot -f
                """;
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .with(GrubDisk.create(folder, init), "grub.raw")
                        .with(Path.of("/usr/share/seabios/bios-256k.bin"), "bios.bin")
                        .run(
                                """
                                boots() { until [ "$(queztl logs vm | grep -c booted)" = $1 ]; do sleep 5; done; }
                                part resized
                                queztl run -d --accel kvm --name vm -m 256M --firmware ./bios.bin --disk grub.raw,format=raw
                                boots 1
                                queztl update vm --cpus 3 --memory 1280M && queztl update vm --cpus 2 && boots 2
                                part guest; queztl logs vm; queztl stop --force vm
                                """);
        assertThat(parts.get("resized")).containsSubsequence("cpus  3 of 4", "cpus  2 of 4");
        assertThat(parts.get("guest"))
                .containsSubsequence(
                        "booted with 0, 2 blocks",
                        "written",
                        "grown to 0-2",
                        "booted with 0-1, 10 blocks");
    }

    @Test
    @LongTest
    void ovmf_bootsLinuxOnIntelsVmx() throws Exception {
        GrubDisk.require();
        Map<String, String> parts =
                KvmHost.onBochs(job, KvmBed.SKYLAKE)
                        .with(GrubDisk.create(folder), "grub.raw")
                        .with(Path.of("/usr/share/ovmf/OVMF.fd"), "ovmf.fd")
                        .run(
                                "part uefi; queztl run --stats --firmware ./ovmf.fd --disk grub.raw,format=raw");
        // Only KVM's statistics have a section on the software CPU.
        assertThat(parts.get("uefi")).contains(GrubDisk.MARKER + "uefi", "softwareCpu");
    }

    @Test
    @LongTest
    void plantedFaults_leadToTheSoftwareCpu() throws Exception {
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .with(GuestProgram.compile("fail-ioctl", folder), "fail-ioctl")
                        .run(
                                """
                                KVM_RUN=0xae80 KVM_SIGNAL_MSI=0x4020aea5 KVM_SET_XSAVE=0x5000aea5
                                part msi; XDG_CACHE_HOME=/tmp/msi ./fail-ioctl $KVM_SIGNAL_MSI 0 queztl doctor
                                part xsave; XDG_CACHE_HOME=/tmp/xsave ./fail-ioctl $KVM_SET_XSAVE 0 queztl doctor
                                part good; queztl doctor
                                part demanded; ./fail-ioctl $KVM_RUN 14 queztl run --accel kvm --exec 'echo up'
                                part boot; ./fail-ioctl $KVM_RUN 14 queztl run --exec 'echo up'; echo status $?
                                part later; queztl doctor; true
                                """);
        assertThat(parts.get("msi"))
                .contains("failed at a device's interrupt", "on the software CPU");
        assertThat(parts.get("xsave"))
                .contains("failed at saving and restoring", "on the software CPU");
        assertThat(parts.get("good")).contains("VMs run under KVM by default");
        assertThat(parts.get("demanded"))
                .contains("KVM cannot run the guest", "QUEZTL_ACCEL=software")
                .doesNotContain("up\n");
        assertThat(parts.get("boot"))
                .matches(
                        "queztl: the guest failed under KVM before its init .*software CPU.\nup\nstatus 0\n");
        assertThat(parts.get("later")).contains("an earlier guest failed", "on the software CPU");
    }

    @Test
    @LongTest
    void hostModel_hasParavirtualFeatures_andHugePages_alsoWhenRestored() throws Exception {
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .run(
                                """
                                queztl run -d --cpu host -c 2 --agent --name first --exec 'while :; do :; done'
                                part first; queztl exec first sh -c 'dmesg | grep -o "kvm-guest.*"; grep microcode /proc/cpuinfo'
                                queztl snapshot first one; queztl stop --force first
                                part software; queztl restore -d --accel software one
                                part second; queztl restore -d --name second one; queztl exec second sh -c '%s'
                                part pages; for try in $(seq 120); do grep 'ShmemHugePages: *[1-9]' /proc/meminfo && break; sleep 1; done
                                queztl stop --force second
                                """
                                        .formatted(CONTEND));
        assertThat(parts.get("first"))
                .contains("PV spinlocks enabled", "pv remote TLB flush", "PV IPIs", "0xb0021ff");
        assertThat(parts.get("software")).contains("CPUID");
        assertThat(parts.get("second")).endsWith("done\n");
        assertThat(parts.get("pages")).contains("ShmemHugePages");
    }

    @Test
    @LongTest
    void lostInterrupts_leadToTheSoftwareCpu() throws Exception {
        Map<String, String> parts =
                KvmHost.onQueztl(job, AMD)
                        .with(GuestProgram.compile("fail-ioctl", folder), "fail-ioctl")
                        .run(
                                """
                                KVM_SIGNAL_MSI=0x4020aea5
                                queztl doctor
                                part boot; ./fail-ioctl $KVM_SIGNAL_MSI 0 queztl run --exec 'echo up'
                                """);
        assertThat(parts.get("boot")).contains("(it hung for 120 s)").endsWith("up\n");
    }
}
