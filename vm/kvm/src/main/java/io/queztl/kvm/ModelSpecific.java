package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuTrait;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Model-specific registers: those that a guest was shown and that no other register holds. What KVM
 * has beside them belongs to features that no CPU model has.
 */
final class ModelSpecific {
    static final int TSC = 0x10, APIC_BASE = 0x1b, TSC_DEADLINE = 0x6e0;
    static final int MICROCODE = 0x8b, SYSTEM_TIME = 0x4b56_4d01, STEAL_TIME = 0x4b56_4d03;
    private static final int PLATFORM_INFO = 0xce, MISC_ENABLE = 0x1a0, MTRR_DEFAULT_TYPE = 0x2ff;

    /** Without this bit of MISC_ENABLE, Linux avoids REP MOVS on Intel's CPUs. */
    private static final long FAST_STRINGS = 1;

    /** Write-back everywhere, as firmware would leave it. */
    private static final long WRITE_BACK = 0x806;

    private static final List<Integer> SAVED =
            Stream.concat(
                            IntStream.range(0x200, 0x210).boxed(), // variable MTRRs
                            Stream.of(
                                    0x3b, // TSC_ADJUST
                                    0x48, // SPEC_CTRL
                                    CpuTrait.CAPABILITIES_MSR,
                                    0x122, // TSX_CTRL
                                    0xc001_011f, // VIRT_SPEC_CTRL
                                    0x174, // SYSENTER_CS, _ESP, _EIP
                                    0x175,
                                    0x176,
                                    0x17a, // MCG_STATUS, MCG_CTL
                                    0x17b,
                                    MISC_ENABLE,
                                    0x250, // fixed MTRRs
                                    0x258,
                                    0x259,
                                    0x268,
                                    0x269,
                                    0x26a,
                                    0x26b,
                                    0x26c,
                                    0x26d,
                                    0x26e,
                                    0x26f,
                                    0x277, // PAT
                                    MTRR_DEFAULT_TYPE,
                                    0xc000_0081, // STAR, LSTAR, CSTAR, FMASK
                                    0xc000_0082,
                                    0xc000_0083,
                                    0xc000_0084,
                                    0xc000_0102, // KERNEL_GS_BASE
                                    0xc000_0103, // TSC_AUX
                                    0x4b56_4d00, // the paravirtual clock
                                    SYSTEM_TIME,
                                    STEAL_TIME,
                                    0x4b56_4d04)) // paravirtual EOI
                    .toList();

    private static final int HEADER = 8, ENTRY = 16;

    private ModelSpecific() {}

    /**
     * Leaves a vCPU as firmware would.
     *
     * @param microcode the host's revision, by which kernels judge errata
     */
    static void powerOn(DeviceFile vcpu, CpuIdentity identity, long microcode) {
        write(vcpu, MICROCODE, microcode);
        write(vcpu, MTRR_DEFAULT_TYPE, WRITE_BACK);
        write(vcpu, MISC_ENABLE, read(vcpu, MISC_ENABLE) | FAST_STRINGS);
        // Hides CPUID faulting, which the software CPU lacks.
        write(vcpu, PLATFORM_INFO, 0);
        write(vcpu, CpuTrait.CAPABILITIES_MSR, CpuTrait.capabilities(identity.traits()));
    }

    /** One register; 0 if KVM does not have it. For {@code /dev/kvm}, what KVM can offer in it. */
    static long read(DeviceFile vcpu, int number) {
        return read(vcpu, List.of(number)).getOrDefault(number, 0L);
    }

    /** All that are saved, those aside that KVM does not have on this host. */
    static SortedMap<Integer, Long> read(DeviceFile vcpu) {
        return read(vcpu, SAVED);
    }

    private static SortedMap<Integer, Long> read(DeviceFile vcpu, List<Integer> numbers) {
        SortedMap<Integer, Long> values = new TreeMap<>();
        try (Arena local = Arena.ofConfined()) {
            MemorySegment table = local.allocate(HEADER + (long) ENTRY * numbers.size(), 8);
            // KVM stops at the first that it does not have, and says how many it has read.
            for (int from = 0, done; from < numbers.size(); from += done + 1) {
                int count = numbers.size() - from;
                table.set(JAVA_INT, 0, count);
                for (int n = 0; n < count; n++) {
                    table.set(JAVA_INT, HEADER + (long) ENTRY * n, numbers.get(from + n));
                }
                done = Request.GET_MSRS.on(vcpu, table);
                for (int n = 0; n < done; n++) {
                    long value = table.get(JAVA_LONG, HEADER + (long) ENTRY * n + 8);
                    values.put(numbers.get(from + n), value);
                }
            }
        }
        return values;
    }

    /** Puts back what was saved; what KVM does not have, or take, is left out. */
    static void write(DeviceFile vcpu, SortedMap<Integer, Long> values) {
        for (Map.Entry<Integer, Long> e : values.entrySet()) {
            if (SAVED.contains(e.getKey())) {
                write(vcpu, e.getKey(), e.getValue());
            }
        }
    }

    /** Writes one register; false if KVM does not take it. */
    static boolean write(DeviceFile vcpu, int number, long value) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment table = local.allocate(HEADER + ENTRY, 8);
            table.set(JAVA_INT, 0, 1);
            table.set(JAVA_INT, HEADER, number);
            table.set(JAVA_LONG, HEADER + 8, value);
            return Request.SET_MSRS.on(vcpu, table) == 1;
        }
    }
}
