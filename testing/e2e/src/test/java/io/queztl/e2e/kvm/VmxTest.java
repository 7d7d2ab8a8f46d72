package io.queztl.e2e.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.SuiteGuest;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.KvmBed;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A guest moves by snapshots between this host's software CPU and KVM on Intel's VMX, which Bochs
 * emulates. It has two vCPUs, and on each of these a 32-bit program that runs all the way.
 */
@LongTest
@Timeout(7200)
class VmxTest {
    /** The guest's command. It starts the programs at the first question. */
    private static final String WORK =
            """
            until [ -e /ask0 ]; do sleep 0.5; done
            for n in 0 1; do (taskset -c $n /witness /ask$n; echo status $?) >/answers$n 2>&1 & done
            wait; sleep 9999
            """;

    /** In the guest: asks both programs. */
    private static final String ASK =
            """
            for n in 0 1; do
                touch /ask$n
                timeout 10 sh -c "while [ -e /ask$n ]; do sleep 0.1; done" || dmesg | tail
                tail -n 1 /answers$n
            done
            ! dmesg | grep -E "unchecked MSR|Oops|BUG|Call Trace"
            """;

    /**
     * Functions for the scripts of the emulated host; its disk begins as a copy of this host's data
     * folder.
     */
    private static final String FUNCTIONS =
            """
            set -e
            export XDG_DATA_HOME=/run/data
            mkdir $XDG_DATA_HOME; mount -t ext4 -o noatime,noinit_itable /dev/vdc $XDG_DATA_HOME
            chown -R 0:0 $XDG_DATA_HOME
            ask() { part $1; queztl exec $1 sh -c '%s'; part "after $1"; }
            restore() { queztl restore -d --accel kvm --name $2 $1; ask $2; }
            save() { queztl snapshot $1 $1; }
            part start
            """
                    .formatted(ASK);

    @TempDir private Path job = Path.of("");
    @TempDir private Path folder = Path.of("");

    /** What CPUID has told the programs. */
    private final Set<String> cpus = new HashSet<>();

    private OwnFolders here() {
        return new OwnFolders(folder);
    }

    private String inJob(String name) {
        return job.resolve(name).toString();
    }

    @BeforeEach
    void prepare() throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/usr/include/gnu/stubs-32.h")),
                "gcc-multilib is not installed");
        Path source = SuiteGuest.SUITES.resolve("cpu-witness.c");
        Tool.run("gcc", "-m32", "-static", "-O2", "-o", inJob("witness"), source.toString());
        Files.createDirectories(
                here().snapshot(""),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    @AfterEach
    void stop() throws Exception {
        here().stopAll();
    }

    private Map<String, String> run(KvmHost host, String script) throws Exception {
        if (!Files.exists(job.resolve("disk.img"))) {
            Tool.run(
                    Tool.find("mke2fs").toString(),
                    "-qtext4",
                    "-O^has_journal",
                    "-d" + folder,
                    inJob("disk.img"),
                    "2G");
        }
        Map<String, String> parts = host.run(FUNCTIONS + script);
        assertThat(parts.values()).as("warnings").noneMatch(part -> part.contains("queztl: "));
        return parts;
    }

    private void checkAnswers(@Nullable String printed, int number) {
        List<String> lines = Objects.requireNonNull(printed).lines().toList();
        assertThat(lines).hasSize(2);
        for (int cpu = 0; cpu < lines.size(); cpu++) {
            String start = "answer %d of 32 bits on vCPU %d: ".formatted(number, cpu);
            assertThat(lines.get(cpu)).startsWith(start);
            cpus.add(lines.get(cpu).substring(start.length()));
        }
    }

    private void checkOnTheSoftwareCpu(String snapshot, int number) throws Exception {
        String dump = "rdump /queztl/snapshots/%s %s".formatted(snapshot, here().snapshot(""));
        Tool.run(Tool.find("debugfs").toString(), "-R", dump, inJob("disk.img"));
        here().done("snapshot", "check", snapshot);
        here().done("restore", "-d", "--accel", "software", "--name", snapshot, snapshot);
        checkAnswers(here().done("exec", snapshot, "sh", "-c", ASK), number);
    }

    @Test
    void namedModel_movesFromTheSoftwareCpu_toIceLake_toSkylake_andBack() throws Exception {
        KvmHost host = KvmHost.onBochs(job, KvmBed.ICE_LAKE);
        here().done(
                        "run",
                        "-d",
                        "--cpus=2",
                        "--memory=128M",
                        "--cpu=x86-64-v3",
                        "--accel=software",
                        "--agent",
                        "--name=a1",
                        "--exec=" + WORK);
        here().done("cp", inJob("witness"), "a1:/witness");
        checkAnswers(here().done("exec", "a1", "sh", "-c", ASK), 1);
        here().done("snapshot", "a1", "a1");
        here().done("rm", "-f", "a1");

        Map<String, String> iceLake =
                run(
                        host,
                        "restore a1 a2; queztl snapshot a2 full; save a2; part files; ls $XDG_DATA_HOME/queztl/snapshots/a2");
        checkAnswers(iceLake.get("a2"), 2);

        Map<String, String> skylake =
                run(host.withBochsModel(KvmBed.SKYLAKE), "restore a2 a3; save a3");
        checkAnswers(skylake.get("a3"), 3);

        checkOnTheSoftwareCpu("a3", 4);
        assertThat(cpus).hasSize(1);
        assertThat(iceLake.get("files")).as("an incremental snapshot").contains("memory.1");
    }
}
