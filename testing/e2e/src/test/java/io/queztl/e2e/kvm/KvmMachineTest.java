package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.queztl.cli.Main;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.KvmBed;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * What users run with {@code --accel kvm}, under real KVM, which {@link KvmBed} has on any host.
 */
@LongTest
@Timeout(7200)
class KvmMachineTest {
    private static final String DISK = "3G";

    private static final String JOB =
            """
            queztl() { %s %s "$@" </dev/null; }
            export XDG_CACHE_HOME=/job/cache XDG_DATA_HOME=/job/cache/data TMPDIR=/tmp
            mkdir cache
            mount -t ext4 /dev/vdc cache
            mkdir -p cache/data
            chown -R 0:0 cache
            %s
            umount cache || mount -o remount,ro cache
            """;

    /** In the guest. A reboot would have ended the unit "work". */
    private static final String ASK =
            "sleep 2; echo services: $(systemctl is-active ssh work); cat /root/steps";

    private static final String BACK =
            """
            for name in idle busy; do
                echo restoring $name
                queztl restore -d --accel kvm --name $name $name
                queztl exec $name sh -c '%s' || queztl logs $name
                queztl stop --force $name
            done
            """
                    .formatted(ASK);

    @TempDir private Path folder = Path.of("");

    private static String script() throws IOException {
        try (InputStream in = KvmMachineTest.class.getResourceAsStream("kvm-machine.sh")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.US_ASCII);
        }
    }

    /** Has the host fetch what that machine could not. */
    private String prepare(Path cache) throws Exception {
        HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        OwnFolders own = new OwnFolders(folder);
        try {
            for (List<String> words :
                    List.of(
                            List.of("run", "--cold", "--exec", "true"),
                            List.of("image", "pull", image, "debian"))) {
                ProcessBuilder builder = own.builder(words.toArray(String[]::new));
                builder.environment().put("XDG_CACHE_HOME", cache.toString());
                String _ = Tool.run(builder);
            }
        } finally {
            registry.stop(0);
        }
        return image;
    }

    /** Runs a script in a new machine, whose disk is a copy of its cache folder. */
    private String runWithKvm(Path job, Path cache, String script) throws Exception {
        String disk = Files.createDirectory(job).resolve("disk.img").toString();
        Tool.run(Tool.find("mke2fs").toString(), "-qtext4", "-d" + cache, disk, DISK);
        KvmBed bed = new KvmBed(job).withAll();
        if (KvmBed.isQemu()) {
            bed.env("KVM_BED_CPU", KvmBed.QEMU_WITHOUT_XSAVE);
            bed.env("KVM_BED_EMULATOR", "scripts/qemu.sh");
        }
        String printed =
                bed.script(JOB.formatted(bed.java(600), Main.class.getName(), script)).printed();
        System.out.print(printed);
        return printed;
    }

    /** The guest's disk stays sparse, which it would not with the command rdump. */
    private static void copySnapshot(Path job, Path target) throws Exception {
        String script =
                """
                set -eo pipefail
                umask 077
                mkdir -p "$2"
                from=/data/queztl/snapshots/${2##*/}
                for name in $("$0" -R "ls -p $from" "$1" | grep '^/[0-9]*/10' | cut -d/ -f6); do
                    "$0" -R "cat $from/$name" "$1" | cp --sparse=always /dev/stdin "$2/$name"
                done
                """;
        Tool.run(
                "bash",
                "-c",
                script,
                Tool.find("debugfs").toString(),
                job + "/disk.img",
                target.toString());
    }

    /** On this host: inside the emulated one, the software CPU is too slow for systemd. */
    private static void continueOnTheSoftwareCpu(OwnFolders here) throws Exception {
        try {
            here.done("restore", "-d", "--accel=software", "--name=software", "under-kvm");
            checkGuest(here.done("exec", "software", "sh", "-c", ASK));
            if (KvmBed.isQemu()) {
                // Keeps the agent from the date's port; docs/inside/accelerators.md says why.
                here.done(
                        "exec",
                        "software",
                        "sh",
                        "-c",
                        "echo integrity >/sys/kernel/security/lockdown");
            }
            here.done("snapshot", "software", "idle");
            here.done(
                    "exec",
                    "software",
                    "systemd-run",
                    "--nice=19",
                    "sh",
                    "-c",
                    "while :; do /bin/true; done");
            here.done("snapshot", "software", "busy");
            here.done("rm", "-f", "software");
        } finally {
            here.stopAll();
        }
    }

    private static void checkGuest(String printed) {
        assertThat(printed).contains("services: active active\n");
        KvmGuestTest.checkSteps(printed);
    }

    @Test
    void image_runs_andDebianGoesFromKvmToTheSoftwareCpuAndBack() throws Exception {
        Prerequisites.require(KvmBed.isPossible(), "there is no QEMU to emulate a host with KVM");
        Path cache = Files.createDirectory(folder.resolve("cache"));
        Path first = folder.resolve("first");
        String printed = runWithKvm(first, cache, script().replace("IMAGE", prepare(cache)));
        assertThat(printed)
                .as("auto takes KVM")
                .contains(" x86_64 GNU/Linux\n2\n", "\nexits\n")
                .doesNotContain("software CPU instead");
        assertThat(printed).contains("from the image\nstatus 3\n", "\nSSH-2.0");

        Path moved = folder.resolve("moved");
        OwnFolders here = new OwnFolders(moved.resolve("data"));
        copySnapshot(first, here.snapshot("under-kvm"));
        continueOnTheSoftwareCpu(here);

        String[] parts = runWithKvm(folder.resolve("second"), moved, BACK).split("restoring ", -1);
        assertThat(parts).hasSize(3);
        checkGuest(parts[1]);
        checkGuest(parts[2]);
    }
}
