package io.queztl.cluster.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MigrationChange;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LedgerTest {
    private static final Home HOME = new Home(Map.of());
    private static final LedgerFormat OLD = new LedgerFormat(HOME, 1);
    private static final LedgerFormat NEW = new LedgerFormat(HOME, 2);
    private static final Ledger FIRST =
            Ledger.founded(
                    ClusterState.EMPTY.withMember("a", member("a")).withMember("b", member("b")),
                    "a");
    private static final Change DRAIN = new MigrationChange.SetDrained("b", true);
    private static final Change UNDRAIN = new MigrationChange.SetDrained("b", false);

    private static Member member(String name) {
        return new Member(name, new NodeAddress(name, 7450), "key of " + name, false);
    }

    private static Ledger after(Ledger ledger, Change change, int version) {
        return NEW.apply(ledger, NEW.entry(change, version, ledger.position()));
    }

    @Test
    void entryThatIsLoggedAgain_hasNoEffect_howeverLate() {
        Entry drain = OLD.entry(DRAIN, 1, FIRST.position());
        Ledger ledger = OLD.apply(FIRST, drain);
        assertThat(ledger.state().member("b").drained()).isTrue();

        for (int i = 0; i < Ledger.REMEMBERED + 2; i++) {
            ledger = after(ledger, UNDRAIN, 1);
            assertThat(OLD.apply(ledger, drain)).isSameAs(ledger);
        }
        assertThat(ledger.results()).hasSize(Ledger.REMEMBERED);
    }

    @Test
    void refusal_isRemembered_andLeavesTheState() throws IOException {
        Entry entry = OLD.entry(new MemberChange.Leave("c", false), 1, FIRST.position());
        Ledger ledger = OLD.readLedger(OLD.write(OLD.apply(FIRST, entry)));

        assertThat(ledger.state()).isEqualTo(FIRST.state());
        assertThat(ledger.result(entry.id()))
                .extracting(Ledger.Result::code)
                .isEqualTo(ErrorCode.NOT_FOUND);
    }

    @Test
    void changeOfANewerVersion_isRefusedAlike_byMembersThatDoNotKnowIt() {
        Ledger mixed = after(FIRST, new MemberChange.SetVersion("a", 2), 1);
        Entry entry = new Entry("id", mixed.position(), 2, "FutureChange", "{}");

        Ledger refused = OLD.apply(mixed, entry);

        assertThat(refused).isEqualTo(NEW.apply(mixed, entry));
        assertThat(refused.results().getLast().message()).contains("needs a newer Queztl on b;");
    }

    @Test
    void stateOfANewerVersion_keepsOlderNodesOut() {
        Ledger ledger = after(FIRST, new MemberChange.SetVersion("a", 2), 1);
        ledger = after(ledger, new MemberChange.SetVersion("b", 2), 1);
        ledger = after(ledger, new MemberChange.IssueToken("t", 0, 1), 2);
        String text = NEW.write(ledger);

        assertThatThrownBy(() -> OLD.readLedger(text)).hasMessageContaining("has version 2");
        for (Change change :
                new Change[] {
                    new MemberChange.Join("t", 0, member("c"), 1),
                    new MemberChange.SetVersion("b", 1)
                }) {
            Ledger refused = after(ledger, change, 1);
            assertThat(refused.state()).isEqualTo(ledger.state());
            assertThat(refused.results().getLast().message()).contains("upgrade it");
        }
    }

    @Test
    void recovery_outranksTheOldGeneration_evenWithAClockThatIsBehind() {
        Entry late = OLD.entry(DRAIN, 1, FIRST.position());
        Ledger recovered = FIRST.recovered("b", 0);

        assertThat(recovered.position()).isGreaterThan(1_000_000_000);
        assertThat(recovered.state().members()).isEqualTo(FIRST.state().members());
        assertThat(recovered.state().roster().seats()).containsOnlyKeys("b");
        assertThat(OLD.apply(recovered, late)).isSameAs(recovered);
    }

    @Test
    void replica_catchesUpByEntriesOrByLedger_andNeverGoesBack() {
        Replica ahead = new Replica(OLD, FIRST);
        Replica near = new Replica(OLD, FIRST);
        for (int i = 0; i < 600; i++) {
            Entry entry = OLD.entry(i % 2 == 0 ? DRAIN : UNDRAIN, 1, ahead.ledger().position());
            ahead.offer(OLD.apply(ahead.ledger(), entry), entry);
            if (i % 100 == 99) {
                // It overlaps with what the replica has.
                Update update = ahead.since(Math.max(1, near.ledger().position() - 3));
                assertThat(update.ledger()).isNull();
                near.accept(update);
            }
        }
        Replica far = new Replica(OLD, FIRST);
        far.accept(ahead.since(FIRST.position()));
        far.offer(FIRST, null);

        assertThat(near.ledger()).isEqualTo(ahead.ledger());
        assertThat(far.ledger()).isEqualTo(ahead.ledger());
    }
}
