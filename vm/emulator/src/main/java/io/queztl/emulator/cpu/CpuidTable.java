package io.queztl.emulator.cpu;

import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.Feature;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What CPUID says on one vCPU, and what follows from it: which instructions there are. */
public final class CpuidTable {
    /** Features that are not implemented. */
    private static final Set<Feature> MISSING =
            EnumSet.of(
                    Feature.VAES,
                    Feature.VPCLMULQDQ,
                    Feature.GFNI,
                    Feature.MONITOR,
                    Feature.CLZERO,
                    Feature.XSAVES);

    /** Features that cost a software TLB time, and give a guest nothing. */
    private static final Set<Feature> USELESS = EnumSet.of(Feature.LA57);

    /** Features that only guests have which ask for them. */
    private static final Set<Feature> ASKED = EnumSet.of(Feature.SVM);

    private final List<CpuidLeaf> leaves;
    private final Map<Long, CpuidLeaf> bySubleaf = new HashMap<>();
    private final Set<Feature> features = EnumSet.noneOf(Feature.class);
    private final boolean amd;
    private final Set<CpuTrait> traits;

    /** Makes it of all leaves; those that are not there are 0. */
    public CpuidTable(List<CpuidLeaf> leaves) {
        this.leaves = leaves;
        traits = CpuTrait.of(leaves, 0);
        amd = CpuIdentity.isAmd(leaves);
        leaves.forEach(leaf -> bySubleaf.put(key(leaf.leaf(), leaf.subleaf()), leaf));
        for (Feature f : Feature.values()) {
            CpuidLeaf leaf = find(f.leaf, f.leaf == 0xd ? 1 : 0);
            if (leaf != null && (leaf.result(f.register) >>> f.bit & 1) != 0) {
                features.add(f);
            }
        }
    }

    private static Set<Feature> implemented() {
        Set<Feature> all = EnumSet.complementOf(EnumSet.copyOf(MISSING));
        all.removeAll(Feature.ofKvmOnly());
        return all;
    }

    /** That of one of several CPUs with all that is implemented. */
    public static CpuidTable ofAll() {
        CpuModel all = new CpuModel("all", implemented());
        return new CpuidTable(all.cpuid(0, 2, Msrs.TSC_HERTZ));
    }

    /** The models of this CPU, oldest first. */
    public static List<CpuModel> models() {
        Set<Feature> offered = implemented();
        offered.removeAll(USELESS);
        offered.removeAll(ASKED);
        return CpuModel.of(offered);
    }

    /** The model that has most. */
    public static CpuModel max() {
        return models().getLast();
    }

    private static long key(int leaf, int subleaf) {
        return (long) leaf << 32 | subleaf & 0xffff_ffffL;
    }

    /** All leaves, as they were given. */
    public List<CpuidLeaf> leaves() {
        return leaves;
    }

    /** A leaf, or null if it is 0. */
    public @Nullable CpuidLeaf find(int leaf, int subleaf) {
        return bySubleaf.get(key(leaf, CpuidLeaf.hasSubleaves(leaf) ? subleaf : 0));
    }

    /** What the CPU has. */
    public Set<Feature> features() {
        return Collections.unmodifiableSet(features);
    }

    /** Whether the CPU behaves as AMD's do where the vendors differ; otherwise as Intel's. */
    public boolean isAmd() {
        return amd;
    }

    /** The width of a physical address. */
    public int physicalBits() {
        return find(0x8000_0008, 0) instanceof CpuidLeaf widths
                ? widths.eax() & 0xff
                : CpuIdentity.MIN_PHYSICAL_BITS;
    }

    /** Whether CPUID reports a trait. */
    public boolean has(CpuTrait trait) {
        return traits.contains(trait);
    }

    /** True if the CPU has the feature. */
    public boolean has(Feature feature) {
        return features.contains(feature);
    }
}
