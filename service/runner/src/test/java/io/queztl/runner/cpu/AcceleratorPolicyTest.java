package io.queztl.runner.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.KvmVerdict;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.machine.cpu.AcceleratorException;
import io.queztl.machine.cpu.AcceleratorProvider;
import io.queztl.machine.cpu.AcceleratorProvider.Finding;
import io.queztl.machine.cpu.AcceleratorProvider.Fitness;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuNeeds;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.SpareCpu;
import io.queztl.machine.cpu.VmCpus;
import io.queztl.machine.cpu.VmParameters;
import io.queztl.runner.cpu.AcceleratorPolicy.Decision;
import io.queztl.runner.cpu.AcceleratorPolicy.History;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.migration.CpuRequirements;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AcceleratorPolicyTest {
    private static final Finding GOOD = new Finding(Fitness.RELIABLE, true, "good.");

    @TempDir private Path folder = Path.of("");
    private final List<String> notices = new ArrayList<>();
    private final Map<String, String> environment = new HashMap<>();
    private Finding finding = GOOD;
    private int tests;

    /** An Intel host without AVX2 and TSC scaling. */
    private final class Host implements AcceleratorProvider, Accelerator {
        @Override
        public String name() {
            return "kvm";
        }

        @Override
        public Finding look(Set<Feature> portable) {
            tests++;
            return finding;
        }

        @Override
        public Accelerator open(Set<Feature> portable, SpareCpu spare, int cpus) {
            if (cpus > 8) {
                throw new AcceleratorException("too many vCPUs.");
            }
            return this;
        }

        @Override
        public List<CpuModel> cpuModels() {
            return CpuModel.of(EnumSet.complementOf(EnumSet.of(Feature.AVX2)));
        }

        @Override
        public CpuIdentity hardware() {
            return CpuIdentity.SOFTWARE_INTEL;
        }

        @Override
        public boolean supportsTscHertz(long hertz) {
            return hertz == 3_000_000_000L;
        }

        @Override
        public VmCpus create(VmParameters parameters) {
            throw new UnsupportedOperationException();
        }
    }

    private Home home() {
        environment.putIfAbsent("XDG_CACHE_HOME", folder.toString());
        return new Home(environment);
    }

    private HostKvm host() {
        return new HostKvm(home(), folder, Host::new);
    }

    private Decision decide(UnaryOperator<VmSpecBuilder> change, History history) {
        VmSpec spec = change.apply(PoolKey.anyVm().toBuilder()).build();
        return new AcceleratorPolicy(home(), host(), notices::add).decide(spec, history);
    }

    private Decision decide(UnaryOperator<VmSpecBuilder> change) {
        return decide(change, History.NONE);
    }

    private Decision decide() {
        return decide(spec -> spec);
    }

    private static VmSpecBuilder demandKvm(VmSpecBuilder spec) {
        return spec.accelerator(AcceleratorChoice.KVM);
    }

    private static History guest(CpuIdentity identity, Feature feature, long hertz) {
        return new History(
                new CpuRequirements(CpuNeeds.of(Set.of(feature), identity).names(), hertz), null);
    }

    @Test
    void words_areThoseOfTheCommandLine() {
        assertThat(List.of("auto", "kvm", "software"))
                .map(AcceleratorChoice::parse)
                .containsExactly(
                        AcceleratorChoice.AUTO, AcceleratorChoice.KVM, AcceleratorChoice.SOFTWARE);
        CommandException e =
                assertThrows(CommandException.class, () -> AcceleratorChoice.parse("tcg"));
        assertThat(e.code()).isEqualTo(ErrorCode.INVALID_ARGUMENT);
        assertThat(e).hasMessageContaining("not 'tcg'");
    }

    @Test
    void default_takesAKvmThatPasses_andTestsItOnce() {
        assertThat(decide().kvm()).isNotNull();
        assertThat(decide().automatic()).isTrue();
        assertThat(tests).isEqualTo(1);
        assertThat(notices).isEmpty();
    }

    @Test
    void failedStep_keepsTheDefaultFromKvm_butNotADemand() {
        finding = new Finding(Fitness.DOUBTFUL, true, "a step has failed.");
        assertThat(decide()).isEqualTo(new Decision(null, "a step has failed", true));
        assertThat(decide(AcceleratorPolicyTest::demandKvm).kvm()).isNotNull();
        assertThat(notices).isEmpty();
    }

    @Test
    void snapshotThatDemandsKvm_onAHostWithout_namesTheOption() {
        finding = new Finding(Fitness.UNUSABLE, true, "no device.");
        Guest saved = new Guest.Saved(folder, PoolKey.anyVm().guest(), false, null);
        assertThatThrownBy(() -> decide(spec -> demandKvm(spec).guest(saved)))
                .hasMessageStartingWith("--accel kvm: no device. ")
                .hasMessageEndingWith("use '--accel software'.");
    }

    @Test
    void passingError_isTestedAgain() throws IOException {
        finding = new Finding(Fitness.UNUSABLE, false, "no memory.");
        assertThatThrownBy(() -> decide(AcceleratorPolicyTest::demandKvm))
                .hasMessage("--accel kvm: no memory.");
        finding = GOOD;
        assertThat(decide().kvm()).isNull();
        Files.setLastModifiedTime(
                CacheFolder.of(home()).folder("").resolve("kvm"), FileTime.fromMillis(0));
        assertThat(decide().kvm()).isNotNull();
    }

    @Test
    void cacheThatCannotBeWritten_refusesNothing() throws IOException {
        Files.createDirectory(CacheFolder.of(home()).folder("").resolve("kvm"));
        assertThat(decide().kvm()).isNotNull();
    }

    @Test
    void distrust_lasts() {
        host().distrust("a guest failed");
        assertThat(decide().reason()).isEqualTo("a guest failed");
        assertThat(tests).isZero();
    }

    @Test
    void variable_replacesOnlyTheDefault() {
        environment.put("QUEZTL_ACCEL", "software");
        assertThat(decide()).isEqualTo(new Decision(null, "QUEZTL_ACCEL is 'software'", false));
        assertThat(tests).isZero();
        assertThat(decide(AcceleratorPolicyTest::demandKvm).kvm()).isNotNull();
        environment.put("QUEZTL_ACCEL", "tcg");
        assertThatThrownBy(this::decide).hasMessageStartingWith("QUEZTL_ACCEL takes");
    }

    @Test
    void optionsOfTheSoftwareCpu_selectIt() {
        DebugOptions check =
                new DebugOptions(
                        false,
                        null,
                        DebugOptions.Check.ALL,
                        false,
                        false,
                        DebugOptions.NONE.counters());
        assertThat(decide(spec -> spec.debug(check)).reason())
                .contains("--check")
                .endsWith("needs it");
        assertThat(decide(spec -> spec.cpuModel("max,+svm")).kvm()).isNull();
        assertThatThrownBy(() -> decide(spec -> demandKvm(spec).debug(check)))
                .hasMessageContaining("omit '--accel kvm'");
        assertThat(notices).isEmpty();
    }

    @Test
    void refusalOfKvm_fallsBack_withOneLine() {
        assertThat(decide(spec -> spec.cpus(9)).reason()).isEqualTo("too many vCPUs");
        assertThat(notices)
                .containsExactly(
                        "this VM runs on the software CPU instead of KVM: too many vCPUs.");
        assertThat(decide(spec -> spec.cpuModel("x86-64-v3")).reason()).contains("--cpu x86-64-v3");
    }

    @Test
    void runningGuest_continuesUnderKvm_onlyIfThatIsSafe() {
        long hertz = 3_000_000_000L;
        CpuIdentity intel = CpuIdentity.SOFTWARE_INTEL;
        assertThat(decide(spec -> spec, guest(intel, Feature.AVX, hertz)).kvm()).isNotNull();
        assertThat(decide(spec -> spec, guest(intel, Feature.AVX2, hertz)).reason())
                .endsWith("avx2");
        assertThat(decide(spec -> spec, guest(intel, Feature.AVX, 1_000_000_000)).reason())
                .contains("1000 MHz");
        History amd = guest(CpuIdentity.SOFTWARE.withTraits(Set.of()), Feature.AVX, hertz);
        assertThat(decide(spec -> spec, amd).reason()).contains("vendor");
        assertThatThrownBy(() -> decide(AcceleratorPolicyTest::demandKvm, amd))
                .hasMessageContainingAll("32-bit program", "--accel software");
        notices.clear();
        History unprotected = guest(intel.withTraits(Set.of(CpuTrait.BTC_NO)), Feature.AVX, hertz);
        assertThat(decide(AcceleratorPolicyTest::demandKvm, unprotected).kvm()).isNotNull();
        assertThat(notices).singleElement().asString().contains("btc_no", "safer");
        assertThatThrownBy(() ->
                        decide(
                                AcceleratorPolicyTest::demandKvm,
                                guest(CpuIdentity.SOFTWARE, Feature.AVX, hertz)))
                .hasMessageContaining("autoibrs");
    }

    @Test
    void hostModel_demandsKvm_andTheSchedulerLearnsOfAnUnusableOne() {
        finding = new Finding(Fitness.UNUSABLE, true, "no kernels.");
        assertThat(KvmVerdict.isUnusable(home())).isFalse();
        assertThatThrownBy(() -> decide(spec -> spec.cpuModel("host,-avx512f")))
                .hasMessage("--cpu host: no kernels.");
        assertThat(KvmVerdict.isUnusable(home())).isTrue();
    }
}
