package io.queztl.emulator.interpret;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.emulator.decode.Decoder;
import io.queztl.machine.memory.SecondStage;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of a VM's translated 64-bit code, which the target of a migration translates before
 * the guest arrives. See {@link io.queztl.machine.cpu.VmCpus#hotCode} for the list's form.
 */
public final class HotCodeList {
    private static final int CODE_SIZE = 8;

    /** The first instruction of a block after this offset may cross into the next page. */
    private static final int LAST_OFFSET = SecondStage.PAGE_SIZE - 16;

    private final Cpu cpu;
    private final CodeCache cache;

    /**
     * @param cpu any vCPU of the VM
     */
    public HotCodeList(Cpu cpu) {
        this.cpu = cpu;
        cache = cpu.shared.codeCache;
    }

    /** Lists the blocks that have machine code of the host. */
    public long[] list() {
        LongStream.Builder all = LongStream.builder();
        cache.forEach(b -> {
            if (b.valid && b.host != null && (b.key & 3) == Block.sizeCode(CODE_SIZE)) {
                all.add(b.physical()).add(b.head);
            }
        });
        return all.build().toArray();
    }

    /** Decodes and translates the blocks of an untrusted list; no vCPU may run. */
    public void translate(long[] list) {
        HotMachineCode translator = cache.hotMachineCode;
        if (translator == null) {
            return;
        }
        CodeCache.Workspace workspace = new CodeCache.Workspace(new Decoder(cpu.cpuid.features()));
        int codeSize = cpu.codeSize;
        cpu.shared.exclusive.enter(cpu);
        try {
            cpu.codeSize = CODE_SIZE;
            // A region takes in only those neighbours of its first block that are decoded.
            @Nullable Block[] blocks = new Block[list.length / 2];
            for (int n = 0; n < blocks.length; n++) {
                blocks[n] = decode(workspace, list[2 * n]);
            }
            for (int n = 0; n < blocks.length; n++) {
                Block b = blocks[n];
                long linear = list[2 * n + 1];
                if (b != null && linear != 0 && ((linear ^ b.physical()) & 0xfff) == 0) {
                    translator.ahead(b, linear);
                }
            }
        } finally {
            cpu.codeSize = codeSize;
            cpu.shared.exclusive.leave(cpu);
        }
    }

    private @Nullable Block decode(CodeCache.Workspace workspace, long physical) {
        if ((physical & 0xfff) > LAST_OFFSET
                || cpu.shared.memory.secondStage().ramPage(physical) < 0) {
            return null;
        }
        try {
            return cache.decode(cpu, workspace, 0, physical, Integer.MAX_VALUE);
        } catch (GuestException e) {
            // The page has changed since the list was made, and holds no instruction there.
            return null;
        }
    }
}
