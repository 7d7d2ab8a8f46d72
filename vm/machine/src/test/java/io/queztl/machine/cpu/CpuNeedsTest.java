package io.queztl.machine.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.EnumSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CpuNeedsTest {
    private static final Set<Feature> ALL = EnumSet.allOf(Feature.class);
    private static final CpuIdentity HOST = CpuIdentity.SOFTWARE_INTEL;

    private static CpuNeeds needs(CpuIdentity identity) {
        return CpuNeeds.of(ALL, identity);
    }

    private static Set<Feature> without(Feature first, Feature... more) {
        return EnumSet.complementOf(EnumSet.of(first, more));
    }

    private static CpuIdentity host(String options) {
        return CpuModelName.resolve("max,vendor=intel," + options, CpuModel.of(ALL), true)
                .identity();
    }

    @Test
    void sameCpu_lacksNothing() {
        assertThat(needs(HOST).lack("kvm", ALL, HOST)).isNull();
        assertThat(needs(HOST).risk(HOST)).isNull();
    }

    @Test
    void softwareCpu_continuesAnyIdentity() {
        assertThat(
                        needs(HOST.withTraits(EnumSet.allOf(CpuTrait.class)))
                                .lack("software", ALL, null))
                .isNull();
    }

    @Test
    void refusal_namesWhatIsMissing_andAModelWithoutIt() {
        assertThat(needs(HOST).lack("kvm", without(Feature.SHA_NI), HOST))
                .contains(": sha_ni;", "'--cpu x86-64-v3'");
        assertThat(
                        needs(HOST)
                                .lack(
                                        "kvm",
                                        without(Feature.AVX2, Feature.RDPID),
                                        host("-flush_l1d")))
                .contains(": avx2, rdpid, flush_l1d;", "'--cpu x86-64-v2,-rdpid,-flush_l1d'");
    }

    @Test
    void otherVendor_width_orFlaws_areRisks() {
        assertThat(needs(CpuIdentity.SOFTWARE).risk(HOST)).contains("GenuineIntel");
        assertThat(needs(HOST).risk(host("phys-bits=39")))
                .contains("40 address bits", "phys-bits=39");
        assertThat(needs(host("phys-bits=39")).risk(HOST)).isNull();
        assertThat(needs(HOST).risk(host("-mds_no"))).endsWith("mds_no");
        assertThat(needs(HOST).lack("kvm", ALL, host("-mds_no"))).isNull();
        assertThat(needs(host("-mds_no")).risk(HOST)).isNull();
        assertThat(needs(HOST.withTraits(Set.of())).risk(HOST.withTraits(Set.of(CpuTrait.RSBA))))
                .endsWith("rsba");
    }
}
