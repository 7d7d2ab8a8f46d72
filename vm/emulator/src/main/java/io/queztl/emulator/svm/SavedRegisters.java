package io.queztl.emulator.svm;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Msrs;
import io.queztl.emulator.ops.MsrAccess;

/** What VMLOAD and VMSAVE bring to and from a control block, since VMRUN leaves it alone. */
public final class SavedRegisters {
    private static final long LOW32 = 0xffff_ffffL;

    private SavedRegisters() {}

    /** VMLOAD. */
    public static void load(Cpu c, long address) {
        Vmcb v = new Vmcb(c, address);
        v.load(c, Cpu.FS, Vmcb.FS);
        v.load(c, Cpu.GS, Vmcb.GS);
        v.load(c, Cpu.LDTR, Vmcb.LDTR);
        v.load(c, Cpu.TR, Vmcb.TR);
        Msrs m = c.msrs;
        m.star = v.get(Vmcb.STAR);
        m.lstar = v.get(Vmcb.LSTAR);
        m.cstar = v.get(Vmcb.CSTAR);
        m.fmask = v.get(Vmcb.FMASK) & LOW32;
        m.kernelGsBase = v.get(Vmcb.KERNEL_GS_BASE);
        m.sysenterCs = v.get(Vmcb.SYSENTER_CS) & LOW32;
        m.sysenterEsp = MsrAccess.sysenterAddress(c, v.get(Vmcb.SYSENTER_ESP));
        m.sysenterEip = MsrAccess.sysenterAddress(c, v.get(Vmcb.SYSENTER_EIP));
        c.updateMode();
    }

    /** VMSAVE. */
    public static void save(Cpu c, long address) {
        Vmcb v = new Vmcb(c, address);
        v.save(c, Cpu.FS, Vmcb.FS);
        v.save(c, Cpu.GS, Vmcb.GS);
        v.save(c, Cpu.LDTR, Vmcb.LDTR);
        v.save(c, Cpu.TR, Vmcb.TR);
        Msrs m = c.msrs;
        v.set(Vmcb.STAR, m.star);
        v.set(Vmcb.LSTAR, m.lstar);
        v.set(Vmcb.CSTAR, m.cstar);
        v.set(Vmcb.FMASK, m.fmask);
        v.set(Vmcb.KERNEL_GS_BASE, m.kernelGsBase);
        v.set(Vmcb.SYSENTER_CS, m.sysenterCs);
        v.set(Vmcb.SYSENTER_ESP, m.sysenterEsp);
        v.set(Vmcb.SYSENTER_EIP, m.sysenterEip);
    }
}
