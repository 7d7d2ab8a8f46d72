package io.queztl.base.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.process.CpuContention.Sample;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CpuContentionTest {
    private static final long SECOND = 1_000_000_000;

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "alone on two CPUs,         cpu  150 0 50 0 0 0 0,      2.0, false",
        "beside a job on two CPUs,  cpu  100 50 50 0 0 0 0,     1.3, true",
        "beside a job on many CPUs, cpu  500 0 100 200 0 0 0,   2.0, false",
        "waiting for a disk,        cpu  100 0 0 0 100 0 0,     0.2, false"
    })
    void secondOfWork_isContended_onlyIfOthersLackCpus(
            String situation, String line, double ownSeconds, boolean contended) {
        Sample sample = Sample.of(SECOND, line, (long) (ownSeconds * SECOND));
        assertThat(sample.isContendedSince(new Sample(0, 0, 0, 0))).isEqualTo(contended);
    }
}
