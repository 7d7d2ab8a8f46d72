package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.BackupSchedule;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.Retention;
import io.queztl.api.backup.RetentionChange;
import io.queztl.api.backup.ScheduleInfo;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.base.Secret;
import io.queztl.base.files.DataFolder;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.store.vm.VmMetadata;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SchedulesTest extends BackupsFixture {
    private static final long HOUR = 3600;
    private static final VmSelection DB = VmSelection.of("db");
    private static final VmSelection ALL = new VmSelection(List.of(), List.of(), true, false);

    private String schedule(VmSelection vms, BackupPlace to, long seconds, int keep)
            throws InterruptedException {
        RetentionChange last = new RetentionChange(keep, null, null, null);
        return backups.setSchedule(
                new ScheduleRequest(null, vms, to, seconds, last, null, false), printed::add);
    }

    private String replace(@Nullable String name, VmSelection vms, @Nullable RetentionChange keep)
            throws InterruptedException {
        return backups.setSchedule(
                new ScheduleRequest(name, vms, place, HOUR, keep, null, true), printed::add);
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
    void schedule_followsItsVmThroughARename_andTakesNoOtherOfItsName() throws Exception {
        define("db", Map.of());
        String name = schedule(DB, place, HOUR, 2);
        passHours(1);
        node.store().rename(node.store().get("db"), "ledger");
        assertThat(backups.list(place)).extracting(BackupInfo::vm).containsExactly("ledger");
        assertThat(only().selection()).isEqualTo(VmSelection.of("ledger"));
        replace(
                name,
                DB,
                new RetentionChange(2, null, null, null)); // a form from before the rename
        assertThat(only().succeeded()).isEqualTo(now);

        String id = define("db", Map.of()).id();
        passHours(3);
        assertThat(backups.list(place))
                .extracting(BackupInfo::vm)
                .containsExactly("ledger", "ledger");
        node.remove("ledger", false);
        node.store().rename(node.store().get("db"), "ledger");
        passHours(1);
        assertThat(only().problem()).startsWith("VM 'ledger' has been deleted");
        assertThat(backups.list(place)).noneMatch(each -> id.equals(each.id()));

        assertThat(replace(null, VmSelection.of("ledger"), null)).isEqualTo(name);
        passHours(1);
        assertThat(only().problem()).isNull();
        assertThat(backups.list(place)).hasSize(3).anyMatch(each -> id.equals(each.id()));

        node.remove("ledger", false);
        assertThat(backups.removeSchedules(VmSelection.of("ledger"), null, printed::add))
                .hasSize(1);
        assertThat(backups.needed()).isFalse();
    }

    @Test
    void scheduleOfADeletedVm_passesToItsRestoredVm_butToNoCopy() throws Exception {
        define("db", Map.of());
        schedule(DB, place, HOUR, 2);
        passHours(1);
        backups.restore("db", place, "copy", printed::add);
        node.remove("db", false);
        backups.restore("db", place, null, printed::add);
        assertThat(only().id()).isEqualTo(node.get("db").id());
    }

    @Test
    void newSchedule_replacesNone_andDeletesOnlyItsOwnBackups() throws Exception {
        define("db", Map.of());
        define("web", Map.of());
        backUp("db");
        String first = schedule(DB, place, HOUR, 24);
        assertThat(schedule(DB, place, HOUR, 24)).as("the same again").isEqualTo(first);
        passHours(3);
        String second = schedule(DB, place, 700 * HOUR, 1);
        now = now.plusSeconds(1);
        backups.runDue();
        assertThat(printed).anyMatch(line -> line.contains("added beside '" + first));
        assertThatThrownBy(() -> replace(null, DB, null)).hasMessageContaining("--name");
        ScheduleRequest usurper =
                new ScheduleRequest(first, VmSelection.of("web"), place, HOUR, null, null, false);
        assertThatThrownBy(() -> backups.setSchedule(usurper, _ -> {}))
                .hasMessageContaining("--replace");
        passHours(3);
        assertThat(backups.list(place)).hasSize(1 + 6 + 1);

        backups.removeSchedule(first, printed::add);
        backups.removeSchedule(second, printed::add);
        assertThat(schedule(DB, place, HOUR, 1)).as("a name that is used again").isEqualTo(first);
        passHours(2);
        assertThat(backups.list(place)).hasSize(1 + 6 + 1 + 1);
    }

    @Test
    void scheduleOfThePreviousRelease_keepsItsVmsAndItsBackups_andThenTakesNoOtherVm()
            throws Exception {
        String renamed = define("ledger", Map.of()).id();
        define("db", Map.of());
        backups.init(place);
        ScheduleBook.Plan plan =
                new ScheduleBook.Plan(
                        DB,
                        Map.of("db", renamed),
                        place,
                        HOUR,
                        new Retention(1, 0, 0, 0),
                        0,
                        false);
        ScheduleBook.EMPTY
                .with("old", new ScheduleBook.Entry(1, "change", plan, null, null))
                .write(home);
        passHours(1);
        node.store().rename(node.store().get("db"), "orders");
        define("db", Map.of());
        passHours(1);
        assertThat(backups.list(place))
                .extracting(BackupInfo::vm)
                .containsExactly("ledger", "orders");
    }

    @Test
    void templateOfAGroup_isNotAmongAllVms() throws Exception {
        StoredVm template = define("web-template", Map.of());
        node.store()
                .change(
                        template,
                        old ->
                                new VmMetadata(
                                        old.created(),
                                        old.folder(),
                                        old.restart(),
                                        false,
                                        Map.of("io.queztl.group-vm", template.id())));
        define("db", Map.of());
        schedule(ALL, place, HOUR, 1);
        assertThat(only().vm()).isEqualTo("db");
        backUp("db");
        backUp("web-template");
        newHost();
        RestoreRequest all =
                new RestoreRequest(
                        List.of(), List.of(), true, null, null, null, false, false, false);
        assertThat(backups.restoreAll(all, place, printed::add)).containsExactly("db");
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
        replace(null, DB, both);
        replace(null, DB, new RetentionChange(12, null, null, null));
        assertThat(only().keep()).isEqualTo(new Retention(12, 30, 0, 0));
        assertThat(printed).anyMatch(line -> line.contains("last 12, daily 30"));
        RetentionChange noDays = new RetentionChange(null, 0, null, null);
        replace(null, DB, noDays);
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
        backups.setSchedule(
                new ScheduleRequest(name, DB, listed, 2 * HOUR, null, null, true), _ -> {});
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
    void newSchedule_verifiesEveryWeek() throws Exception {
        define("db", Map.of());
        schedule(DB, place, 100 * HOUR, 1);
        passHours(2);
        assertThat(only().verified()).isEqualTo(now);
        assertThat(only().verifyEverySeconds()).isEqualTo(7 * 24 * HOUR);
    }

    @Test
    void scheduledVerification_reportsDamage() throws Exception {
        define("db", Map.of());
        backups.setSchedule(
                new ScheduleRequest(null, DB, place, 100 * HOUR, null, HOUR, false), _ -> {});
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
