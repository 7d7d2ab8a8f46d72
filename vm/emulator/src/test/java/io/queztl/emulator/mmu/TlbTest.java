package io.queztl.emulator.mmu;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class TlbTest {
    /** What one entry is about. */
    private record Entry(long tag, long addend, boolean global, int shift) {}

    private final Random random = new Random(7);
    private final Tlb tlb = new Tlb();
    private final @Nullable Entry[] model = new Entry[Tlb.ENTRIES];

    private void set(long tag) {
        int shift = random.nextInt(8) == 0 ? 21 : 12;
        boolean global = random.nextBoolean();
        int x = Mmu.slot(tag);
        tlb.set(x, tag, tag >>> 3 & Mmu.PAGE, global, shift);
        model[x >> 1] = new Entry(tag, tag >>> 3 & Mmu.PAGE, global, shift);
    }

    private long page() {
        long kernel = random.nextBoolean() ? 0xffff_8000_0000_0000L : 0;
        return kernel + ((long) random.nextInt(random.nextBoolean() ? 20_000 : 600) << 12);
    }

    private void flush(Predicate<Entry> gone) {
        for (int k = 0; k < model.length; k++) {
            Entry e = model[k];
            if (e != null && gone.test(e)) {
                model[k] = null;
            }
        }
    }

    private void compare() {
        for (int k = 0; k < model.length; k++) {
            Entry e = model[k];
            assertThat(tlb.pairs[2 * k]).isEqualTo(e == null ? Tlb.INVALID : e.tag);
            if (e != null) {
                assertThat(tlb.pairs[2 * k + 1]).isEqualTo(e.addend);
            }
        }
    }

    @Test
    void anyOrderOfFillsAndFlushes_leavesWhatAnArrayWould() {
        for (int n = 0; n < 3000; n++) {
            // Few and many between two flushes.
            int fills = random.nextInt(random.nextInt(4) == 0 ? 2000 : 100);
            for (int k = 0; k < fills; k++) {
                set(page());
            }
            switch (random.nextInt(5)) {
                case 0 -> {
                    tlb.flush();
                    flush(e -> true);
                }
                case 1 -> {
                    tlb.flushNonGlobal();
                    flush(e -> !e.global);
                }
                default -> {
                    long at = page() + random.nextInt(4096);
                    tlb.flushPage(at);
                    flush(e -> (e.tag ^ at) >>> e.shift == 0);
                }
            }
            if (n % 50 == 0) {
                compare();
            }
        }
        compare();
    }

    @Test
    void pageOfRam_isFlushedWhereverItIsSeen() {
        tlb.set(Mmu.slot(0x5000), 0x5000, 0x9000 - 0x5000, false, 12);
        tlb.set(Mmu.slot(0x6000), 0x6000, 0x9000 - 0x6000, true, 12);
        tlb.set(Mmu.slot(0x7000), 0x7000, 0xa000 - 0x7000, false, 12);
        tlb.flushTarget(0x9000);
        assertThat(tlb.pairs[Mmu.slot(0x5000)]).isEqualTo(Tlb.INVALID);
        assertThat(tlb.pairs[Mmu.slot(0x6000)]).isEqualTo(Tlb.INVALID);
        assertThat(tlb.pairs[Mmu.slot(0x7000)]).isEqualTo(0x7000);
    }
}
