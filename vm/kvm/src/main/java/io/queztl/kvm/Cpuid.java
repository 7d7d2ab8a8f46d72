package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuModelName;
import io.queztl.machine.cpu.CpuNeeds;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.XsaveLayout;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** CPUID in KVM's form, {@code struct kvm_cpuid2}, and what this host can give a guest. */
final class Cpuid {
    private static final int HEADER = 8, ENTRY = 40, MAX_ENTRIES = 256;
    private static final int SUBLEAVES = 1;

    /** The XSAVE components of AVX-512: mask registers, upper halves, and further registers. */
    static final int WIDE_VECTORS = 0xe0;

    /** Linux with four levels of page tables can use no more. */
    private static final int MOST_PHYSICAL_BITS = 46;

    private final List<CpuidLeaf> supported;
    private final long microcode;
    private final boolean deadlineTimer;
    private final CpuIdentity identity;

    /** Asks KVM. */
    Cpuid(DeviceFile kvm) {
        deadlineTimer = Request.CHECK_EXTENSION.on(kvm, Capability.TSC_DEADLINE_TIMER) != 0;
        try (Arena local = Arena.ofConfined()) {
            MemorySegment table = local.allocate(HEADER + ENTRY * MAX_ENTRIES, 8);
            table.set(JAVA_INT, 0, MAX_ENTRIES);
            Request.GET_SUPPORTED_CPUID.on(kvm, table);
            List<CpuidLeaf> leaves = new ArrayList<>();
            for (int n = 0; n < table.get(JAVA_INT, 0); n++) {
                long at = HEADER + (long) n * ENTRY;
                leaves.add(
                        new CpuidLeaf(
                                table.get(JAVA_INT, at),
                                table.get(JAVA_INT, at + 4),
                                table.get(JAVA_INT, at + 12),
                                table.get(JAVA_INT, at + 16),
                                table.get(JAVA_INT, at + 20),
                                table.get(JAVA_INT, at + 24)));
            }
            supported = List.copyOf(leaves);
        }
        identity = identity(kvm);
        microcode = ModelSpecific.read(kvm, ModelSpecific.MICROCODE);
    }

    /** The revision of the host's microcode, as its register holds it. */
    long microcode() {
        return microcode;
    }

    /** Returns the model of {@code --cpu host}. */
    CpuModel hostModel() {
        Set<Feature> all = features();
        // These have state or CPUID leaves that Queztl does not handle.
        all.removeAll(Set.of(Feature.SVM, Feature.XSAVES, Feature.MONITOR));
        CpuIdentity host = CpuIdentity.of(supported, 0);
        return new CpuModel(
                CpuModelName.HOST,
                all,
                host.withTraits(identity.traits())
                        .withPhysicalBits(
                                Math.clamp(
                                        host.physicalBits(),
                                        identity.physicalBits(),
                                        MOST_PHYSICAL_BITS)));
    }

    /**
     * Adds the XSAVE components of AVX-512 if the leaves offer it. Their offsets are the host's.
     */
    List<CpuidLeaf> withWideVectors(List<CpuidLeaf> leaves) {
        if (!Feature.of(leaves).containsAll(Set.of(Feature.XSAVE, Feature.AVX, Feature.AVX512F))) {
            return leaves;
        }
        List<CpuidLeaf> components = wideVectors(supported);
        int end = components.stream().mapToInt(l -> l.ebx() + l.eax()).max().orElse(0);
        List<CpuidLeaf> all = new ArrayList<>(leaves);
        all.replaceAll(l ->
                l.leaf() == 0xd && l.subleaf() == 0
                        ? new CpuidLeaf(
                                0xd, 0, l.eax() | WIDE_VECTORS, l.ebx(), Math.max(l.ecx(), end), 0)
                        : l);
        all.addAll(components);
        return List.copyOf(all);
    }

    /** Returns the leaves with the size (EAX) and offset (EBX) of each of these components. */
    static List<CpuidLeaf> wideVectors(List<CpuidLeaf> leaves) {
        return leaves.stream()
                .filter(l -> l.leaf() == 0xd && l.subleaf() >= 5 && l.subleaf() <= 7)
                .toList();
    }

    /**
     * Returns the CPU that guests see: the host's, with addresses that the software CPU can
     * continue.
     */
    CpuIdentity identity() {
        return identity;
    }

    private CpuIdentity identity(DeviceFile kvm) {
        // KVM makes the register up for AMD's CPUs, where some guests do not expect it.
        boolean amd = CpuIdentity.isAmd(supported);
        CpuIdentity host =
                CpuIdentity.of(
                        supported, amd ? 0 : ModelSpecific.read(kvm, CpuTrait.CAPABILITIES_MSR));
        Set<CpuTrait> traits = new HashSet<>(host.traits());
        if (amd) {
            traits.remove(CpuTrait.ARCH_CAPABILITIES);
        }
        int bits =
                Math.clamp(
                        host.physicalBits(), CpuIdentity.MIN_PHYSICAL_BITS, CpuModel.PHYSICAL_BITS);
        return host.withTraits(traits).withPhysicalBits(bits).withoutKicks();
    }

    /** The features that KVM can give a guest on this host. */
    Set<Feature> features() {
        Set<Feature> features = Feature.of(supported);
        if (deadlineTimer) {
            features.add(Feature.TSC_DEADLINE);
        }
        // Its XSAVE offset depends on the host, but guests are given one offset on all hosts.
        int place = CpuidLeaf.result(supported, 0xd, XsaveLayout.PKRU, Feature.Register.EBX);
        if (place != XsaveLayout.offset(XsaveLayout.PKRU)) {
            features.remove(Feature.PKU);
        }
        return features;
    }

    /**
     * Checks the CPU of a guest that began elsewhere.
     *
     * @throws IllegalArgumentException if the guest would crash on this host
     */
    void check(CpuState state) {
        String lack = CpuNeeds.of(state).lack(KvmAccelerator.NAME, features(), identity);
        if (lack != null) {
            throw new IllegalArgumentException(lack);
        }
        CpuIdentity guest = CpuIdentity.of(state);
        if (!supported.containsAll(wideVectors(state.cpuid()))
                || guest.physicalBits()
                        > Math.max(CpuModel.PHYSICAL_BITS, hostModel().identity().physicalBits())) {
            throw new IllegalArgumentException(
                    "the guest has booted with '--cpu host' on a CPU with other vector state or wider addresses; use a host with that CPU");
        }
    }

    /**
     * Tells a vCPU what CPUID says there.
     *
     * @throws io.queztl.linux.LinuxException when KVM refuses
     */
    static void set(DeviceFile vcpu, List<CpuidLeaf> leaves) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment table = local.allocate(HEADER + (long) ENTRY * leaves.size(), 8);
            table.set(JAVA_INT, 0, leaves.size());
            long at = HEADER;
            for (CpuidLeaf l : leaves) {
                table.set(JAVA_INT, at, l.leaf());
                table.set(JAVA_INT, at + 4, l.subleaf());
                table.set(JAVA_INT, at + 8, CpuidLeaf.hasSubleaves(l.leaf()) ? SUBLEAVES : 0);
                table.set(JAVA_INT, at + 12, l.eax());
                table.set(JAVA_INT, at + 16, l.ebx());
                table.set(JAVA_INT, at + 20, l.ecx());
                table.set(JAVA_INT, at + 24, l.edx());
                at += ENTRY;
            }
            Request.SET_CPUID2.on(vcpu, table);
        }
    }
}
