package io.queztl.kvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.linux.LinuxException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RefusalTest {
    @ParameterizedTest
    @CsvSource({
        "open, 2, load the kernel module",
        "open, 13, join its group",
        "KVM_CREATE_VM, 16, stop it first",
        "KVM_SET_USER_MEMORY_REGION, 12, give this one less memory",
        "KVM_CREATE_VCPU, 24, raise 'ulimit -n'",
        "KVM_CREATE_VCPU, 22, use the software CPU"
    })
    void refusal_isOneSentence_withWhatToDo(String call, int errno, String advice) {
        assertThat(Refusal.of(new LinuxException(call, errno)))
                .hasMessageContaining(advice)
                .message()
                .endsWith(".")
                .doesNotContain(". ");
    }

    @ParameterizedTest
    @CsvSource({"1025, 1024"})
    void tooManyVcpus_areNamed(int wanted, int most) {
        assertThat(Refusal.tooMany(wanted, most)).hasMessageContainingAll("1025", "1024", "-c");
    }
}
