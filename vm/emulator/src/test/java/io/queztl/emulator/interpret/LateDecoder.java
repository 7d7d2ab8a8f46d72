package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Decoder;

/** A vCPU that found no block, and was preempted while another vCPU decoded and ran it. */
public final class LateDecoder {
    private LateDecoder() {}

    /** Decodes the block at an address that is mapped one to one, in place of the cached one. */
    public static void decode(Cpu c, long address) {
        CodeCache.Workspace workspace = new CodeCache.Workspace(new Decoder(c.cpuid.features()));
        Block _ = c.shared.codeCache.decode(c, workspace, address, address, Integer.MAX_VALUE);
    }
}
