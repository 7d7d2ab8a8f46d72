package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.testkit.KvmBed;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.cpu.AcceleratorContract;
import java.nio.file.Path;
import org.apiguardian.api.API;
import org.assertj.core.api.Assertions;
import org.awaitility.Awaitility;
import org.hamcrest.Matcher;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.engine.JupiterTestEngine;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.platform.commons.JUnitException;
import org.junit.platform.engine.TestEngine;
import org.junit.platform.launcher.Launcher;
import org.opentest4j.TestAbortedException;

/**
 * Real KVM on any host: {@link KvmAcceleratorTest} in a machine whose SVM QEMU emulates, and in one
 * whose VMX Bochs emulates. Each takes some minutes.
 */
@LongTest
class KvmBedTest {
    private static KvmBed bed(Path job) throws Exception {
        Prerequisites.require(KvmBed.isPossible(), "there is no QEMU to emulate a host with KVM");
        return new KvmBed(job)
                .with(
                        KvmBedTest.class,
                        KvmAccelerator.class,
                        DeviceFile.class,
                        SoftwareAccelerator.class,
                        Accelerator.class,
                        AcceleratorContract.class,
                        API.class,
                        Assertions.class,
                        Awaitility.class,
                        Matcher.class,
                        Test.class,
                        JupiterTestEngine.class,
                        ParameterizedTest.class,
                        JUnitException.class,
                        TestEngine.class,
                        Launcher.class,
                        TestAbortedException.class);
    }

    /** The emulated host's clock runs a tenth slow, which is the most that NTP can make it. */
    @Test
    void clocks_neverStepBack_whileTheHostsIsSlewed(@TempDir Path job) throws Exception {
        KvmBed bed = bed(job).env("KVM_BED_QEMU", "-smp 1");
        KvmBed.Result result =
                bed.script(
                        "adjtimex -q -t 9000 && %s -Dqueztl.kvm.emulated=%b %s %s\n"
                                .formatted(
                                        bed.java(500),
                                        KvmBed.isQemu(),
                                        TestRun.class.getName(),
                                        GuestTimeTest.class.getName()));
        assertThat(result.status()).as(result.printed()).isZero();
    }

    @Test
    void contract_isKeptUnderRealKvm(@TempDir Path job) throws Exception {
        checkContract(bed(job), KvmBed.isQemu() ? "-Dqueztl.kvm.emulated=true" : "");
    }

    @Test
    void contract_isKeptOnIntelsVmx(@TempDir Path job) throws Exception {
        checkContract(
                bed(job).onBochs(KvmBed.SKYLAKE),
                "-Dqueztl.kvm.bochs=true -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote");
    }

    private static void checkContract(KvmBed bed, String options) throws Exception {
        KvmBed.Result result =
                bed.run(
                        options,
                        TestRun.class,
                        KvmAcceleratorTest.class.getName(),
                        DirtyRingsTest.class.getName(),
                        HostModelTest.class.getName());
        assertThat(result.status()).as(result.printed()).isZero();
        result.printed()
                .lines()
                .filter(line -> line.contains(" tests passed") || line.startsWith("ABORTED"))
                .forEach(System.out::println);
    }
}
