package io.queztl.emulator.interpret;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.bytecode.Region;
import io.queztl.emulator.bytecode.RegionCompiler;
import io.queztl.emulator.bytecode.RegionEntry;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Decoder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Regions of a guest's code as a test wants them, not as the translator finds them. */
public final class OwnRegion {
    private static final int PAGE = 4096;

    private OwnRegion() {}

    /**
     * Translates blocks into one region, which can be entered at each of them from now on.
     *
     * @param hot in which form
     * @param addresses where the blocks begin; the code is mapped one to one
     */
    public static void make(Cpu c, boolean hot, long... addresses) {
        long first = addresses[0] & -PAGE;
        Map<Integer, Long> pages = new HashMap<>();
        List<Block> blocks = new ArrayList<>();
        List<Part> parts = new ArrayList<>();
        for (long a : addresses) {
            Block b =
                    c.shared.codeCache.decode(
                            c,
                            new CodeCache.Workspace(new Decoder(c.cpuid.features())),
                            a,
                            a,
                            Integer.MAX_VALUE);
            Part p = new Part((int) (a - first), b.decoded, b.bytes);
            p.enter();
            blocks.add(b);
            parts.add(p);
            pages.put(p.distance() & -PAGE, a & -PAGE);
        }
        Region r =
                Objects.requireNonNull(
                        RegionCompiler.compile(
                                parts.getFirst(),
                                parts,
                                pages,
                                c.shared.memory,
                                c.shared.smp,
                                hot));
        for (int k = 0; k < addresses.length; k++) {
            RegionEntry entry = r.entry(parts.get(k).distance());
            blocks.get(k).entry = entry;
            if (!blocks.get(k).use(r)) {
                throw new IllegalStateException("the code was written meanwhile");
            }
        }
    }
}
