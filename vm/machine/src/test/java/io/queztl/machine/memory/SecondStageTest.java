package io.queztl.machine.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.junit.jupiter.api.Test;

class SecondStageTest {
    private static final long PAGE = SecondStage.PAGE_SIZE;

    private static List<Long> takeDirty(SecondStage stage) {
        List<Long> pages = new ArrayList<>();
        stage.takeDirty(address -> pages.add(address / PAGE));
        return pages;
    }

    @Test
    void takeDirty_findsEachPageOnce_andTouchedOnesOnceGathered() {
        SecondStage stage = new SecondStage(1500);
        for (long page : List.of(0L, 511L, 512L, 1499L)) {
            stage.set(page * PAGE, SecondStage.DIRTY | SecondStage.CODE);
        }
        stage.set(700 * PAGE, SecondStage.TOUCHED);

        assertThat(takeDirty(stage)).containsExactly(0L, 511L, 512L, 1499L);
        assertThat(takeDirty(stage)).isEmpty();
        stage.gather();
        assertThat(takeDirty(stage)).containsExactly(700L);
        assertThat(stage.state(0)).isEqualTo(SecondStage.CODE);
    }

    @Test
    void pagesMarkedDuringScans_areNeverMissed() {
        int pages = 1 << 18;
        SecondStage stage = new SecondStage(pages);
        Thread writer =
                Thread.ofPlatform()
                        .start(() -> {
                            for (long page = 0; page < pages; page++) {
                                stage.set(
                                        page * PAGE,
                                        page % 2 == 0 ? SecondStage.DIRTY : SecondStage.TOUCHED);
                            }
                        });
        BitSet found = new BitSet();
        for (boolean last = false; !last; ) {
            last = !writer.isAlive();
            stage.gather();
            stage.takeDirty(address -> found.set((int) (address / PAGE)));
        }
        assertThat(found.cardinality()).isEqualTo(pages);
    }

    @Test
    void absentPage_isFetchedForVcpusAndForDma() {
        try (GuestMemory memory = new GuestMemory(8 * PAGE)) {
            SecondStage stage = memory.secondStage();
            stage.set(2 * PAGE, SecondStage.ABSENT);
            stage.set(5 * PAGE, SecondStage.ABSENT);
            List<Long> fetched = new ArrayList<>();
            stage.pageSource((address, bytes) -> {
                fetched.add(address / PAGE);
                stage.clear(address, SecondStage.ABSENT);
            });

            assertThat(stage.ramPage(2 * PAGE + 9)).isEqualTo(2 * PAGE);
            assertThat(memory.read64(5 * PAGE - 1)).isZero();
            assertThat(memory.offset(0, 8 * PAGE)).isZero();

            assertThat(fetched).containsExactly(2L, 5L);
        }
    }
}
