package io.queztl.store.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VmStoreTest {
    private static final String SPEC = "{\"version\":1}";

    @TempDir Path home = Path.of("");
    private final List<String> told = new ArrayList<>();

    private VmStore store() {
        return VmStore.of(new Home(Map.of("XDG_DATA_HOME", home.toString())));
    }

    private StoredVm create(@Nullable String name) throws IOException {
        StoredVm vm = store().create(VmMetadata.now(Restart.NO), SPEC);
        return name == null
                ? store().nameAutomatically(vm, "vm2"::equals)
                : store().name(vm, name, told::add);
    }

    @Test
    void vm_isFoundByNameAndIdAndItsBeginning() throws IOException {
        StoredVm vm = create("web");
        assertThat(vm.id()).matches("[0-9a-f]{64}");
        for (String word : List.of("web", vm.id(), vm.id().substring(0, 12))) {
            assertThat(store().find(word)).as(word).isEqualTo(vm).isNotNull();
        }
        assertThat(store().find("we")).isNull();
        assertThat(store().find("../web")).isNull();
        assertThat(vm.running()).isFalse();
        assertThat(vm.run()).isNull();
        assertThat(Files.readString(vm.description())).isEqualTo(SPEC + "\n");
        assertThat(vm.metadata().restart()).isEqualTo(Restart.NO);
    }

    @ParameterizedTest
    @CsvSource({
        "reset itself,true",
        "kernel panicked,true",
        "watchdog expired,true",
        "host shut down,true",
        "powered off,false"
    })
    void vmThatFailsOver_isWantedUntilItsGuestPowersOff(String outcome, boolean wanted)
            throws IOException {
        StoredVm vm = create("db");
        try (VmLock lock = VmLock.take(vm)) {
            lock.started("db", told::add);
            lock.ended(6, outcome, false);
        }
        assertThat(Restarts.isWanted(vm)).isEqualTo(wanted);
        store().change(vm, metadata -> metadata.wanted(false));
        assertThat(Restarts.isWanted(vm)).as("after a user's stop").isFalse();
    }

    @Test
    void draft_isNoVm_andGoesWithWhoHoldsIt() throws IOException {
        FileTime old = FileTime.fromMillis(0);
        StoredVm draft = store().draft();
        try (VmLock _ = VmLock.take(draft)) {
            Path left = store().draft().folder();
            Files.setLastModifiedTime(draft.folder(), old);
            Files.setLastModifiedTime(left, old);
            assertThat(store().draft().folder()).exists();
            assertThat(left).doesNotExist();
            assertThat(draft.folder()).exists();
            assertThat(store().list()).isEmpty();
        }
    }

    @Test
    void vmThatAnotherCommandHasDeleted_isNotFound() throws IOException {
        StoredVm vm = create("web");
        store().remove(vm);
        assertThatThrownBy(() -> store().remove(vm))
                .isInstanceOfSatisfying(
                        CommandException.class,
                        e -> assertThat(e.code()).isEqualTo(ErrorCode.NOT_FOUND));
    }

    @Test
    void anyName_isOneThatNobodyHas() throws IOException {
        assertThat(Stream.of(create(null), create(null), create(null)).map(StoredVm::name))
                .containsExactly("vm1", "vm3", "vm4");
    }

    @Test
    void name_isTakenFromWhoeverHasEnded() throws IOException {
        StoredVm first = create("web");
        StoredVm second = create("web");
        assertThat(store().find("web")).isEqualTo(second);
        assertThat(store().find("web-1")).isNotNull();
        assertThat(Objects.requireNonNull(store().find("web-1")).id()).isEqualTo(first.id());
        assertThat(told).singleElement().asString().contains("'queztl rm web-1' deletes it");
        assertThat(store().list()).extracting(StoredVm::name).containsExactly("web", "web-1");
    }

    @Test
    void nameThatIsTakenDuringAStart_staysWithItsHolder() throws IOException {
        StoredVm starting = store().create(VmMetadata.now(Restart.NO), SPEC);
        Files.setLastModifiedTime(starting.description(), FileTime.fromMillis(0));
        StoredVm ledger = create("ledger");

        assertThatThrownBy(() -> store().name(starting, "ledger", told::add))
                .hasMessageContaining("there is a VM 'ledger' already");
        assertThat(store().find("ledger")).isEqualTo(ledger);
    }

    @Test
    void runningVm_keepsItsNameAndIsNotDeleted() throws IOException {
        StoredVm vm = create("web");
        try (VmLock hold = VmLock.take(vm)) {
            hold.started("web", told::add);
            assertThat(vm.running()).isTrue();
            assertThatThrownBy(() -> store().remove(vm)).hasMessageContaining("is running already");
            assertThatThrownBy(() -> store().rename(vm, "other"))
                    .isInstanceOf(CommandException.class);
            assertThat(store().list()).containsExactly(vm);
            hold.suppressRestart();
            hold.ended(3, "powered off", true);
        }
        assertThat(vm.running()).isFalse();
        VmRun run = Objects.requireNonNull(vm.run());
        assertThat(List.of(run.number(), run.failures(), Objects.requireNonNull(run.status())))
                .containsExactly(1L, 1, 3);
        assertThat(vm.metadata().wanted()).isFalse();
        store().remove(vm);
        assertThat(store().list()).isEmpty();
        assertThat(store().find("web")).isNull();
    }

    @Test
    void process_thatIsGoneWithoutAWord_wasKilled() throws IOException {
        StoredVm vm = create("web");
        try (VmLock hold = VmLock.take(vm)) {
            hold.started("web", told::add);
        }
        VmRun run = Objects.requireNonNull(vm.run());
        assertThat(run.status()).isEqualTo(137);
        assertThat(run.outcome()).isEqualTo("its process was killed");
    }

    @Test
    void rename_leavesOneName() throws IOException {
        StoredVm vm = create("web");
        StoredVm other = create("other");
        assertThatThrownBy(() -> store().rename(vm, "other")).hasMessageContaining("already");
        assertThatThrownBy(() -> store().rename(vm, "../x"))
                .isInstanceOfSatisfying(
                        CommandException.class,
                        e -> assertThat(e.code()).isEqualTo(ErrorCode.INVALID_ARGUMENT));
        StoredVm renamed = store().rename(vm, "shop");
        assertThat(store().find("web")).isNull();
        assertThat(store().list()).containsExactlyInAnyOrder(renamed, other);
    }

    @Test
    void newerVersion_isASentence() throws IOException {
        StoredVm vm = create("web");
        Files.writeString(vm.folder().resolve(StoredVm.METADATA), "{\"version\":2}");
        assertThatThrownBy(() -> store().change(vm, facts -> facts.wanted(true)))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("version 2, and this Queztl reads version 1");
    }

    @Test
    void journal_hasAllEvents() throws Exception {
        StoredVm vm = create("web");
        store().remove(store().rename(vm, "shop"));
        List<String> lines = new ArrayList<>();
        store().journal()
                .watch(
                        Instant.EPOCH,
                        event -> lines.add(Json.write(RecordJson.PLAIN.write(event))),
                        () -> false);
        assertThat(lines)
                .hasSize(2)
                .allMatch(line -> line.contains(vm.id()))
                .last()
                .asString()
                .contains("\"event\":\"remove\"", "\"name\":\"shop\"");
    }

    @Test
    void restart_isAsDockerHasIt() {
        for (String text :
                List.of("no", "always", "unless-stopped", "on-failure", "on-failure:3")) {
            assertThat(Restart.parse(text)).hasToString(text);
        }
        for (String text : List.of("never", "on-failure:", "on-failure:-1", "always:2")) {
            assertThatThrownBy(() -> Restart.parse(text)).hasMessageContaining("unless-stopped");
        }
        assertThat(Restart.parse("on-failure:2").applies(1, false, 2)).isTrue();
        assertThat(Restart.parse("on-failure:2").applies(1, false, 3)).isFalse();
        assertThat(Restart.parse("on-failure").applies(0, false, 0)).isFalse();
        assertThat(Restart.parse("always").applies(0, false, 0)).isTrue();
        assertThat(Restart.parse("always").applies(0, true, 0)).isFalse();
    }
}
