package io.queztl.api.needs;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.needs.Need.Kind;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PolicyTest {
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
