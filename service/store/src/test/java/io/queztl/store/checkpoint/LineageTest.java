package io.queztl.store.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Restart;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.VmMetadata;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LineageTest {
    private final Lineage backup = Lineage.NONE.next("monday", 0).next("monday", 0);
    private final Lineage today = backup.next("monday", 0).next("tuesday", 0);

    @Test
    void backup_isOutdatedByALaterCheckpoint_butNotTheOtherWayRound() {
        assertThat(today.outdates(backup, 0)).isTrue();
        assertThat(today.outdates(Lineage.NONE, 0)).isTrue();
        assertThat(backup.outdates(today, 0)).isFalse();
        assertThat(today.outdates(today, 0)).isFalse();
    }

    @Test
    void backupThatHasContinued_neverIncludesTheLostCheckpoint_whateverItsNumber() {
        Lineage continued = backup;
        for (int i = 0; i < 10; i++) {
            continued = continued.next("wednesday", 0);
            assertThat(continued.includes(today)).isFalse();
            assertThat(today.outdates(continued, 0)).isFalse();
        }
    }

    @Test
    void targetOfAMigration_includesWhatItsSourceSentAfterTheFileWasCopied() {
        Lineage sent = today.next("m", 0).next("m", 1);
        Place arrived = new Place(1, Place.State.HERE, "m");

        for (Lineage copied : List.of(today, today.next("m", 0), Lineage.NONE)) {
            Lineage target = copied.at(arrived).next("thursday", 1);
            assertThat(target.at(arrived)).isEqualTo(target);
            assertThat(target.includes(sent)).isTrue();
            assertThat(target.includes(today)).isTrue();
        }
        assertThat(backup.at(arrived).includes(today)).isFalse();
    }

    @Test
    void manyBranches_areBounded_andIncludeTheForgottenOnes() {
        Lineage later = today;
        for (int i = 0; i < 100; i++) {
            later = later.next("day " + i, 0);
        }

        assertThat(later.branches()).hasSize(Lineage.MAX_BRANCHES);
        assertThat(later.includes(today)).isTrue();
        assertThat(later.outdates(today, 0)).isTrue();
    }

    @Test
    void newestCheckpoint_isChosenByLineage_notByTheClock() {
        Checkpoint early = checkpoint(2000, backup);
        Checkpoint late = checkpoint(1000, today);

        assertThat(Checkpoint.newest(List.of(early, late))).isEqualTo(late);
        assertThat(Checkpoint.newest(List.of(early, late.withLineage(null)))).isEqualTo(early);
    }

    private static Checkpoint checkpoint(long millis, Lineage lineage) {
        return new Checkpoint(
                "vm",
                0,
                millis,
                Instant.ofEpochMilli(millis),
                VmMetadata.now(Restart.NO),
                "{}",
                false,
                Map.of(),
                List.of(),
                lineage,
                null);
    }
}
