package io.queztl.machine.cpu;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CpuNeedsTest {
    private static final Set<Feature> ALL = EnumSet.allOf(Feature.class);
    private static final Set<Feature> PORTABLE =
            EnumSet.complementOf(EnumSet.copyOf(Feature.ofKvmOnly()));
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
                .contains(": avx2, rdpid, flush_l1d;", "'--cpu x86-64-v2'");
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

    @Test
    void refusal_namesEverythingAtOnce() {
        assertThat(
                        CpuNeeds.of(PORTABLE, CpuIdentity.SOFTWARE, true)
                                .lack(
                                        "kvm",
                                        without(Feature.RDPID),
                                        host("phys-bits=39"),
                                        1_000_000_000))
                .contains(
                        "rdpid, autoibrs",
                        "hypercall",
                        "1000 MHz",
                        "40 address bits",
                        "32-bit program",
                        "--accel software");
    }

    @Test
    void otherVendorsHypercall_refusesOnlySeveralVcpus() {
        CpuIdentity amd = CpuIdentity.SOFTWARE.withTraits(Set.of());
        CpuIdentity intel = HOST.withTraits(Set.of());
        assertThat(CpuNeeds.of(ALL, amd, true).lack("kvm", ALL, HOST)).contains("hypercall");
        assertThat(CpuNeeds.of(ALL, intel, true).lack("kvm", ALL, amd)).contains("hypercall");
        assertThat(CpuNeeds.of(ALL, intel, false).lack("kvm", ALL, amd)).isNull();
        assertThat(CpuNeeds.of(ALL, amd, true).lack("kvm", ALL, amd)).isNull();
    }

    @Test
    void guestOfAnAmdCpu_isRefusedOnIntel() {
        CpuNeeds guest = CpuNeeds.of(PORTABLE, CpuIdentity.SOFTWARE.withTraits(Set.of()), false);
        assertThat(guest.lack("kvm", ALL, HOST)).contains("32-bit program", "--accel software");
        assertThat(guest.lack("software", ALL, null)).isNull();
    }

    /** The models of hosts that differ in vendor, width, flaws and features. */
    private static List<List<CpuModel>> hosts() {
        List<List<CpuModel>> hosts = new ArrayList<>();
        for (CpuIdentity identity :
                List.of(
                        CpuIdentity.SOFTWARE,
                        HOST,
                        host("phys-bits=36"),
                        host("phys-bits=39").withTraits(Set.of(CpuTrait.RSBA)))) {
            for (Set<Feature> features :
                    List.of(
                            PORTABLE,
                            without(Feature.RDPID, Feature.FSRM, Feature.CLWB, Feature.SMAP),
                            without(Feature.ERMS, Feature.INVPCID, Feature.UMIP),
                            without(Feature.AVX2),
                            without(Feature.POPCNT))) {
                hosts.add(CpuModel.of(features, identity));
            }
        }
        return hosts;
    }

    @Test
    void level_isOneCpuOnEveryHost() {
        for (List<CpuModel> models : hosts()) {
            if (models.getLast().identity().physicalBits() >= 39) {
                assertThat(CpuModel.of(ALL)).containsAll(models.subList(0, models.size() - 1));
            }
        }
    }

    private static CpuNeeds booted(String name, List<CpuModel> models) {
        CpuModel model = CpuModelName.resolve(name, models, false);
        List<CpuidLeaf> seen = model.cpuid(0, 2, 1_000_000_000);
        return CpuNeeds.of(
                Feature.of(seen),
                CpuIdentity.of(seen, CpuTrait.capabilities(model.identity().traits())),
                true);
    }

    @Test
    void advice_worksAtTheFirstTry_betweenAnyTwoHosts() {
        int refusals = 0;
        for (List<CpuModel> source : hosts()) {
            for (List<CpuModel> target : hosts()) {
                CpuModel there = target.getLast();
                for (String name : List.of("max", "max,-autoibrs,-x2apic")) {
                    if (booted(name, source).lack("kvm", there.features(), there.identity())
                            instanceof String refusal) {
                        CpuNeeds advised =
                                booted(refusal.replaceFirst(".*'--cpu (.*)'", "$1"), source);
                        assertThat(advised.lack("kvm", there.features(), there.identity()))
                                .as(refusal)
                                .isNull();
                        assertThat(advised.risk(there.identity())).as(refusal).isNull();
                        refusals++;
                    }
                }
            }
        }
        assertThat(refusals).isGreaterThan(400);
    }
}
