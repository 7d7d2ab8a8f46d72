package io.queztl.kvm;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.XsaveLayout;
import io.queztl.machine.state.Bytes;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Set;

/**
 * The x87, SSE and AVX state. KVM leaves out of its XSAVE area what the guest has not touched;
 * states of ours are whole, so that equal ones are equal.
 */
final class Vectors {
    private static final int X87_CONTROL = 0, MXCSR = 24, MXCSR_MASK = 28;
    private static final int X87_REGISTERS = 32, XMM = 160, XMM_END = 416;

    /** After FINIT, and after reset. */
    private static final int INITIAL_CONTROL = 0x37f, INITIAL_MXCSR = 0x1f80;

    private Vectors() {}

    private static long components(List<CpuidLeaf> cpuid) {
        Set<Feature> features = Feature.of(cpuid);
        return XsaveLayout.components(features.contains(Feature.XSAVE) ? features : Set.of())
                | (Cpuid.wideVectors(cpuid).isEmpty() ? 0 : Cpuid.WIDE_VECTORS);
    }

    /** The state of a vCPU that has this CPUID. */
    static Bytes read(DeviceFile vcpu, List<CpuidLeaf> cpuid) {
        long components = components(cpuid);
        List<CpuidLeaf> wide = Cpuid.wideVectors(cpuid);
        byte[] area = new byte[Request.GET_XSAVE.bytes];
        try (Arena local = Arena.ofConfined()) {
            MemorySegment native_ = local.allocate(area.length, 64);
            Request.GET_XSAVE.on(vcpu, native_);
            MemorySegment.copy(native_, ValueLayout.JAVA_BYTE, 0, area, 0, area.length);
        }
        ByteBuffer from = ByteBuffer.wrap(area).order(ByteOrder.LITTLE_ENDIAN);
        ByteBuffer to =
                ByteBuffer.allocate(
                                wide.isEmpty() ? XsaveLayout.standardSize(components) : area.length)
                        .order(ByteOrder.LITTLE_ENDIAN);
        long there = from.getLong(XsaveLayout.HEADER) & components;
        if (has(there, XsaveLayout.X87)) {
            to.put(0, from, 0, MXCSR);
            to.put(X87_REGISTERS, from, X87_REGISTERS, XMM - X87_REGISTERS);
        } else {
            to.putShort(X87_CONTROL, (short) INITIAL_CONTROL);
        }
        boolean mxcsr = has(there, XsaveLayout.SSE) || has(there, XsaveLayout.AVX);
        to.putInt(MXCSR, mxcsr ? from.getInt(MXCSR) : INITIAL_MXCSR);
        to.putInt(MXCSR_MASK, 0xffff);
        if (has(there, XsaveLayout.SSE)) {
            to.put(XMM, from, XMM, XMM_END - XMM);
        }
        for (int n = 2; n <= XsaveLayout.LAST; n++) {
            if (has(there, n)) {
                int at = XsaveLayout.offset(n);
                to.put(at, from, at, XsaveLayout.size(n));
            }
        }
        for (CpuidLeaf part : wide) {
            if (has(there, part.subleaf())) {
                to.put(part.ebx(), from, part.ebx(), part.eax());
            }
        }
        to.putLong(XsaveLayout.HEADER, components);
        return Bytes.of(to.array());
    }

    private static boolean has(long components, int number) {
        return (components >>> number & 1) != 0;
    }

    /** Replaces the state of a vCPU that has this CPUID. */
    static void write(DeviceFile vcpu, List<CpuidLeaf> cpuid, Bytes image) {
        long components = components(cpuid);
        ByteBuffer from = image.buffer();
        try (Arena local = Arena.ofConfined()) {
            MemorySegment area = local.allocate(Request.SET_XSAVE.bytes, 64);
            ByteBuffer to = area.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            to.put(0, from, 0, Math.min(from.limit(), to.limit()));
            to.putInt(MXCSR, to.getInt(MXCSR) & 0xffff);
            to.putInt(MXCSR_MASK, 0);
            // Of the header only this: the rest would say that the area is compacted.
            to.put(XsaveLayout.HEADER, new byte[XsaveLayout.EXTENDED - XsaveLayout.HEADER]);
            to.putLong(XsaveLayout.HEADER, from.getLong(XsaveLayout.HEADER) & components);
            Request.SET_XSAVE.on(vcpu, area);
        }
    }
}
