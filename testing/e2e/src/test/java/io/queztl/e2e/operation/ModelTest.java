package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.access.Role;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/** The model must allow what is promised, and nothing else. */
class ModelTest {
    private static final Instant NOON = Instant.parse("2026-03-10T12:00:00Z");

    private final Model model = new Model();
    private final Shelf shelf = model.shelf(Place.NEAR);

    private static JsonNode vm(String id, String name) {
        return Rest.JSON.valueToTree(Map.of("id", id, "name", name, "state", "ended"));
    }

    private Backup backup(String name, String vm, int hours) {
        return backup(name, vm, NOON.plus(Duration.ofHours(hours)));
    }

    private Backup backup(String name, String vm, Instant time) {
        String taken = time.toString();
        JsonNode listed = Rest.JSON.valueToTree(Map.of("name", name, "id", vm, "taken", taken));
        Backup backup = new Backup(listed, null, NOON, NOON);
        shelf.backups.put(name, backup);
        return backup;
    }

    private List<String> lostIfAllAreGone(Keep keep) {
        shelf.retentions.add(new Shelf.Retention(_ -> true, keep, null));
        return shelf.lost(Set.of(), NOON);
    }

    private List<Rule> compare(JsonNode... listed) {
        Map<String, JsonNode> byId = new HashMap<>();
        Stream.of(listed).forEach(each -> byId.put(each.path("id").asString(), each));
        return model.compare(byId).stream().map(Violation::rule).toList();
    }

    @Test
    void backup_goesOnlyByItsDeletion_unlessItIsProtected() {
        backup("kept", "db", -3);
        backup("deleted", "db", -2).doomed = true;
        Backup guarded = backup("protected", "db", -1);
        guarded.doomed = true;
        guarded.protectedByUser = true;
        assertThat(lostIfAllAreGone(Keep.ALL)).containsExactly("kept", "protected");
        assertThat(shelf.lost(Set.of("kept", "protected"), NOON)).isEmpty();
    }

    @Test
    void unreportedAttempt_goesOnlyAfterADeletion_andForItsSuccessor() {
        backup("reported", "db", 0);
        backup("attempt", "db", 0).attempted = NOON.minus(Shelf.TURN);
        backup("successor", "db", NOON.plusSeconds(3));
        assertThat(shelf.lost(Set.of("successor"), NOON)).containsExactly("reported", "attempt");
        shelf.deletion = NOON.plusSeconds(1);
        assertThat(shelf.lost(Set.of("successor"), NOON)).containsExactly("reported");
        assertThat(shelf.lost(Set.of("reported"), NOON)).containsExactly("attempt", "successor");
    }

    @Test
    void retention_countsTheBackupsOfEachVm_andNoneOfTheFuture() {
        backup("older", "db", -2);
        backup("newest", "db", -1);
        backup("future", "db", 5);
        backup("other", "web", -9);
        assertThat(lostIfAllAreGone(new Keep(1, 0))).containsExactly("newest", "future", "other");
    }

    @Test
    void unseenPrune_isBelievedOnlyBesideASchedulesRetention() {
        backup("pruned", "db", -2);
        backup("other", "db", -1);
        shelf.prunedUnseen(List.of("pruned"));
        assertThat(shelf.lost(Set.of(), NOON)).containsExactly("pruned", "other");
        shelf.retentions.add(new Shelf.Retention(_ -> false, new Keep(2, 0), null));
        shelf.prunedUnseen(List.of("pruned"));
        assertThat(shelf.lost(Set.of(), NOON)).containsExactly("other");
    }

    @Test
    void dailyRetention_keepsTheNewestOfEachDay() {
        backup("too old", "db", -48);
        backup("yesterday morning", "db", -26);
        backup("yesterday", "db", -24);
        backup("morning", "db", -2);
        backup("today", "db", -1);
        assertThat(lostIfAllAreGone(new Keep(1, 2))).containsExactly("yesterday", "today");
    }

    @Test
    void retentionThatHasEnded_excusesNoLaterLoss() {
        backup("older", "db", -2);
        backup("newest", "db", -1);
        assertThat(lostIfAllAreGone(new Keep(1, 0))).containsExactly("newest");
        shelf.retentions.getFirst().until = NOON;
        shelf.accept(Set.of("older", "newest"), NOON.plusSeconds(1));
        assertThat(shelf.lost(Set.of("newest"), NOON)).containsExactly("older");
    }

    @Test
    void deletionWithAnUnknownOutcome_allowsBoth() {
        Vm vm = model.add(vm("1", "db"), Vm.Kind.TINY);
        assertThat(compare()).containsExactly(Rule.VM_LOST);
        vm.fate = Vm.Fate.MAY_GO;
        assertThat(compare()).isEmpty();
        assertThat(compare(vm("1", "db"))).isEmpty();
        vm.fate = Vm.Fate.GONE;
        assertThat(compare(vm("1", "db"))).containsExactly(Rule.VM_LOST);
    }

    @Test
    void adminsVm_isDisplacedOnlyByAnAdmin() {
        model.add(vm("1", "db"), Vm.Kind.TINY).reserved = true;
        model.claims.put("db", Role.OPERATOR);
        assertThat(compare(vm("1", "db-1"), vm("2", "db"))).containsExactly(Rule.VM_DISPLACED);
        model.claims.put("db", Role.ADMIN);
        assertThat(compare(vm("1", "db-1"), vm("2", "db"))).isEmpty();
    }

    @Test
    void volume_hasAnyValueOfAWriteThatFailed_untilOneSucceeds() {
        Volume volume = new Volume("data", false, 1, null);
        volume.writing(2);
        assertThat(volume.current()).containsExactly(1L, 2L);
        volume.written(3, NOON);
        assertThat(volume.current()).containsExactly(3L);
        assertThat(volume.since(NOON.minusSeconds(1))).containsExactly(1L, 2L, 3L);
    }

    @Test
    void seed_givesOneScenario_andSeedsTogetherUseEveryStep() {
        assertThat(Generator.generate(7)).isEqualTo(Generator.generate(7));
        Set<Class<?>> used = new HashSet<>();
        for (long seed = 0; seed < 200; seed++) {
            Generator.generate(seed).actions().forEach(each -> used.add(each.step().getClass()));
        }
        assertThat(
                        Stream.of(
                                        VmSteps.class,
                                        BackupSteps.class,
                                        ScheduleSteps.class,
                                        Faults.class)
                                .flatMap(steps -> Stream.of(steps.getDeclaredClasses()))
                                .filter(Class::isRecord))
                .allMatch(used::contains);
    }
}
