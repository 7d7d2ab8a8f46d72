package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.XsaveLayout;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** CPUID in KVM's form, {@code struct kvm_cpuid2}, and what this host can give a guest. */
final class Cpuid {
    private static final int HEADER = 8, ENTRY = 40, MAX_ENTRIES = 256;
    private static final int SUBLEAVES = 1;

    /** Leaves whose bits promise something that KVM must have, beside those of {@link Feature}. */
    private static final int ADDRESSES = 0x8000_0008, SPECULATION = 0x8000_0021;

    private final List<CpuidLeaf> supported;
    private final boolean deadlineTimer;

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
    }

    private static int result(List<CpuidLeaf> leaves, int leaf, int subleaf, int register) {
        for (CpuidLeaf l : leaves) {
            if (l.leaf() == leaf && l.subleaf() == subleaf) {
                return l.result(register);
            }
        }
        return 0;
    }

    /** The features that KVM can give a guest on this host. */
    Set<Feature> features() {
        Set<Feature> features = Feature.of(supported);
        if (deadlineTimer) {
            features.add(Feature.TSC_DEADLINE);
        }
        // Its XSAVE offset depends on the host, but guests are given one offset on all hosts.
        int place = result(supported, 0xd, XsaveLayout.PKRU, Feature.Register.EBX);
        if (place != XsaveLayout.offset(XsaveLayout.PKRU)) {
            features.remove(Feature.PKU);
        }
        return features;
    }

    /**
     * Checks CPUID of a guest that began elsewhere.
     *
     * @throws IllegalArgumentException if this host lacks what it promises
     */
    void check(List<CpuidLeaf> leaves) {
        Set<Feature> missing = Feature.of(leaves);
        missing.removeAll(features());
        if (!missing.isEmpty()) {
            throw new IllegalArgumentException(
                    "its guest was started on a CPU with "
                            + missing
                            + ", which KVM lacks on this host; the software CPU may support it");
        }
    }

    /** The leaves without the promises that this host cannot keep. */
    List<CpuidLeaf> kept(List<CpuidLeaf> leaves) {
        return leaves.stream().map(this::kept).toList();
    }

    private CpuidLeaf kept(CpuidLeaf l) {
        int eax = l.eax();
        int ebx = l.ebx();
        if (l.leaf() == ADDRESSES) {
            ebx &= result(supported, l.leaf(), 0, Feature.Register.EBX);
        } else if (l.leaf() == SPECULATION) {
            eax &= result(supported, l.leaf(), 0, Feature.Register.EAX);
        }
        return new CpuidLeaf(l.leaf(), l.subleaf(), eax, ebx, l.ecx(), l.edx());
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
