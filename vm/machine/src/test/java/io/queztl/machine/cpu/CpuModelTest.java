package io.queztl.machine.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.machine.cpu.Feature.Register;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class CpuModelTest {
    private static final long HERTZ = 2_100_000_000;

    private static CpuidLeaf leaf(List<CpuidLeaf> all, int leaf, int subleaf) {
        return all.stream()
                .filter(l -> l.leaf() == leaf && l.subleaf() == subleaf)
                .findFirst()
                .orElseThrow();
    }

    @Test
    void models_areTheLevelsThatThereAreInstructionsFor() {
        Set<Feature> all = EnumSet.allOf(Feature.class);
        assertThat(CpuModel.of(all))
                .extracting(CpuModel::name)
                .containsExactly("x86-64-v1", "x86-64-v2", "x86-64-v3", "max");
        Set<Feature> some = EnumSet.complementOf(EnumSet.of(Feature.AVX2, Feature.SERIALIZE));
        List<CpuModel> models = CpuModel.of(some);
        assertThat(models)
                .extracting(CpuModel::name)
                .containsExactly("x86-64-v1", "x86-64-v2", "max");
        assertThat(models).noneMatch(model -> model.has(Feature.SERIALIZE));
        assertThat(models.getFirst().has(Feature.SSE4_2)).isFalse();
    }

    @Test
    void cpuid_reportsTheFeaturesAndNoOthers() {
        for (CpuModel model : CpuModel.of(EnumSet.allOf(Feature.class))) {
            List<CpuidLeaf> cpuid = model.cpuid(0, 1, HERTZ);
            for (Feature f : Feature.values()) {
                int subleaf = f.leaf == 0xd ? 1 : 0;
                int bit =
                        cpuid.stream()
                                .filter(l -> l.leaf() == f.leaf && l.subleaf() == subleaf)
                                .mapToInt(l -> l.result(f.register) >>> f.bit & 1)
                                .sum();
                assertThat(bit).as(model.name() + " " + f).isEqualTo(model.has(f) ? 1 : 0);
            }
        }
    }

    @Test
    void identity_isReadBackFromCpuid() {
        CpuModel max = CpuModel.of(EnumSet.allOf(Feature.class)).getLast();
        for (CpuIdentity identity :
                List.of(
                        CpuIdentity.SOFTWARE,
                        CpuIdentity.SOFTWARE_INTEL.withPhysicalBits(39).withoutKicks(),
                        CpuIdentity.SOFTWARE.withTraits(EnumSet.allOf(CpuTrait.class)))) {
            List<CpuidLeaf> cpuid = max.with(identity).cpuid(1, 4, HERTZ);
            assertThat(CpuIdentity.of(cpuid, CpuTrait.capabilities(identity.traits())))
                    .isEqualTo(identity);
        }
    }

    @Test
    void levels_lackSerialize_whichMostHostsLack() {
        assertThat(CpuModel.of(EnumSet.allOf(Feature.class)))
                .filteredOn(model -> model.has(Feature.SERIALIZE))
                .extracting(CpuModel::name)
                .containsExactly("max");
    }

    @Test
    void name_optionsApply_orAreRefused() {
        List<CpuModel> models = CpuModel.of(EnumSet.complementOf(EnumSet.of(Feature.SVM)));
        CpuModel model =
                CpuModelName.resolve(
                        "x86-64-v3,-mds_no,+svm,vendor=intel,-rdpid,phys-bits=39", models, true);
        assertThat(model.features())
                .contains(Feature.SVM, Feature.AVX2)
                .doesNotContain(Feature.RDPID);
        assertThat(model.identity().traits())
                .contains(CpuTrait.RDCL_NO)
                .doesNotContain(CpuTrait.MDS_NO);
        assertThat(model.identity().physicalBits()).isEqualTo(39);
        assertThat(model.identity().isAmd()).isFalse();
        for (String option :
                List.of(
                        "",
                        "-",
                        "-sse2",
                        "-rsba",
                        "+avx",
                        "phys-bits=41",
                        "phys-bits=x",
                        "+svm",
                        "vendor=amd")) {
            assertThatThrownBy(() -> CpuModelName.resolve("max," + option, models, false))
                    .as(option)
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("--cpu");
        }
    }

    @Test
    void cpuid_ofEachVcpu_saysWhichItIs() {
        CpuModel model = CpuModel.of(EnumSet.allOf(Feature.class)).getLast();
        for (int index = 0; index < 3; index++) {
            List<CpuidLeaf> cpuid = model.cpuid(index, 3, HERTZ);
            assertThat(leaf(cpuid, 1, 0).ebx() >>> 24).isEqualTo(index);
            assertThat(leaf(cpuid, 1, 0).ebx() >>> 16 & 0xff).as("processors").isEqualTo(3);
            assertThat(leaf(cpuid, 0xb, 1).ebx()).as("processors").isEqualTo(3);
            assertThat(leaf(cpuid, 0xb, 1).edx()).isEqualTo(index);
            assertThat(leaf(cpuid, 0x8000_001e, 0).eax()).isEqualTo(index);
            assertThat(leaf(cpuid, 0x15, 0).result(Register.ECX)).isEqualTo((int) HERTZ);
            assertThat(leaf(cpuid, 0x4000_0010, 0).eax()).as("kHz").isEqualTo(2_100_000);
        }
        assertThat(leaf(model.cpuid(0, 1, HERTZ), 1, 0).edx() >>> 28 & 1).as("HTT").isZero();
    }

    @Test
    void level_takesTheSoftwareCpusIdentity_onlyOnRequest() {
        List<CpuModel> models = CpuModel.of(EnumSet.complementOf(EnumSet.of(Feature.FMA)));
        for (String option : List.of("vendor=amd", "+svm")) {
            assertThat(CpuModelName.resolve("x86-64-v2," + option, models, true).identity())
                    .isEqualTo(CpuIdentity.SOFTWARE);
        }
        CpuIdentity wide =
                CpuModelName.resolve("x86-64-v2,-autoibrs,phys-bits=40", models, true).identity();
        assertThat(wide).isEqualTo(models.get(1).identity().withPhysicalBits(40));
        assertThatThrownBy(() -> CpuModelName.resolve("x86-64-v3", models, false))
                .hasMessageContaining("lacks: fma;");
    }
}
