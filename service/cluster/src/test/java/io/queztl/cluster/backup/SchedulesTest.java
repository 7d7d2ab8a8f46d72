package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.VmFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;

class SchedulesTest extends BackupsFixture {
    private static final long HOUR = 3600;
    private static final VmSelection DB = VmSelection.of("db");
    private static final VmSelection ALL = new VmSelection(List.of(), List.of(), true, false);

    private String schedule(VmSelection vms, BackupPlace to, long seconds, int keep)
            throws InterruptedException {
        RetentionChange last = new RetentionChange(keep, null, null, null);
        return backups.setSchedule(
                new ScheduleRequest(null, vms, to, seconds, last, null), printed::add);
    }

    private void passHours(int count) throws InterruptedException {
        for (int i = 0; i < count; i++) {
            now = now.plusSeconds(HOUR);
            backups.runDue();
        }
    }

    private ScheduleInfo only() throws InterruptedException {
        List<ScheduleInfo> all = backups.schedules(true);
        assertThat(all).hasSize(1);
        return all.getFirst();
    }

    @Test
    void schedule_outlivesItsVm_andFollowsARename() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 2);
        node.store().rename(node.store().get("db"), "ledger");
        passHours(3);
        assertThat(backups.list(place))
                .extracting(BackupInfo::vm)
                .containsExactly("ledger", "ledger");

        node.remove("ledger", false);
        assertThat(only().problem()).startsWith("no VM matches db");
        String id = define("db", Map.of()).id();
        passHours(1);
        assertThat(only().problem()).isNull();
        assertThat(backups.list(place)).hasSize(3).anyMatch(each -> id.equals(each.id()));

        node.remove("db", false);
        assertThat(backups.removeSchedules(DB, null, printed::add)).hasSize(1);
        assertThat(backups.needed()).isFalse();
    }

    @Test
    void scheduleOfARenamedVm_staysWhenAnotherVmGetsItsFirstName() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 2);
        node.store().rename(node.store().get("db"), "ledger");
        schedule(VmSelection.of("ledger"), place, HOUR, 2);
        define("db", Map.of());
        schedule(DB, place, HOUR, 2);
        assertThat(backups.schedules(true))
                .extracting(ScheduleInfo::vm)
                .containsExactly("db", "ledger");
    }

    @Test
    void labelsAndAll_selectLaterVms() throws Exception {
        BackupPlace labelled = place("labelled");
        schedule(ALL, place, HOUR, 1);
        schedule(new VmSelection(List.of(), List.of("tier=data"), false, false), labelled, HOUR, 1);
        define("db", Map.of("tier", "data"));
        define("web", Map.of("tier", "front"));
        define("cache", Map.of("queztl.backup", "off"));
        passHours(1);
        assertThat(backups.list(place)).extracting(BackupInfo::vm).containsExactly("db", "web");
        assertThat(backups.list(labelled)).extracting(BackupInfo::vm).containsExactly("db");
    }

    @Test
    void twoSchedulesInOnePlace_eachExpireOnlyTheirOwnBackups() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 2);
        String slow = schedule(ALL, place, 3 * HOUR, 3);
        now = now.plusMillis(1);
        backups.runDue();
        passHours(10);
        backups.removeSchedule(slow, printed::add);
        passHours(1);
        assertThat(backups.list(place))
                .hasSize(5)
                .filteredOn(each -> slow.equals(each.schedule()))
                .hasSize(3);
    }

    @Test
    void partOfARetentionThatIsOmitted_staysAsItIs() throws Exception {
        define("db", Map.of());
        RetentionChange both = new RetentionChange(24, 30, null, null);
        backups.setSchedule(new ScheduleRequest(null, DB, place, HOUR, both, null), _ -> {});
        schedule(DB, place, 2 * HOUR, 12);
        assertThat(only().keep()).isEqualTo(new Retention(12, 30, 0, 0));
        assertThat(printed).anyMatch(line -> line.contains("last 12, daily 30"));
        RetentionChange noDays = new RetentionChange(null, 0, null, null);
        backups.setSchedule(new ScheduleRequest(null, DB, place, HOUR, noDays, null), _ -> {});
        assertThat(only().keep()).isEqualTo(new Retention(12, 0, 0, 0));
    }

    @Test
    void changeWithThePlaceAsListed_keepsItsSecrets() throws Exception {
        define("db", Map.of());
        String name =
                schedule(
                        DB,
                        new BackupPlace(
                                place.location(), Map.of("RESTIC_PASSWORD", Secret.of("hunter2"))),
                        HOUR,
                        1);
        BackupPlace listed = new BackupPlace(only().place(), Map.of());
        backups.setSchedule(new ScheduleRequest(name, DB, listed, 2 * HOUR, null, null), _ -> {});
        assertThat(only().everySeconds()).isEqualTo(2 * HOUR);
        assertThat(ScheduleBook.read(node.home()).plans().values())
                .singleElement()
                .matches(plan -> plan.place().variables().containsKey("RESTIC_PASSWORD"));
    }

    @Test
    void clockThatWasAhead_suspendsNothing() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 1);
        Instant right = now;
        now = now.plus(Duration.ofDays(365));
        passHours(1);
        now = right;
        restartDaemon();
        passHours(2);
        assertThat(backups.list(place)).extracting(BackupInfo::taken).hasSize(2).contains(now);
    }

    @Test
    void placeThatHangs_delaysNoOther() throws Exception {
        define("db", Map.of());
        BackupPlace dead = place("dead");
        schedule(DB, dead, HOUR, 1);
        schedule(DB, place, HOUR, 5);
        CompletableFuture<Boolean> revived = new CompletableFuture<>();
        Semaphore healthy = new Semaphore(0);
        opening =
                where -> {
                    if (where.equals(dead)) {
                        revived.join();
                    }
                    healthy.release();
                };
        FutureTask<Boolean> first =
                new FutureTask<>(() -> {
                    backups.runDue();
                    return true;
                });
        Thread.ofPlatform().start(first);
        healthy.acquire();
        while (backups.list(place).size() < 2) {
            passHours(1);
        }
        revived.complete(true);
        first.get();
        assertThat(backups.list(dead)).hasSize(1);
    }

    @Test
    void placeThatIsNotMounted_isCreatedAgainOnlyOnPurpose() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 1);
        Path mount = Path.of(place.location());
        Files.move(mount, folder.resolve("storage"));
        Files.createDirectory(mount);
        place = new BackupPlace(mount + "/./", Map.of());
        assertThatThrownBy(() -> backUp("db")).hasMessageContaining("queztl backup init");
        assertThatThrownBy(() -> schedule(DB, place, HOUR, 1)).hasMessageContaining("mounted");
        passHours(1);
        assertThat(only().problem()).contains("mounted");
        assertThat(mount).isEmptyDirectory();

        backups.init(place);
        assertThatThrownBy(() -> backups.verify(List.of(), place))
                .hasMessageContaining("no backup");
        passHours(1);
        assertThat(only().problem()).isNull();
    }

    @Test
    void scheduledVerification_reportsDamage() throws Exception {
        define("db", Map.of());
        backups.setSchedule(new ScheduleRequest(null, DB, place, 100 * HOUR, null, HOUR), _ -> {});
        passHours(2);
        assertThat(only().verified()).isEqualTo(now);
        damage("kernel");
        passHours(1);
        assertThat(only().problem()).contains("is damaged");
        assertThat(only().verified()).isBefore(now);
    }

    @Test
    void scheduleInAVmsFolder_movesToTheBook_withItsLastSuccess() throws Exception {
        Path file = define("db", Map.of()).folder().resolve(StoredSchedule.FILE);
        Retention keep = new Retention(2, 7, 0, 0);
        VmFile.write(
                file, new StoredSchedule(new BackupSchedule(place, 2 * HOUR, keep), now, null));
        Instant last = now;
        passHours(1);
        assertThat(file).doesNotExist();
        restartDaemon();
        assertThat(only().keep()).isEqualTo(keep);
        assertThat(only().succeeded()).isEqualTo(last);
        assertThatThrownBy(() -> backUp("db")).hasMessageContaining("used before");
    }

    @Test
    void copiesOfTheBook_mergeInAnyOrder_andARemovalStays() {
        ScheduleBook.Plan plan = new ScheduleBook.Plan(DB, Map.of(), place, HOUR, null, 0);
        ScheduleBook set = ScheduleBook.EMPTY.with("a", plan, now.plusSeconds(HOUR));
        ScheduleBook removed = set.with("a", null, now);
        ScheduleBook other = set.with("b", plan, now);
        assertThat(removed.merge(other)).isEqualTo(other.merge(removed));
        assertThat(other.merge(removed).merge(set).plans()).containsOnlyKeys("b");
    }

    @Test
    void damagedBook_isAProblem_andIsNotReplaced() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 1);
        Path book = Files.writeString(DataFolder.of(home).resolve("schedules/book.json"), "{");
        assertThat(only().problem()).contains(book.toString());
        backUp("db");
        assertThatThrownBy(() -> schedule(ALL, place, HOUR, 1)).hasMessageContaining("book.json");
        assertThat(book).hasContent("{");
    }
}
