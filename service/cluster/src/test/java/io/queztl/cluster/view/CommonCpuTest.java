package io.queztl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.machine.cpu.CpuLevel;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CommonCpuTest {
    private static VmOwner.Report report(String node, @Nullable String model) {
        return new VmOwner.Report(
                new NodeLoad(node, false, true, 1, 1, 0, 0, 1), List.of(), List.of(), model);
    }

    @Test
    void flagsOfTheHost_giveItsLevel() {
        String first =
                "flags\t: fpu de pse tsc msr pae mce cx8 sep mtrr pge mca cmov pat pse36 clflush mmx fxsr sse sse2 syscall nx lm";
        String second = first + " rdtscp pni ssse3 cx16 sse4_1 sse4_2 popcnt lahf_lm xsave avx";
        String third = second + " fma movbe f16c rdrand abm fsgsbase bmi1 avx2 smep bmi2 xsaveopt";
        assertThat(List.of(first, second, third))
                .map(CommonCpu::ofFlags)
                .containsExactly(CpuLevel.values());
    }

    @Test
    void oldestMember_decides() {
        List<VmOwner.Report> reports =
                List.of(
                        report("a", "x86-64-v4"),
                        report("b", "x86-64-v2"),
                        report("c", "x86-64-v3"));
        assertThat(CommonCpu.of(Set.of("a", "b", "c"), reports)).isEqualTo(CpuLevel.V2);
    }

    @Test
    void silentAndOlderMembers_areNamed() {
        List<VmOwner.Report> reports = List.of(report("a", "x86-64-v2"), report("b", null));
        assertThatThrownBy(() -> CommonCpu.of(Set.of("a", "b", "c"), reports))
                .hasMessageContaining(": b, c; '--cpu x86-64-v2'");
    }
}
