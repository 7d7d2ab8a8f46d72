package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.machine.cpu.AcceleratorProvider;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The self-test on the software CPU, which needs no KVM. */
class SelfTestTest {
    private static final Duration PATIENT = Duration.ofMinutes(1);

    @Test
    void softwareCpu_passes() {
        assertThat(SelfTest.run(new SoftwareAccelerator(), PATIENT)).isNull();
        assertThat(KvmProvider.finding(null).fitness())
                .isEqualTo(AcceleratorProvider.Fitness.RELIABLE);
    }

    @Test
    void everyStep_hasAFault() {
        assertThat(FaultyAccelerator.Fault.values())
                .extracting(fault -> fault.step)
                .contains(SelfTest.Step.values());
    }

    private static SelfTest.Failure failure(FaultyAccelerator.Fault fault, Duration patience) {
        // If a busy host delays the guest, its deadline has passed when it is set, and needs no
        // timer.
        int tries = fault == FaultyAccelerator.Fault.DEAD_TIMER ? 20 : 1;
        SelfTest.Failure failure;
        do {
            failure = SelfTest.run(new FaultyAccelerator(fault), patience);
        } while (failure == null && --tries > 0);
        return Objects.requireNonNull(failure, "the self-test has passed");
    }

    @ParameterizedTest
    @EnumSource(FaultyAccelerator.Fault.class)
    void plantedFault_failsItsStep(FaultyAccelerator.Fault fault) {
        SelfTest.Failure failure;
        Duration patience = Duration.ofMillis(100);
        // Some faults show as a timeout; on a busy host an earlier step may have one, too.
        do {
            failure = failure(fault, patience);
            patience = patience.multipliedBy(4);
        } while (failure.timedOut()
                && failure.step().compareTo(fault.step) < 0
                && patience.compareTo(PATIENT) < 0);

        assertThat(failure.step()).isEqualTo(fault.step);
        AcceleratorProvider.Finding finding = KvmProvider.finding(failure);
        assertThat(finding.fitness()).isNotEqualTo(AcceleratorProvider.Fitness.RELIABLE);
        assertThat(finding.lasting()).isEqualTo(!failure.timedOut());
    }

    @Test
    void missedXsetbv_isReportedWithAdvice() {
        assertThat(failure(FaultyAccelerator.Fault.MISSED_XSETBV, PATIENT).error())
                .contains("XSETBV", "-xsave");
    }

    @ParameterizedTest
    @EnumSource(names = {"FAILED_ENTRY", "REFUSED_STATE"})
    void errorOfKvm_isReported(FaultyAccelerator.Fault fault) {
        assertThat(KvmProvider.finding(failure(fault, PATIENT)).explanation())
                .isEqualTo("KVM's self-test has failed at a system call: reason 0x7.");
    }
}
