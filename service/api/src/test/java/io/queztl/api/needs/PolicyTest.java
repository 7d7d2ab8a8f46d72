package io.queztl.api.needs;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.needs.Need.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PolicyTest {
    private static final String HEADING =
            "| the VM has | `snapshot` | `fork` | import | scheduler | `--node` | upgrade | `migrate` | `--ha` | group | `--nodes` | KVM | `backup` |\n";

    @Test
    void manualsPage_isTheTable() throws IOException {
        StringBuilder table = new StringBuilder(HEADING);
        table.append("| --- ".repeat(Action.values().length + 1)).append("|\n");
        for (Kind kind : Kind.values()) {
            table.append("| ").append(kind.title());
            for (Action action : Action.values()) {
                table.append(" | ").append(cell(Policy.of(kind, action), action));
            }
            table.append(" |\n");
        }
        String page = Files.readString(Path.of("../../docs/use/combinations.md"));
        String expected = page.split("\\| the VM has", 2)[0] + table;
        Path right = Files.writeString(Path.of("target/combinations.md"), expected);
        assertThat(page.equals(expected))
                .as(
                        "docs/use/combinations.md is outdated; replace it by %s",
                        right.toAbsolutePath())
                .isTrue();
    }

    private static String cell(Verdict verdict, Action action) {
        return switch (verdict) {
            case YES -> "yes";
            case COPY -> "copied";
            case WARN -> "warning";
            case ASK ->
                    action == Action.IMPORT
                            ? "`--host-access`"
                            : action == Action.MIGRATE ? "`--shared`" : "`--ha=unfenced`";
            case RUNNING -> "if running";
            case STOPPED -> "if stopped";
            case NO -> "**no**";
        };
    }

    @Test
    void columns_agreeWithEachOther() {
        for (Kind kind : Kind.values()) {
            implies(kind, Action.FAIL_OVER, Action.MIGRATE);
            implies(kind, Action.MIGRATE, Action.UPGRADE);
            implies(kind, Action.FORK, Action.SNAPSHOT);
            implies(kind, Action.PLACE, Action.SEND);
        }
    }

    private static void implies(Kind kind, Action demanding, Action simpler) {
        assertThat(
                        Policy.of(kind, demanding).refuses(true)
                                || !Policy.of(kind, simpler).refuses(true))
                .as("%s allows %s, and so %s", kind, demanding, simpler)
                .isTrue();
    }

    @Test
    void onlyTheNeedsOfTheCpu_refuseKvm() {
        // VmNeeds.againstKvm looks for no others.
        assertThat(
                        Stream.of(Kind.values())
                                .filter(kind -> Policy.of(kind, Action.USE_KVM) != Verdict.YES))
                .containsExactly(Kind.SOFTWARE_CPU, Kind.NESTED_VMS, Kind.OTHER_NODES);
    }
}
