package io.queztl.machine.cpu;

import static io.queztl.machine.cpu.Feature.Register.EAX;
import static io.queztl.machine.cpu.Feature.Register.EBX;
import static io.queztl.machine.cpu.Feature.Register.ECX;
import static io.queztl.machine.cpu.Feature.Register.EDX;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes all of CPUID for a vCPU (APM volume 3, appendix E; SDM volume 2): what the CPU model has
 * and nothing else, in the leaves that its vendor uses.
 */
final class CpuidLeaves {

    private static final int MAX_BASIC = 0x16;
    private static final int MAX_EXTENDED = 0x8000_0021;

    /**
     * Intel's leaves end before 0x15: a kernel would take that leaf's crystal for the clock of the
     * APIC timer.
     */
    private static final int INTEL_MAX_BASIC = 0xd, INTEL_MAX_EXTENDED = 0x8000_000a;

    /** Intel's leaf 2: the caches are in leaf 4. */
    private static final int SEE_LEAF_4 = 0xff01;

    private static final int HYPERVISOR = 0x4000_0000;

    /** Timing information, as VMware defined it and KVM guests look for it. */
    private static final int MAX_HYPERVISOR = 0x4000_0010;

    /** KVM_FEATURE_CLOCKSOURCE2 and KVM_FEATURE_CLOCKSOURCE_STABLE_BIT, which every model has. */
    private static final int KVM_FEATURES = 1 << 3 | 1 << 24;

    /** The frequency of the local APIC timers, in every implementation. */
    private static final int APIC_KILOHERTZ = 1_000_000;

    /** By which SVM tells guests apart. */
    private static final int GUEST_IDS = 64;

    private static final int LINE_BYTES = 64;
    private static final int BRAND_BYTES = 48;

    /** Leaf 1: a hypervisor in ECX; a local APIC, several processors in EDX. */
    private static final int HYPERVISOR_BIT = 1 << 31, APIC = 1 << 9, HTT = 1 << 28;

    /** Bits of leaf 1 EDX that AMD repeats in leaf 0x80000001. */
    private static final int REPEATED = 0x0183_f3ff;

    private final CpuModel model;
    private final CpuIdentity identity;
    private final int apicId;
    private final int node;

    /** The cores of a package, and the bits of the APIC id that number them. */
    private final int count, coreBits;

    private final long hertz;
    private final List<CpuidLeaf> leaves = new ArrayList<>();

    CpuidLeaves(CpuModel model, int index, Topology topology, long hertz) {
        this.model = model;
        identity = model.identity();
        apicId = topology.apicId(index);
        node = topology.nodeOf(index);
        count = topology.cpusPerNode();
        coreBits = topology.coreBits();
        this.hertz = hertz;
    }

    List<CpuidLeaf> list() {
        basic();
        topology();
        stateComponents();
        if (identity.isAmd()) {
            frequencies();
        } else {
            add(2, SEE_LEAF_4, 0, 0, 0);
            caches(4, Math.min((1 << coreBits) - 1, 63) << 26);
        }
        hypervisor();
        extended();
        if (identity.isAmd()) {
            amd();
        }
        return List.copyOf(leaves);
    }

    private void frequencies() {
        int megahertz = (int) (hertz / 1_000_000);
        // A crystal, and how much faster the TSC is: there are 32 bits for its frequency.
        int ratio = hertz >>> 32 == 0 ? 1 : 2;
        add(0x15, 1, ratio, (int) (hertz / ratio), 0);
        add(0x16, megahertz, megahertz, 100, 0);
    }

    private int traits(int leaf, int subleaf, int register) {
        return (int) CpuTrait.bits(identity.traits(), leaf, subleaf, register);
    }

    private void add(int leaf, int eax, int ebx, int ecx, int edx) {
        add(leaf, 0, eax, ebx, ecx, edx);
    }

    private void add(int leaf, int subleaf, int eax, int ebx, int ecx, int edx) {
        leaves.add(new CpuidLeaf(leaf, subleaf, eax, ebx, ecx, edx));
    }

    /** The features that one of a leaf's registers reports. */
    private int features(int leaf, int register) {
        int bits = 0;
        for (Feature f : model.features()) {
            if (f.leaf == leaf && f.register == register) {
                bits |= 1 << f.bit;
            }
        }
        return bits;
    }

    private static int characters(String text, int from) {
        byte[] b = text.getBytes(StandardCharsets.US_ASCII);
        return b[from] | b[from + 1] << 8 | b[from + 2] << 16 | b[from + 3] << 24;
    }

    private void vendor(int leaf, int maximum) {
        String name = identity.vendor();
        add(leaf, maximum, characters(name, 0), characters(name, 8), characters(name, 4));
    }

    private int basicFeatures() {
        return features(1, EDX) | APIC | (count > 1 ? HTT : 0);
    }

    private void basic() {
        vendor(0, identity.isAmd() ? MAX_BASIC : INTEL_MAX_BASIC);
        add(
                1,
                identity.signature(),
                (apicId & 0xff) << 24 | Math.min(count, 255) << 16 | LINE_BYTES / 8 << 8,
                features(1, ECX) | HYPERVISOR_BIT,
                basicFeatures());
        add(6, 1 << 2, 0, 0, 0); // the APIC timer never stops
        int controls = traits(7, 2, EDX);
        add(
                7,
                controls == 0 ? 0 : 2,
                features(7, EBX),
                features(7, ECX),
                features(7, EDX) | traits(7, 0, EDX));
        if (controls != 0) {
            add(7, 2, 0, 0, 0, controls);
        }
    }

    private void topology() {
        add(0xb, 0, 0, 1, 1 << 8, apicId);
        add(0xb, 1, coreBits, count, 2 << 8 | 1, apicId);
    }

    private void stateComponents() {
        if (!model.has(Feature.XSAVE)) {
            return;
        }
        long all = XsaveLayout.components(model.features());
        int enabled = XsaveLayout.EXTENDED; // by XCR0 as it is after reset
        add(0xd, 0, (int) all, enabled, XsaveLayout.standardSize(all), 0);
        add(0xd, 1, features(0xd, EAX), model.has(Feature.XSAVEC) ? enabled : 0, 0, 0);
        for (int n = 2; n < Long.SIZE; n++) {
            if ((all >> n & 1) != 0) {
                add(0xd, n, XsaveLayout.size(n), XsaveLayout.offset(n), 0, 0);
            }
        }
    }

    private void hypervisor() {
        String name = "KVMKVMKVM\0\0\0";
        add(
                HYPERVISOR,
                MAX_HYPERVISOR,
                characters(name, 0),
                characters(name, 4),
                characters(name, 8));
        add(
                HYPERVISOR + 1,
                KVM_FEATURES | features(HYPERVISOR + 1, EAX) | identity.paravirtualFeatures(),
                0,
                0,
                0);
        add(MAX_HYPERVISOR, (int) (hertz / 1000), APIC_KILOHERTZ, 0, 0);
    }

    private void extended() {
        boolean amd = identity.isAmd();
        vendor(0x8000_0000, amd ? MAX_EXTENDED : INTEL_MAX_EXTENDED);
        // Topology extensions; several processors are cores, not threads.
        int topology = amd ? 1 << 22 | (count > 1 ? 1 << 1 : 0) : 0;
        add(
                0x8000_0001,
                amd ? identity.signature() : 0,
                0,
                features(0x8000_0001, ECX) | topology,
                features(0x8000_0001, EDX) | (amd ? basicFeatures() & REPEATED : 0));
        brand();
        add(
                0x8000_0006,
                0,
                0,
                kib(3, 2) << 16 | 6 << 12 | 1 << 8 | LINE_BYTES,
                amd ? kib(3, 3) / 512 << 18 | 8 << 12 | 1 << 8 | LINE_BYTES : 0);
        add(0x8000_0007, 0, 0, 0, 1 << 8); // the TSC is invariant
        add(
                0x8000_0008,
                (model.has(Feature.LA57) ? 57 : 48) << 8 | identity.physicalBits(),
                features(0x8000_0008, EBX) | traits(0x8000_0008, 0, EBX),
                amd ? coreBits << 12 | count - 1 : 0,
                0);
        if (model.has(Feature.SVM)) {
            // Revision 1; nested paging, and the address of the next instruction.
            add(0x8000_000a, 1, GUEST_IDS, 0, 1 | 1 << 3);
        }
    }

    private void brand() {
        String name = "Queztl CPU " + model.name();
        String brand =
                name.substring(0, Math.min(name.length(), BRAND_BYTES - 1))
                        + "\0".repeat(BRAND_BYTES);
        for (int at = 0; at < BRAND_BYTES; at += 16) {
            add(
                    0x8000_0002 + at / 16,
                    characters(brand, at),
                    characters(brand, at + 4),
                    characters(brand, at + 8),
                    characters(brand, at + 12));
        }
    }

    /** Adds the leaves that only AMD has. */
    private void amd() {
        // TLBs with 64 entries, fully associative; L1 caches.
        int level1 = 8 << 16 | 1 << 8 | LINE_BYTES;
        add(
                0x8000_0005,
                0xff40_ff40,
                0xff40_ff40,
                kib(1, 1) << 24 | level1,
                kib(2, 1) << 24 | level1);
        caches(0x8000_001d, 0);
        add(0x8000_001e, apicId, apicId & (1 << coreBits) - 1 & 0xff, node, 0);
        add(0x8000_0021, traits(0x8000_0021, 0, EAX), 0, traits(0x8000_0021, 0, ECX), 0);
    }

    private int kib(int type, int level) {
        for (CpuIdentity.Cache cache : identity.caches()) {
            if (cache.type() == type && cache.level() == level) {
                return cache.kib();
            }
        }
        return 0;
    }

    /** The cores of a package share the caches from level 3 on. */
    private void caches(int leaf, int cores) {
        int subleaf = 0;
        for (CpuIdentity.Cache cache : identity.caches()) {
            int sharing = cache.level() < 3 ? 1 : count;
            add(
                    leaf,
                    subleaf++,
                    cache.type()
                            | cache.level() << 5
                            | 1 << 8
                            | Math.min(sharing - 1, 0xfff) << 14
                            | cores,
                    cache.geometry(),
                    cache.sets() - 1,
                    0);
        }
    }
}
